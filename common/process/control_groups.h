// Finds the control groups (cgroups, v1 or v2) whose limits apply to this process.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/fs/file_system.h"

namespace holdfast::process {

// Returns the directories of this process's group for `controller` ("memory", "pids") and of the groups above it,
// innermost first. Some may not exist: a container often has its own group mounted in place of the root.
std::vector<std::string> control_groups(FileSystem& fs, std::string_view controller);

}  // namespace holdfast::process
