// The `holdfast` command, and `holdfast-sentinel --status`.
#pragma once

#include <span>
#include <string>

namespace holdfast::sentinel::cli {

// `words` are the arguments after the program's name. Returns the exit status.
int run_command(std::span<const std::string> words);
// `words` are the arguments after --status. Returns the exit status.
int run_sentinel_status(std::span<const std::string> words);

}  // namespace holdfast::sentinel::cli
