#include "node/proxy/running_request.h"

#include <utility>

namespace holdfast::node {

// The duration counts samples instead of reading a clock, so that a pause of the whole process blames no request. A sample
// may mix two requests, but then the next one differs from it.
std::optional<link::RunningNotice> RunningRequest::sample(bool crashed) {
  const uint64_t tag = tag_.load(std::memory_order_acquire), position = position_.load(std::memory_order_relaxed);
  const bool same = tag == last_.tag && position == last_.position;
  link::RunningNotice previous = last_;
  last_ = {tag, position, same ? last_.duration + kSamplePeriod : Millis(0), crashed};
  const bool slow = same && !quick_.load(std::memory_order_relaxed);
  previous.ended = std::exchange(reported_, tag != 0 && (crashed || slow));
  if (reported_) return last_;
  return previous.ended ? std::optional(previous) : std::nullopt;
}

}  // namespace holdfast::node
