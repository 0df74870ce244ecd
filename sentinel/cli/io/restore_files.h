// The files that --output and --output-aof write. They get their names only when they are complete.
#pragma once

#include <string>

#include "sentinel/cli/io/temporary_directory.h"

namespace holdfast::sentinel::cli {

// These fail if the output would replace anything. Otherwise they return a directory on its disk, in which to prepare it.
Result<TemporaryDirectory> prepare_rdb_output(const std::string& path);
Result<TemporaryDirectory> prepare_aof_output(const std::string& directory);

// `saved` may be on another disk.
Result<> publish_rdb_output(const std::string& saved, const TemporaryDirectory& prepared, const std::string& path);
Result<> publish_aof_output(const TemporaryDirectory& prepared, const std::string& directory);

}  // namespace holdfast::sentinel::cli
