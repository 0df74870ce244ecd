#include "node/role/source_guard.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace holdfast::node {

namespace {

// A branch that the node has itself names nothing: a source that has it too may still have less of it.
bool is_named_source(const std::optional<RunId>& branch, const History& own, const History& source) {
  return branch && source.has(*branch) && !own.has(*branch);
}

// A former primary that is elected again before it was demoted goes on with its branch, which this node has left since.
bool is_reelected(const std::optional<RunId>& branch, const Identity& own, const Identity& source) {
  const bool writes_it = source.role == Identity::Role::primary && source.history.branch() == branch;
  return writes_it && own.history.branch() != branch && source.group == own.group && source.epoch >= own.epoch;
}

// In strict mode, the primary of an epoch has every write that was acknowledged before it.
bool is_primary_of_epoch(const Source& source) {
  return source.upstream && source.upstream->kind == Upstream::Kind::primary && source.upstream->epoch > 0;
}

}  // namespace

std::string_view name_of(Hold hold) {
  switch (hold) {
    case Hold::unrelated:
      return "unrelated";
    case Hold::behind:
      return "behind";
    case Hold::restore:
      return "restore";
    case Hold::none:
      break;
  }
  return "none";
}

void SourceGuard::follow(Permit permit) {
  permit_ = permit;
  named_.reset();
  linked_entries_.clear();
  source_ = empty_ = {};
}

void SourceGuard::name(const RunId& branch) {
  named_ = branch;
  if (source_.against) named_while_holding_ = source_.against;
  if (permit_ == Permit::anyone) permit_ = Permit::none;
}

// A copy of the group may have taken the primary's address, have a later epoch, and descend from this node's data.
// Two members that inherit their entries get the same ones, but perhaps only after their last handshake.
bool SourceGuard::rejects_as_copy(const Identity& own, const Source& source) const {
  if (permit_ == Permit::anyone || !source.identity) return false;
  const Identity& other = *source.identity;
  if (other.run == linked_process_) return false;
  // A copy's history has the named branch too, so the order must be younger than the hold against this process.
  if (other.run == named_while_holding_ && is_named_source(named_, own.history, other.history)) return false;
  const bool is_follower = other.role == Identity::Role::replica && other.entries.empty();
  if (is_follower) return !own.entries.empty() && !linked_entries_.empty();  // it does not say whose follower it is
  const MemberEntries& expected = own.inherits && other.inherits ? own.entries : linked_entries_;
  return other.lists_none_of(expected) && (own.entries.empty() || other.lists_none_of(own.entries));
}

Hold SourceGuard::objection(const Self& self, const Source& source) const {
  const Identity& own = self.identity;
  if (node_ && source.node != node_ && (source.node || source.identity)) return Hold::unrelated;
  if (permit_ == Permit::anyone) return Hold::none;
  if (!source.identity) return own.restore_claim && permit_ == Permit::none && !named_ ? Hold::restore : Hold::none;

  const Identity& other = *source.identity;
  if (rejects_as_copy(own, source)) return Hold::unrelated;
  if (is_named_source(named_, own.history, other.history)) return Hold::none;
  if (is_reelected(named_, own, other)) return Hold::none;
  if (own.joined && other.name != own.name) return Hold::unrelated;
  // A replica that was moved to another group takes its own replicas along. Another process at its address does not.
  // A restore claim needs an order of its own, because the sentinels may have named the branch before they saw it.
  const bool passed_on = !own.restore_claim && is_named_source(other.named, own.history, other.history);
  const bool was_moved = other.run == linked_process_ && !config_.strict;
  if (passed_on && other.role == Identity::Role::replica && !own.joined && (own.group == other.group || was_moved))
    return Hold::none;
  if (own.group && other.group && own.group != other.group) return Hold::unrelated;

  const bool member = !own.group || own.group == other.group;
  if (member && (permit_ == Permit::member || is_primary_of_epoch(source))) return Hold::none;
  // An unconfirmed source serves no data, but learns from PSYNC what this node has.
  if (other.role == Identity::Role::unconfirmed && !own.catching_up) return Hold::none;
  if (other.history.descends_from(own.history)) return Hold::none;
  if (own.restore_claim) return Hold::restore;
  if ((own.group && own.group == other.group) || own.history.related_to(other.history)) return Hold::behind;
  return self.has_data ? Hold::unrelated : Hold::none;
}

// Without a group ID on either side, nothing shows that sentinels exist, so the replica syncs at once, as Redis does. In
// the first seconds of a group, only a stranger at the primary's address has an ID.
Nanos SourceGuard::wait(const Self& self, const Source& source, Hold hold) const {
  const Identity& own = self.identity;
  if (own.node || own.joined || rejects_as_copy(own, source)) return Nanos::max();
  const bool is_stranger = hold == Hold::unrelated && !own.history.empty() && source.identity && source.identity->group;
  if (!own.group && !is_stranger && hold != Hold::restore) return Nanos(0);
  if (config_.strict || (config_.guard_empty_primary && hold == Hold::unrelated)) return Nanos::max();
  // A restore claim shows that sentinels exist, although an operator may start them after the nodes.
  return self.supervised || hold == Hold::restore ? Nanos(kSupervisedWait) : Nanos(config_.recovery_timeout);
}

SourceGuard::Verdict SourceGuard::Holding::renew(const RunId& source, Hold reason, Nanos wait, Instant now) {
  const bool is_new = std::exchange(against, source) != source;
  if (is_new) since = now;
  const bool expired = now - since >= wait;
  hold = expired ? Hold::none : reason;
  return {.hold = reason, .wait = wait, .is_new = is_new, .expired = expired};
}

SourceGuard::Verdict SourceGuard::judge(const Self& self, const Source& source, Instant now) {
  const Hold hold = objection(self, source);
  if (hold == Hold::none) {
    source_ = {};
    if (source.identity && linked_entries_.empty()) linked_entries_ = source.identity->entries;  // the sync may fail
    return {};
  }
  const RunId process = source.identity ? source.identity->run : source.node.value_or(RunId());
  return source_.renew(process, hold, wait(self, source, hold), now);
}

bool SourceGuard::suspects(const Self& self, const Source& source, const HistoryPosition& payload) const {
  const History& own = self.identity.history;
  if (permit_ != Permit::none || named_ == payload.id || is_primary_of_epoch(source)) return false;
  if (!self.has_data || own.empty() || own.branch() == payload.id) return false;
  if (!config_.guard_empty_primary && (source.identity || wait(self, source, Hold::unrelated) == Nanos(0)))
    return false;
  if (payload.offset < own.offset) return true;
  if (!source.identity) return false;
  // A cache that starts afresh continues its old offsets.
  const auto& branches = source.identity->history.branches;
  const auto common = std::ranges::find(branches, own.branch(), &Branch::id);
  return common != branches.end() && std::ranges::any_of(std::next(common), branches.end(), &Branch::supersedes);
}

SourceGuard::Verdict SourceGuard::found_empty(const Self& self, const RunId& payload, Instant now) {
  return empty_.renew(payload, Hold::unrelated,
                      config_.guard_empty_primary ? Nanos::max() : wait(self, {}, Hold::unrelated), now);
}

void SourceGuard::linked(const Source& source, const RunId& branch, bool gave_up_data) {
  linked_process_ = source.identity ? std::optional(source.identity->run) : std::nullopt;
  linked_entries_ = source.identity ? source.identity->entries : MemberEntries();
  permit_ = Permit::none;
  source_ = empty_ = {};
  if (gave_up_data) named_ = branch;
}

}  // namespace holdfast::node
