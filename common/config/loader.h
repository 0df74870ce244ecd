// Loads conf files, standard input and command line options into a registry: one grammar, one order, last value wins.
//
// Our own tokenizer finds the directives, since Boost.Program_options has no parser for redis.conf's grammar. Its
// store() and notify() get them as basic_parsed_options, under exact names only. All mistakes of all sources are
// collected in reading order: a server reports the first and stops, --check-config reports all.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/config/registry.h"
#include "common/config/sources.h"
#include "common/fs/file_system.h"

namespace holdfast::config {

// A mistake in a conf file, or a warning about one.
struct ConfigError {
  std::string file;  // "" for the main text (file, standard input and options together)
  int line = 0;      // 0 if no line is at fault; `reason` then says it all
  std::string text;  // the line, or the part of it that is no secret (mistakes.h)
  std::string reason;
  std::optional<std::string> suggestion;  // a directive that may have been meant
  std::string without_effect;             // of a warning: the option without effect
};

struct LoadReport {
  std::vector<ConfigError> errors;    // in order of reading
  std::vector<ConfigError> warnings;  // options accepted without effect, values that may not be what was meant
  bool ok() const { return errors.empty(); }
  void add(LoadReport&& later);
};

// Loads `text`: resets each option that it names to its default, then applies all its occurrences. Other options keep
// their present value. Reads included files through `fs`, relative paths from the `dir` above them, else from the
// working directory.
LoadReport load(std::string_view text, Registry& registry, FileSystem& fs);

// Loads everything that a server starts with.
LoadReport load(const Sources& sources, Registry& registry, FileSystem& fs);

// A mistake that shows only after loading, such as a file that cannot be read.
struct LateMistake {
  std::vector<std::string> options;  // the last line of the first one that is set is at fault
  std::string reason;
  Words words{};  // of the line at fault, where an option has many; else none
};

// Returns the mistake with its line.
ConfigError error_of(const LateMistake& mistake, const Sources& sources, const Registry& registry, FileSystem& fs);

// Adds what was found after loading, and puts all errors in reading order. A line that has an error already, and so was
// not loaded, gets no other.
void add_later(LoadReport& report, LoadReport found, const Sources& sources, const Registry& registry, FileSystem& fs);

// Returns the block that Redis prints to standard error before it exits with 1:
//   *** FATAL CONFIG FILE ERROR (Redis 7.4.0) *** / Reading the configuration file, at line N / >>> 'line' / reason
std::string fatal_block(const ConfigError& error);

// Returns what --check-config prints: a line for each error and warning, then a verdict.
std::string check_report(const LoadReport& report, std::string_view config_file);

// Returns the log lines for the warnings at a server's start. One line names all options without effect.
std::vector<std::string> start_warnings(const LoadReport& report);

// Returns what --print-config prints: every option's value as a conf file, defaults commented out, sensitive values
// left out.
std::string print_config(const Registry& registry);

}  // namespace holdfast::config
