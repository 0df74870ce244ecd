// Runs rclone, without a shell, and waits for it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/archive/io/store.h"
#include "common/base/result.h"

namespace holdfast::archive {

// Returns rclone's standard output. An error has rclone's own message, and the code ENOENT if a directory was not found.
// rclone's timeouts do not cover a store that accepts a request and then freezes, so it is killed once it has made no
// progress for `settings.patience`.
Result<std::string> run_rclone(const StoreSettings& settings, const std::vector<std::string>& arguments,
                               std::string_view input = "");

}  // namespace holdfast::archive
