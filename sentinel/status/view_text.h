// Renders the document of /api/v1/status for a terminal. Pure, except for the time zone. Both functions throw
// Json::exception if the document has another form.
#pragma once

#include <string>

#include "sentinel/status/status_text.h"

namespace holdfast::sentinel {

// Shows a single group in full, and several groups with one line each.
std::string view_text(const Json& status, const StatusView& view);
// Returns the problems of a group's members with their next steps, or "" if there are none.
std::string problems_text(const Json& group, const StatusView& view);

}  // namespace holdfast::sentinel
