#include "node/sites/start_wait.h"

#include <algorithm>
#include <utility>

namespace holdfast::node::sites {

namespace {

// A longer time between two polls is a pause, during which the primary cannot reach its peers.
constexpr Nanos kLongestCountedGap = Millis(250);

StartWait::Goal goal_of(const StartWait::Beginning& beginning) {
  using enum StartWait::Goal;
  const auto& [takeover, state, has_keys, cache, has_followed, predecessor] = beginning;
  if (takeover == Takeover::detached) return none;
  // Keys without a site state found the dataset, diverge or are replaced, whether or not clients write to them first.
  if (!state.exists()) return has_keys ? none : caught_up;
  if (predecessor && predecessor->waiting) return caught_up;
  const bool previous_wait_has_ended = state.unshared || state.advanced_in == state.standing_of(state.name).term;
  const bool may_be_stale = takeover == Takeover::incomplete || !previous_wait_has_ended;
  // A stale cache syncs even after it has accepted writes.
  if (predecessor) return may_be_stale && !cache ? compared : none;
  return may_be_stale || !has_followed ? caught_up : none;
}

}  // namespace

void StartWait::take_over(const Beginning& beginning, Instant now) {
  goal_ = goal_of(beginning);
  active_ = goal_ != Goal::none;
  if (goal_ == Goal::compared && beginning.predecessor) excused_ = beginning.predecessor->silent_peers;
  polled_at_ = now;
}

void StartWait::poll(const Finding& finding, Millis timeout, Instant now) {
  tried_for_ += std::min<Nanos>(now - std::exchange(polled_at_, now), kLongestCountedGap);
  if (finding.syncing) {
    goal_ = Goal::caught_up;
    active_ = true;
    excused_.clear();
    tried_for_ = {};
    advanced_at_.reset();
    return;
  }
  // A site that has been serving is a survivor, which must not stop for a peer that returns.
  const bool is_survivor = goal_ == Goal::compared || finding.has_accepted_writes || tried_for_ >= kLateAnswer;
  if (!finding.unanswered || (!active_ && is_survivor)) goal_ = Goal::none;
  if (finding.advanced && goal_ == Goal::caught_up) advanced_at_ = tried_for_;
  const bool advances = finding.catching_up && advanced_at_ && tried_for_ - *advanced_at_ < timeout;
  active_ = goal_ != Goal::none && ((active_ && tried_for_ < timeout) || advances);
}

bool StartWait::excuses(std::string_view peer) const { return std::ranges::count(excused_, peer) > 0; }

}  // namespace holdfast::node::sites
