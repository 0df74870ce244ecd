// Output, questions and password prompts.
#pragma once

#include <fmt/format.h>

#include <boost/asio/io_context.hpp>
#include <functional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/time/clock.h"
#include "sentinel/cli/terminal_text.h"
#include "sentinel/metrics/failover_json.h"

namespace holdfast::sentinel::cli {

void write_output(std::string_view text);
void complain(std::string_view lines);  // on standard error

template <class... Args>
void say(fmt::format_string<Args...> format, Args&&... args) {
  write_output(fmt::format(format, std::forward<Args>(args)...) + "\n");
}

bool wants_colours();
StatusView terminal_view(int64_t now_unix_ms);
// Returns one line. On a terminal, it escapes all characters but ASCII, so that none can act as a control code.
std::string plain_json(const Json& json);

struct StatusAnswer {
  std::string text;
  int status = 0;  // to exit with
};

// Shows one answer after the other until SIGINT or SIGTERM, which also stop `io`. Returns the last one's status.
int watch_status(boost::asio::io_context& io, const std::function<Result<StatusAnswer>()>& ask, bool json,
                 int no_answer);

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
