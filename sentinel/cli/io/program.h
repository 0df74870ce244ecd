// The `holdfast` command.
#pragma once

#include <span>
#include <string>

namespace holdfast::sentinel::cli {

// `words` are the arguments after the program's name. Returns the exit status.
int run_command(std::span<const std::string> words);

}  // namespace holdfast::sentinel::cli
