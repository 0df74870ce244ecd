#include "common/archive/io/rclone.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <nlohmann/json.hpp>

#include "common/base/text.h"
#include "common/fs/file_system.h"
#include "common/net/owned_descriptor.h"
#include "common/process/child.h"
#include "common/process/launch.h"

namespace holdfast::archive {

namespace {

constexpr int kDirectoryNotFound = 3;  // an exit status
constexpr size_t kLongestMessage = 600;

struct Pipe {
  net::OwnedDescriptor reader, writer;
};

Result<Pipe> make_pipe() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return fail_errno(errno, "Cannot start rclone");
  return Pipe{net::OwnedDescriptor(ends[0]), net::OwnedDescriptor(ends[1])};
}

// Follows rclone's log, and tells whether it is getting anywhere.
class RcloneWatch {
 public:
  explicit RcloneWatch(pid_t child) : child_(child) {}

  void add_log(std::string_view bytes) {
    unfinished_ += bytes;
    for (size_t end = 0; (end = unfinished_.find('\n')) != std::string::npos; unfinished_.erase(0, end + 1)) {
      add_line(std::string_view(unfinished_).substr(0, end));
    }
  }
  // Returns a number that grows with progress. The statistics do not change while rclone hashes a large file or lists a
  // large directory, but its reads show that.
  uint64_t progress() const {
    PosixFileSystem fs;
    const std::string counters = read_whole_file(fs, fmt::format("/proc/{}/io", child_)).value_or("");
    const auto words = split(std::string_view(counters).substr(0, counters.find('\n')), ' ');  // "rchar: 123"
    return counted_ + (words.empty() ? 0 : parse_uint64(words.back()).value_or(0) >> 16);
  }
  const std::string& message() const { return message_; }

 private:
  void add_line(std::string_view line) {
    const auto entry = nlohmann::json::parse(line, nullptr, false);
    if (!entry.is_object()) return note(line);
    if (const auto stats = entry.find("stats"); stats != entry.end()) {
      uint64_t sum = 0;
      for (const char* name : {"bytes", "checks", "transfers", "deletes"}) {
        if (const auto value = stats->find(name); value != stats->end() && value->is_number_unsigned()) {
          sum += value->get<uint64_t>();
        }
      }
      counted_ = std::max(counted_, sum);
    } else if (const auto text = entry.find("msg"); text != entry.end() && text->is_string()) {
      note(text->get_ref<const std::string&>());
    }
  }
  // The last message sums up the failure, and may continue on indented lines. It may quote a server, so it must not reach a terminal as it is.
  void note(std::string_view text) {
    if (trim(text).empty()) return;
    const bool continues = text.starts_with('\t') || text.starts_with("caused by");
    message_ = ((continues ? message_ + " " : "") + std::string(trim(text))).substr(0, kLongestMessage);
    std::ranges::replace_if(message_, [](char c) { return c < ' ' || c > '~'; }, ' ');
  }

  const pid_t child_;
  std::string unfinished_, message_;
  uint64_t counted_ = 0;
};

// Reads both pipes until rclone closes them.
Result<std::string> collect_output(const StoreSettings& settings, int output_fd, int log_fd, RcloneWatch& watch) {
  const SystemClock clock;
  std::array<pollfd, 2> pipes{{{output_fd, POLLIN, 0}, {log_fd, POLLIN, 0}}};
  std::string output, buffer(size_t{64} << 10, '\0');
  uint64_t progress = 0;
  Instant progressed = clock.now();
  while (pipes[0].fd >= 0 || pipes[1].fd >= 0) {
    if (::poll(pipes.data(), pipes.size(), 200) < 0) continue;
    for (pollfd& pipe : pipes) {
      if (pipe.revents == 0) continue;
      const ssize_t count = ::read(pipe.fd, buffer.data(), buffer.size());
      const std::string_view bytes(buffer.data(), static_cast<size_t>(std::max<ssize_t>(count, 0)));
      if (pipe.fd == output_fd) output += bytes;
      if (pipe.fd == log_fd) watch.add_log(bytes);
      if (count == 0 || (count < 0 && errno != EINTR)) pipe.fd = -1;
    }
    if (settings.cancelled != nullptr && *settings.cancelled) return fail_errno(ECANCELED, "rclone was stopped");
    if (const uint64_t reached = watch.progress() + output.size(); reached > progress) {
      progress = reached;
      progressed = clock.now();
    } else if (clock.now() - progressed >= settings.patience) {
      return fail("rclone has made no progress for {} seconds, and was stopped", settings.patience.count());
    }
  }
  return output;
}

}  // namespace

Result<std::string> run_rclone(const StoreSettings& settings, const std::vector<std::string>& arguments,
                               std::string_view input) {
  // Before 1.61, rclone checks an upload by its version ID, which many keys and stores do not permit. The second attempt
  // checks it by its name.
  std::vector<std::string> words{
      "rclone",      "--use-json-log",        "--stats=1s",          "--stats-log-level=NOTICE",
      "--retries=2", "--low-level-retries=3", "--ask-password=false"};
  if (!settings.rclone_config.empty()) words.push_back("--config=" + settings.rclone_config);
  words.insert(words.end(), arguments.begin(), arguments.end());

  const net::OwnedDescriptor input_file(::memfd_create("rclone-input", MFD_CLOEXEC));
  if (::pwrite(input_file.get(), input.data(), input.size(), 0) != static_cast<ssize_t>(input.size())) {
    return fail_errno(errno, "Cannot start rclone");
  }
  auto output = make_pipe(), log = make_pipe();
  if (!output || !log) return std::unexpected(output ? log.error() : output.error());
  const auto child = process::start_child({.arguments = std::move(words), .last_signal = SIGKILL},
                                          {input_file.get(), output->writer.get(), log->writer.get()});
  if (!child) return std::unexpected(child.error());
  output->writer = {};
  log->writer = {};

  RcloneWatch watch(*child);
  auto text = collect_output(settings, output->reader.get(), log->reader.get(), watch);
  if (!text) ::kill(-*child, SIGKILL);
  if (!text) ::kill(*child, SIGKILL);  // It may not have made its process group yet.
  const auto ended = process::wait_for_child(*child);
  if (!ended) return std::unexpected(ended.error());
  const int status = *ended;
  if (!text || status == 0) return text;
  if (!WIFEXITED(status)) return fail("rclone was killed by signal {}", WTERMSIG(status));
  if (WEXITSTATUS(status) == process::kCannotExecute) {
    return fail("A location with a colon needs rclone, which is not installed or not in the PATH");
  }
  return std::unexpected(Error{"rclone: " + watch.message(), WEXITSTATUS(status) == kDirectoryNotFound ? ENOENT : 0});
}

}  // namespace holdfast::archive
