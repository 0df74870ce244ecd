// Serves the view of the groups as JSON, at /api/v1/status and /api/v1/status/{name}. Pure.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "common/http/snapshot.h"
#include "sentinel/view/group_status.h"

namespace holdfast::sentinel {

// Builds the document one group at a time, because thousands of groups take long.
class StatusDocument {
 public:
  void add(const MonitoredPrimaryFacts& group, int64_t now_unix_ms);
  std::string text(int64_t now_unix_ms) const;

 private:
  std::string groups_;
  std::optional<Health> worst_;
};

void add_status_api(http::Snapshot& snapshot, const std::shared_ptr<const SentinelFacts>& facts);

}  // namespace holdfast::sentinel
