// Facts about this process for INFO: memory as the allocator and the kernel report it, CPU time, the system.
//
// Executor thread only. Each call reads the current values, and returns 0 or an empty string for what it cannot read.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/process/memory_limit.h"

namespace holdfast::node {

struct MemoryFacts {
  uint64_t allocated_bytes = 0;  // in use by the program
  uint64_t active_bytes = 0;     // in pages that the program uses, even partly
  uint64_t resident_bytes = 0;   // held by the allocator
};
MemoryFacts allocator_facts();
std::string allocator_name();  // "jemalloc-5.3.0", "libc"
uint64_t resident_set_bytes();
// Returns the resident memory without mapped files, whose pages the kernel can drop.
uint64_t anonymous_resident_bytes();
uint64_t
system_memory_bytes();  // the limit of the container or machine when it was last read, because INFO is frequent
process::MemoryLimit reread_system_memory();
// Returns what else counts toward that limit. It is zero without cgroup v2, and nullopt if it cannot be read now.
std::optional<process::KernelMemory> kernel_memory_facts();
std::string system_name();           // "Linux 6.1.0-18-amd64 x86_64"
std::string allocator_statistics();  // jemalloc's report, for people to read
// Reads a numeric jemalloc control, and sets it if `value` is given. Returns nullopt if no such control exists.
std::optional<int64_t> allocator_control(const std::string& name, std::optional<int64_t> value);
// Triggers a jemalloc control that takes no value. Returns false if no such control exists.
bool allocator_act(const std::string& name);
// Returns the allocator's free memory to the kernel (MEMORY PURGE, after a flush).
void release_free_memory();

struct CpuFacts {
  double system_s = 0, user_s = 0;
  double children_system_s = 0, children_user_s = 0;
  double thread_system_s = 0, thread_user_s = 0;  // of the calling thread
};
CpuFacts cpu_facts();

}  // namespace holdfast::node
