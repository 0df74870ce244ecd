#include "node/keyspace/expiry_cycle.h"

#include <algorithm>

namespace holdfast::node {
namespace {

constexpr size_t kMinDatabases = 16;
constexpr size_t kMinSegments = 1000;    // some 300,000 keys
constexpr size_t kSegmentsAtOnce = 250;  // between two looks at the clock
constexpr size_t kRoundSeconds = 2;      // for a large table

}  // namespace

size_t ExpiryCycle::part(size_t count, size_t least) const {
  return std::min(count, std::max(least, count / (per_second_ * kRoundSeconds) + 1));
}

void ExpiryCycle::begin(const Keyspace& keys, int per_second) {
  if (running()) return;
  per_second_ = static_cast<size_t>(std::max(per_second, 1));
  databases_left_ = part(static_cast<size_t>(keys.database_count()), kMinDatabases);
  segments_left_ = 0;
}

void ExpiryCycle::stop(Keyspace& keys, bool out_of_time) {
  if (!running()) return;
  databases_left_ = 0;
  if (out_of_time) keys.note_expiry_timeout();
}

void ExpiryCycle::step(Keyspace& keys) {
  if (segments_left_ == 0) {
    if (database_ >= keys.database_count()) database_ = 0;
    keys.sample_expiries(database_);
    segments_left_ = part(keys.segment_count(database_), kMinSegments);
  }
  size_t segments = std::min(segments_left_, kSegmentsAtOnce);
  segments_left_ -= segments;
  keys.expire_some(database_, segments);
  segments_left_ += segments;  // what it has not passed over
  if (segments_left_ > 0 && keys.expire_count(database_) > 0) return;
  segments_left_ = 0;
  --databases_left_;
  ++database_;
}

}  // namespace holdfast::node
