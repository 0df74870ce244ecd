// holdfast-sentinel --proxy: reads the options, and runs the proxy until a signal ends it.
#pragma once

#include <span>
#include <string>

#include "common/config/command_line.h"

namespace holdfast::sentinel::proxy {

// Prints the usage, or the options with the given word in their name.
void print_help(std::span<const std::string> part);
// Returns whether a proxy has started this process to take over from it. The last argument is then not an option.
bool takes_over(std::span<const std::string> arguments);
// These return the exit code. `arguments` are all those of the process, and `operands` those after --reload.
int start(const config::CommandLine& line, std::span<const std::string> arguments);
int run_reload(std::span<const std::string> operands);

}  // namespace holdfast::sentinel::proxy
