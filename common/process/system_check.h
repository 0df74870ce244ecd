// --check-system: what this machine lacks for a node or a sentinel, and the command that mends it.
//
// check_system() and system_report() are pure; run_system_check() reads the machine and prints.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/fs/file_system.h"
#include "common/process/memory_limit.h"
#include "common/process/system_facts.h"

namespace holdfast::process {

// What the configuration asks of the machine.
struct SystemNeeds {
  std::string directory;  // of the data, or of a sentinel's conf file
  int tcp_backlog = 0;
  uint32_t max_clients = 0;
  uint64_t disk_bytes = 0;  // that should be free
  // Of a node only.
  bool keeps_data = false;
  uint64_t maxmemory = 0;  // 0: no limit
  bool disable_huge_pages = true;
};

struct Finding {
  enum class Verdict : uint8_t { good, lacking, unknown };
  Verdict verdict;
  std::string subject;  // "overcommit"
  std::string found;    // "vm.overcommit_memory is 0"
  // If something is lacking: a shell command, or a line that begins with '#' where none can help; and why it matters.
  std::string remedy;
  std::string reason;
};

std::vector<Finding> check_system(const SystemFacts& facts, const SystemNeeds& needs);

// Returns a table of the findings, and below it the remedies as lines for a shell.
std::string system_report(const std::vector<Finding>& findings);

// Returns a line for the server log if a node would reach the limit of its control group before `maxmemory`.
std::optional<std::string> memory_warning(const MemoryLimit& limit, uint64_t maxmemory);

// Prints the report, with `others` at its end. Returns the exit status: 1 if anything is lacking, else 0. What is unknown does
// not count.
int run_system_check(FileSystem& fs, SystemNeeds needs, std::vector<Finding> others = {});

}  // namespace holdfast::process
