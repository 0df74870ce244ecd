// Gives the keys of a retrieved AOF the time to live that they had at the restored second. Pure.
#pragma once

#include <string>
#include <string_view>

#include "common/archive/file_names.h"

namespace holdfast::sentinel::cli {

// Returns a command for the end of the AOF. It postpones the expiries of the keys that match, and of their hash fields, by
// the time that has passed since `restored`. It works because nothing expires while a node loads an AOF.
std::string ttl_renewal_command(archive::Second restored, std::string_view pattern);

}  // namespace holdfast::sentinel::cli
