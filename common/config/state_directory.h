// The directory of the option state-dir, in which a server keeps what it has learned instead of rewriting its config file.
#pragma once

#include <string>

#include "common/base/result.h"
#include "common/config/server_options.h"
#include "common/fs/file_system.h"

namespace holdfast::config {

// Returns the directory's path, which begins at `dir` if it is relative, or "" if the option is not set.
std::string state_directory(const ServerOptions& options);

// Fails with a complete message if the directory is not writable, or is missing and cannot be created. Changes nothing.
Result<> check_state_directory(const ServerOptions& options, FileSystem& fs);

// Checks the directory, and creates it if it is missing. Its parent must exist, because that may be a mount point.
Result<> prepare_state_directory(const ServerOptions& options, FileSystem& fs);

}  // namespace holdfast::config
