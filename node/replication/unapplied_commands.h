// The commands of the primary that this replica could not apply since its last full resync: a later version's command or
// option, for example. After one, its data differs from the primary's. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "common/time/clock.h"

namespace holdfast::node {

class UnappliedCommands {
 public:
  // Counts a command. Returns whether to log it: each name once a minute.
  bool add(std::string_view name, Instant now);
  void clear();  // the data set is the primary's again

  uint64_t count() const { return count_; }
  const std::string& last() const { return last_; }  // in small letters; what is no plain text is replaced by '?'

 private:
  static constexpr Seconds kLogPeriod{60};
  static constexpr size_t kMaxNames = 64;  // that are told apart

  uint64_t count_ = 0;
  std::string last_;
  std::map<std::string, Instant> logged_;
};

}  // namespace holdfast::node
