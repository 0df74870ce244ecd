// Output, questions and password prompts.
#pragma once

#include <fmt/format.h>

#include <string>
#include <string_view>

#include "common/base/result.h"

namespace holdfast::sentinel::cli {

void write_output(std::string_view text);
void complain(std::string_view lines);  // on standard error

template <class... Args>
void say(fmt::format_string<Args...> format, Args&&... args) {
  write_output(fmt::format(format, std::forward<Args>(args)...) + "\n");
}

bool can_ask();
// Succeeds if `--yes` was given, or if the user agrees. Call it before anything has been changed.
Result<> confirm(bool yes);
// Reads a line without showing it, and removes the blanks around it, as the servers do in a password file.
Result<std::string> read_secret(std::string_view prompt);

}  // namespace holdfast::sentinel::cli
