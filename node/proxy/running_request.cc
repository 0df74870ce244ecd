#include "node/proxy/running_request.h"

#include <algorithm>
#include <utility>

namespace holdfast::node {

// A sample may mix two requests, but then the next one differs from it.
std::optional<link::RunningNotice> RunningRequest::sample(const Sample& process) {
  const uint64_t tag = tag_.load(std::memory_order_acquire), position = position_.load(std::memory_order_relaxed);
  const bool quick = quick_.load(std::memory_order_relaxed);
  const bool same = tag == last_.tag && position == last_.position;
  // A pause of the whole process must blame no request, so a late sample adds only a limited time.
  running_for_ = same ? running_for_ + std::min<Nanos>(process.elapsed, kNoticePeriod) : Nanos(0);
  if (!same) resident_before_ = resident_bytes_.value_or(process.resident_bytes);
  const bool is_growing = process.resident_bytes >= resident_bytes_.value_or(0) + kGrowth / 4;
  resident_bytes_ = process.resident_bytes;
  // A quick request that only one sample has seen is probably one of many, and the others have used the memory.
  const bool grew = process.resident_bytes >= resident_before_ + kGrowth && (same || !quick);
  last_ = {.tag = tag,
           .position = position,
           .duration = std::chrono::floor<Millis>(running_for_),
           .crashed = process.crashed,
           .grew = grew || (same && last_.grew)};

  const bool slow = !quick && last_.duration >= kNoticePeriod;
  if (tag == 0 || !(slow || last_.grew || last_.crashed)) {
    // The node may still run out of memory while it copies the request's reply or effects.
    if (!reported_ || (reported_->grew && is_growing)) return std::nullopt;
    reported_->ended = true;
    return std::exchange(reported_, std::nullopt);
  }
  const bool is_known = same && reported_ && reported_->grew == last_.grew && reported_->crashed == last_.crashed;
  if (is_known && last_.duration < reported_->duration + kNoticePeriod) return std::nullopt;
  return reported_ = last_;
}

}  // namespace holdfast::node
