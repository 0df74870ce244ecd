#include "common/process/system_check.h"

#include <algorithm>
#include <cstdio>
#include <iterator>
#include <optional>
#include <utility>

#include "common/process/open_files.h"

namespace holdfast::process {

namespace {

constexpr Nanos kSlowClock{150};  // without a system call it takes some 20 ns
constexpr Millis kSlowSync{20};
constexpr uint64_t kMaxSwappiness = 10;
constexpr uint64_t kGigabyte = 1ULL << 30, kMegabyte = 1ULL << 20;

uint64_t files_for(const SystemNeeds& needs) { return uint64_t{needs.max_clients} + kOwnFiles; }

std::string readable(uint64_t bytes) {
  return bytes >= kGigabyte ? fmt::format("{:.1f} GB", static_cast<double>(bytes) / static_cast<double>(kGigabyte))
                            : fmt::format("{} MB", bytes / kMegabyte);
}

Finding good(std::string subject, std::string found) {
  return {Finding::Verdict::good, std::move(subject), std::move(found), {}, {}};
}

Finding unknown(std::string subject, std::string why) {
  return {Finding::Verdict::unknown, std::move(subject), std::move(why), {}, {}};
}

Finding lacking(std::string subject, std::string found, std::string remedy, std::string reason) {
  return {Finding::Verdict::lacking, std::move(subject), std::move(found), std::move(remedy), std::move(reason)};
}

// A sysctl setting, which should be `wanted`, or at least that.
enum class Rule : uint8_t { equal, at_least };
Finding setting(std::string subject, std::string_view name, std::optional<uint64_t> value, Rule rule, uint64_t wanted,
                std::string reason) {
  if (!value) return unknown(std::move(subject), fmt::format("{} cannot be read here", name));
  std::string found = fmt::format("{} is {}", name, *value);
  if (rule == Rule::equal ? *value == wanted : *value >= wanted) return good(std::move(subject), std::move(found));
  return lacking(std::move(subject), std::move(found), fmt::format("sysctl -w {}={}", name, wanted), std::move(reason));
}

// 1 is what a redis-server needs to save. Holdfast saves without a second process, so the kernel's default will do.
Finding overcommit(const SystemFacts& facts) {
  if (facts.overcommit_memory == 0) return good("overcommit", "vm.overcommit_memory is 0");
  return setting("overcommit", "vm.overcommit_memory", facts.overcommit_memory, Rule::equal, 1,
                 "otherwise allocations can fail although memory is free");
}

Finding huge_pages(const SystemFacts& facts, const SystemNeeds& needs) {
  const std::string subject = "huge pages";
  if (facts.huge_pages.empty()) return unknown(subject, "transparent_hugepage/enabled cannot be read here");
  if (facts.huge_pages != "always") return good(subject, fmt::format("only on request ({})", facts.huge_pages));
  if (needs.disable_huge_pages && facts.can_disable_huge_pages) {
    return good(subject, "always, but the node disables them for itself");
  }
  return lacking(subject, needs.disable_huge_pages ? "always" : "always, and disable-thp is no",
                 "echo madvise > /sys/kernel/mm/transparent_hugepage/enabled",
                 "huge pages increase memory use and latency");
}

Finding open_files(const SystemFacts& facts, const SystemNeeds& needs) {
  const uint64_t wanted = files_for(needs);
  std::string found = fmt::format("{} of the {} that maxclients {} needs", std::min(facts.open_files, wanted), wanted,
                                  needs.max_clients);
  if (facts.open_files >= wanted) return good("open files", std::move(found));
  return lacking(
      "open files", std::move(found), fmt::format("ulimit -n {}", wanted),
      fmt::format("in the starting shell, or LimitNOFILE={} in the unit; otherwise maxclients is reduced", wanted));
}

Finding swap(const SystemFacts& facts) {
  if (!facts.swap_bytes) return unknown("swap", "/proc/meminfo cannot be read here");
  if (*facts.swap_bytes == 0) return good("swap", "none");
  Finding finding = setting("swap", "vm.swappiness", facts.swappiness, Rule::equal, 1,
                            "data in swap makes clients wait for the disk");
  if (facts.swappiness && *facts.swappiness <= kMaxSwappiness) finding = good("swap", finding.found);
  finding.found = fmt::format("{}, {}", readable(*facts.swap_bytes), finding.found);
  return finding;
}

Finding clock_source(const SystemFacts& facts) {
  const std::string name = facts.clock_source.empty() ? "unknown source" : facts.clock_source;
  std::string found = fmt::format("{}, {} ns to read", name, facts.clock_time.count());
  if (facts.clock_time < kSlowClock) return good("clock", std::move(found));
  return lacking("clock", std::move(found),
                 facts.has_tsc && facts.clock_source != "tsc"
                     ? "echo tsc > /sys/devices/system/clocksource/clocksource0/current_clocksource"
                     : "# ask the provider of this virtual machine for a faster clock source",
                 "every command reads the clock");
}

Finding memory(const SystemFacts& facts, const SystemNeeds& needs) {
  const MemoryLimit& limit = facts.memory;
  std::string found =
      fmt::format("{}{}, {}", readable(limit.bytes), limit.of_control_group ? " (cgroup limit)" : "",
                  needs.maxmemory == 0 ? "no maxmemory is set" : "maxmemory " + readable(needs.maxmemory));
  std::string remedy = "# in the config file: maxmemory 75%";
  if (needs.maxmemory == 0 && limit.of_control_group) {
    return lacking("memory", std::move(found), std::move(remedy), "otherwise the kernel kills the node at the limit");
  }
  if (needs.maxmemory <= limit.bytes / 4 * 3) return good("memory", std::move(found));
  return lacking("memory", std::move(found), std::move(remedy),
                 "leave a quarter of the memory for replication, clients and the system");
}

Finding disk_space(const SystemFacts& facts, const SystemNeeds& needs) {
  if (!facts.disk) return unknown("disk", facts.disk.error().text);
  std::string found = fmt::format("{} free in {}", readable(facts.disk->available), needs.directory);
  if (facts.disk->available >= needs.disk_bytes) return good("disk", std::move(found));
  return lacking("disk", std::move(found), fmt::format("# make room for {}", readable(needs.disk_bytes)),
                 needs.keeps_data ? "a new RDB file is written before the old one is deleted"
                                  : "votes are saved before they are sent");
}

Finding disk_speed(const SystemFacts& facts, const SystemNeeds& needs) {
  if (!facts.sync_time) {
    return unknown("fsync", fmt::format("{}; run this as the user of the server", facts.sync_time.error().text));
  }
  std::string found = fmt::format("{:.1f} ms", std::chrono::duration<double, std::milli>(*facts.sync_time).count());
  if (*facts.sync_time < kSlowSync) return good("fsync", std::move(found));
  return lacking(
      "fsync", std::move(found), fmt::format("# use a faster disk for {}", needs.directory),
      needs.keeps_data ? "with appendfsync always, every write waits for an fsync" : "every vote waits for an fsync");
}

std::string_view name_of(Finding::Verdict verdict) {
  switch (verdict) {
    case Finding::Verdict::good:
      return "ok";
    case Finding::Verdict::lacking:
      return "LACKING";
    case Finding::Verdict::unknown:
      return "unknown";
  }
  return {};
}

}  // namespace

std::vector<Finding> check_system(const SystemFacts& facts, const SystemNeeds& needs) {
  std::vector<Finding> findings;
  if (needs.keeps_data) {
    findings.push_back(overcommit(facts));
    findings.push_back(huge_pages(facts, needs));
    findings.push_back(memory(facts, needs));
  }
  findings.push_back(swap(facts));
  findings.push_back(disk_space(facts, needs));
  findings.push_back(disk_speed(facts, needs));
  findings.push_back(open_files(facts, needs));
  findings.push_back(setting("backlog", "net.core.somaxconn", facts.somaxconn, Rule::at_least,
                             static_cast<uint64_t>(std::max(needs.tcp_backlog, 0)),
                             "it caps tcp-backlog, so a burst of connections may be refused"));
  findings.push_back(setting("SYN cookies", "net.ipv4.tcp_syncookies", facts.syncookies, Rule::at_least, 1,
                             "without them a flood of connections locks clients out"));
  findings.push_back(clock_source(facts));
  return findings;
}

std::string system_report(const std::vector<Finding>& findings) {
  std::string table, remedies;
  size_t lacking = 0, unknown = 0, width = 0;
  for (const Finding& finding : findings) {
    if (finding.verdict == Finding::Verdict::lacking) ++lacking;
    if (finding.verdict == Finding::Verdict::unknown) ++unknown;
    width = std::max(width, finding.remedy.size());
  }
  for (const Finding& finding : findings) {
    table += fmt::format("{:<8} {:<12} {}\n", name_of(finding.verdict), finding.subject, finding.found);
    if (finding.verdict != Finding::Verdict::lacking) continue;
    remedies += fmt::format("  {:<{}}  # {}\n", finding.remedy, std::min<size_t>(width, 60), finding.reason);
  }
  if (lacking == 0) {
    return fmt::format("{}\nNo problems found{}.\n", table, unknown == 0 ? "" : " in the checks that could be run");
  }
  return fmt::format(
      "{}\nTo fix this, run as root (to persist, put sysctl settings in /etc/sysctl.d and run echo "
      "lines at boot):\n{}",
      table, remedies);
}

std::optional<std::string> memory_warning(const MemoryLimit& limit, uint64_t maxmemory) {
  if (!limit.of_control_group || (maxmemory != 0 && maxmemory < limit.bytes)) return std::nullopt;
  return fmt::format(
      "WARNING: This process has a memory limit (cgroup) of {}, but maxmemory is {}. The kernel will kill the node when "
      "it reaches the limit. Set 'maxmemory 75%' to reject writes or evict keys before that.",
      readable(limit.bytes), maxmemory == 0 ? "not set" : readable(maxmemory));
}

int run_system_check(FileSystem& fs, SystemNeeds needs, std::vector<Finding> others) {
  needs.directory = fs.real_path(needs.directory).value_or(needs.directory);
  const SystemClock clock;
  auto findings = check_system(read_system_facts(fs, clock, needs.directory, files_for(needs)), needs);
  std::ranges::move(others, std::back_inserter(findings));
  fmt::print("{}", system_report(findings));
  std::fflush(stdout);
  return std::ranges::any_of(findings, [](const Finding& f) { return f.verdict == Finding::Verdict::lacking; });
}

}  // namespace holdfast::process
