// Increments, and the arithmetic that gives every site the same result for them.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "node/sites/stamp.h"

namespace holdfast::node::sites {

// INCRBY and HINCRBY use `integer`, which wraps. The other commands use `real`, which must be finite and saturates.
struct Amount {
  int64_t integer = 0;
  double real = 0;
  bool operator==(const Amount&) const = default;
};

struct Increments {
  uint64_t count = 0;  // It grows with each increment. Since merge version 2, it is the time of the last one.
  Amount sum;

  void add(Amount amount);
  bool operator==(const Increments&) const = default;
};

// One writer's increments of one cell in one round.
struct Tally {
  Round round = 0;
  WriterId writer = 0;
  Increments made;
  Increments cancelled;  // the first of them, which a put or a clear has seen

  std::pair<Round, WriterId> id() const { return {round, writer}; }
  bool counts() const { return made.count > cancelled.count; }
  bool operator==(const Tally&) const = default;
};

// Returns `base` plus the increments that are not cancelled. A missing base counts as zero, and one that is not a number
// ignores increments. Adding the first tallies and later the rest gives exactly the same text as adding all together,
// because sites drop old tallies at different times.
std::optional<std::string> total(std::optional<std::string_view> base, std::span<const Tally> tallies);

}  // namespace holdfast::node::sites
