// holdfast-sentinel: reads its options, goes to the background if told to, and runs the event loop until a signal or
// SHUTDOWN ends it. Exit codes: 0 orderly, 1 it could not start, under systemd 78 if its configuration is wrong, 99 a
// simulated crash (SENTINEL SIMULATE-FAILURE). Under the names holdfast-proxy and holdfast, it is the proxy and the command.
#include <unistd.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/base/member_address.h"
#include "common/base/random.h"
#include "common/base/text.h"
#include "common/base/version.h"
#include "common/config/command_line.h"
#include "common/config/exit_code.h"
#include "common/config/loader.h"
#include "common/config/mistakes.h"
#include "common/config/option_list.h"
#include "common/config/password_warnings.h"
#include "common/config/read_sources.h"
#include "common/config/service_user.h"
#include "common/config/state_directory.h"
#include "common/fs/file_system.h"
#include "common/fs/name_lock.h"
#include "common/log/log.h"
#include "common/net/socket.h"
#include "common/process/child.h"
#include "common/process/helper_thread.h"
#include "common/process/memory_test.h"
#include "common/process/process.h"
#include "common/process/system_check.h"
#include "common/process/title.h"
#include "common/server/client_settings.h"
#include "common/server/process_title.h"
#include "common/tls/service.h"
#include "sentinel/cli/io/program.h"
#include "sentinel/cli/request.h"
#include "sentinel/io/sentinel_server.h"
#include "sentinel/options/script_path.h"
#include "sentinel/options/sentinel_options.h"
#include "sentinel/proxy/io/proxy_program.h"
#include "sentinel/start/start_up.h"
#include "sentinel/state/joined_store.h"
#include "sentinel/state/overruled_lines.h"
#include "sentinel/state/sentinel_lines.h"
#include "sentinel/state/state_dir_store.h"
#include "sentinel/state/state_store.h"

namespace holdfast::sentinel {
namespace {

// The usage, or the options with this in their name.
void print_help(std::span<const std::string> part) {
  if (!part.empty()) {
    SentinelOptions options;
    config::Registry registry;
    add_sentinel_rows(registry, options);
    print(stdout, config::list_options(registry, part.front()));
    return;
  }
  print(stdout, R"(Usage: holdfast-sentinel CONFIG_FILE [OPTION]...

The sentinel stores its state in the config file, so the file must be writable.
With --state-dir DIR, it stores its state there and needs no config file.
Every directive of the config file is also an option:
  --port 26380 --loglevel verbose
So is an environment variable such as HOLDFAST_SENTINEL_PORT=26380.

  --help [WORD]            show this text, or the options with WORD in their name
                           (all of them with "")
  --version
  --status [HOST:PORT]     show what a running sentinel sees (--status --help);
                           'holdfast status' shows the group's health
  --proxy                  run as holdfast-proxy instead (--proxy --help)
  --check-config           report every error in the configuration
  --print-config           show the value of every option
  --check-system           check this host's kernel settings, memory and disk
  --test-memory MEGABYTES  test the RAM for faults
)");
}

void print_version() {
  print(stdout,
        fmt::format("Redis server v={} sha={}:0 malloc=libc bits={} build={} (holdfast-sentinel {}){}\n", kRedisVersion,
                    build_commit(), sizeof(void*) * 8, build_commit(), holdfast_version(), build_label()));
}

// The whole configuration: the options, and the state that the `sentinel ...` lines hold.
struct Configuration {
  SentinelOptions options;
  config::Registry registry;
  config::LoadReport report;
  PersistentState state;
  std::vector<config::ConfigError> ignored;  // lines that are not in the state; the log tells of them
  config::Sources sources;
};

// What is wrong with a `sentinel ...` line.
config::ConfigError error_at(const Configuration& configuration, size_t number, std::string reason) {
  const auto& line = configuration.options.lines[number];
  config::ConfigError error;
  error.file = line.file;
  error.line = line.line;
  error.text = line.text;
  error.reason = std::move(reason);
  return error;
}

void drop_overruled_lines(Configuration& configuration) {
  auto& lines = configuration.options.lines;
  std::vector<SourcedLine> sourced;
  for (const auto& line : lines) {
    sourced.push_back({line.words, line.origin == config::Origin::own});
  }
  const std::vector<bool> overruled = overruled_lines(sourced);
  std::vector<SentinelLine> kept;
  for (size_t i = 0; i < lines.size(); ++i) {
    if (!overruled[i]) {
      kept.push_back(std::move(lines[i]));
      continue;
    }
    // Without a word where both say the same, as they do until a failover.
    const bool repeats = std::ranges::any_of(
        sourced, [&](const SourcedLine& line) { return line.in_own_file && line.words == sourced[i].words; });
    if (repeats) continue;
    configuration.ignored.push_back(error_at(configuration, i, "ignored: the sentinel's own config file overrides it"));
  }
  lines = std::move(kept);
}

// Returns the mistakes of the lines.
config::LoadReport interpret_lines(Configuration& configuration) {
  const auto& lines = configuration.options.lines;
  std::vector<LineWords> words;
  for (const auto& line : lines) words.push_back(line.words);
  const std::string& joined = configuration.options.group_name;
  const LineWords implied = monitor_line_of_joined_group(joined);
  const auto monitors_joined = [&](const LineWords& line) { return key_of_line(line) == key_of_line(implied); };
  if (!joined.empty() && std::ranges::none_of(words, monitors_joined)) words.push_back(implied);
  config::LoadReport mistakes;
  const auto add = [&](size_t number, std::string reason) {
    config::Directive directive;
    directive.name = "sentinel";
    directive.words = words[number];
    mistakes.errors.push_back(error_at(configuration, number, config::explained(std::move(reason), directive)));
  };
  std::vector<LineError> left_out;
  auto state = read_sentinel_lines(words, &left_out);
  if (state) {
    configuration.state = std::move(*state);
  } else {
    for (LineError& error : state.error()) add(error.line, std::move(error.text));
  }
  for (LineError& line : left_out) {
    configuration.ignored.push_back(error_at(configuration, line.line, std::move(line.text)));
  }
  for (size_t i = 0; i < lines.size(); ++i) {
    if (state && needs_group_name(words[i]) && !monitors_joined(words[i])) {
      add(i, "This group was joined by name. Set group-name to its name, or remove the lines of this group.");
    }
    if (lines[i].line == config::kVariableLine && configuration.options.state_dir.empty()) {
      add(i,
          "This variable needs state-dir, because the sentinel would otherwise write its value into the config file.");
    }
    if (words[i].size() != 3) continue;
    if (const auto problem = script_problem(words[i][0], words[i][2], configuration.options.dir)) {
      add(i, fmt::format("{}.", *problem));
    }
  }
  return mistakes;
}

// A proxy's directives are all unknown to a sentinel, and the remedy is not to correct them.
void explain_proxy_directives(config::LoadReport& report) {
  const auto is_proxys = [](const config::ConfigError& error) {
    return to_lower(error.text).starts_with("proxy-group");
  };
  if (std::ranges::none_of(report.errors, is_proxys)) return;
  report.errors.insert(report.errors.begin(),
                       {.reason = "This is a proxy's configuration. Run holdfast-proxy with it, or add --proxy."});
}

// An error text if the file cannot be read.
Result<> load(const config::CommandLine& line, FileSystem& fs, Configuration& configuration) {
  add_sentinel_rows(configuration.registry, configuration.options);
  auto sources = config::read_sources(line, process::current_directory(), {"sentinel", is_sentinel_directive},
                                      configuration.registry, fs);
  if (!sources) return std::unexpected(sources.error());
  configuration.sources = std::move(*sources);
  configuration.report = load_sentinel(configuration.sources, configuration.registry, configuration.options, fs);
  drop_overruled_lines(configuration);
  config::add_later(configuration.report, interpret_lines(configuration), configuration.sources, configuration.registry,
                    fs);
  return {};
}

// The directives of this name that stand in included files or on the command line.
std::vector<config::Directive> lines_elsewhere(const SentinelOptions& options, std::string_view name) {
  std::vector<config::Directive> lines;
  std::ranges::copy_if(options.elsewhere, std::back_inserter(lines),
                       [&](const auto& line) { return line.name == name; });
  return lines;
}

SentinelServer::Options server_options(const Configuration& configuration, const std::string& config_file,
                                       const Clock& clock, net::Encryption* encryption) {
  const SentinelOptions& options = configuration.options;
  SeededRandom random(system_random());
  SentinelServer::Options result;
  result.state = configuration.state;
  result.join = options.join();
  result.bind = options.bind;
  result.port = options.port;
  result.tls_port = options.tls_port;
  result.announced_port = options.announced_port();
  result.encryption = encryption;
  if (options.tls.replication) result.links.encryption = encryption;
  result.backlog = options.tcp_backlog;
  result.unix_socket = options.unixsocket;
  result.unix_socket_permissions = options.unixsocketperm;
  server::apply_options(options, result.clients);
  result.clients.max_clients = process::fit_open_files(options.maxclients);
  result.users = {
      options.users.lines(), lines_elsewhere(options, "user"),       options.aclfile,
      options.requirepass,   options.acl_pubsub_default_allchannels, static_cast<size_t>(options.acllog_max_len)};
  result.requirepass_file = options.requirepass_file;
  result.masterauth_file = options.masterauth_file;
  result.http_password_file = options.http_password_file;
  result.renamed_commands = options.renamed_commands;
  result.links.source_address = options.bind_source_addr;
  result.links.keepalive_seconds = static_cast<int>(options.tcp_keepalive.count());
  result.http = http_options(options, encryption);
  const uint16_t shown_port = options.port != 0 ? options.port : options.tls_port;
  result.facts = {RunId::random(random), shown_port,  process::executable_path(),
                  config_file,           clock.now(), std::string(process::supervisor())};
  result.facts.announce_domain = options.announce_domain;
  result.seed = system_random();
  return result;
}

// The store of a running sentinel.
struct Storage {
  std::unique_ptr<NameLock> lock;  // two sentinels with one state-dir would have one ID
  std::string path;                // after which the sentinel's other files are named
  std::unique_ptr<StateStore> store;
};

void run_in_parallel(const JoinedStore::Task& first, const JoinedStore::Task& second) {
  auto thread = process::start_thread(second);
  first();
  thread ? thread->join() : second();
}

// Completes `configuration.state` with what earlier processes have saved. The config file's journal and the promise
// file also count with state-dir, because the previous process may have run without that option.
Result<Storage> open_storage(Configuration& configuration, const std::string& config_file, FileSystem& fs) {
  auto in_config = std::make_unique<ConfigFileStore>(fs, config_file);
  in_config->know_lines_elsewhere(lines_elsewhere(configuration.options, "sentinel"));
  in_config->keep_edits(configuration.sources, configuration.registry, configuration.options.group_name);
  const bool joined = !config_file.empty() && !configuration.options.group_name.empty();
  if (joined) in_config->sign_journal();
  Result<PersistentState> state = std::move(configuration.state);
  if (!config_file.empty()) state = in_config->recover(std::move(*state));
  if (!state) return std::unexpected(state.error());
  configuration.state = *state;
  const std::string directory = config::state_directory(configuration.options);
  if (directory.empty() && !joined) return Storage{nullptr, config_file, std::move(in_config)};

  const auto warn = [](const std::string& text) { log::warning("{}", text); };
  std::unique_ptr<JoinedStore> with_promises;
  if (joined) {
    with_promises = std::make_unique<JoinedStore>(
        fs, std::move(in_config),
        JoinedStore::Options{configuration.options.dir, configuration.options.group_name, warn, run_in_parallel});
  }
  if (directory.empty()) {
    configuration.state = with_promises->open(std::move(*state));
    return Storage{nullptr, config_file, std::move(with_promises)};
  }

  auto store = std::make_unique<StateDirStore>(fs, directory, warn);
  auto lock =
      NameLock::take(store->path(), fmt::format("the sentinel on port {}", configuration.options.announced_port()));
  if (!lock && lock.error().code == NameLock::kTaken) {
    return fail("{} is in use by {}. Give each sentinel its own state-dir", store->path(), lock.error().text);
  }
  state = store->open(std::move(*state));
  if (!state) return std::unexpected(state.error());
  configuration.state = std::move(*state);
  if (!store->found()) {
    if (joined) configuration.state = with_promises->open(std::move(configuration.state));
    if (auto saved = store->save(configuration.state); !saved)
      return fail("can't save the state: {}", saved.error().text);
    for (const char* suffix : {".data", ".failovers", ".changes"}) {
      if (config_file.empty()) break;
      if (const auto text = read_whole_file(fs, config_file + suffix))
        (void)atomic_replace(fs, store->path() + suffix, *text);
    }
  }
  if (const Result<> discarded = joined ? with_promises->discard() : Result<>(); !discarded)
    return fail("can't remove {}: {}", with_promises->promise_path(), discarded.error().text);
  std::string path = store->path();
  return Storage{lock ? std::move(*lock) : nullptr, std::move(path), std::move(store)};
}

// The first signal ends the process in order, a second one at once.
void wait_for_signals(boost::asio::signal_set& signals, SentinelServer& server) {
  signals.async_wait([&](boost::system::error_code error, int number) {
    if (error) return;
    log::warning("Received {} scheduling shutdown...", number == SIGINT ? "SIGINT" : "SIGTERM");
    signals.async_wait([](boost::system::error_code again, int) {
      if (!again) ::_exit(1);
    });
    server.request_shutdown(0);
  });
}

int run(Configuration& configuration, const config::CommandLine& line) {
  const SentinelOptions& options = configuration.options;
  log::warning("oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo");
  log::warning("Redis version={}, bits={}, commit={}, modified=0, pid={}, just started (Holdfast {})", kRedisVersion,
               sizeof(void*) * 8, build_commit(), ::getpid(), holdfast_version());
  process::warn_of_development_build();
  log::warning("Configuration loaded");
  for (const std::string& warning : config::start_warnings(configuration.report)) log::warning("{}", warning);
  for (const config::ConfigError& line : configuration.ignored) log::warning("'{}' is {}", line.text, line.reason);
  process::set_up_signals();

  SystemClock clock;
  PosixFileSystem fs;
  const auto storage = open_storage(configuration, line.config_file, fs);
  if (!storage) return refuse(fmt::format("Fatal error, {}. Exiting...", storage.error().text));
  // Never destroyed: that would wait for a resolver that hangs in a name server.
  static auto& io = *new boost::asio::io_context(net::kOneThread);
  tls::Service encryption(io);
  auto settings = server_options(configuration, line.config_file, clock,
                                 &encryption);  // makes room for descriptors, so it comes first
  settings.state_path = storage->path;
  if (options.uses_tls()) {
    if (auto used = encryption.use(options.tls); !used) return refuse(used.error().text);
    encryption.set_member_hosts(member_hosts(options.group_members));
    settings.certificate_validity = [&encryption] { return encryption.certificate_validity(); };
  }
  boost::asio::signal_set signals(io, SIGTERM, SIGINT);
  SentinelServer server(io, clock, fs, *storage->store, std::move(settings));
  if (auto started = server.start(); !started) {
    if (!started.error().text.empty()) (void)refuse(started.error().text);
    return config::exit_code_for(started.error());
  }
  server::show_title(options, "[sentinel]", line.config_file);
  wait_for_signals(signals, server);
  announce_and_serve(options, [] { io.run(); });
  log::warning("Sentinel is now ready to exit, bye bye...");
  return 0;
}

Result<> check_writable(const SentinelOptions& options, const std::string& config_file) {
  if (!options.state_dir.empty()) return {};
  if (std::error_code error; std::filesystem::is_other(config_file, error))
    return fail("Sentinel config file {} is not a regular file, so it cannot hold the state. Exiting...", config_file);
  if (::access(config_file.c_str(), W_OK) == 0) return {};
  return fail("Sentinel config file {} is not writable: {}. Exiting...", config_file, std::strerror(errno));
}

void warn_of_passwords(Configuration& configuration, FileSystem& fs) {
  const SentinelOptions& options = configuration.options;
  config::add_password_warnings(configuration.report, options, configuration.registry, fs);
  if (!options.requirepass.empty() || !options.requirepass_file.empty()) return;
  for (const char* name : {"REQUIREPASS", "REQUIREPASS_FILE"}) {
    const char* value = std::getenv(fmt::format("HOLDFAST_{}", name).c_str());
    if (value == nullptr || *value == '\0') continue;
    configuration.report.warnings.push_back(
        {.reason = fmt::format(
             "HOLDFAST_{0} applies only to nodes, and does not protect this sentinel. Set HOLDFAST_SENTINEL_{0}.",
             name)});
  }
}

// --check-config, with what a start would refuse before it opens a port. The exit code.
int check_config(Configuration& configuration, const std::string& config_file, FileSystem& fs) {
  config::LoadReport& report = configuration.report;
  config::LoadReport found;
  const auto add = [&](const config::LateMistake& mistake) {
    found.errors.push_back(config::error_of(mistake, configuration.sources, configuration.registry, fs));
  };
  if (!config_file.empty()) {
    if (const auto writable = check_writable(configuration.options, config_file); !writable)
      add({{}, writable.error().text});
  }
  found.add(check_start(configuration.options, configuration.sources, configuration.registry, fs));
  std::ranges::for_each(config::unreadable_by_service(config_file, configuration.registry), add);
  warn_of_passwords(configuration, fs);
  if (const std::string directory = config::state_directory(configuration.options); !directory.empty() && report.ok()) {
    StateDirStore store(fs, directory, [&](const std::string& text) { found.warnings.push_back({.reason = text}); });
    if (const auto state = store.open(configuration.state); !state) add({{"state-dir"}, state.error().text});
  }
  log::set_level(log::Level::nothing);  // what a start would tell is not asked for
  const SystemClock clock;
  boost::asio::io_context io(net::kOneThread);
  ConfigFileStore store(fs, config_file);
  // The server checks only users, passwords and renamed commands. It gets no groups, because their lines may have failed.
  SentinelServer::Options without_groups = server_options(configuration, config_file, clock, nullptr);
  without_groups.state = {};
  without_groups.join.reset();
  SentinelServer server(io, clock, fs, store, std::move(without_groups));
  std::ranges::for_each(server.prepare(), add);
  config::add_later(report, std::move(found), configuration.sources, configuration.registry, fs);
  explain_proxy_directives(report);
  report.warnings.insert(report.warnings.end(), configuration.ignored.begin(), configuration.ignored.end());
  print(stdout, config::check_report(report, config_file));
  return report.ok() ? 0 : 1;
}

// --check-system: the exit code.
int check_system(const SentinelOptions& options, const std::string& config_file, FileSystem& fs) {
  constexpr uint64_t kMinDisk = 16 << 20;
  std::string directory = config::state_directory(options);
  if (directory.empty()) directory = config_file.empty() ? options.dir : directory_of(config_file);
  return process::run_system_check(fs, {.directory = fs.exists(directory) ? directory : directory_of(directory),
                                        .tcp_backlog = options.tcp_backlog,
                                        .max_clients = options.maxclients,
                                        .disk_bytes = kMinDisk});
}

int start(const config::CommandLine& line) {
  PosixFileSystem fs;
  log::set_role('X');
  Configuration configuration;
  if (auto loaded = load(line, fs, configuration); !loaded) return refuse_mistake(loaded.error().text);
  if (line.mode == config::Mode::run && line.config_file.empty() && configuration.options.state_dir.empty()) {
    return refuse_mistake(
        "Sentinel needs config file on disk to save state. Exiting...\nTo run without a config file, set state-dir.");
  }
  if (line.mode == config::Mode::check_config) return check_config(configuration, line.config_file, fs);
  if (!configuration.report.ok()) {
    explain_proxy_directives(configuration.report);
    print(stderr, config::fatal_block(configuration.report.errors.front()));
    return config::exit_code_for(configuration.report);
  }
  if (line.mode == config::Mode::check_system) return check_system(configuration.options, line.config_file, fs);
  if (line.mode == config::Mode::print_config) {
    print(stdout, config::print_config(configuration.registry));
    return 0;
  }
  if (auto writable = check_writable(configuration.options, line.config_file); !writable)
    return refuse(writable.error().text);
  if (!prepare_process(configuration.options, configuration.sources, configuration.registry, fs)) return 1;
  warn_of_passwords(configuration, fs);
  return set_up_supervision(configuration.options, configuration.registry) ? run(configuration, line) : 1;
}

int main_with(std::span<const std::string> arguments) {
  const std::string program = arguments.empty() ? "" : arguments[0].substr(arguments[0].rfind('/') + 1);
  if (program == "holdfast") return cli::run_command(arguments.subspan(1));
  if (arguments.size() > 1 && cli::is_command_word(arguments[1]) && ::access(arguments[1].c_str(), F_OK) != 0) {
    print(stderr, fmt::format("There is no config file named '{0}'. Did you mean 'holdfast {0}'?\n", arguments[1]));
  }
  if (arguments.size() > 1 && arguments[1] == "--status") return cli::run_sentinel_status(arguments.subspan(2));
  std::vector<std::string> words(arguments.begin(), arguments.end());
  const bool as_proxy = std::erase(words, "--proxy") > 0 || program == "holdfast-proxy";
  if (as_proxy && words.size() > 1 && words[1] == "--reload") return proxy::run_reload(std::span(words).subspan(2));
  if (as_proxy && proxy::takes_over(arguments)) words.pop_back();
  const auto line = config::parse_command_line(words, process::current_directory());
  if (!line) {
    print(stderr, line.error().text + "\n");
    return config::exit_code_for_mistake();
  }
  switch (line->mode) {
    case config::Mode::version:
      print_version();
      return 0;
    case config::Mode::help:
      as_proxy ? proxy::print_help(line->arguments) : print_help(line->arguments);
      return 0;
    case config::Mode::test_memory:
      return process::run_memory_test(*parse_uint64(line->arguments.front()));
    case config::Mode::run:
    case config::Mode::check_system:
    case config::Mode::check_config:
    case config::Mode::print_config:
      return as_proxy ? proxy::start(*line, arguments) : start(*line);
    case config::Mode::check_rdb:
    case config::Mode::analyze_rdb:
    case config::Mode::check_aof:
      break;
  }
  print(stderr, "Only holdfast-node supports this option.\n");
  return 1;
}

}  // namespace
}  // namespace holdfast::sentinel

int main(int argc, char** argv) {
  holdfast::process::keep_exit_statuses();
  const std::vector<std::string> arguments(argv, argv + argc);
  holdfast::process::keep_arguments(argc, argv);
  return holdfast::sentinel::main_with(arguments);
}
