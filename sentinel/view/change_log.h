// Holds the changes of primary of all groups. The sentinels exchange their logs, and so come to list the same history.
// Pure.
//
// An epoch has at most one primary, so the log has one entry for each. Of two descriptions of an epoch, every sentinel
// keeps the same one, whatever the order in which they arrive.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sentinel/model/failover_record.h"
#include "sentinel/model/primary_change.h"

namespace holdfast::sentinel {

// Returns nothing if the election did not change the primary. The members' names are left empty.
std::optional<PrimaryChange> change_in(const FailoverRecord& record);

class ChangeLog {
 public:
  static constexpr size_t kKeptOfOneGroup = 20;
  static constexpr size_t kKept = 500;  // The whole log is sent in one reply, so it must stay small.

  // The following two functions return whether the log has changed.
  bool add(const std::string& group, PrimaryChange change);
  // Adds the entries of another log's text(), for the groups that `is_wanted` accepts. It skips whatever is malformed.
  bool merge(std::string_view text, const std::function<bool(const std::string& group)>& is_wanted);

  std::vector<PrimaryChange> of(const std::string& group) const;  // The oldest is first.
  std::string text() const;

 private:
  bool drop_oldest(const std::string& group, uint64_t epoch);

  std::map<std::string, std::map<uint64_t, PrimaryChange>> groups_;
  size_t size_ = 0;
};

}  // namespace holdfast::sentinel
