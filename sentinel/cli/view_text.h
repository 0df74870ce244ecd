// Renders the documents of /api/v1/status and /api/v1/history for a terminal. Pure, except for the time zone. The functions
// throw Json::exception if a document has another form.
#pragma once

#include <string>

#include "sentinel/cli/terminal_text.h"
#include "sentinel/metrics/failover_json.h"

namespace holdfast::sentinel::cli {

// Shows a single group in full, and several groups as a table, followed by their problems.
std::string view_text(const Json& status, const StatusView& view);
// Returns the problems of a group's members with their next steps, or "" if there are none.
std::string problems_text(const Json& group, const StatusView& view);
// Shows one sentinel's failovers, including those that failed, with their phases and the verdicts on the replicas.
std::string history_text(const Json& history, const StatusView& view);

}  // namespace holdfast::sentinel::cli
