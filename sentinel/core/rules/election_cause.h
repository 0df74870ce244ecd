// Why a sentinel stands for election, and what follows from that. Pure.
#pragma once

#include <cstdint>
#include <string_view>

namespace holdfast::sentinel {

enum class ElectionCause : uint8_t {
  down,            // The primary is objectively down.
  ordered,         // An operator wants a failover, or the primary is shutting down or cannot write to its disk.
  repeated_order,  // In strict mode, this is the second attempt at such a failover.
  accepted_loss,   // An operator has sent ACCEPT-LOSS.
  sick,            // The primary's writes are slow, and a replica is healthier.
  adoption,        // The primary has handed over, but no leader has announced it.
  dispute,         // The primary responds, but decide() in primary_choice.h needs a new epoch.
  // The remaining causes occur only in strict mode.
  strict_start,      // The group needs its first membership record.
  not_serving,       // The node at the primary's address is not the primary of the current epoch.
  unfinished_epoch,  // A voter or a keeper has promised to obey an epoch that has no primary.
  rebuild,           // The primary serves, but the membership record has lost its keepers.
};

struct ElectionRules {
  // What the election does with a primary that responds.
  enum class Aim : uint8_t {
    recover,  // It is only needed because the group does not serve, so a plain group abandons it.
    review,   // It compares all members again, and may confirm the primary.
    replace,  // It replaces the primary, as a forced failover does in Redis.
  };

  Aim aim;
  bool needs_quorum;         // Every election also needs a majority, and the first record needs all votes.
  bool is_retried;           // A split vote does not cancel it, although nothing else would start it again.
  std::string_view trigger;  // This is its initial label in the history and the metrics.
};

constexpr ElectionRules rules_for(ElectionCause cause) {
  using enum ElectionRules::Aim;
  switch (cause) {
    case ElectionCause::down:
      return {.aim = recover, .needs_quorum = true, .is_retried = false, .trigger = "crash"};
    case ElectionCause::ordered:
    case ElectionCause::repeated_order:
    case ElectionCause::accepted_loss:
      return {.aim = replace, .needs_quorum = false, .is_retried = true, .trigger = "forced"};
    case ElectionCause::sick:
      return {.aim = replace, .needs_quorum = true, .is_retried = true, .trigger = "forced"};
    case ElectionCause::adoption:
      return {.aim = replace, .needs_quorum = false, .is_retried = false, .trigger = "forced"};
    case ElectionCause::dispute:
      return {.aim = review, .needs_quorum = true, .is_retried = false, .trigger = "settled"};
    case ElectionCause::strict_start:
      return {.aim = recover, .needs_quorum = true, .is_retried = false, .trigger = "strict"};
    case ElectionCause::not_serving:
      return {.aim = recover, .needs_quorum = false, .is_retried = false, .trigger = "crash"};
    case ElectionCause::unfinished_epoch:
    case ElectionCause::rebuild:
      break;
  }
  return {.aim = recover, .needs_quorum = false, .is_retried = false, .trigger = "strict"};
}

}  // namespace holdfast::sentinel
