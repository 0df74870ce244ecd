// Renders the report of `holdfast memory` for a terminal. Pure, except for the time zone.
#pragma once

#include <cstddef>
#include <string>

#include "sentinel/cli/terminal_text.h"
#include "sentinel/metrics/failover_json.h"

namespace holdfast::sentinel::cli {

// `report` is what --json prints, so its names are already printable. Shows up to `rows` prefixes, and half as many of
// the largest keys. Throws Json::exception if the report has another form.
std::string memory_text(const Json& report, size_t rows, const StatusView& view);

}  // namespace holdfast::sentinel::cli
