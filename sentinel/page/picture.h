// Draws a group: the sentinels on the left, the primary and its replicas on the right, a line from each sentinel to each
// node that it reaches. So a connection that works in one direction only, or from one side, is one missing line. Pure.
#pragma once

#include "common/page/html.h"
#include "sentinel/view/group_status.h"

namespace holdfast::sentinel {

page::Html group_picture(const MonitoredPrimaryFacts& group, const GroupStatus& status);
// What the picture shows as missing, in sentences; one list element each.
page::Html missing_lines(const MonitoredPrimaryFacts& group, const GroupStatus& status);

}  // namespace holdfast::sentinel
