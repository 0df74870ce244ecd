#include "node/sites/start_wait.h"

#include <algorithm>
#include <utility>

namespace holdfast::node::sites {

namespace {

// A longer time between two polls is a pause, during which the primary cannot reach its peers.
constexpr Nanos kLongestCountedGap = Millis(250);

bool may_be_behind(Takeover takeover, const SiteState& state, bool has_keys) {
  if (takeover == Takeover::detached) return false;
  // Keys without a site state found the dataset, diverge or are replaced, whether or not clients write to them first.
  if (!state.exists()) return !has_keys;
  const bool previous_wait_has_ended = state.unshared || state.advanced_in == state.standing_of(state.name).term;
  return takeover == Takeover::incomplete || !previous_wait_has_ended;
}

}  // namespace

void StartWait::take_over(Takeover takeover, const SiteState& state, bool has_keys, Instant now) {
  active_ = may_be_behind(takeover, state, has_keys);
  polled_at_ = now;
}

void StartWait::poll(Finding finding, Millis timeout, Instant now) {
  tried_for_ += std::min<Nanos>(now - std::exchange(polled_at_, now), kLongestCountedGap);
  if (finding == Finding::behind) {
    active_ = true;
    tried_for_ = {};
  } else if (finding == Finding::all_answered || tried_for_ >= timeout) {
    active_ = false;
  }
}

}  // namespace holdfast::node::sites
