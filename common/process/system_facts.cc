#include "common/process/system_facts.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "common/base/text.h"
#include "common/process/tuning.h"

namespace holdfast::process {

namespace {

constexpr const char* kHugePages = "/sys/kernel/mm/transparent_hugepage/enabled";
constexpr const char* kClockSources = "/sys/devices/system/clocksource/clocksource0/";

std::string text_of(FileSystem& fs, const std::string& path) {
  const auto content = read_whole_file(fs, path);
  return content ? std::string(trim(*content)) : std::string();
}

std::optional<uint64_t> number_of(FileSystem& fs, const std::string& path) { return parse_uint64(text_of(fs, path)); }

// The word in brackets: "always [madvise] never".
std::string chosen_word(std::string_view text) {
  const size_t begin = text.find('['), end = text.find(']');
  if (begin == std::string_view::npos || end == std::string_view::npos || end < begin) return {};
  return std::string(text.substr(begin + 1, end - begin - 1));
}

uint64_t raise_open_files(uint64_t wanted) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  if (limit.rlim_cur >= wanted) return wanted;
  const rlimit raised{wanted, std::max<rlim_t>(limit.rlim_max, wanted)};
  return ::setrlimit(RLIMIT_NOFILE, &raised) == 0 ? wanted : std::max(limit.rlim_cur, limit.rlim_max);
}

// The least of some runs, since other processes may have had the processor during one.
Nanos time_to_read(const Clock& clock) {
  constexpr int kRuns = 10, kReads = 1000;
  Nanos least = Nanos::max();
  for (int run = 0; run < kRuns; ++run) {
    const Instant begin = clock.now();
    Instant end = begin;
    for (int i = 0; i < kReads; ++i) end = clock.now();
    least = std::min(least, (end - begin) / kReads);
  }
  return least;
}

Result<Nanos> time_to_sync(FileSystem& fs, const Clock& clock, const std::string& directory) {
  constexpr size_t kSyncs = 20;
  constexpr Millis kEnough{500};
  const std::string path = join_path(directory, fmt::format("check-system-{}.tmp", ::getpid()));
  auto file = fs.open(path, FileSystem::Mode::create);
  if (!file) return std::unexpected(file.error());
  const std::string block(4096, 'x');
  std::vector<Nanos> times;
  Result<> done;
  const Instant first = clock.now();
  while (done && times.size() < kSyncs && clock.now() - first < kEnough) {
    const Instant begin = clock.now();
    done = (*file)->append(block);
    if (done) done = (*file)->sync();
    times.push_back(clock.now() - begin);
  }
  (void)fs.remove(path);
  if (!done) return std::unexpected(done.error());
  std::ranges::nth_element(times, times.begin() + static_cast<std::ptrdiff_t>(times.size() / 2));
  return times[times.size() / 2];
}

}  // namespace

SystemFacts read_system_facts(FileSystem& fs, const Clock& clock, const std::string& directory, uint64_t open_files) {
  const std::string sources = text_of(fs, fmt::format("{}available_clocksource", kClockSources));
  return {
      .overcommit_memory = number_of(fs, "/proc/sys/vm/overcommit_memory"),
      .somaxconn = number_of(fs, "/proc/sys/net/core/somaxconn"),
      .syncookies = number_of(fs, "/proc/sys/net/ipv4/tcp_syncookies"),
      .swappiness = number_of(fs, "/proc/sys/vm/swappiness"),
      .huge_pages = chosen_word(text_of(fs, kHugePages)),
      .can_disable_huge_pages = disable_huge_pages(),
      .open_files = raise_open_files(open_files),
      .memory = memory_limit(fs),
      .swap_bytes = machine_memory(fs, "SwapTotal:"),
      .clock_source = text_of(fs, fmt::format("{}current_clocksource", kClockSources)),
      .has_tsc = std::ranges::count(split(sources, ' '), "tsc") != 0,
      .clock_time = time_to_read(clock),
      .disk = fs.space(directory),
      .sync_time = time_to_sync(fs, clock, directory),
  };
}

}  // namespace holdfast::process
