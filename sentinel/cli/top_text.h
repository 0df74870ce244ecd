// Renders the document of top_report() for a terminal. Pure, except for the time zone.
#pragma once

#include <cstddef>
#include <string>

#include "sentinel/cli/terminal_text.h"
#include "sentinel/metrics/failover_json.h"

namespace holdfast::sentinel::cli {

// Shortens the lists so that all three fit into `height` lines. 0 means any height.
std::string top_text(const Json& report, const StatusView& view, size_t height);

}  // namespace holdfast::sentinel::cli
