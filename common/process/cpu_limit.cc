#include "common/process/cpu_limit.h"

#include <sched.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "common/base/text.h"
#include "common/process/control_groups.h"
#include "common/process/tuning.h"

namespace holdfast::process {

namespace {

// v2 has the quota and its period in one file, and v1 in two. Without a quota, they say "max" and "-1".
std::optional<uint64_t> cpu_quota_of(FileSystem& fs, const std::string& group) {
  const auto read = [&](const char* name) { return std::string(trim(read_whole_file(fs, group + name).value_or(""))); };
  std::string text = read("/cpu.max");
  if (text.empty()) text = read("/cpu.cfs_quota_us") + " " + read("/cpu.cfs_period_us");
  const auto words = split(text, ' ');
  if (words.size() != 2) return std::nullopt;
  const auto quota = parse_uint64(words[0]), period = parse_uint64(words[1]);
  if (!quota || !period || *period == 0) return std::nullopt;
  return *quota / *period;
}

}  // namespace

unsigned allowed_cpus(std::string_view cpu_list) {
  cpu_set_t present;
  if (::sched_getaffinity(0, sizeof present, &present) != 0) return 1;
  cpu_set_t allowed = present;
  // The list may name CPUs that do not exist or belong to another cpuset, and only the kernel knows which.
  const auto listed = parse_cpu_list(cpu_list);
  if (listed && ::sched_setaffinity(0, sizeof *listed, &*listed) == 0) {
    (void)::sched_getaffinity(0, sizeof allowed, &allowed);
    (void)::sched_setaffinity(0, sizeof present, &present);
  }
  return static_cast<unsigned>(CPU_COUNT(&allowed));
}

unsigned usable_cpus(FileSystem& fs, unsigned allowed) {
  uint64_t cpus = allowed;
  for (const std::string& group : control_groups(fs, "cpu"))
    cpus = std::min(cpus, cpu_quota_of(fs, group).value_or(cpus));
  return static_cast<unsigned>(std::max<uint64_t>(cpus, 1));
}

}  // namespace holdfast::process
