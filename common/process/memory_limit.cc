#include "common/process/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <string>

#include "common/base/text.h"
#include "common/process/control_groups.h"

namespace holdfast::process {

namespace {

// Returns the number after `name` in a text with lines of the form `name number ...`, or the text's first word if `name`
// is empty. Returns nullopt for "max".
std::optional<uint64_t> number_after(std::string_view text, std::string_view name) {
  for (const std::string_view line : split(text, '\n')) {
    if (!line.starts_with(name)) continue;
    const std::string_view value = trim(line.substr(name.size()));
    return parse_uint64(value.substr(0, value.find(' ')));
  }
  return std::nullopt;
}

std::optional<uint64_t> number_in(FileSystem& fs, const std::string& path, std::string_view name = {}) {
  return number_after(read_whole_file(fs, path).value_or(""), name);
}

// In v1, memory.stat also covers the groups above, which a container cannot see.
uint64_t hard_limit_of_group(FileSystem& fs, const std::string& group) {
  if (const auto limit = number_in(fs, group + "/memory.max")) return *limit;
  if (const auto limit = number_in(fs, group + "/memory.stat", "hierarchical_memory_limit ")) return *limit;
  return number_in(fs, group + "/memory.limit_in_bytes").value_or(UINT64_MAX);
}

// In v2, the kernel throttles a group above memory.high almost to a halt, but does not kill it.
uint64_t soft_limit_of_group(FileSystem& fs, const std::string& group) {
  return number_in(fs, group + "/memory.high").value_or(UINT64_MAX);
}

// The kernel frees a group's inactive page cache when memory is short, so that does not count as used.
uint64_t used_by_group(FileSystem& fs, const std::string& group) {
  const auto in_v2 = number_in(fs, group + "/memory.current");
  const uint64_t used = in_v2 ? *in_v2 : number_in(fs, group + "/memory.usage_in_bytes").value_or(0);
  const auto cached = number_in(fs, group + "/memory.stat", in_v2 ? "inactive_file " : "total_inactive_file ");
  return used - std::min(used, cached.value_or(0));
}

uint64_t physical_memory() {
  return static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
}

}  // namespace

std::optional<uint64_t> machine_memory(FileSystem& fs, std::string_view name) {
  const auto kilobytes = number_in(fs, "/proc/meminfo", name);
  return kilobytes ? std::optional(*kilobytes * 1024) : std::nullopt;
}

std::optional<KernelMemory> kernel_memory(FileSystem& fs, const std::string& statistics_file) {
  const std::string text = read_whole_file(fs, statistics_file).value_or("");
  const auto sockets = number_after(text, "sock ");
  if (!sockets) return std::nullopt;
  const auto field = [&](std::string_view name) { return number_after(text, name).value_or(0); };
  // Linux has reported the total only since 5.18. It also covers pipes and unix sockets, which have no field.
  const uint64_t parts = field("kernel_stack ") + field("pagetables ") + field("percpu ") + field("slab ");
  const uint64_t total = std::max(field("kernel "), parts), reclaimable = std::min(total, field("slab_reclaimable "));
  return KernelMemory{.bytes = *sockets + total - reclaimable + field("shmem "), .socket_bytes = *sockets};
}

MemoryLimit memory_limit(FileSystem& fs) {
  // /proc/meminfo comes first because LXC shows a container's limit there. A sandbox may hide the file.
  MemoryLimit lowest{.bytes = machine_memory(fs, "MemTotal:").value_or(physical_memory())};
  for (const std::string& group : control_groups(fs, "memory")) {
    const uint64_t hard = hard_limit_of_group(fs, group), limit = std::min(hard, soft_limit_of_group(fs, group));
    lowest.of_control_group |= limit < lowest.bytes;
    lowest.bytes = std::min(lowest.bytes, limit);
    lowest.hard_bytes = std::min(lowest.hard_bytes, hard);
    const std::string statistics = group + "/memory.stat";
    if (lowest.statistics_file.empty() && kernel_memory(fs, statistics)) lowest.statistics_file = statistics;
  }
  if (!lowest.of_control_group) lowest.statistics_file.clear();
  return lowest;
}

uint64_t memory_limit_bytes() {
  PosixFileSystem fs;
  return memory_limit(fs).bytes;
}

uint64_t available_memory(FileSystem& fs) {
  uint64_t available = machine_memory(fs, "MemAvailable:").value_or(UINT64_MAX);
  for (const std::string& group : control_groups(fs, "memory")) {
    const uint64_t limit = std::min(hard_limit_of_group(fs, group), soft_limit_of_group(fs, group));
    if (limit >= physical_memory()) continue;
    available = std::min(available, limit - std::min(limit, used_by_group(fs, group)));
  }
  return available;
}

uint64_t available_memory() {
  PosixFileSystem fs;
  return available_memory(fs);
}

}  // namespace holdfast::process
