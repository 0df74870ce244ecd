// Decides which node is to be the primary: only one with the newest data is confirmed or promoted. The same function
// judges a primary that has restarted and replaces one that has failed. Pure.
//
// It decides for groups outside strict mode; docs/internals/sentinel.md explains the rules.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "sentinel/core/rules/info_parser.h"
#include "sentinel/core/rules/replica_selection.h"

namespace holdfast::sentinel {

// What is known about the process at the primary's address.
enum class Standing : uint8_t {
  trusted,    // it was elected, or it has been compared with all members
  restarted,  // it may be missing writes
  emptied,    // it has none of the group's data
  stranger,   // it belongs to another group
};

struct Member {
  ReplicaCandidate candidate;
  const NodeInfo* info = nullptr;     // its last INFO; never null
  bool is_ours = true;                // it does not belong to another group
  bool answers = false;               // its INFO is from the present connection, and newer than the primary's restart
  bool has_group_data = false;        // according to its group ID or its history
  bool linked_to_the_end = false;     // its link lasted until the primary failed
  bool stopped_with_primary = false;  // it was in sync until the primary's previous process stopped serving
  bool syncs = false;                 // it has agreed to a sync from the primary
  bool stale = false;                 // it would bring back keys that the primary is known to have deleted or replaced
  size_t marks = 0;                   // how many data marks it has reached (newest_data.h)
  Millis uptime{0}, reachable_for{0};
};

struct GroupState {
  Member primary;
  std::vector<Member> replicas;
  SelectionLimits limits;
  Instant now;

  Standing standing = Standing::trusted;
  bool failed = false;                  // the primary is down, for a reason other than this function's decision
  bool follows_member = false;          // it reports to be a replica of one of the other members
  bool misdirected = false;             // it would lose data by that, and no operator has asked for it
  bool established = false;             // it has served for so long that its new writes count more than older data
  bool recovery_is_due = false;         // it has had the time to begin taking missing writes from its replicas
  bool waited_for_absent = false;       // newest-data-timeout has passed since its restart
  std::optional<Nanos> unseen_service;  // how long it has served after its last INFO, if that is known

  // Nodes with a later epoch than this know of a decision that this sentinel does not. Empty if the nodes' epochs come
  // from sentinels that monitor them under another name.
  std::optional<uint64_t> epoch;
  Millis down_after{0};
  bool has_id = false;  // the sentinel knows the group ID
  bool is_cache = false;
  bool joined = false;
  // A joined group knows its size, so it can be missing members that have no known address.
  bool incomplete = false;
};

struct Decision {
  enum class Kind : uint8_t {
    wait,      // too little is known, an absent member may have more, or no node is suitable
    keep,      // the primary continues, and the replicas may sync from it
    confirm,   // the unconfirmed primary may serve
    reaffirm,  // the primary stays although that discards data or overrules a node, which takes a new epoch
    promote,   // `chosen` becomes the primary in a new epoch
  };
  enum class Cause : uint8_t {
    none,
    failure,    // the primary has failed, or an operator replaces it
    lost_data,  // the primary has restarted with less data than a member has
    restore,    // a former primary was started with a backup
    epoch,      // a node knows a later epoch
  };

  Kind kind = Kind::wait;
  Cause cause = Cause::none;
  Endpoint chosen{};                 // of `promote`; it can be the primary itself if there is a source
  std::optional<Endpoint> source{};  // `chosen` must first catch up with this member
  bool undisputed = false;           // of `keep`: every member has answered, and none has writes that the primary lacks
  // The decision is for the present primary, and can cost a member its data. It needs a majority (peers/backing.h).
  bool may_discard = false;

  bool is_for_primary() const { return kind == Kind::keep || kind == Kind::confirm; }
  // Returns whether the primary is to count as down, although it answers.
  bool primary_yields() const { return kind == Kind::promote && cause == Cause::lost_data; }
};

Decision decide(const GroupState& group);

// Chooses a successor, however well the primary is. Returns `wait` if there is none.
Decision choose_successor(const GroupState& group);

// Returns the replicas as the selection ranks them, in the same order. A replica counts as having the data that it can
// copy from a member which cannot be promoted itself.
std::vector<ReplicaCandidate> ranked_candidates(const GroupState& group);

// Returns whether the first node has writes that the second is missing, and that no later epoch has discarded.
bool has_newer_data(const NodeInfo& node, const NodeInfo& other);

}  // namespace holdfast::sentinel
