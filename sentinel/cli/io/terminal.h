// Output, questions and password prompts.
#pragma once

#include <fmt/format.h>

#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/time/clock.h"

namespace holdfast::sentinel::cli {

void write_output(std::string_view text);
void complain(std::string_view lines);  // on standard error

template <class... Args>
void say(fmt::format_string<Args...> format, Args&&... args) {
  write_output(fmt::format(format, std::forward<Args>(args)...) + "\n");
}

// Shows how far long work is, on standard error. A terminal gets one line that changes, and a log gets a line every 5 s.
class ProgressLine {
 public:
  ProgressLine();
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;
  ~ProgressLine() { clear(); }

  void show(std::string_view line);
  void clear();
  void note(std::string_view lines);  // They stay.

 private:
  const bool on_terminal_;
  bool visible_ = false;
  Instant last_shown_;
};

bool can_ask();
// Succeeds if `--yes` was given, or if the user agrees. Call it before anything has been changed.
Result<> confirm(bool yes);
// Reads a line without showing it, and removes the blanks around it, as the servers do in a password file.
Result<std::string> read_secret(std::string_view prompt);

}  // namespace holdfast::sentinel::cli
