#include "sentinel/core/rules/sick_watch.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "sentinel/core/rules/ranking.h"

namespace holdfast::sentinel {

namespace {

constexpr int kHealthierBy = 4;           // a healthier replica's waits are at most this fraction of the primary's
constexpr Millis kFreshReplica{1000};     // a replica that takes longer to reply is not known to be healthy
constexpr Millis kFreshPrimary{2000};     // a starved primary replies only now and then
constexpr Millis kOffsetSampling{500};    // so a replica in sync is at most about a second behind
constexpr Millis kStarved{500};           // shorter waits for a CPU are normal on a saturated machine
constexpr Seconds kUnheard{2};            // a connected replica reports its offset every second
constexpr Seconds kHandoverTakes{5};      // at most
constexpr Seconds kRelapse{1};            // a successor that is slow for this long has the same problem,
constexpr Seconds kSuccessorOnTrial{60};  // if that happens within this time
constexpr Seconds kAttemptPause{10};
constexpr std::chrono::hours kSicknessMemory{1};

bool is_at_voters(const Sickness& sickness) { return sickness.cause == Sickness::Cause::voters; }

// Returns whether the replica's short waits say anything about how it would do as the primary.
bool does_same_work(const NodeInfo& replica, const NodeInfo& primary) {
  const auto disk_work = [](const NodeInfo& node) {
    if (!node.logs_writes) return 0;
    if (node.settings.appendfsync == "always") return 3;
    return node.settings.appendfsync == "no" ? 1 : 2;
  };
  return replica.waits.reported && disk_work(replica) >= disk_work(primary);
}

// The replica itself notices a broken connection only after repl-timeout.
bool is_heard_by(const NodeInfo& primary, const Endpoint& replica) {
  for (size_t i = 0; i < primary.replicas.size(); ++i) {
    if (primary.replicas[i] == replica && primary.replica_lags[i] < kUnheard) return true;
  }
  return false;
}

bool has_followed(const NodeInfo& replica, const NodeInfo& primary) {
  return replica.strict && primary.strict && replica.strict->position.epoch == primary.strict->position.epoch;
}

}  // namespace

// After a change of the cause, the node's own count includes the earlier one. Only the reported wait then shows how long
// the new cause has lasted, and that lingers.
Nanos SickWatch::Episode::duration() const {
  if (!has_changed_cause) return slow_for;
  return std::max<Nanos>(sickness.wait, seen_at - sickness.since - WriteWaits::kWindow);
}

void SickWatch::observe(const NodeInfo& primary, Instant at, Millis limit) {
  const WriteWaits& waits = primary.waits;
  if (!waits.are_slow() || primary.role != Role::primary) {
    episode_.reset();
    return review_last_handover(at, limit);
  }
  Sickness seen{.since = at - waits.slow_for, .cause = waits.cause(), .wait = waits.of(waits.cause())};
  if (episode_ && waits.slow_for < episode_->slow_for) episode_.reset();
  // Distant voters make writes slow for ever, which must not turn one fsync spike into a lasting sickness.
  const bool changes_cause = episode_ && is_at_voters(seen) != is_at_voters(episode_->sickness);
  if (changes_cause) seen.since = std::max(seen.since, at - seen.wait);
  const uint64_t offset = primary.primary_offset;
  if (!episode_ || changes_cause) {
    episode_ = Episode{.sickness = seen,
                       .older_offset = offset,
                       .newer_offset = offset,
                       .sampled_at = at,
                       .has_changed_cause = changes_cause};
  }
  Episode& episode = *episode_;
  episode.sickness.cause = seen.cause;
  episode.sickness.wait = seen.wait;
  episode.slow_for = waits.slow_for;
  episode.seen_at = at;
  if (at - episode.sampled_at >= kOffsetSampling) {
    episode.older_offset = std::exchange(episode.newer_offset, offset);
    episode.sampled_at = at;
  }
  // The leader's INFO may be a little newer than this sentinel's.
  if (episode.duration() >= limit / 2 && (!is_at_voters(seen) || seen.wait >= limit / 2)) {
    recent_ = episode.sickness;
    recent_at_ = at;
  }
  review_last_handover(at, limit);
}

// A handover that has helped is soon forgotten. One that was in vain counts until the problem has long been gone.
void SickWatch::review_last_handover(Instant at, Millis limit) {
  if (last_handover_ && at >= last_handover_->forget_at) last_handover_.reset();
  if (!last_handover_ || !episode_) return;
  const Nanos lasted = is_at_voters(episode_->sickness) ? episode_->sickness.wait : episode_->duration();
  if (lasted < (last_handover_->was_in_vain ? limit : std::min<Millis>(limit, kRelapse))) return;
  last_handover_->was_in_vain = true;
  last_handover_->forget_at = at + kSicknessMemory;
}

void SickWatch::note_vote(Epoch epoch, Instant now) {
  if (std::exchange(voted_in_, epoch) == epoch || !episode_ || !recent_sickness(now)) return;
  if (attempts_ > 0 && now - attempted_at_ < kHandoverTakes) return;  // a split vote is being repeated
  if (now - attempted_at_ > 2 * kSicknessMemory) attempts_ = 0;
  ++attempts_;
  was_forbidden_ = false;
  attempted_at_ = now;
}

// The wait for a hung disk grows without bound, so it exceeds any minimum in the end. A problem that follows the role does not.
void SickWatch::switched(Instant now, Millis limit) {
  if (const auto sickness = recent_sickness(now)) {
    const Millis worse = sickness->wait * (last_handover_ ? 4 : 2);
    last_handover_ = PastHandover{.min_wait = std::max(limit, worse), .forget_at = now + kSuccessorOnTrial};
  }
  episode_.reset();
  recent_.reset();
  attempts_ = 0;
}

std::optional<Sickness> SickWatch::sickness(Millis limit) const {
  if (!episode_ || episode_->duration() < limit) return std::nullopt;
  return episode_->sickness;
}

std::optional<Sickness> SickWatch::recent_sickness(Instant now) const {
  return now - recent_at_ <= kHandoverTakes ? recent_ : std::nullopt;
}

SickWatch::Verdict SickWatch::judge(const Group& group) {
  if (!episode_) return {};
  track_health(*episode_, group);
  if (episode_->duration() < group.limit) return {};
  const Sickness& sickness = episode_->sickness;
  const bool is_stalled = sickness.wait >= group.limit;
  if (group.now - episode_->seen_at > kFreshPrimary) return {.obstacle = "the primary has not reported lately"};
  if (is_at_voters(sickness) && !is_stalled) return {.obstacle = "the voters are slow, but still confirm writes"};
  if (sickness.cause == Sickness::Cause::cpu && sickness.wait < kStarved) {
    return {.obstacle = "such waits are normal on a saturated machine"};
  }
  const Millis needed = std::max(min_wait(), group.peers_min_wait);
  if (sickness.wait < needed) return {.obstacle = "the last handover did not help"};
  if (attempts_ > 0) {
    // Each attempt pauses the writes, which costs nothing if none gets through anyway.
    const int growth = is_stalled ? 1 : 1 << (2 * std::min(attempts_, 5));
    if (group.now - attempted_at_ < std::min<Nanos>(growth * kAttemptPause, kSicknessMemory)) {
      if (was_forbidden_)
        return {.obstacle = "the primary refuses FAILOVER, so grant +failover to the sentinels' user"};
      return {.obstacle = "a handover was attempted, and will be retried"};
    }
  }
  return choose(*episode_, group, needed > Millis(0));
}

void SickWatch::track_health(Episode& episode, const Group& group) {
  for (const Replica& replica : group.replicas) {
    const NodeInfo& info = *replica.info;
    const bool is_healthier = kHealthierBy * info.waits.on_own_host() <= episode.sickness.wait;
    if (is_healthier && group.now - replica.asked_at <= kFreshReplica && !info.disk_fails && !info.syncing &&
        !info.loading) {
      episode.healthier_since.try_emplace(replica.address, group.now);
    } else {
      episode.healthier_since.erase(replica.address);
    }
  }
}

SickWatch::Verdict SickWatch::choose(const Episode& episode, const Group& group, bool is_repeat) {
  const NodeInfo& primary = *group.primary;
  const Sickness& sickness = episode.sickness;
  std::vector<Replica> left = group.replicas;
  const auto any_left = [&](const auto& qualifies) {
    std::erase_if(left, [&](const Replica& replica) { return !qualifies(replica); });
    return !left.empty();
  };
  // One sample proves nothing: a voter that has just finished a long command looks idle while the primary still waits.
  const auto stays_healthier = [&](const Replica& replica) {
    const auto since = episode.healthier_since.find(replica.address);
    return since != episode.healthier_since.end() &&
           episode.seen_at - since->second >= std::clamp(group.limit / 2, Millis(500), Millis(5000));
  };
  // If no voter has ever reached the last successor either, the nodes probably cannot connect to each other at all.
  const auto is_partitioned = [&](const Replica& replica) {
    return !is_heard_by(primary, replica.address) && (!is_repeat || has_followed(*replica.info, primary));
  };
  const auto is_in_sync = [&](const Replica& replica) {
    return replica.info->link_up && replica.info->offset >= episode.older_offset;
  };
  // A primary that accepts no writes at all is no better than a dead one, which any replica may replace.
  const auto is_comparable = [&](const Replica& replica) {
    return does_same_work(*replica.info, primary) || sickness.wait >= group.limit;
  };
  if (!any_left([](const Replica& replica) { return replica.promotable; })) {
    return {.obstacle = "no replica can be promoted"};
  }
  if (!any_left(stays_healthier)) return {.obstacle = "no replica is clearly healthier"};
  if (is_at_voters(sickness)) {
    if (!any_left(is_partitioned) || left.size() < group.fences_needed) {
      return {.obstacle = "another primary would wait for the voters too"};
    }
  } else if (!any_left(is_in_sync)) {
    return {.obstacle = "no healthier replica is in sync"};
  }
  if (!any_left(is_comparable))
    return {.obstacle = "the healthier replicas persist less, or do not report their waits"};
  const auto rank = [&](const Replica& replica) {
    const NodeInfo& info = *replica.info;
    return Candidate{.bad_disk = info.waits.are_slow(),
                     .untested_disk = !does_same_work(info, primary),
                     .priority = info.priority,
                     .offset = info.offset,
                     .address = replica.address};
  };
  return {.successor = std::ranges::min(left, outranks, rank).address};
}

}  // namespace holdfast::sentinel
