#include "sentinel/core/rules/write_waits.h"

#include <cstdint>
#include <utility>

#include "common/base/text.h"

namespace holdfast::sentinel {

// The waits overlap: a process that does not run also notices late what its disk and its voters have done. So the
// cause that can explain the others wins, unless it is much shorter.
Sickness::Cause WriteWaits::cause() const {
  const Millis longest = std::max(on_own_host(), voters);
  if (cpu > kSlow && 2 * cpu >= longest) return Sickness::Cause::cpu;
  if (disk > kSlow && 2 * disk >= longest) return Sickness::Cause::disk;
  if (disk == longest) return Sickness::Cause::disk;
  return cpu == longest ? Sickness::Cause::cpu : Sickness::Cause::voters;
}

Millis WriteWaits::of(Sickness::Cause cause) const {
  if (cause == Sickness::Cause::voters) return voters;
  return cause == Sickness::Cause::cpu ? cpu : disk;
}

bool WriteWaits::disk_is_sick() const {
  constexpr Millis kLongerThanASpike{1000};
  return are_slow() && disk > kSlow && std::max(disk, slow_for) >= kLongerThanASpike &&
         cause() == Sickness::Cause::disk;
}

void parse_write_wait(WriteWaits& waits, std::string_view key, std::string_view value) {
  constexpr uint64_t kLongest = uint64_t{1} << 36;  // two years, so that no arithmetic on a wait can overflow
  static constexpr std::pair<std::string_view, Millis WriteWaits::*> kFields[] = {
      {"write_wait_disk_ms", &WriteWaits::disk},
      {"write_wait_voters_ms", &WriteWaits::voters},
      {"write_wait_cpu_ms", &WriteWaits::cpu},
      {"write_slow_for_ms", &WriteWaits::slow_for},
  };
  if (key == "write_obstacle") waits.held_for_disk = value == "hung_disk";
  for (const auto& [name, member] : kFields) {
    const auto millis = key == name ? parse_uint64(value) : std::nullopt;
    if (!millis) continue;
    waits.*member = Millis(std::min(*millis, kLongest));
    waits.reported = true;
  }
}

}  // namespace holdfast::sentinel
