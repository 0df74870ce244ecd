// Gathers what a starting process reads its configuration from: its config file, environment, standard input and options.
#pragma once

#include <string>

#include "common/base/result.h"
#include "common/config/command_line.h"
#include "common/config/environment.h"
#include "common/config/registry.h"
#include "common/config/sources.h"
#include "common/fs/file_system.h"

namespace holdfast::config {

// Fails with a complete message if the config file cannot be read. A missing file is only a warning if the other sources
// set state-dir.
Result<Sources> read_sources(const CommandLine& line, const std::string& working_directory, const VariableNames& names,
                             const Registry& registry, FileSystem& fs);

}  // namespace holdfast::config
