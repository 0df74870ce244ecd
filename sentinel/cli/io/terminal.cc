#include "sentinel/cli/io/terminal.h"

#include <termios.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <optional>
#include <utility>

#include "common/base/text.h"

namespace holdfast::sentinel::cli {

namespace {

std::optional<std::string> read_answer(std::string_view prompt) {
  fmt::print(stderr, "{}", prompt);
  std::string line;
  for (char c = 0; ::read(STDIN_FILENO, &c, 1) == 1; line += c) {
    if (c == '\n') return std::string(trim(line));
  }
  return std::nullopt;
}

}  // namespace

void write_output(std::string_view text) {
  (void)std::fwrite(text.data(), 1, text.size(), stdout);
  (void)std::fflush(stdout);
}

void complain(std::string_view lines) {
  (void)std::fwrite(lines.data(), 1, lines.size(), stderr);
  (void)std::fputc('\n', stderr);
}

ProgressLine::ProgressLine() : on_terminal_(::isatty(STDERR_FILENO) != 0), last_shown_(SystemClock().now()) {}

void ProgressLine::show(std::string_view line) {
  const Instant now = SystemClock().now();
  if (now - last_shown_ < (on_terminal_ ? Millis(visible_ ? 100 : 0) : Millis(5000))) return;
  last_shown_ = now;
  visible_ = on_terminal_;
  on_terminal_ ? (void)std::fputs(fmt::format("\r{}\x1b[K", line).c_str(), stderr) : complain(line);
}

void ProgressLine::clear() {
  if (std::exchange(visible_, false)) (void)std::fputs("\r\x1b[K", stderr);
}

void ProgressLine::note(std::string_view lines) {
  clear();
  complain(lines);
}

bool can_ask() { return ::isatty(STDIN_FILENO) != 0; }

Result<> confirm(bool yes) {
  if (yes) return {};
  if (!can_ask()) return fail("Nothing was changed. To continue anyway, add --yes.");
  const std::string answer = to_lower(read_answer("Continue? [y/N] ").value_or(""));
  if (answer == "y" || answer == "yes") return {};
  return fail("Nothing was changed.");
}

Result<std::string> read_secret(std::string_view prompt) {
  termios saved{};
  if (::tcgetattr(STDIN_FILENO, &saved) != 0)
    return fail("There is no terminal to ask for the password. Use --password-file.");
  // Ctrl-C only interrupts the read, so that the terminal gets its echo back.
  struct sigaction interrupt{}, before{};
  interrupt.sa_handler = [](int) {};
  ::sigaction(SIGINT, &interrupt, &before);
  termios hidden = saved;
  hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  ::tcsetattr(STDIN_FILENO, TCSANOW, &hidden);
  const auto answer = read_answer(prompt);
  ::tcsetattr(STDIN_FILENO, TCSANOW, &saved);
  ::sigaction(SIGINT, &before, nullptr);
  complain("");
  if (!answer) return fail("Nothing was changed.");
  return *answer;
}

}  // namespace holdfast::sentinel::cli
