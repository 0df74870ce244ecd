#include "common/log/log.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <mutex>
#include <utility>

#include "common/base/text.h"
#include "common/log/background.h"
#include "common/log/crash_file.h"
#include "common/log/line_format.h"
#include "common/time/clock.h"

namespace holdfast::log {

namespace {

struct State {
  State();
  std::atomic<Level> level{Level::notice};
  std::atomic<char> role{'M'};
  std::atomic<bool> syslog{false};
  std::atomic<Style> style{Style()};
  std::atomic<int64_t> utc_offset_seconds{0};  // at the last line, because a crash handler cannot ask for it
  std::mutex mutex;                            // guards what follows
  std::string path;
  int spare = -1;  // a reserve descriptor, freed to open the log when the process has no other left
  std::string syslog_identity;
};

State& state() {
  static State instance;
  return instance;
}

// A forked child logs too, so no other thread may hold this lock (or the C library's for localtime) during a fork.
State::State() {
  ::pthread_atfork([] { state().mutex.lock(); }, [] { state().mutex.unlock(); }, [] { state().mutex.unlock(); });
}

int open_log(const std::string& path) { return ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644); }

void write_all(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::write(fd, bytes.data(), bytes.size());
    if (count <= 0) return;  // a log that cannot be written must not stop the server
    bytes.remove_prefix(static_cast<size_t>(count));
  }
}

int open_spare() { return ::open("/dev/null", O_RDONLY | O_CLOEXEC); }

// `spare` is State::spare, or null.
void append_line(const std::string& path, std::string_view line, int* spare) {
  if (path.empty()) return write_all(STDOUT_FILENO, line);
  int fd = open_log(path);
  if (fd < 0 && errno == EMFILE && spare != nullptr && *spare >= 0) {
    ::close(std::exchange(*spare, -1));
    fd = open_log(path);
  }
  if (fd >= 0) {
    write_all(fd, line);
    ::close(fd);
  }
  if (spare != nullptr && *spare < 0) *spare = open_spare();
}

Line line_of(Level level, std::string_view message, int64_t unix_micros) {
  const State& s = state();
  Line line;
  append_entry(line,
               {.pid = ::getpid(),
                .role = s.role.load(std::memory_order_relaxed),
                .unix_ms = unix_micros / 1000,
                .utc_offset_seconds = s.utc_offset_seconds.load(std::memory_order_relaxed),
                .level = level,
                .message = message},
               s.style.load(std::memory_order_relaxed));
  return line;
}

}  // namespace

void set_level(Level level) { state().level.store(level, std::memory_order_relaxed); }
Level level() { return state().level.load(std::memory_order_relaxed); }
void set_role(char role) { state().role.store(role, std::memory_order_relaxed); }
void set_style(Style style) { state().style.store(style, std::memory_order_relaxed); }

Result<> set_file(std::string path) {
  Result<> writable;
  if (!path.empty()) {
    const int fd = open_log(path);
    if (fd < 0) writable = std::unexpected(Error{std::strerror(errno), errno});
    if (fd >= 0) ::close(fd);
  }
  const std::lock_guard lock(state().mutex);
  state().path = std::move(path);
  return writable;
}

// The crashed thread may own the mutex, so this does not lock it. The path changes only at startup.
int open_for_crash_report() {
  const std::string& path = state().path;
  if (path.empty()) return -1;
  struct stat file{}, errors{};
  if (::stat(path.c_str(), &file) == 0 && ::fstat(STDERR_FILENO, &errors) == 0 && file.st_dev == errors.st_dev &&
      file.st_ino == errors.st_ino) {
    return -1;
  }
  const int fd = open_log(path);
  if (fd >= 0 || errno != EMFILE) return fd;
  ::close(STDIN_FILENO);
  return open_log(path);
}

bool is_structured() { return state().style.load(std::memory_order_relaxed).format != Format::legacy; }

void copy_as_entries(int from, int to) {
  std::array<char, kShortMessage> message{};
  size_t size = 0;
  for (char next = 0; ::read(from, &next, 1) == 1;) {
    if (next != '\n') message[size++] = next;
    if (size == 0 || (next != '\n' && size < message.size())) continue;
    const Line line = line_of(Level::warning, {message.data(), std::exchange(size, 0)}, system_unix_micros());
    write_all(to, {line.data(), line.size()});
  }
}

void set_syslog(bool enabled, const std::string& identity, int facility) {
  const std::lock_guard lock(state().mutex);
  state().syslog_identity = identity;  // openlog keeps the pointer
  if (enabled) ::openlog(state().syslog_identity.c_str(), LOG_PID | LOG_NDELAY | LOG_NOWAIT, facility);
  state().syslog.store(enabled, std::memory_order_relaxed);
}

int syslog_facility(std::string_view name) {
  if (iequals(name, "user")) return LOG_USER;
  constexpr std::array locals = {LOG_LOCAL0, LOG_LOCAL1, LOG_LOCAL2, LOG_LOCAL3,
                                 LOG_LOCAL4, LOG_LOCAL5, LOG_LOCAL6, LOG_LOCAL7};
  const bool known = name.size() == 6 && iequals(name.substr(0, 5), "local") && name[5] >= '0' && name[5] <= '7';
  return known ? locals[static_cast<size_t>(name[5] - '0')] : LOG_LOCAL0;
}

void write(Level level, std::string_view message) {
  State& s = state();
  if (level < s.level.load(std::memory_order_relaxed)) return;
  const int64_t micros = system_unix_micros();
  const time_t seconds = micros / 1'000'000;
  tm local{};
  const std::lock_guard lock(s.mutex);
  localtime_r(&seconds, &local);
  s.utc_offset_seconds.store(local.tm_gmtoff, std::memory_order_relaxed);
  const std::string line = fmt::to_string(line_of(level, message, micros));
  if (!queue_line(line.size(), [path = s.path, line] { append_line(path, line, nullptr); })) {
    append_line(s.path, line, &s.spare);
  }
  if (s.syslog.load(std::memory_order_relaxed)) {
    constexpr std::array priorities = {LOG_DEBUG, LOG_INFO, LOG_NOTICE, LOG_WARNING};
    ::syslog(priorities[static_cast<size_t>(level) & 3], "%.*s", static_cast<int>(message.size()), message.data());
  }
}

}  // namespace holdfast::log
