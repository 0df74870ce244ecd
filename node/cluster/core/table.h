// What this node knows of its cluster: the members, and who serves which slot. Written by the core alone; redirections,
// commands and metrics read it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/time/clock.h"
#include "node/cluster/slots/slot_set.h"
#include "node/cluster/wire/message.h"

namespace holdfast::cluster {

struct Address {
  std::string ip;           // empty: unknown
  uint16_t port = 0;        // for clients: the TLS port if the bus uses TLS, otherwise the plain port
  uint16_t other_port = 0;  // the port of the other kind; 0: none
  uint16_t bus_port = 0;
  bool operator==(const Address&) const = default;
};

struct Member {
  NodeId id;
  Address address;
  std::optional<Address> former;  // with kNoAddress: where another node has answered; it is tried again
  std::string hostname;           // as announced; empty: none
  uint16_t flags = 0;             // node_flag
  std::optional<NodeId> primary;  // of a replica, if known
  uint64_t config_epoch = 0;
  int64_t offset = 0;  // of its replication stream, as it said last
  SlotSet slots;       // of a primary
  size_t slot_count = 0;
  WallTime ping_sent{}, pong_received{};  // for reports; the epoch: no PING is out, no PONG came
  bool connected = false;                 // our own link to it is up
  NodeId shard;                           // as last known, or zeros; use Table::shard_of()
  std::string nodename;                   // as announced, for log lines
  ClientAddress client;
  int64_t behind = 0;  // of a replica: the least that it can have been behind its primary when it reported its offset

  bool has(uint16_t flag) const { return (flags & flag) != 0; }
  bool is_replica() const { return has(node_flag::kReplica); }
};

class Table {
 public:
  const Member& myself() const { return *me_; }
  const Member* find(const NodeId& id) const {
    const auto it = members_.find(id);
    return it == members_.end() ? nullptr : &it->second;
  }
  // In the order of their ids, so that all nodes report them in the same.
  const std::map<NodeId, Member>& members() const { return members_; }

  // Returns the ID of a member's shard, which a replica shares with its primary and keeps when it is promoted. If the
  // primary announces none, as Redis 7.0 does not, all nodes derive the same one from its node ID.
  NodeId shard_of(const Member& member) const;

  // Null: nobody has the slot. Never a replica.
  const Member* owner(unsigned slot) const { return owners_[slot]; }
  // Where the slot is on its way to, and where it comes from; null: it stays. A replica has those of its primary.
  const NodeId* migrating_to(unsigned slot) const {
    const auto it = migrating_.find(static_cast<uint16_t>(slot));
    return it == migrating_.end() ? nullptr : &it->second;
  }
  const NodeId* importing_from(unsigned slot) const {
    const auto it = importing_.find(static_cast<uint16_t>(slot));
    return it == importing_.end() ? nullptr : &it->second;
  }

  const std::map<uint16_t, NodeId>& migrating() const { return migrating_; }
  const std::map<uint16_t, NodeId>& importing() const { return importing_; }

  uint64_t current_epoch() const { return current_epoch_; }
  uint64_t last_vote_epoch() const { return last_vote_epoch_; }
  // The cluster's state: whether requests are served. What `state_ok` in a message's header says.
  bool ok() const { return ok_; }
  // Grows with each change that clients can see, so that replies and decisions can be kept: who has a slot, where slots
  // are on their way, roles, addresses, failures, ok().
  uint64_t version() const { return version_; }

 private:
  friend class TableEditor;  // the core's: keeps the parts consistent

  const Member* me_ = nullptr;
  std::map<NodeId, Member> members_;
  std::array<const Member*, kSlots> owners_{};
  std::map<uint16_t, NodeId> migrating_, importing_;
  uint64_t current_epoch_ = 0, last_vote_epoch_ = 0;
  uint64_t version_ = 0;
  bool ok_ = false;
};

}  // namespace holdfast::cluster
