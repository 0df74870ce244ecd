#include "sentinel/proxy/io/proxy_program.h"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/base/version.h"
#include "common/config/exit_code.h"
#include "common/config/option_list.h"
#include "common/config/password_warnings.h"
#include "common/config/read_sources.h"
#include "common/config/service_user.h"
#include "common/link/trunk_end.h"
#include "common/log/log.h"
#include "common/net/socket.h"
#include "common/net/timer.h"
#include "common/process/memory_limit.h"
#include "common/process/process.h"
#include "common/process/system_check.h"
#include "common/server/acl_file.h"
#include "common/server/process_title.h"
#include "sentinel/proxy/io/lifecycle.h"
#include "sentinel/proxy/io/proxy_passwords.h"
#include "sentinel/proxy/io/proxy_server.h"
#include "sentinel/proxy/takeover/predecessor.h"
#include "sentinel/proxy/takeover/reload_command.h"
#include "sentinel/start/start_up.h"

namespace holdfast::sentinel::proxy {

namespace {

// How this process was started.
struct Invocation {
  const config::CommandLine& line;
  Launcher launcher;
  std::unique_ptr<Predecessor> predecessor;  // null unless it takes over

  // Reports why the proxy cannot start, and returns the exit code.
  int give_up(const Error& error) const {
    predecessor ? predecessor->channel.send_failure(error.text) : void(refuse(error.text));
    return config::exit_code_for(error);
  }
};

Supervision supervision_of(const Invocation& invocation, const ProxyOptions& options) {
  if (invocation.predecessor) return invocation.predecessor->offer.supervision;
  if (process::supervisor() == "systemd" && ::getpid() != 1) return Supervision::systemd;
  return runs_in_background(options) ? Supervision::pid_file : Supervision::anchor;
}

// Once this has succeeded, the old process no longer uses the sockets.
Result<> take_over(Predecessor& predecessor, ProxyServer& server) {
  Channel& channel = predecessor.channel;
  auto done = server.check_connectivity(predecessor.offer);
  if (done) done = server.listen(&predecessor.listeners);
  Fields abilities;
  Abilities{std::string(link::kTrunkVersion)}.describe(abilities);
  if (done) done = channel.send("prepared", abilities.take_text());
  if (done) done = server.receive_state(channel);
  if (done) done = channel.send("restored");
  if (!done) return done;
  if (const auto commit = channel.receive("commit"); !commit) return std::unexpected(commit.error());
  predecessor.listeners.discard_rest();
  return {};
}

int run(const Invocation& invocation, const ProxyOptions& options, FileSystem& fs, const config::LoadReport& report) {
  log::warning("Holdfast {} (commit {}) is starting as the proxy for {}, pid={}", holdfast_version(), build_commit(),
               options.group, ::getpid());
  process::warn_of_development_build();
  for (const std::string& warning : config::start_warnings(report)) log::warning("{}", warning);
  process::set_up_signals();
  const auto signals = receive_signals();
  if (!signals) return invocation.give_up(signals.error());
  const SystemClock clock;
  // Never destroyed: that would wait for a resolver that hangs in a name server.
  static auto& io = *new boost::asio::io_context(net::kOneThread);
  auto encryption = std::make_unique<tls::Service>(io);
  if (options.as_server().uses_tls()) {
    if (auto used = encryption->use(options.tls); !used) return invocation.give_up({used.error().text});
    std::vector<std::string> hosts(options.sentinels.size());
    std::ranges::transform(options.sentinels, hosts.begin(), &Endpoint::host);
    encryption->set_member_hosts(std::move(hosts));
  }
  ProxyPasswords passwords(fs, options);
  if (const auto loaded = server::check_none(passwords.load()); !loaded) return config::exit_code_for(loaded.error());
  net::Timer password_timer(io);
  passwords.watch(password_timer);

  auto server = std::make_unique<ProxyServer>(io, clock, options, passwords, *encryption);
  Predecessor* predecessor = invocation.predecessor.get();
  if (const auto ready = predecessor != nullptr ? take_over(*predecessor, *server) : server->listen(nullptr); !ready) {
    return invocation.give_up(ready.error());
  }
  server->start();
  server::show_title(options, "[proxy]", invocation.line.config_file);
  Lifecycle lifecycle(io, clock, *server,
                      {.launcher = invocation.launcher,
                       .offer = {.group = options.group, .supervision = supervision_of(invocation, options)},
                       .config_from_stdin = invocation.line.from_stdin,
                       .signals = *signals,
                       .lifeline = predecessor != nullptr ? predecessor->lifeline.get() : -1});
  log::notice("Ready to accept connections");
  bool as_requested = true;
  announce_and_serve(options, [&] {
    if (predecessor != nullptr) (void)predecessor->channel.send("serving");
    io.run();
    auto anchor = lifecycle.take_anchor();
    if (!anchor) return;
    server.reset();
    encryption.reset();
    (void)::malloc_trim(0);
    server::show_title(options, "[proxy anchor]", invocation.line.config_file);
    as_requested = anchor->wait(*signals);
  });
  if (!as_requested) return refuse("The process that took over from this one has exited, so the proxy is down.");
  log::warning("The proxy is now ready to exit, bye bye...");
  return 0;
}

}  // namespace

void print_help(std::span<const std::string> part) {
  if (!part.empty()) {
    ProxyOptions options;
    config::Registry registry;
    add_proxy_rows(registry, options);
    return print(stdout, config::list_options(registry, part.front()));
  }
  print(stdout, R"(Usage: holdfast-proxy [CONFIG_FILE] [OPTION]...
   or: holdfast-sentinel [CONFIG_FILE] --proxy [OPTION]...

Gives clients one address that always leads to the primary, and keeps their
connections open during a failover. The proxy neither monitors nor votes, and it
writes no files. Every directive of the config file is also an option:
  --proxy-group mymaster --proxy-sentinel 10.0.0.1 26379
So is an environment variable such as HOLDFAST_PROXY_PORT=6380.

  --help [WORD]   show this text, or the options with WORD in their name
                  (all of them with "")
  --check-config  report every error in the configuration
  --print-config  show the value of every option
  --check-system  check this host's kernel settings
  --reload PID    replace that running proxy by a new process, which rereads
                  the configuration and takes over the clients
)");
}

int run_reload(std::span<const std::string> operands) {
  const int64_t pid = operands.size() == 1 ? parse_int64(operands[0]).value_or(0) : 0;
  if (pid <= 0 || pid > INT32_MAX) return print(stderr, "Usage: holdfast-sentinel --proxy --reload PID\n"), 1;
  const auto outcome = request_reload(static_cast<pid_t>(pid));
  print(outcome ? stdout : stderr, (outcome ? *outcome : outcome.error().text) + "\n");
  return outcome ? 0 : 1;
}

bool takes_over(std::span<const std::string> arguments) { return arguments.back() == Launcher::kFlag; }

int start(const config::CommandLine& line, std::span<const std::string> arguments) {
  const Invocation invocation{line, Launcher(arguments, process::current_directory()),
                              takes_over(arguments) ? std::make_unique<Predecessor>() : nullptr};
  Predecessor* predecessor = invocation.predecessor.get();
  PosixFileSystem fs;
  log::set_role('P');
  ProxyOptions options;
  config::Registry registry;
  add_proxy_rows(registry, options);
  // In a small container, the default would let one large reply get the proxy killed.
  constexpr uint64_t kLeastMemory = 1 << 20;
  options.max_memory = std::clamp(process::memory_limit(fs).bytes / 2, kLeastMemory, options.max_memory);
  const auto sources = config::read_sources(line, process::current_directory(), {.program = "proxy"}, registry, fs);
  if (!sources) return invocation.give_up({sources.error().text, config::kMistake});
  config::LoadReport report = load_proxy(*sources, registry, options, fs);
  if (line.mode == config::Mode::check_config || predecessor != nullptr) {
    config::ServerOptions as_server = options.as_server();
    config::LoadReport found = check_start(as_server, *sources, registry, fs);
    options.dir = as_server.dir;  // which is absolute now that the process has changed into it
    for (const config::LateMistake& mistake : ProxyPasswords(fs, options).load()) {
      found.errors.push_back(config::error_of(mistake, *sources, registry, fs));
    }
    if (predecessor == nullptr) {
      for (const config::LateMistake& mistake : config::unreadable_by_service(line.config_file, registry)) {
        found.errors.push_back(config::error_of(mistake, *sources, registry, fs));
      }
    }
    config::add_later(report, std::move(found), *sources, registry, fs);
  }
  if (line.mode == config::Mode::check_config) {
    config::add_password_warnings(report, options, registry, fs);
    print(stdout, config::check_report(report, line.config_file));
    return report.ok() ? 0 : 1;
  }
  if (!report.ok()) {
    if (predecessor != nullptr) {
      const std::string errors = config::check_report(report, line.config_file);
      return invocation.give_up({errors.substr(0, errors.find('\n'))});
    }
    print(stderr, config::fatal_block(report.errors.front()));
    return config::exit_code_for(report);
  }
  if (line.mode == config::Mode::print_config) return print(stdout, config::print_config(registry)), 0;
  if (line.mode == config::Mode::check_system) {
    return process::run_system_check(
        fs, {.directory = options.dir, .tcp_backlog = options.tcp_backlog, .max_clients = 2 * options.maxclients});
  }
  if (!prepare_process(options, *sources, registry, fs)) return 1;
  config::add_password_warnings(report, options, registry, fs);
  if (predecessor == nullptr) return set_up_supervision(options, registry) ? run(invocation, options, fs, report) : 1;

  if (const auto offered = predecessor->receive_offer(options.group); !offered)
    return invocation.give_up(offered.error());
  options.daemonize = predecessor->offer.supervision == Supervision::pid_file;
  if (predecessor->offer.supervision == Supervision::anchor) options.pidfile.clear();  // It keeps naming the anchor.
  return run(invocation, options, fs, report);
}

}  // namespace holdfast::sentinel::proxy
