#include "node/role/resignation.h"

#include <algorithm>

namespace holdfast::node {

void Resignation::refused(const HandoverRefusal& refusal) {
  if (refusal.sentinel == asked_) refusal_ = refusal;
}

Resignation::Step Resignation::poll(Instant now, const State& state) {
  if (state.replica) {
    if (!handed_over_at_) handed_over_at_ = now;
    if (state.confirmed && !state.failing_over) return {.act = Act::end, .reason = "a replica has taken over"};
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
  // A sentinel may not have found a replica that has just connected.
  const auto refusal = std::exchange(refusal_, std::nullopt);
  if (refusal && (refusal->paused || !state.has_replica)) {
    if (++refusals_ == round_size_) {
      return {.act = Act::end, .reason = refusal->paused ? "failovers are paused" : "no replica is running"};
    }
    if (!to_ask_.empty()) next_at_ = now;
  }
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
    round_size_ = to_ask_.size();
    refusals_ = 0;
  }
  if (to_ask_.empty()) return {};
  next_at_ = now + (rounds_ == 1 ? kResponse : kLaterResponse);
  asked_ = to_ask_.back();
  to_ask_.pop_back();
  return {.act = Act::ask, .sentinel = asked_};
}

}  // namespace holdfast::node
