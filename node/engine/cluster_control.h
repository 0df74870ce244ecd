// The cluster that commands use: CLUSTER's subcommands, redirections, PUBLISH, INFO.
//
// Implemented where the bus is driven (node/io). Executor thread only.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "node/cluster/core/cluster.h"
#include "node/cluster/routing/endpoint.h"

namespace holdfast::node {

class ClusterControl {
 public:
  virtual ~ClusterControl() = default;

  virtual const cluster::Cluster& cluster() const = 0;
  const cluster::Table& table() const { return cluster().table(); }
  // Returns whether the table is kept up to date. Before, it is what the node knew when it ended.
  virtual bool joined() const = 0;
  // Gives the order to the core and carries out what follows from it, saving included. Returns the status to reply, or the
  // error with its code word.
  virtual Result<std::string> order(const cluster::Order& order) = 0;
  // Tells the core that MIGRATE has delivered a key of this slot.
  virtual void key_migrated(unsigned slot) = 0;
  // Applies what this replica's primary has said about its open slots.
  virtual void copy_open_slots(const cluster::SlotStates& states) = 0;
  // The same from the text in the stream, or from that in a full sync, which is `complete`.
  void read_open_slots(std::string_view text, bool complete) {
    cluster::SlotStates states = cluster::parse_slot_states(text);
    states.complete |= complete;
    copy_open_slots(states);
  }
  // Returns the text for a full sync, which is empty if no slot is open.
  std::string open_slots_text() const { return cluster::slot_states_text({.slots = cluster::open_slots_of(table())}); }
  int64_t setslot_offset = 0;  // the replication offset for which SETSLOT has waited last
  // Passes a client's message on to all other nodes, or to those of this shard.
  virtual void publish(std::string_view channel, std::string_view message, bool to_shard) = 0;

  struct LinkRow {  // CLUSTER LINKS
    cluster::LinkFacts facts;
    bool waits_for_room = false;  // its output buffer has not been sent yet
    size_t buffer_allocated = 0, buffer_used = 0;
  };
  virtual std::vector<LinkRow> links() const = 0;
  virtual size_t link_bytes() const = 0;               // memory of all links
  virtual size_t unsent_bytes() const { return 0; }    // memory of the messages that wait to be sent
  virtual uint64_t buffer_limit_exceeded() const = 0;  // links that cluster-link-sendbuf-limit has closed

  // The last reply to CLUSTER SLOTS, and what it depends on. After a failover all clients ask for it at once.
  struct SlotsReply {
    struct Basis {
      uint64_t table_version = 0;
      cluster::EndpointType preferred = cluster::EndpointType::ip;
      int protocol = 0;
      cluster::Viewer viewer;
      bool has_data = false;  // of this node: an empty replica is left out
      bool operator==(const Basis&) const = default;
    } basis;
    std::string text;
  };
  SlotsReply slots_reply;

  // The process is about to end: a primary has a replica take over first. To be waited for while leaving().
  virtual void leave() {}
  virtual bool leaving() const { return false; }

  // Lets the core look at the cluster if it should have done so already. To be called before a client's request: after a
  // standstill of this process others may have taken its slots.
  void catch_up(Instant now) {
    if (now - kLate > next_look_) [[unlikely]]  // which may be the end of time
      look();
  }

  // DEBUG
  virtual void drop_messages(int type) = 0;
  virtual void kill_links(const cluster::NodeId& member, bool to, bool from) = 0;

 protected:
  virtual void look() = 0;
  Instant next_look_ = Instant::max();  // of the core

 private:
  static constexpr Millis kLate{50};
};

}  // namespace holdfast::node
