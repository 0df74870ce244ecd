// holdfast-node: the data node. See docs/ARCHITECTURE.md.
#include <unistd.h>

#include <algorithm>
#include <clocale>
#include <cstdio>
#include <iostream>
#include <utility>

#include "common/base/text.h"
#include "common/base/version.h"
#include "common/config/command_line.h"
#include "common/config/exit_code.h"
#include "common/config/listening.h"
#include "common/config/loader.h"
#include "common/config/option_list.h"
#include "common/config/password_warnings.h"
#include "common/config/read_sources.h"
#include "common/config/service_user.h"
#include "common/config/state_directory.h"
#include "common/log/log.h"
#include "common/process/child.h"
#include "common/process/cpu_limit.h"
#include "common/process/memory_limit.h"
#include "common/process/memory_test.h"
#include "common/process/process.h"
#include "common/process/system_check.h"
#include "common/process/title.h"
#include "common/tls/check.h"
#include "node/analysis/file_analysis.h"
#include "node/io/archive/archive_program.h"
#include "node/io/cluster/cluster_checks.h"
#include "node/io/node_server.h"
#include "node/io/process/role_file.h"
#include "node/options/site_rows.h"
#include "node/persistence/file_checks.h"

namespace {

using namespace holdfast;

constexpr std::string_view kUsage = R"(Usage: holdfast-node [CONFIG_FILE] [OPTION]... [-]

Every directive of the config file is also an option:
  --port 7000 --replicaof 127.0.0.1 6379
So is an environment variable such as HOLDFAST_MAXMEMORY=1gb.
With "-", more directives are read from standard input.

  --help [WORD]            show this text, or the options with WORD in their name
                           (all of them with "")
  --version
  --check-config           report every error in the configuration
  --print-config           show the value of every option
  --check-system           check this host's kernel settings, memory and disk
  --test-memory MEGABYTES  test the RAM for faults
  --check-rdb FILE         validate an RDB file and summarize its contents
  --analyze-rdb FILE       report its memory use in RESP, for "holdfast memory"
  --check-aof FILE         validate an AOF, given a file or the manifest
  --check-aof --fix [--yes] FILE
                           truncate it at the first error; --yes skips the prompt
  --check-aof --truncate-to-timestamp SECONDS FILE
                           remove everything written after that Unix time
  --archive FILE           run as the archiver (see --archive --help)
  --sentinel               run as holdfast-sentinel
)";

void add_doubts(config::LoadReport& report, const node::NodeOptions& options, const config::Sources& sources,
                const config::Registry& registry, FileSystem& fs) {
  config::add_password_warnings(report, options, registry, fs);
  const auto add = [&](const config::LateMistake& doubt) {
    report.warnings.push_back(config::error_of(doubt, sources, registry, fs));
  };
  std::ranges::for_each(node::doubts_in_cluster(options, fs), add);
  std::ranges::for_each(node::site_option_warnings(options.site), add);
}

// --check-config, with what a start would refuse before it reads data or opens a port. The exit code.
int check_config(node::NodeOptions& options, config::Registry& registry, const config::Sources& sources,
                 config::LoadReport report, const std::string& config_file, FileSystem& fs) {
  config::LoadReport found;
  const auto add = [&](const config::LateMistake& mistake) {
    found.errors.push_back(config::error_of(mistake, sources, registry, fs));
  };
  const auto check = [&](const char* option, const Result<>& done) {
    if (!done) add({{option}, done.error().text});
  };
  check("dir", process::change_directory(options.dir));
  check("state-dir", config::check_state_directory(options, fs));
  if (auto role = node::RoleFile(fs, options).recall(); !role.warning.empty()) {
    report.warnings.push_back({.reason = std::move(role.warning)});
  }
  log::set_level(log::Level::nothing);  // what a start would tell is not asked for
  node::FileClaims claims(fs, options, registry, sources, config_file);
  claims.preview();
  std::ranges::for_each(node::check_cluster(options), add);
  std::ranges::for_each(node::check_site_options(options), add);
  std::ranges::for_each(node::check_nodes_file(options, fs), add);
  add_doubts(report, options, sources, registry, fs);
  found.add(tls::check(options, sources, registry, fs));
  check("logfile", config::check_log(options, fs));
  std::ranges::for_each(config::check_listening(options, fs), add);
  std::ranges::for_each(config::unreadable_by_service(config_file, registry), add);
  std::ranges::for_each(node::NodeServer(options, registry, config_file, claims).check_access(), add);
  config::add_later(report, std::move(found), sources, registry, fs);
  fmt::print("{}", config::check_report(report, config_file));
  return report.ok() ? 0 : 1;
}

// --check-system: the exit code.
int check_system(const node::NodeOptions& options, FileSystem& fs) {
  constexpr uint64_t kMinDisk = 1ULL << 30;
  log::set_level(log::Level::nothing);
  return process::run_system_check(fs,
                                   {.directory = options.dir,
                                    .tcp_backlog = options.tcp_backlog,
                                    .max_clients = options.maxclients,
                                    .disk_bytes = std::max(options.maxmemory.bytes, kMinDisk),
                                    .keeps_data = true,
                                    .maxmemory = options.maxmemory.bytes,
                                    .disable_huge_pages = options.disable_thp},
                                   node::check_bus_port(options, fs));
}

int serve(node::NodeOptions& options, config::Registry& registry, const std::string& config_file,
          const std::vector<std::string>& warnings) {
  if (auto done = config::set_up_log(options); !done) {
    fmt::print(stderr, "{}", done.error().text);
    return 1;
  }
  const bool supervised = process::find_supervisor(registry.find("supervised")->get()) != "no";
  if (options.daemonize && !supervised) {
    if (auto done = process::daemonize(); !done) {
      fmt::print(stderr, "Can't daemonize: {}\n", done.error().text);
      return 1;
    }
  }
  process::set_up_signals();
  report_version(options.redis_version);
  log::warning("Holdfast {} (Redis {}), commit={}, bits=64, pid={}, just started", holdfast_version(), kRedisVersion,
               build_commit(), ::getpid());
  process::warn_of_development_build();
  for (const std::string& warning : warnings) log::warning("{}", warning);
  if (config_file.empty() && options.others.variables.empty() && options.state_dir.empty()) {
    log::warning(
        "Warning: no config file specified, using the default config. In order to specify a config file use "
        "holdfast-node /path/to/redis.conf");
  } else {
    log::warning("Configuration loaded");
  }
  PosixFileSystem kernel_files;
  if (const auto warning = process::memory_warning(process::memory_limit(kernel_files), options.maxmemory.bytes)) {
    log::warning("{}", *warning);
  }
  if (options.io_threads.automatic) {
    const unsigned cpus = process::usable_cpus(kernel_files, process::allowed_cpus(options.server_cpulist));
    options.io_threads.choose(cpus);
    log::notice("io-threads auto: using io-threads {}, for a CPU count of {}.", options.io_threads.count, cpus);
  }
  // This comes before anything needs descriptors.
  options.maxclients = process::fit_open_files(options.maxclients, options.io_threads.open_files());
  node::FileClaims claims(kernel_files, options, registry, options.others, config_file);
  auto ended = claims.start();
  if (ended) {
    ended = node::NodeServer(options, registry, config_file, claims).run();
  } else {
    log::warning("Can't start: {}", ended.error().text);
  }
  return ended ? 0 : config::exit_code_for(ended.error());
}

// --check-rdb, --check-aof: the exit code.
int check_files(const config::CommandLine& line, FileSystem& fs) {
  log::set_level(log::Level::nothing);  // the tools say what they do themselves
  const SystemClock clock;
  const node::CheckSurroundings around{fs, clock, [](std::string_view text) { fmt::print("{}\n", text); },
                                       [] {
                                         fmt::print("Continue? [y/N]: ");
                                         std::fflush(stdout);
                                         std::string answer;
                                         return std::getline(std::cin, answer) &&
                                                (answer.starts_with('y') || answer.starts_with('Y'));
                                       }};
  if (line.mode == config::Mode::check_rdb) return node::check_rdb_file(around, line.arguments.front());
  const auto request = node::parse_aof_check(line.arguments);
  if (request) return node::check_aof_files(around, *request);
  fmt::print("{}\n", request.error().text);
  return 1;
}

Result<node::FileReport> report_of_file(const std::string& path, FileSystem& fs) {
  const auto file = fs.open(path, FileSystem::Mode::read);
  if (!file) return std::unexpected(file.error());
  node::FileSource source(**file);
  SeededRandom random(system_random());
  return node::analyze_rdb(source, random);
}

int analyze_file(const std::string& path, FileSystem& fs) {
  log::set_level(log::Level::nothing);
  const auto report = report_of_file(path, fs);
  if (!report) {
    const std::string quoted = in_quotes(report.error().text);  // It may contain a key's name.
    fmt::print(stderr, "{}\n", quoted.substr(1, quoted.size() - 2));
    return 1;
  }
  std::string reply;
  resp::Writer writer(reply);
  report->write(writer);
  return std::fwrite(reply.data(), 1, reply.size(), stdout) == reply.size() ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  process::keep_exit_statuses();
  std::setlocale(LC_COLLATE, "");  // SORT ALPHA orders as the user does
  std::vector<std::string> arguments(argv, argv + argc);
  const bool archives = arguments.size() > 1 && arguments[1] == "--archive";
  if (archives) arguments.erase(arguments.begin() + 1);
  auto line = config::parse_command_line(arguments, process::current_directory());
  if (!line) {
    fmt::print(stderr, "{}\n", line.error().text);
    return config::exit_code_for_mistake();
  }
  if (archives && line->mode != config::Mode::version) return node::run_archiver(*line, process::current_directory());
  if (line->sentinel) {
    fmt::print(stderr, "{}\n", process::execute_beside("holdfast-sentinel", argc, argv).text);
    return 1;
  }
  process::keep_arguments(argc, argv);
  PosixFileSystem fs;
  node::NodeOptions options;
  config::Registry registry;
  node::add_node_rows(registry, options);
  switch (line->mode) {
    case config::Mode::version:
      fmt::print("Redis server v={} sha={}:0 malloc=jemalloc bits=64 holdfast={}{}\n", kRedisVersion, build_commit(),
                 holdfast_version(), build_label());
      return 0;
    case config::Mode::help:
      fmt::print("{}",
                 line->arguments.empty() ? std::string(kUsage) : config::list_options(registry, line->arguments[0]));
      return 0;
    case config::Mode::check_rdb:
    case config::Mode::check_aof:
      return check_files(*line, fs);
    case config::Mode::analyze_rdb:
      return analyze_file(line->arguments.front(), fs);
    case config::Mode::test_memory:
      return process::run_memory_test(*parse_uint64(line->arguments.front()));
    case config::Mode::run:
    case config::Mode::check_system:
    case config::Mode::check_config:
    case config::Mode::print_config:
      break;
  }
  auto sources = config::read_sources(*line, process::current_directory(), {}, registry, fs);
  if (!sources) {
    fmt::print(stderr, "{}\n", sources.error().text);
    return config::exit_code_for_mistake();
  }
  auto report = config::load(*sources, registry, fs);
  if (line->mode == config::Mode::check_config) {
    return check_config(options, registry, *sources, report, line->config_file, fs);
  }
  if (!report.ok()) {
    fmt::print(stderr, "{}", config::fatal_block(report.errors.front()));
    return config::exit_code_for(report);
  }
  if (line->mode == config::Mode::check_system) return check_system(options, fs);
  if (line->mode == config::Mode::print_config) {
    options.replicaof = node::RoleFile(fs, options).recall().primary;
    fmt::print("{}", config::print_config(registry));
    return 0;
  }
  for (const auto& mistakes : {node::check_cluster(options), node::check_site_options(options)}) {
    if (mistakes.empty()) continue;
    fmt::print(stderr, "{}", config::fatal_block(config::error_of(mistakes.front(), *sources, registry, fs)));
    return config::exit_code_for_mistake();
  }
  auto prepared = process::change_directory(options.dir);
  if (prepared) prepared = config::prepare_state_directory(options, fs);
  if (!prepared) {
    fmt::print(stderr, "{}\n", prepared.error().text);
    return 1;
  }
  if (const auto tls = tls::check(options, *sources, registry, fs); !tls.ok()) {
    fmt::print(stderr, "{}", config::fatal_block(tls.errors.front()));
    return 1;
  }
  add_doubts(report, options, *sources, registry, fs);
  options.others = *std::move(sources);
  return serve(options, registry, line->config_file, config::start_warnings(report));
}
