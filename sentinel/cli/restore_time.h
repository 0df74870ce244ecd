// Reads the time that a user gives to `holdfast backup restore`. Pure, except for the time zones.
#pragma once

#include <optional>
#include <string_view>

#include "common/archive/file_names.h"
#include "common/base/result.h"

namespace holdfast::sentinel::cli {

// Reads the value of --at, and drops fractions of a second. Returns nothing for "latest". Fails rather than guess if the
// text could mean several times.
Result<std::optional<archive::Second>> parse_restore_time(std::string_view text, archive::Second now);

}  // namespace holdfast::sentinel::cli
