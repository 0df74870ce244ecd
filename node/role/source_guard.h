// A replica gives up its data only for a descendant of it, or for a source that a supervisor or an operator has named.
// Otherwise it holds: it keeps its data and leaves the link down, until it is told otherwise or its wait expires. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/time/clock.h"
#include "node/replication/config.h"
#include "node/replication/source_judge.h"

namespace holdfast::node {

enum class Hold : uint8_t {
  none,
  unrelated,  // the source belongs to another group or shard, or has none of this node's history
  behind,     // the source is missing writes that this node has
  restore,    // this node was given a backup, which its supervisor may prefer
};
std::string_view name_of(Hold hold);

// What a replica has been allowed to do, until its link is next established.
enum class Permit : uint8_t {
  none,
  member,  // take the data of any member of its own group at the primary's address
  anyone,  // take the data of whatever server is there: REPLICAOF
};

class SourceGuard {
 public:
  static constexpr Seconds kSupervisedWait{60};

  explicit SourceGuard(const ReplicationConfig& config) : config_(config) {}

  // --- Orders.
  void follow(Permit permit);  // the replica has a new primary, or none
  void permit(Permit permit) { permit_ = permit; }
  void name(const RunId& branch);                                       // also withdraws an operator's permit
  void expect_node(const std::optional<RunId>& node) { node_ = node; }  // the primary's ID in a cluster
  const std::optional<RunId>& expected_node() const { return node_; }

  // --- Verdicts.
  struct Self {
    Identity identity;
    bool has_data = false;
    bool supervised = false;  // a sentinel is connected to this node
  };
  struct Verdict {
    Hold hold = Hold::none;
    Nanos wait{};          // how long the hold lasts; Nanos::max() if only an order ends it
    bool is_new = false;   // the hold has just begun
    bool expired = false;  // the source is accepted, but only because the wait is over
  };
  bool rejects_as_copy(const Identity& own, const Source& source) const;
  Verdict judge(const Self& self, const Source& source, Instant now);
  // A source without an identity shows its data only in a full sync. It is suspect if that has another replication ID
  // and a lower offset, and the replica holds from the moment that a suspect payload has had no keys.
  // replica-guard-empty-primary extends this to every source, and lifts its time limit.
  bool suspects(const Self& self, const Source& source, const HistoryPosition& payload) const;
  Verdict found_empty(const Self& self, const RunId& payload, Instant now);
  bool was_empty(const RunId& payload) const { return empty_.against == payload; }
  void linked(const Source& source, const RunId& branch, bool gave_up_data);
  // The source's entries are kept across a restart.
  const MemberEntries& source_entries() const { return linked_entries_; }
  void expect_entries(const MemberEntries& entries) { linked_entries_ = entries; }

  Hold hold() const { return source_.hold != Hold::none ? source_.hold : empty_.hold; }
  Permit permitted() const { return permit_; }
  const std::optional<RunId>& named() const { return named_; }

 private:
  struct Holding {
    Hold hold = Hold::none;
    std::optional<RunId> against;
    Instant since{};
    Verdict renew(const RunId& source, Hold reason, Nanos wait, Instant now);
  };
  Hold objection(const Self& self, const Source& source) const;
  Nanos wait(const Self& self, const Source& source, Hold hold) const;

  const ReplicationConfig& config_;
  Permit permit_ = Permit::none;
  std::optional<RunId> named_;                // a branch
  std::optional<RunId> named_while_holding_;  // against this process
  std::optional<RunId> node_;
  std::optional<RunId> linked_process_;  // the last source
  MemberEntries linked_entries_;         // its group-members, unless the node was told to follow another address since
  Holding source_;                       // against a process
  Holding empty_;                        // against a replication ID whose payload had no keys
};

}  // namespace holdfast::node
