// Draws the members of a group, one row each, with their problems and the next steps. Pure.
#pragma once

#include "common/page/html.h"
#include "sentinel/view/group_status.h"

namespace holdfast::sentinel {

page::Html health_sign(Health health);
page::Html member_table(const GroupStatus& status);

}  // namespace holdfast::sentinel
