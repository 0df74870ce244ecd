// Describes a node that replies, but whose writes are slow. Plain data.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/time/clock.h"

namespace holdfast::sentinel {

struct Sickness {
  enum class Cause : uint8_t { disk, voters, cpu };

  Instant since;  // when its writes became slow
  Cause cause = Cause::disk;
  Millis wait{0};             // of a write, by the node's last INFO
  std::string no_handover{};  // why a primary keeps its role, such as "no replica is healthier"; empty otherwise
};

// Returns "disk", "voters" or "cpu".
std::string_view name_of(Sickness::Cause cause);

// Returns a phrase such as "writes wait 1200 ms for the disk".
std::string describe(const Sickness& sickness);

}  // namespace holdfast::sentinel
