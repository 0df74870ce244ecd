#include "sentinel/io/status_program.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <optional>

#include "common/access/login.h"
#include "common/config/password_file.h"
#include "common/fs/file_system.h"
#include "common/net/socket.h"
#include "common/page/words.h"
#include "common/time/clock.h"
#include "common/tls/service.h"
#include "sentinel/io/status_client.h"
#include "sentinel/status/status_request.h"
#include "sentinel/status/status_text.h"

namespace holdfast::sentinel {

namespace {

enum ExitStatus : int { kWritable = 0, kNotWritable = 1, kNoAnswer = 2 };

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

std::string in_path(std::string_view name) { return page::url_text(name); }

Result<StatusAnswer> ask(StatusClient& client, const StatusRequest& request) {
  const std::string of_group = request.group.empty() ? "" : "?master=" + in_path(request.group);
  auto answers = client.ask({"topology", "history" + of_group});
  if (!answers) return std::unexpected(answers.error());
  Json& topology = answers->at(0);
  const Json& history = answers->at(1);
  const StatusView view = terminal_view(topology.at("now_unix_ms"));
  std::string name = request.group;
  if (name.empty() && topology.at("masters").size() == 1) name = topology.at("masters")[0].at("name");
  Json group;
  if (!name.empty()) {
    const auto one = client.ask({"masters/" + in_path(name)});
    if (!one) return std::unexpected(one.error());
    group = one->front();
    topology["masters"] = Json::array({group});
  }
  StatusAnswer answer{.status = all_writable(topology) ? kWritable : kNotWritable};
  if (request.history) {
    answer.text = request.json ? plain_json(history) : history_text(history, view);
  } else if (request.json) {
    answer.text = plain_json(request.group.empty() ? topology : group);
  } else {
    answer.text = doubts_text(topology);
    answer.text += name.empty() ? overview_text(topology, view) : group_text(group, history, view);
  }
  return answer;
}

void print(std::string_view text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
  std::fflush(stdout);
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

}  // namespace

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

// An answer of another version may lack what is shown.
Result<StatusAnswer> ask_status(StatusClient& client, const StatusRequest& request) try {
  return ask(client, request);
} catch (const Json::exception& error) {
  return fail("Could not parse the sentinel's reply; does it run another version? ({})", error.what());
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
  if (draws) print(kBeginWatch);
  int status = no_answer;
  while (!stopped && !std::ferror(stdout)) {
    const auto answer = ask();
    if (stopped) break;
    status = answer ? answer->status : no_answer;
    const std::string text = answer ? answer->text : answer.error().text + "; retrying\n";
    print(draws ? drawn(text, terminal_size().ws_row) : json && !answer ? "" : text);
    io.restart();
    const auto next = std::chrono::steady_clock::now() + kWatchPeriod;
    while (!stopped && io.run_one_until(next) > 0) {
    }
  }
  if (draws) print(kEndWatch);
  return status;
}

int run_status(std::span<const std::string> words) {
  const char* password = std::getenv("REDISCLI_AUTH");
  const auto request = parse_status_request(words, password == nullptr ? "" : password);
  const auto refuse = [](const std::string& text) {
    std::fprintf(stderr, "%s\n", text.c_str());
    return kNoAnswer;
  };
  if (!request) return refuse(request.error().text + " (--status --help)");
  if (request->help) {
    print(kStatusUsage);
    return kWritable;
  }
  access::Login login(request->user, request->password);
  if (!request->password_file.empty()) {
    PosixFileSystem fs;
    const auto passwords = config::read_passwords(fs, request->password_file);
    if (!passwords) return refuse("Cannot use --pass-file: " + passwords.error().text);
    login = {request->user, "", &*passwords};
  }
  // Never destroyed: that would wait for a resolver that hangs in a name server.
  static auto& io = *new boost::asio::io_context(net::kOneThread);
  std::optional<tls::Service> encryption;
  if (request->tls) {
    const auto used = encryption.emplace(io).use({.cert_file = request->certificate,
                                                  .key_file = request->key,
                                                  .ca_cert_file = request->ca_certificate,
                                                  .verify_names = request->verify_names});
    if (!used) return refuse(used.error().text);
  }
  StatusClient client(io, request->sentinel, login, encryption ? &*encryption : nullptr);
  if (request->watch) return watch_status(io, [&] { return ask_status(client, *request); }, request->json, kNoAnswer);
  const auto answer = ask_status(client, *request);
  if (!answer) return refuse(answer.error().text);
  print(answer->text);
  return answer->status;
}

}  // namespace holdfast::sentinel
