// The expiry options that commands on keys and commands on hash fields have in common.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/base/text.h"
#include "node/commands/support/arguments.h"

namespace holdfast::node {

// Returns the unit that EX, PX, EXAT or PXAT stands for.
inline std::optional<ExpiryUnit> expiry_unit(std::string_view word) {
  if (iequals(word, "EX")) return ExpiryUnit::ex;
  if (iequals(word, "PX")) return ExpiryUnit::px;
  if (iequals(word, "EXAT")) return ExpiryUnit::exat;
  if (iequals(word, "PXAT")) return ExpiryUnit::pxat;
  return std::nullopt;
}

// Returns whether an expiry option may follow an earlier one, which it then replaces. A client may only repeat the same
// option. Redis and Valkey rewrite just the last one when they propagate a command, so `EX 1 EX 2` reaches a replica or
// the AOF as `EX 1 PXAT <time>`.
inline bool may_replace_expiry(const Call& call, std::optional<ExpiryUnit> earlier, ExpiryUnit later) {
  return !earlier || earlier == later || call.origin != Origin::client;
}

// The NX, XX, GT and LT of EXPIRE, HEXPIRE and their relatives.
struct ExpiryConditions {
  bool nx = false, xx = false, gt = false, lt = false;

  // Returns false if the argument is not a condition.
  bool add(std::string_view word) {
    if (iequals(word, "NX")) return nx = true;
    if (iequals(word, "XX")) return xx = true;
    if (iequals(word, "GT")) return gt = true;
    if (iequals(word, "LT")) return lt = true;
    return false;
  }

  // Returns the error if the conditions contradict each other.
  std::optional<std::string_view> conflict() const {
    if (nx && (xx || gt || lt)) return "ERR NX and XX, GT or LT options at the same time are not compatible";
    if (gt && lt) return "ERR GT and LT options at the same time are not compatible";
    return std::nullopt;
  }

  // Returns whether `wanted_ms` may replace the present expiry. No expiry counts as later than any.
  bool allow(std::optional<int64_t> present_ms, int64_t wanted_ms) const {
    if (!present_ms) return !xx && !gt;
    return !nx && (!gt || wanted_ms > *present_ms) && (!lt || wanted_ms < *present_ms);
  }
};

}  // namespace holdfast::node
