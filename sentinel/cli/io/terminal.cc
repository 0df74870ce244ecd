#include "sentinel/cli/io/terminal.h"

#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <utility>

#include "common/base/text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr Millis kWatchPeriod{500};
// What a watch does to the terminal: lines are cut at its edge instead of being wrapped, and the cursor is hidden.
constexpr std::string_view kBeginWatch = "\x1b[?7l\x1b[?25l\x1b[2J", kEndWatch = "\x1b[?7h\x1b[?25h\n";
constexpr std::string_view kHome = "\x1b[H", kClearLine = "\x1b[K", kClearBelow = "\x1b[J";

bool on_terminal() { return ::isatty(STDOUT_FILENO) != 0; }

winsize terminal_size() {
  winsize size{};
  if (on_terminal()) (void)::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
  return size;
}

// Draws over the last picture, so that nothing flickers, and leaves out what is below the terminal's end.
std::string drawn(std::string_view text, size_t rows) {
  std::string picture(kHome);
  size_t row = 1;
  for (; !text.empty() && (rows == 0 || row < rows); ++row) {
    const size_t end = text.find('\n');
    picture.append(text.substr(0, end)).append(kClearLine).append("\n");
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  }
  return picture.append(kClearBelow);
}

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

bool wants_colours() {
  const char* terminal = std::getenv("TERM");
  return on_terminal() && std::getenv("NO_COLOR") == nullptr && terminal != nullptr &&
         std::string_view(terminal) != "dumb";
}

StatusView terminal_view(int64_t now_unix_ms) {
  return {.now_unix_ms = now_unix_ms, .width = terminal_size().ws_col, .colours = wants_colours()};
}

std::string plain_json(const Json& json) {
  return json.dump(-1, ' ', on_terminal(), Json::error_handler_t::replace) + "\n";
}

int watch_status(boost::asio::io_context& io, const std::function<Result<StatusAnswer>()>& ask, bool json,
                 int no_answer) {
  bool stopped = false;
  boost::asio::signal_set signals(io, SIGINT, SIGTERM);
  signals.async_wait([&](boost::system::error_code error, int) {
    if (error) return;
    stopped = true;
    io.stop();  // also ends the wait for an answer
  });
  const bool draws = on_terminal() && !json;
  if (draws) write_output(kBeginWatch);
  int status = no_answer;
  while (!stopped && !std::ferror(stdout)) {
    const auto answer = ask();
    if (stopped) break;
    status = answer ? answer->status : no_answer;
    const std::string text = answer ? answer->text : answer.error().text + "; retrying\n";
    write_output(draws ? drawn(text, terminal_size().ws_row) : json && !answer ? "" : text);
    io.restart();
    const auto next = std::chrono::steady_clock::now() + kWatchPeriod;
    while (!stopped && io.run_one_until(next) > 0) {
    }
  }
  if (draws) write_output(kEndWatch);
  return status;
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
