#include "node/role/resignation.h"

namespace holdfast::node {

Resignation::Step Resignation::poll(Instant now, const State& state) {
  if (state.replica) {
    if (!handed_over_at_) handed_over_at_ = now;
    if (state.confirmed) return {.act = Act::end, .reason = "a replica has taken over"};
    if (now < *handed_over_at_ + kConfirmation) return {};
    if (state.failing_over)
      return {.act = Act::end, .reason = "a replica was asked to take over, and has not answered"};
    return {.act = Act::end, .reason = "a replica has taken over, but no sentinel has confirmed it"};
  }
  handed_over_at_.reset();
  if (state.failing_over) {
    was_failing_over_ = true;
    if (now < deadline_) return {};
    return {.act = Act::abort};
  }
  if (now >= deadline_) return {.act = Act::end, .reason = "no replica took over in time"};
  // A hand-over that has failed is not waited for.
  if (now < next_at_ && !std::exchange(was_failing_over_, false)) return {};
  if (asked_ == sentinels_.size()) return {.act = Act::end, .reason = "no sentinel could promote a replica"};
  next_at_ = now + kResponse;
  return {.act = Act::ask, .sentinel = sentinels_[asked_++]};
}

}  // namespace holdfast::node
