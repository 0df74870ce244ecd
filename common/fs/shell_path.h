// Recognizes paths that were written for a shell.
#pragma once

#include <string_view>

#include "common/base/result.h"

namespace holdfast {

// Fails if the path begins with ~, or has a variable such as $HOME. Nothing in Holdfast expands them, so it would create a
// directory with that very name. The path may follow the name of an rclone remote.
Result<> check_no_shell_syntax(std::string_view path);

}  // namespace holdfast
