// What the core asks of its driver after an event. The fields of Actions are in the order in which they must be carried out:
//
//   1. persist_first: make this state durable (nodes.conf). If that fails, drop `after_persist` and call
//      Cluster::persist_failed(). With `binding`, later messages wait for it too, since each shows votes, epochs and slots.
//   2. sends, then after_persist: connect, close and send. The latter rely on a vote, an epoch or slots that must survive
//      a restart.
//   3. role, pause, slots, publications, notices.
//
// All are values, which the driver may keep or move. It decides nothing itself.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/base/endpoint.h"
#include "common/log/notice.h"
#include "common/time/clock.h"
#include "node/cluster/core/slot_states.h"
#include "node/cluster/core/table.h"

namespace holdfast::cluster {

// A connection of the bus, of either direction. Numbers are never used again.
using LinkId = uint64_t;

// Connects to a member's bus port. The driver reports link_up or link_down, and has no timeout of its own.
struct ConnectLink {
  LinkId link = 0;
  std::string ip;
  uint16_t port = 0;
};
struct CloseLink {  // in any state; nothing more is reported of it
  LinkId link = 0;
};
struct SendBytes {
  LinkId link = 0;
  std::shared_ptr<const std::string> bytes;  // shared by all links that get the same
  MessageType type = MessageType::ping;
};
using Effect = std::variant<ConnectLink, CloseLink, SendBytes>;

// The role that replication is to take now.
struct FollowPrimary {
  Endpoint address;
  NodeId id;  // any other node at that address is not a source
  bool operator==(const FollowPrimary&) const = default;
};
struct BecomePrimary {
  bool operator==(const BecomePrimary&) const = default;
};
using RoleChange = std::variant<FollowPrimary, BecomePrimary>;

// Holds writes for a manual failover, or ends that.
struct WritePause {
  bool on = false;
  Instant until{};  // then it ends by itself
};

struct Actions {
  std::shared_ptr<const std::string> persist_first;  // the content of nodes.conf; null: nothing changed
  bool binding = false;                              // what is sent relies on that state
  std::vector<Effect> sends;
  std::vector<Effect> after_persist;
  std::optional<WritePause> pause;
  std::optional<RoleChange> role;
  bool permit_sync = false;  // this replica may give up its data for its primary's, once
  SlotSet lost_slots;        // that this node has served and serves no more: its keys in them are to be deleted
  SlotSet closed_slots;      // whose sharded channels end here
  bool flush = false;        // RESET of a replica: all keys are to be deleted
  // What a primary must add to its replication stream.
  std::optional<SlotStates> open_slots;
  struct Heard {
    Publication publication;
    bool to_shard = false;
  };
  std::vector<Heard> publications;    // for this node's subscribers
  std::vector<std::string> look_ups;  // host names to look up without waiting, for Cluster::resolved()
  std::vector<Notice> notices;
};

}  // namespace holdfast::cluster
