#include "node/role/resignation.h"

#include <algorithm>

namespace holdfast::node {

Resignation::Step Resignation::poll(Instant now, const State& state) {
  if (state.replica) {
    if (!handed_over_at_) handed_over_at_ = now;
    if (state.confirmed) return {.act = Act::end, .reason = "a replica has taken over"};
    if (now < *handed_over_at_ + kConfirmation || (state.may_succeed && now < deadline_)) return {};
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
  if (state.fenced && rounds_ > 0) return {};
  // After a failed handover, a sentinel that has not been asked yet need not wait. Each attempt pauses the writes, so
  // repeated ones do.
  const bool has_failed = std::exchange(was_failing_over_, false);
  const bool is_early = now < next_at_;
  if (is_early && !(has_failed && rounds_ == 1)) return {};
  if (to_ask_.empty()) {
    if (rounds_ > 0 && !state.may_succeed) return {.act = Act::end, .reason = "no sentinel could promote a replica"};
    if (is_early) return {};
    to_ask_ = sentinels_();
    std::ranges::reverse(to_ask_);
    ++rounds_;
  }
  if (to_ask_.empty()) return {};
  next_at_ = now + (rounds_ == 1 ? kResponse : kLaterResponse);
  const RunId sentinel = to_ask_.back();
  to_ask_.pop_back();
  return {.act = Act::ask, .sentinel = sentinel};
}

}  // namespace holdfast::node
