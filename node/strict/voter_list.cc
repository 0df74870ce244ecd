#include "node/strict/voter_list.h"

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <functional>
#include <utility>

#include "common/quorum/majority.h"

namespace holdfast::node {

namespace {

std::vector<RunId> without(std::vector<RunId> ids, const RunId& gone) {
  std::erase(ids, gone);
  return ids;
}

std::vector<RunId> with(std::vector<RunId> ids, const RunId& added) {
  ids.insert(std::ranges::lower_bound(ids, added), added);
  return ids;
}

}  // namespace

VoterList::VoterList(GroupRecord record, const RunId& self, int64_t marker_end, bool kept, Instant now)
    : record_(std::move(record)),
      self_(self),
      marker_end_(marker_end),
      began_(now),
      arrive_by_(now + kArrival),
      kept_(kept),
      end_(marker_end),
      newer_{marker_end, now},
      older_{marker_end, now},
      waits_since_(Sample{marker_end, now}) {
  advance(now);
}

void VoterList::produced(int64_t offset, Instant now) {
  end_ = offset;
  if (!waits_since_) wait_for(offset, now);
}

void VoterList::produced_slowly(int64_t offset, Nanos took, Instant now) {
  // A stream of slow writes must not hide for ever that the voters are gone.
  if (committed_ < slow_.end && now >= slow_.at) return;
  if (committed_ >= slow_.end) slow_since_ = slow_.at = now;
  slow_ = {offset, std::min<Instant>(slow_.at + kSlowerVoter * took, slow_since_ + kLongestWrite)};
  if (waits_since_) waits_since_->at = std::max(waits_since_->at, slow_.at);
}

Millis VoterList::allowance_for(int64_t bytes) { return std::min<Millis>(Millis(bytes / kBytesPerMilli), kSilence); }

void VoterList::wait_for(int64_t end, Instant now) {
  waits_since_ = Sample{end, now + allowance_for(end - std::max(committed_, marker_end_))};
  if (committed_ < slow_.end) waits_since_->at = std::max(waits_since_->at, slow_.at);
}

void VoterList::stood_still(Nanos lost, Instant now) {
  if (waits_since_ && waits_since_->at < now) waits_since_->at = std::min(waits_since_->at + lost, now);
  if (lost >= kStall) awake_since_ = now;
  if (now - lost < arrive_by_) arrive_by_ += lost;
  for (auto& [id, copy] : copies_) {
    if (copy.stuck_at) *copy.stuck_at += lost;
  }
}

// What a copy has acknowledged before counts on: it has promised to keep that, or to be another copy.
void VoterList::attached(const RunId& id, Instant now) {
  Copy& copy = copies_[id];
  copy.attached = true;
  copy.since = now;
  copy.heard = now;
  copy.stuck_at.reset();
  copy.stuck = false;
}

void VoterList::acknowledged(const RunId& copy, int64_t offset, Instant now) {
  const auto found = copies_.find(copy);
  if (found == copies_.end() || !found->second.attached) return;
  Copy& sender = found->second;
  // A voter whose disk hangs cannot be fenced, so it would block a failover if it stayed in the record. It is not to blame
  // for writes that this node's disk has not synced either.
  const int64_t expected = kept_ ? std::min(end_, own_synced_.value_or(-1)) : end_;
  if (offset > sender.acked || offset >= expected) sender.stuck_at.reset();
  if (offset < expected && !sender.stuck_at)
    sender.stuck_at = now + kStuck + allowance_for(expected - std::max<int64_t>(offset, 0));
  sender.stuck = sender.stuck_at && now >= std::max(*sender.stuck_at, slow_.at + kStuck);
  sender.acked = std::max(sender.acked, offset);
  sender.heard = now;
}

// Bytes beyond the awaited offset are no progress, or a voter with a stuck disk could keep the clients waiting for ever.
void VoterList::received(const RunId& copy, int64_t offset, Instant now) {
  const auto found = copies_.find(copy);
  if (found == copies_.end() || offset <= found->second.received) return;
  const int64_t before = std::exchange(found->second.received, offset);
  // A large command may take long to arrive. Once the other voters have committed it, this one need not be waited for.
  if (committed_ <= found->second.acked && waits_since_ && before < waits_since_->end) found->second.stuck_at.reset();
  if (waits_since_ && before < waits_since_->end && record_.has_voter(copy)) wait_for(waits_since_->end, now);
}

void VoterList::detached(const RunId& copy, Instant now) {
  const auto found = copies_.find(copy);
  if (found == copies_.end() || !found->second.attached) return;
  found->second.attached = false;
  found->second.since = now;
}

void VoterList::saved(uint64_t version, const RunId& sentinel) {
  if (next_ && version == next_->version) saved_by_.insert(sentinel);
  const bool offers = version == published().version && !record_.has_keeper(sentinel);
  if (offers && offered_.size() < GroupRecord::kMaxMembers) offered_.insert(sentinel);
}

void VoterList::keeper_heard(const RunId& keeper, Instant now) {
  if (!record_.has_keeper(keeper) && !published().has_keeper(keeper)) return;
  live_until_[keeper] = now + kKeeperSilence;
  count_keepers();
}

// While a group grows, an old sentinel may not know a new one yet. The record must not lose and regain that one without a pause.
void VoterList::forget_keeper(const RunId& keeper, Instant now) {
  if (!returned_.contains(keeper) || now >= live_until_[keeper]) leaving_.insert(keeper);
}

// Until a keeper has reported, silence says nothing.
void VoterList::count_keepers() {
  if (live_until_.empty()) return;
  std::vector<Instant> limits;
  for (const RunId& keeper : record_.keepers) {
    const auto found = live_until_.find(keeper);
    limits.push_back(found == live_until_.end() ? began_ + kKeeperSilence : found->second);
  }
  std::ranges::sort(limits, std::greater<>());
  guarded_until_ = limits[majority_of(limits.size()) - 1];
}

int64_t VoterList::acknowledged_by(const std::vector<RunId>& voters) const {
  const size_t needed = acks_needed(voters.size());
  if (needed == 0) return INT64_MAX;
  boost::container::small_vector<int64_t, 4> acked;  // Each write comes here several times.
  for (const RunId& voter : voters) {
    if (voter == self_) continue;
    if (const auto copy = copies_.find(voter); copy != copies_.end()) acked.push_back(copy->second.acked);
  }
  if (acked.size() < needed) return -1;
  if (needed == 1) return std::ranges::max(acked);
  std::ranges::nth_element(acked, acked.begin() + static_cast<std::ptrdiff_t>(needed) - 1, std::greater<>());
  return acked[needed - 1];
}

// Returns up to where these voters hold the stream; -1: not even its beginning.
int64_t VoterList::held_by(const std::vector<RunId>& voters) const {
  const int64_t held = acknowledged_by(voters);
  if (!kept_ && voters.size() == 1) return -1;
  return kept_ || to_be_kept_ ? std::min(held, own_synced_.value_or(-1)) : held;
}

void VoterList::commit(Instant now) {
  int64_t held = held_by(record_.voters);
  if (next_) held = std::min(held, held_by(next_->voters));
  held = std::min(held, end_);
  if (held >= marker_end_) committed_ = std::max(committed_, held);
  if (committed_ >= end_) {
    waits_since_.reset();
    stalled_ = false;
  } else if (waits_since_ && committed_ >= waits_since_->end) {
    wait_for(end_, now);
  }
}

bool VoterList::is_saved() const {
  const auto by_majority = [&](const std::vector<RunId>& keepers) {
    const auto saved = std::ranges::count_if(keepers, [&](const RunId& keeper) { return saved_by_.contains(keeper); });
    return static_cast<size_t>(saved) >= majority_of(keepers.size());
  };
  return by_majority(record_.keepers) && by_majority(next_->keepers);
}

// Returns whether these voters hold all that was ever committed, and the marker; then their record is published.
bool VoterList::publish(std::vector<RunId> voters, std::vector<RunId> keepers) {
  if (held_by(voters) < std::max(committed_, marker_end_)) return false;
  next_ = GroupRecord{record_.epoch, record_.version + 1, std::move(voters), std::move(keepers), record_.generation};
  saved_by_.clear();
  return true;
}

std::vector<RunId> VoterList::lost_voters(Instant now) {
  std::vector<RunId> lost;
  for (const RunId& voter : record_.voters) {
    if (voter == self_) continue;
    const auto found = copies_.find(voter);
    if (found == copies_.end() || !found->second.attached) {
      const Instant limit = found == copies_.end() ? arrive_by_ : found->second.since + kReconnect;
      now >= limit ? lost.push_back(voter) : due(limit);
      continue;
    }
    const Instant last = *found->second.heard;
    const Millis busy = allowance_for(end_ - std::max(found->second.acked, marker_end_));
    Instant limit = std::max(last, awake_since_) + (record_.voters.size() > 2 ? kAbsence + busy : kSilence);
    // A voter has nothing to report while a write waits only for this node's disk.
    const bool awaited =
        waits_since_ && (!kept_ || own_synced_ >= waits_since_->end || found->second.acked < waits_since_->end);
    if (awaited) limit = std::min(limit, std::max(last, waits_since_->at) + kStall);
    if (found->second.acked < slow_.end && slow_since_ - last < kLongestWrite) limit = std::max(limit, slow_.at);
    now >= limit || found->second.stuck ? lost.push_back(voter) : due(limit);
  }
  if (lost.size() < 2) return lost;
  // If this primary is cut off, all are lost. The record must not be left with those that were dead before.
  std::ranges::stable_sort(lost, {}, [&](const RunId& voter) {
    const auto found = copies_.find(voter);
    return found == copies_.end() ? std::nullopt : found->second.heard;
  });
  return lost;
}

bool VoterList::has_settled(const Copy& copy, Instant now) const {
  const bool heard_lately = copy.heard >= awake_since_ && now - *copy.heard < kChatter;
  const bool keeps_up = copy.attached && heard_lately && copy.acked >= std::max(marker_end_, older_.end);
  return keeps_up && !copy.stuck && now - copy.since >= kSettled && now - older_.at >= kSettled;
}

// Returns this copy and all others that have settled, voters or not.
std::vector<RunId> VoterList::settled_copies(Instant now) const {
  std::vector<RunId> found{self_};
  for (const auto& [id, copy] : copies_) {
    if (has_settled(copy, now) && found.size() < GroupRecord::kMaxMembers) found = with(std::move(found), id);
  }
  return found;
}

bool VoterList::can_add_voter(Instant now) const {
  return record_.voters.size() == 1 && std::ranges::any_of(copies_, [&](const auto& entry) {
           return has_settled(entry.second, now) && entry.second.acked >= committed_;
         });
}

std::optional<RunId> VoterList::settled_copy(Instant now) {
  if (now - newer_.at >= kSettled) older_ = std::exchange(newer_, Sample{end_, now});
  if (record_.voters.size() >= GroupRecord::kMaxMembers) return std::nullopt;
  for (const auto& [id, copy] : copies_) {
    if (!copy.attached || record_.has_voter(id)) continue;
    if (has_settled(copy, now)) return id;
    due(newer_.at + kSettled);
  }
  return std::nullopt;
}

void VoterList::propose(const std::vector<RunId>& lost, Instant now) {
  // One of the lost may be the only one that has all that was committed: then another goes first.
  for (const RunId& voter : lost) {
    auto rest = without(record_.voters, voter);
    if (rest.size() == 1) must_keep_ = own_synced_.has_value();
    if (publish(std::move(rest), record_.keepers)) return;
  }
  if (const auto copy = settled_copy(now); copy && publish(with(record_.voters, *copy), record_.keepers)) return;
  // So many voters are gone that no list with one change would do.
  if (auto there = stalled_ ? settled_copies(now) : std::vector<RunId>(); stalled_ && there != record_.voters) {
    const bool all_lost = lost.size() + 1 == record_.voters.size();
    if (there.size() == 1 && all_lost) must_keep_ = own_synced_.has_value();
    if ((there.size() > 1 || all_lost) && publish(std::move(there), record_.keepers)) return;
  }
  for (const RunId& sentinel : leaving_) {
    if (!record_.has_keeper(sentinel) || record_.keepers.size() == 1) continue;
    offered_.erase(sentinel);
    if (publish(record_.voters, without(record_.keepers, sentinel))) return;
  }
  for (const RunId& sentinel : offered_) {
    if (record_.has_keeper(sentinel) || record_.keepers.size() >= GroupRecord::kMaxMembers) continue;
    if (leaving_.erase(sentinel) > 0) returned_.insert(sentinel);
    if (!publish(record_.voters, with(record_.keepers, sentinel))) continue;
    // Another offer may come from the same sentinel after a restart, and it would never save a record that names both of
    // its keeper IDs. The sentinels that can save this record offer themselves again.
    offered_.clear();
    return;
  }
}

void VoterList::advance(Instant now) {
  deadline_ = Instant::max();
  must_keep_ = record_.voters.size() == 1 || (next_ && next_->voters.size() == 1);
  commit(now);
  if (next_ && is_saved()) {
    record_ = *std::exchange(next_, std::nullopt);
    must_keep_ = record_.voters.size() == 1;
    commit(now);
    count_keepers();
  }
  unguarded_ = now >= guarded_until_ && now >= awake_since_ + kKeeperSilence;
  const std::vector<RunId> lost = lost_voters(now);
  const bool too_few = record_.voters.size() - 1 - lost.size() < acks_needed(record_.voters.size());
  short_of_voters_since_ = too_few ? std::optional(short_of_voters_since_.value_or(now)) : std::nullopt;
  partitioned_ = too_few && now - *short_of_voters_since_ >= kStall;
  if (too_few && !partitioned_) due(*short_of_voters_since_ + kStall);
  if (!next_) propose(lost, now);
  // A voter can be dropped for its silence while it still counts as settled. It must be heard before it is added again, or
  // the record would change back and forth without a pause.
  for (const RunId& voter : lost) {
    const auto copy = copies_.find(voter);
    if (copy != copies_.end() && !published().has_voter(voter)) copy->second.stuck = true;
  }
  if (!waits_since_) return;
  if (now - waits_since_->at >= kStall) stalled_ = true;
  if (!stalled_) due(waits_since_->at + kStall);
}

VoterList::State VoterList::state() const {
  if (stalled_) return State::waiting;
  if (record_.voters.size() == 1) return State::alone;
  return unguarded_ ? State::unguarded : State::on;
}

bool VoterList::lacks_log() const {
  const size_t voters = next_ ? std::min(record_.voters.size(), next_->voters.size()) : record_.voters.size();
  return voters <= 2 && !own_synced_;
}

VoterList::Missing VoterList::missing() const {
  if (!stalled_) return unguarded_ ? Missing::keepers : Missing::nothing;
  if (next_ && held_by(next_->voters) >= end_) return Missing::keepers;
  return lacks_log() ? Missing::log : Missing::voters;
}

}  // namespace holdfast::node
