#include "node/archive/stream_clock.h"

namespace holdfast::node {

void StreamClock::observe(const HistoryPosition& reported, archive::Second now) {
  constexpr size_t kMostReadings = 100'000;  // These last for more than a day.
  std::deque<Reading>& readings = branches_[reported.id];
  while (!readings.empty() && readings.back().time > now) readings.pop_back();  // The clock was set back.
  if (!readings.empty() && reported.offset <= readings.back().up_to) return;
  if (!readings.empty() && readings.back().time == now) readings.pop_back();
  if (readings.size() < kMostReadings) readings.push_back({now, reported.offset});
}

StreamClock::Reading StreamClock::read(const HistoryPosition& received, archive::Second now) {
  std::deque<Reading>& readings = branches_[received.id];
  while (!readings.empty() && readings.front().up_to <= received.offset) readings.pop_front();
  return readings.empty() || readings.front().time > now ? Reading{now} : readings.front();
}

void StreamClock::keep_only(const RunId& branch) {
  std::erase_if(branches_, [&](const auto& entry) { return entry.first != branch; });
}

}  // namespace holdfast::node
