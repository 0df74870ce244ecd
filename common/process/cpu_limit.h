// How many CPUs this process can keep busy.
#pragma once

#include <string_view>

#include "common/fs/file_system.h"

namespace holdfast::process {

// Returns the number of CPUs that this thread could run on after use_cpus(cpu_list).
unsigned allowed_cpus(std::string_view cpu_list);

// Returns `allowed`, or the whole CPUs in the lowest quota of the process's control groups (a container's limit,
// systemd's CPUQuota) if those are fewer. The result is at least 1.
unsigned usable_cpus(FileSystem& fs, unsigned allowed);

}  // namespace holdfast::process
