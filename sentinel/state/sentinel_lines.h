// The meaning of the `sentinel ...` lines of a configuration file, both ways. Pure.
//
// Reading is free of order: globals, then monitors, then the rest, as the reference does. Error texts are the reference's
// where it has one; what it would take for 0 or skip without a word is an error here.
#pragma once

#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sentinel/model/types.h"

namespace holdfast::sentinel {

// The words of one line after the word "sentinel", unquoted: {"monitor", "mymaster", "127.0.0.1", "6379", "2"}.
using LineWords = std::vector<std::string>;

struct LineError {
  size_t line = 0;  // the index into the input
  std::string text;
};

// Returns the state, or all mistakes. Replicas and sentinels that nobody could use (`known-replica mymaster 10.0.0.1 0`,
// which the reference writes and reads) are left out of the state, and told to `left_out`: they were found once, and are
// found again.
std::expected<PersistentState, std::vector<LineError>> read_sentinel_lines(std::span<const LineWords> lines,
                                                                           std::vector<LineError>* left_out = nullptr);

struct StateLine {
  LineWords words;
  bool append = true;  // false: a default, written only where the file has such a line
};

// Every line of a state, in the reference's order.
std::vector<StateLine> write_sentinel_lines(const PersistentState& state);

// Returns the line that group-name implies: no primary is known, and the quorum is a majority.
LineWords monitor_line_of_joined_group(const std::string& name);
// Returns whether this is a monitor line that only a joined group can have.
bool needs_group_name(const LineWords& words);

// Returns whether this word, in lower case, can follow "sentinel".
bool is_sentinel_directive(std::string_view word);

// Which line of a file a line replaces: its option, and its primary if it has one. known-slave is known-replica here.
std::string key_of_line(const LineWords& words);

}  // namespace holdfast::sentinel
