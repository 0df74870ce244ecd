// Kernel settings of the process: its OOM score, transparent huge pages and its CPUs.
//
// Threads: use an OomScore from its owner's thread and the children it forks. Call each function from the thread (or
// child) that it should affect.
#pragma once

#include <sched.h>

#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace holdfast::process {

// oom-score-adj: adds a value to the process's original score, or replaces that score.
class OomScore {
 public:
  enum class Mode : uint8_t { off, relative, absolute };

  // Sets /proc/self/oom_score_adj. Mode::off restores the original score if another mode has changed it.
  Result<> apply(Mode mode, int value);

 private:
  std::optional<int> before_;  // the original score, while a mode other than off applies
};

// disable-thp: disables transparent huge pages for this process. Returns false if the kernel does not support that.
bool disable_huge_pages();

// Parses a list of CPUs as for taskset: "0,2-5", "0-10:2" (every second one).
Result<cpu_set_t> parse_cpu_list(std::string_view list);
// Binds this thread to the CPUs in such a list. "" changes nothing.
Result<> use_cpus(std::string_view list);

}  // namespace holdfast::process
