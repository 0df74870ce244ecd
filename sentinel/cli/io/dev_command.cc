// `holdfast dev` runs a group as its child processes, and restarts them as systemd would.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <filesystem>

#include "common/base/text.h"
#include "common/fs/file_system.h"
#include "common/fs/name_lock.h"
#include "common/net/owned_descriptor.h"
#include "sentinel/cli/io/children.h"
#include "sentinel/cli/io/commands.h"
#include "sentinel/cli/io/group_client.h"
#include "sentinel/cli/io/host.h"
#include "sentinel/cli/io/terminal.h"
#include "sentinel/cli/recommended.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr Seconds kRestartDelay{2};

volatile std::sig_atomic_t stop_requested = 0;

class DevGroup {
 public:
  explicit DevGroup(const std::vector<Service>& services) {
    for (const Service& service : services) processes_.push_back({service});
  }
  DevGroup(const DevGroup&) = delete;
  DevGroup& operator=(const DevGroup&) = delete;

  // The sentinels stop before the nodes, so that the primary does not try to hand over.
  ~DevGroup() {
    for (const Process& process : processes_) {
      if (process.pid == 0) continue;
      ::kill(process.pid, SIGTERM);
      ::kill(process.pid, SIGCONT);
      // A second Ctrl-C interrupts the wait for a process that cannot stop.
      while (::waitpid(process.pid, nullptr, 0) < 0 && errno == EINTR) ::kill(process.pid, SIGKILL);
    }
  }

  // Starts the processes that are due. Fails if one has exited with an error, which a restart would only repeat.
  Result<> supervise() {
    const Instant now = SystemClock().now();
    for (Process& process : processes_) {
      int status = 0;
      if (process.pid != 0 && ::waitpid(process.pid, &status, WNOHANG) == process.pid) {
        process.pid = 0;
        process.due = now + kRestartDelay;
        if (WIFEXITED(status) && WEXITSTATUS(status) != 0) return failure_of(process);
        say("{} has {}. It restarts in {} seconds.", process.title(), WIFEXITED(status) ? "stopped" : "been killed",
            kRestartDelay.count());
      }
      if (process.pid != 0 || now < process.due) continue;
      if (auto started = start(process); !started) return started;
    }
    return {};
  }

  pid_t pid_at(uint16_t port) const {
    const auto process =
        std::ranges::find(processes_, port, [](const Process& one) { return one.service.member_port(); });
    return process == processes_.end() ? 0 : process->pid;
  }

 private:
  struct Process {
    Service service;
    pid_t pid = 0;
    Instant due{};

    std::string title() const { return fmt::format("{} on port {}", service.title(), service.member_port()); }
    std::string log_file() const { return fmt::format("{}/{}.log", service.directory, name_of(service.role)); }
  };

  static Result<> start(Process& process) {
    const net::OwnedDescriptor log(::open(process.log_file().c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
    if (log.get() < 0) return fail_errno(errno, "Cannot open " + process.log_file());
    Launch launch = launch_of(process.service);
    launch.own_options = true;
    const auto pid = process::start_child(launch, {process::kNoStream, log.get(), log.get()});
    if (!pid) return std::unexpected(pid.error());
    process.pid = *pid;
    return {};
  }

  static std::unexpected<Error> failure_of(const Process& process) {
    PosixFileSystem fs;
    const std::string log = read_whole_file(fs, process.log_file()).value_or("");
    const std::vector<std::string_view> lines = split(trim(log), '\n');
    std::string text = process.title() + " has failed. Its log ends with:";
    for (size_t i = lines.size() - std::min<size_t>(lines.size(), 4); i < lines.size(); ++i)
      text += "\n  " + printable(lines[i]);
    return fail("{}", text);
  }

  std::vector<Process> processes_;
};

// The default directory has a predictable name, so that `holdfast status` finds it. Another user may have taken that name.
Result<std::unique_ptr<NameLock>> claim_directory(const std::string& directory, bool temporary) {
  if (::mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST) return fail_errno(errno, "Cannot create " + directory);
  struct stat status{};
  if (temporary &&
      (::lstat(directory.c_str(), &status) != 0 || !S_ISDIR(status.st_mode) || status.st_uid != ::geteuid())) {
    return fail("{} is not a directory of this user. Choose another with --dir.", directory);
  }
  auto lock = NameLock::take(directory + "/dev", fmt::format("process {}", ::getpid()));
  if (lock || lock.error().code != NameLock::kTaken) return lock;
  return fail("'holdfast dev' already runs in {}, as {}. Stop it, or use --dir and --port for a second group.",
              directory, printable(lock.error().text));
}

// In a directory that the user keeps, a config file may have been edited, so it stays.
Result<> write_dev_files(const std::vector<Service>& services, bool temporary) {
  PosixFileSystem fs;
  for (const Service& service : services) {
    std::error_code ignored;
    if (temporary && service.role != Role::proxy) std::filesystem::remove_all(service.directory, ignored);
    if (const auto text = read_whole_file(fs, service.config_file); text && !temporary) {
      const ConfigText kept(*text);
      if (kept.port("port") == service.member_port() &&
          kept.value("strict-mode") == service.config.value("strict-mode"))
        continue;
      return fail("{} was made for another --port or --cache. Use the same options, or another --dir.",
                  service.config_file);
    }
    Result<> written = fs.make_directory(service.directory);
    if (written) written = atomic_replace(fs, service.config_file, service.config.text());
    if (!written) return written;
  }
  return {};
}

void introduce(const std::vector<Service>& services, bool temporary) {
  const Service& proxy = services.front();
  const auto found = find_services({});
  const bool is_found = found && found->size() == 1 && found->front().config_file == proxy.config_file;
  say("Three members and a proxy are running, with their files in {}.\n\n"
      "  Connect:    redis-cli -p {}\n"
      "  Status:     holdfast status{}\n"
      "  Live page:  http://127.0.0.1:{}/\n\n"
      "Press Ctrl-C to stop them{}.",
      proxy.directory, proxy.member_port(), is_found ? "" : " --config " + proxy.config_file,
      services[1].config.value("http-port"), temporary ? " and delete the data" : "");
}

Result<> run_dev_group(const std::vector<Service>& services, bool temporary) {
  const auto client = GroupClient::open(target_of({&services.front(), 1}, {}).value());
  if (!client) return std::unexpected(client.error());
  DevGroup group(services);
  Result<> outcome;
  std::string reported;
  bool introduced = false;
  const Instant patience = SystemClock().now() + Seconds(20);
  wait_until(Seconds(0), [&] {
    outcome = group.supervise();
    if (stop_requested != 0 || !outcome) return true;
    const auto seen = client->try_group();
    if (!seen) return false;
    const std::string health = seen->at("health");
    if (!introduced && health != "healthy" && SystemClock().now() < patience) return false;
    if (!std::exchange(introduced, true)) introduce(services, temporary);
    std::string state = fmt::format("The group is {}.", health);
    if (const Json& primary = seen->at("primary"); !primary.is_null() && health != "down") {
      const uint16_t port = primary.at("port");
      if (const pid_t pid = group.pid_at(port))
        state += fmt::format(" The primary has port {}; to crash it: kill -9 {}", port, pid);
    }
    if (state != std::exchange(reported, state)) say("{}", printable(state));
    return false;
  });
  return outcome;
}

}  // namespace

Result<int> dev_command(const Request& request) {
  const uint16_t port = request.port != 0 ? request.port : kSecondProxyPort;
  if (port > UINT16_MAX - kDevPorts + 1) return fail("The group needs {} ports, so choose a lower --port.", kDevPorts);
  const bool temporary = request.directory.empty();
  std::error_code ignored;
  const std::string directory =
      temporary ? default_dev_directory() : std::filesystem::absolute(request.directory, ignored).string();
  const auto lock = claim_directory(directory, temporary);
  if (!lock) return std::unexpected(lock.error());

  struct sigaction stop{};
  stop.sa_handler = [](int) { stop_requested = 1; };
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) ::sigaction(number, &stop, nullptr);

  Result<> outcome;
  for (int each = port; outcome && each < port + kDevPorts; ++each) {
    if (!is_port_in_use(static_cast<uint16_t>(each))) continue;
    outcome = fail("Port {} is in use. Choose the first of {} free ports with --port.", each, kDevPorts);
  }
  const std::vector<Service> services = dev_services(directory, port, request.cache);
  if (outcome) outcome = write_dev_files(services, temporary);
  if (outcome) outcome = run_dev_group(services, temporary);
  if (temporary) std::filesystem::remove_all(directory, ignored);
  if (!outcome) return std::unexpected(outcome.error());
  return 0;
}

}  // namespace holdfast::sentinel::cli
