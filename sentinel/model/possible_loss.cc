#include "sentinel/model/possible_loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

namespace holdfast::sentinel {

namespace {

std::string utc_text_of(int64_t unix_seconds) {
  constexpr int64_t kEndOfYear9999 = 253402300799;
  const std::chrono::sys_seconds time{std::chrono::seconds(std::clamp<int64_t>(unix_seconds, 0, kEndOfYear9999))};
  const auto midnight = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(midnight);
  const std::chrono::hh_mm_ss clock(time - midnight);
  return fmt::format("{}-{:02}-{:02} {:02}:{:02}:{:02} UTC", int{date.year()}, unsigned{date.month()},
                     unsigned{date.day()}, clock.hours().count(), clock.minutes().count(), clock.seconds().count());
}

}  // namespace

PossibleLoss combined(const PossibleLoss& one, const PossibleLoss& other) {
  const PossibleLoss& earlier = other.epoch > one.epoch ? one : other;
  PossibleLoss later = other.epoch > one.epoch ? other : one;
  const bool is_recent =
      later.time < PossibleLoss::kShownSeconds || later.time - PossibleLoss::kShownSeconds < earlier.time;
  if (earlier.epoch > 0 && is_recent) later.since = std::min(later.since, earlier.since);
  return later;
}

std::string describe(const PossibleLoss& loss) {
  return fmt::format(
      "Writes since {} may have been lost in a crash of several nodes, from which the group recovered at {}",
      utc_text_of(loss.since), utc_text_of(loss.time));
}

}  // namespace holdfast::sentinel
