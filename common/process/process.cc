#include "common/process/process.h"

#include <execinfo.h>
#include <fcntl.h>
#include <fmt/ranges.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <climits>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <filesystem>
#include <optional>
#include <span>
#include <vector>

#include "common/base/crash_cause.h"
#include "common/base/optional_calls.h"
#include "common/base/version.h"
#include "common/log/crash_file.h"
#include "common/log/log.h"
#include "common/process/child.h"
#include "common/process/crash_hook.h"
#include "common/process/open_files.h"

namespace holdfast::process {

namespace {

// Uses only fixed texts and backtrace_symbols_fd, which are async-signal-safe as far as a crash allows.
void write_crash_text(int fd, int number, std::span<void* const> frames) {
  const auto say = [fd](std::string_view text) { (void)!::write(fd, text.data(), text.size()); };
  say("\n=== HOLDFAST CRASH REPORT: build ");
  say(build_commit());
  say(", signal ");
  const char digits[3] = {static_cast<char>('0' + number / 10), static_cast<char>('0' + number % 10), '\n'};
  say({digits, sizeof digits});
  if (crash_cause != nullptr) {
    say(crash_cause);
    say("\n");
  }
  ::backtrace_symbols_fd(frames.data(), static_cast<int>(frames.size()), fd);
  say("=== end of the report; please include the server log when you report this crash\n");
}

// The text passes through a pipe, because backtrace_symbols_fd can only write to a descriptor.
void write_crash_report(int fd, int number, std::span<void* const> frames) {
  std::array<int, 2> ends{};
  if (!log::is_structured() || ::pipe2(ends.data(), O_NONBLOCK | O_CLOEXEC) != 0) {
    return write_crash_text(fd, number, frames);
  }
  write_crash_text(ends[1], number, frames);
  ::close(ends[1]);
  log::copy_as_entries(ends[0], fd);
  ::close(ends[0]);
}

// The default handler of std::terminate describes the exception only on standard error.
[[maybe_unused, noreturn]] void abort_with_exception() {
  char text[512] = "std::terminate was called";
  try {
    if (const auto uncaught = std::current_exception()) std::rethrow_exception(uncaught);
  } catch (const std::exception& error) {
    std::snprintf(text, sizeof text, "uncaught exception: %s", error.what());
  } catch (...) {
    std::snprintf(text, sizeof text, "uncaught exception of an unknown type");
  }
  crash_cause = text;
  std::abort();
}

// Not used with the sanitizers, which have their own handlers.
[[maybe_unused]] void crashed(int number) {
  constexpr unsigned kSecondsForLogFile = 5;
  void* buffer[64];
  const std::span<void* const> frames(buffer, static_cast<size_t>(::backtrace(buffer, 64)));
  write_crash_report(STDERR_FILENO, number, frames);
  if (crash_hook != nullptr) crash_hook();
  // A hung disk must not keep a crashed process alive, so the log file comes last and has a deadline.
  ::signal(SIGALRM, [](int received) { ::_exit(128 + received); });
  ::alarm(kSecondsForLogFile);
  if (const int file = log::open_for_crash_report(); file >= 0) write_crash_report(file, number, frames);
  ::alarm(0);
  ::signal(number, SIG_DFL);
  ::raise(number);
  ::_exit(128 + number);  // The kernel ignores that signal in PID 1.
}

pid_t starter = 0;  // This is the process that has called daemonize(), for as long as it waits.

[[noreturn]] void exit_when_listening(pid_t server, const sigset_t& signals) {
  int status = 0;
  for (int received = 0; ::sigwait(&signals, &received) == 0;) {
    if (received == SIGUSR1) ::_exit(0);
    if (::waitpid(server, &status, WNOHANG) != 0) break;
  }
  fmt::print(stderr, "The server did not start. See its logfile, or start it with --daemonize no to read why.\n");
  ::_exit(WIFEXITED(status) && WEXITSTATUS(status) != 0 ? WEXITSTATUS(status) : 1);
}

}  // namespace

Result<> daemonize() {
  sigset_t signals, previous;
  ::sigemptyset(&signals);
  for (const int number : {SIGUSR1, SIGCHLD}) ::sigaddset(&signals, number);
  ::pthread_sigmask(SIG_BLOCK, &signals, &previous);
  starter = ::getpid();
  const pid_t child = ::fork();
  if (child < 0) return fail_errno(errno, "fork");
  if (child > 0) exit_when_listening(child, signals);
  ::pthread_sigmask(SIG_SETMASK, &previous, nullptr);
  ::setsid();
  const int null = ::open("/dev/null", O_RDWR);
  if (null < 0) return fail_errno(errno, "/dev/null");
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) ::dup2(null, fd);
  if (null > STDERR_FILENO) ::close(null);
  return {};
}

void report_listening() {
  if (starter != 0 && ::getppid() == starter) ::kill(starter, SIGUSR1);
  starter = 0;
}

Result<> write_pid_file(const std::string& path) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
  if (fd < 0) return fail_errno(errno, path);
  const std::string text = fmt::format("{}\n", ::getpid());
  const bool written = ::write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  const int code = errno;
  ::close(fd);
  if (!written) return fail_errno(code, path);
  return {};
}

void remove_pid_file(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return;
  char text[32];
  const ssize_t size = ::read(fd, text, sizeof text);
  ::close(fd);
  if (size > 0 && std::string_view(text, static_cast<size_t>(size)) == fmt::format("{}\n", ::getpid())) {
    (void)::unlink(path.c_str());
  }
}

namespace {

void make_room_for_http(rlim_t wanted) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= wanted + kHttpFiles) return;
  limit.rlim_cur = std::min(wanted + kHttpFiles, limit.rlim_max);
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace

uint32_t fit_open_files(uint32_t clients, uint32_t other_files) {
  rlimit limit{};
  const uint32_t own_files = kOwnFiles + other_files;
  const rlim_t wanted = rlim_t{clients} + own_files;
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) {
    log::warning(
        "Unable to obtain the current NOFILE limit ({}), assuming 1024 and setting the max clients configuration "
        "accordingly.",
        std::strerror(errno));
    return 1024 - own_files;
  }
  const rlim_t before = limit.rlim_cur;
  if (before >= wanted) {
    make_room_for_http(wanted);
    return clients;
  }
  int refused = 0;
  // Raises the limit as far as possible, in small steps down from `wanted`.
  for (rlim_t attempt = wanted; attempt > before; attempt -= std::min<rlim_t>(attempt - before, 16)) {
    rlimit raised{attempt, std::max(limit.rlim_max, attempt)};
    if (::setrlimit(RLIMIT_NOFILE, &raised) == 0) {
      limit.rlim_cur = attempt;
      break;
    }
    refused = errno;
  }
  if (limit.rlim_cur >= wanted) {
    log::notice("Increased maximum number of open files to {} (it was originally set to {}).", wanted, before);
    make_room_for_http(wanted);
    return clients;
  }
  if (limit.rlim_cur <= own_files) {
    log::warning(
        "Your current 'ulimit -n' of {} is not enough for the server to start. Please increase your open file "
        "limit to at least {}. Exiting.",
        before, wanted);
    std::exit(1);
  }
  const auto fits = static_cast<uint32_t>(limit.rlim_cur - own_files);
  log::warning("You requested maxclients of {} requiring at least {} max file descriptors.", clients, wanted);
  log::warning("Server can't set maximum open files to {} because of OS error: {}.", wanted, std::strerror(refused));
  log::warning(
      "Current maximum open files is {}. maxclients has been reduced to {} to compensate for low ulimit. If you "
      "need higher maxclients increase 'ulimit -n'.",
      limit.rlim_cur, fits);
  return fits;
}

void notify_systemd(std::string_view state) {
  const char* path = std::getenv("NOTIFY_SOCKET");
  if (path == nullptr || (path[0] != '/' && path[0] != '@')) return;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const size_t length = std::strlen(path);
  if (length >= sizeof address.sun_path) return;
  std::memcpy(address.sun_path, path, length);
  if (path[0] == '@') address.sun_path[0] = '\0';
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return;
  (void)::sendto(fd, state.data(), state.size(), MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&address),
                 static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + length));
  ::close(fd);
}

void ask_for_time() {
  using Clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds kPeriod{5};
  static std::optional<Clock::time_point> asked;
  const auto now = Clock::now();
  if (asked && now - *asked < kPeriod) return;
  asked = now;
  notify_systemd("EXTEND_TIMEOUT_USEC=300000000\n");
}

void warn_of_development_build() {
  if (!is_development_build()) return;
  log::warning(
      "This is a development build, which is much slower than a release. For production or benchmarks, use the package or build with `cmake --preset release`.");
}

void set_up_signals() {
  // A filter's SIGSYS cannot be caught, so it must be avoided.
  if (const auto avoided = probe_optional_calls(); !avoided.empty()) {
    log::notice("Because of its system call filter, this process runs without these optional calls: {}.",
                fmt::join(avoided, ", "));
  }
  ::signal(SIGPIPE, SIG_IGN);
  ::signal(SIGHUP, SIG_IGN);
  if (::getpid() == 1) {
    reap_orphans();
    // The kernel discards the signals for which PID 1 has no handler. These last until the server installs its own.
    for (const int number : {SIGTERM, SIGINT}) ::signal(number, [](int received) { ::_exit(128 + received); });
  }
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
  void* warm_up[1];
  (void)::backtrace(warm_up, 1);  // loads its library now rather than in the handler
  std::set_terminate(abort_with_exception);
  struct sigaction action{};
  action.sa_handler = crashed;
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_NODEFER);
  for (const int number : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT}) ::sigaction(number, &action, nullptr);
#endif
}

std::string executable_path() {
  std::error_code ignored;
  return std::filesystem::read_symlink("/proc/self/exe", ignored);
}

std::string current_directory() {
  char path[PATH_MAX];
  return ::getcwd(path, sizeof path) != nullptr ? path : ".";
}

Result<> change_directory(std::string& directory) {
  if (::chdir(directory.c_str()) != 0) return fail("Can't chdir to '{}': {}", directory, std::strerror(errno));
  directory = current_directory();
  return {};
}

Error execute_beside(const std::string& name, int argc, char** argv) {
  std::string path = executable_path();
  if (path.empty()) return Error{"cannot find this executable", errno};
  path = path.substr(0, path.rfind('/') + 1) + name;
  std::vector<char*> arguments(argv, argv + argc);
  arguments[0] = path.data();
  arguments.push_back(nullptr);
  ::execv(path.c_str(), arguments.data());
  return Error{fmt::format("cannot execute {}: {}", path, std::strerror(errno)), errno};
}

}  // namespace holdfast::process
