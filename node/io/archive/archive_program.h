// `holdfast-node --archive`: loads and checks the configuration, and runs the archiver until a signal ends it.
#pragma once

#include <string>

#include "common/config/command_line.h"

namespace holdfast::node {

// Returns the exit code.
int run_archiver(const config::CommandLine& line, const std::string& working_directory);

}  // namespace holdfast::node
