// What --check-system asks the machine: kernel settings, limits, memory, the disk and the clock.
//
// Call it from a process that does nothing else: it raises the limit of open files, writes to the disk and takes up to
// half a second.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/process/memory_limit.h"
#include "common/time/clock.h"

namespace holdfast::process {

// A fact that the system does not tell is nullopt: in a container, files of /proc and /sys may be missing or hidden.
struct SystemFacts {
  std::optional<uint64_t> overcommit_memory, somaxconn, syncookies, swappiness;  // sysctl settings
  std::string huge_pages;               // "always", "madvise", "never", or "" if unknown
  bool can_disable_huge_pages = false;  // whether this process can do without them
  uint64_t open_files = 0;              // how many this process may have, up to the number that was asked for
  MemoryLimit memory;
  std::optional<uint64_t> swap_bytes;
  std::string clock_source;        // "" if unknown
  bool has_tsc = false;            // whether the kernel offers tsc as a clock source
  Nanos clock_time{};              // how long it takes to read the clock
  Result<FileSystem::Space> disk;  // of the folder that was asked for
  Result<Nanos> sync_time;         // how long a small write takes to reach that disk; the median of some
};

// `directory`: of the data, or of a sentinel's conf file. `open_files`: how many are needed.
SystemFacts read_system_facts(FileSystem& fs, const Clock& clock, const std::string& directory, uint64_t open_files);

}  // namespace holdfast::process
