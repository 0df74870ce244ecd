// A simulated node of a cluster, whoever decides in it: a process, its disk, its data and its place in the replication.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/text.h"
#include "node/cluster/core/cluster.h"
#include "node/cluster/core/orders.h"
#include "node/cluster/core/table.h"
#include "tests/simulation/kit/sockets.h"

namespace holdfast::cluster_simulation {

using cluster::kSlots;
using cluster::NodeId;
using cluster::SlotSet;
using simulation::Bytes;
using simulation::Connection;
using simulation::Simulation;
using simulation::Sockets;

// All that was written, the newest first: copies share what they have in common.
struct Write {
  std::shared_ptr<const Write> before;
  uint64_t number = 0;
  int64_t offset = 0;
};

struct Data {
  std::shared_ptr<const Write> last;  // null: no data
  int64_t offset() const { return last == nullptr ? 0 : last->offset; }
  bool has(uint64_t number) const {
    for (const Write* write = last.get(); write != nullptr; write = write->before.get()) {
      if (write->number == number) return true;
    }
    return false;
  }
  void add(uint64_t number) {
    last = std::make_shared<const Write>(Write{.before = last, .number = number, .offset = offset() + 1});
  }
};

// What a node thinks of the cluster, for comparison.
struct View {
  std::vector<size_t> owners;  // of each slot: the host; kNobody
  bool ok = false;
};
inline constexpr size_t kNobody = ~size_t{0};

inline bool is_down(const cluster::Table& table, const NodeId& id) {
  const cluster::Member* member = table.find(id);
  return member != nullptr && member->has(cluster::node_flag::kFailed | cluster::node_flag::kSuspected);
}

class Member : public simulation::SocketProcess {
 public:
  Member(size_t on_host, NodeId id) : id(id) {
    host = on_host;
    up = false;
  }

  // The addresses with which a cluster begins. Those of nodes that follow Redis's rules never change.
  static std::string ip_of(size_t host) { return "10.0.0." + std::to_string(host + 1); }
  static size_t host_of(const std::string& ip) { return *parse_uint64(ip.substr(ip.rfind('.') + 1)) - 1; }
  static constexpr uint16_t kPort = 7000, kBusPort = 17000;

  NodeId id;         // a node that loses nodes.conf draws another
  std::string disk;  // nodes.conf
  Data data;
  bool data_survives = true;  // a restart
  SlotSet slots_with_keys;    // matters only to a node without nodes.conf
  bool crashed = false;       // its last process did not shut down cleanly
  Millis load_time{0};        // of the next start
  bool loading = false;
  std::optional<Nanos> successors_served;  // it has handed over at its shutdown, and was then given a backup
  bool disk_fails = false;
  Instant primary_since;      // when it was seen as a replica last
  size_t followed = kNobody;  // whose then

  // The replication, which the world moves. `follows`: empty for a primary.
  std::optional<Endpoint> follows;
  bool link_up = false;
  std::optional<Instant> link_down_since;  // nothing: not up since the start
  std::optional<Instant> full_sync_since;  // it copies the data of its primary
  bool lags = false;                       // the stream does not arrive

  virtual bool is_ours() const = 0;
  virtual void start() = 0;
  virtual void crash(bool with_host) = 0;
  // Returns the error, if it is refused.
  virtual std::optional<std::string> order(const cluster::Order& order) = 0;

  // As a client finds it.
  virtual bool serves(unsigned slot) const = 0;
  virtual bool takes_replicas() const { return true; }  // PSYNC is answered
  // The handshake with whichever node has the primary's address. Returns whether this replica goes on to sync.
  virtual bool accepts_source(const Member& /*source*/) { return true; }
  virtual void synced() {}
  // Receives the open slots in the source's stream. `full_sync`: the source's data has just been copied.
  virtual void read_stream(Member& /*source*/, bool /*full_sync*/) {}
  virtual std::string open_slots() const { return {}; }  // as its replicas should have them
  virtual bool is_primary() const = 0;
  virtual NodeId owner(unsigned slot) const = 0;  // zeros: nobody
  virtual bool state_ok() const = 0;
  virtual bool sees_down(const NodeId& other) const = 0;
  virtual std::optional<NodeId> primary() const = 0;
  virtual uint64_t config_epoch() const = 0;
  virtual std::string shown() const = 0;  // for a trace
};

}  // namespace holdfast::cluster_simulation
