// holdfast-sentinel --proxy: reads the options, and runs the proxy until a signal ends it.
#pragma once

#include <span>
#include <string>

#include "common/config/command_line.h"

namespace holdfast::sentinel::proxy {

// Prints the usage, or the options with the given word in their name.
void print_help(std::span<const std::string> part);
// Returns the exit code.
int start(const config::CommandLine& line);

}  // namespace holdfast::sentinel::proxy
