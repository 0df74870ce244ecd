// The last events of a group, newest first, in sentences. Pure.
#pragma once

#include <span>
#include <string_view>

#include "common/page/html.h"
#include "sentinel/view/group_status.h"

namespace holdfast::sentinel {

// `events` are the oldest first. Those of the sentinel as a whole are shown as well.
page::Html event_list(std::span<const ToldEvent> events, std::string_view group, const GroupStatus& status);

}  // namespace holdfast::sentinel
