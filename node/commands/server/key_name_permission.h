// Key names are users' data, so a report shows a client only those that SCAN would show it.
#pragma once

#include <string_view>

#include "node/engine/call.h"
#include "node/engine/memory_analyses.h"

namespace holdfast::node {

// Returns false after replying, if SCAN is disabled or the client may not run it. `command` names the report.
bool check_may_see_names(Call& call, std::string_view command);
// Returns a test for the databases whose keys the client may see. It may outlive the call.
MemoryAnalyses::MayScan databases_with_visible_names(const Call& call);

}  // namespace holdfast::node
