// Draws the last failovers: for each a bar of how long writes stood still, by phase, with the phases in words. Pure.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "common/page/html.h"
#include "sentinel/model/failover_record.h"
#include "sentinel/view/group_status.h"

namespace holdfast::sentinel {

// A part of a failover, and how long it took.
struct Stretch {
  std::string_view kind;  // its class on the page
  std::string_view says;
  Nanos time;
};

std::vector<Stretch> stretches_of(const FailoverRecord& record);

// `records` are the newest first. The bars share one scale.
page::Html failover_bars(std::span<const FailoverRecord> records, const GroupStatus& status);

}  // namespace holdfast::sentinel
