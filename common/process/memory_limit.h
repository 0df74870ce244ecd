// How much memory the machine and the control groups (a container's limit, systemd's MemoryMax) allow this process.
//
// Each call reads a few small files of the kernel.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/fs/file_system.h"

namespace holdfast::process {

struct MemoryLimit {
  uint64_t bytes = 0;
  bool of_control_group = false;  // false: the machine's memory is the only limit
  uint64_t hard_bytes = bytes;  // where the kernel kills the process. It is more than `bytes` if that is a soft limit.
  std::string statistics_file{};  // memory.stat of the process's own group. It is empty without a limit of cgroup v2.
};

// What cgroup v2 charges to a group besides its processes' own memory, and cannot reclaim.
struct KernelMemory {
  uint64_t bytes = 0;
  uint64_t socket_bytes = 0;  // the part that is in the buffers of network sockets
};
// Returns nullopt if the file cannot be read, or is not of cgroup v2.
std::optional<KernelMemory> kernel_memory(FileSystem& fs, const std::string& statistics_file);

// Returns the lowest limit of the process's control groups, or the machine's memory if that is less.
MemoryLimit memory_limit(FileSystem& fs);
uint64_t memory_limit_bytes();  // the same, from the operating system's files

// Returns what the system can still give this process without taking any from others, or UINT64_MAX if it is unknown.
uint64_t available_memory(FileSystem& fs);
uint64_t available_memory();  // the same, from the operating system's files

// Returns a line of /proc/meminfo, such as "SwapTotal:", in bytes.
std::optional<uint64_t> machine_memory(FileSystem& fs, std::string_view name);

}  // namespace holdfast::process
