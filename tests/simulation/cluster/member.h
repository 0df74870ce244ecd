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
#include "tests/simulation/cluster/replication.h"
#include "tests/simulation/kit/sockets.h"
#include "tests/support/memory_state_store.h"

namespace holdfast::cluster_simulation {

using cluster::kSlots;
using cluster::NodeId;
using cluster::SlotSet;
using simulation::Bytes;
using simulation::Connection;
using simulation::Simulation;
using simulation::Sockets;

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
  Member(size_t on_host, NodeId id, Simulation& simulation) : id(id), replication(*this, simulation) {
    host = on_host;
    up = false;
  }

  // The addresses with which a cluster begins. Those of nodes that follow Redis's rules never change.
  static std::string ip_of(size_t host) { return "10.0.0." + std::to_string(host + 1); }
  static size_t host_of(const std::string& ip) { return *parse_uint64(ip.substr(ip.rfind('.') + 1)) - 1; }
  static constexpr uint16_t kPort = 7000, kBusPort = 17000;

  NodeId id;         // a node that loses nodes.conf draws another
  std::string disk;  // nodes.conf
  test::MemoryStateStore state_files;
  Data data;
  node::DataOrigin origin = node::DataOrigin::own;  // of the files that the next start loads
  SlotSet keys_in;                                  // of slots that move, and on a node without nodes.conf
  Millis load_time{0};                              // of the next start
  bool loading = false;
  bool disk_fails = false;
  Instant primary_since;      // when it was seen as a replica last
  size_t followed = kNobody;  // whose then

  Replication replication;
  bool lags = false;  // the stream does not arrive

  void lose_data() {
    data = {};
    origin = node::DataOrigin::damaged;
  }

  virtual bool is_ours() const = 0;
  virtual node::RoleMachine* role() { return nullptr; }
  virtual void check_invariants() {}  // of the shipped machines
  virtual void start() = 0;
  virtual void crash(bool with_host) = 0;
  // Returns the error, if it is refused.
  virtual std::optional<std::string> order(const cluster::Order& order) = 0;

  // As a client finds it.
  virtual bool serves(unsigned slot) const = 0;
  virtual NodeId identify(const Member& source) const { return source.id; }  // in the replication handshake
  virtual void stream_begun(Member& /*source*/, bool /*full_sync*/) {}
  virtual void read_open_slots(const Member& /*source*/) {}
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
