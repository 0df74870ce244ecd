#include "node/io/archive/archive_program.h"

#include <sys/stat.h>
#include <unistd.h>

#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "common/base/first_error.h"
#include "common/base/random.h"
#include "common/base/version.h"
#include "common/config/exit_code.h"
#include "common/config/option_list.h"
#include "common/config/read_sources.h"
#include "common/log/log.h"
#include "common/net/socket.h"
#include "common/process/process.h"
#include "common/tls/check.h"
#include "common/tls/service.h"
#include "node/io/archive/archiver.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kArchiveUsage = R"(Usage: holdfast-node --archive [CONFIG_FILE] [OPTION]...

Records a group's replication stream in a directory or an object store, from
which "holdfast backup" restores any second. Every directive of the config file
is also an option:
  --archive-node 127.0.0.1 6379 --archive-to /var/backups/shop

  --help [WORD]   show this text, or the options with WORD in their name
                  (all of them with "")
  --check-config  report every error in the configuration, and try an upload
  --print-config  show the value of every option
)";

Result<> try_upload(const ArchiveOptions& options, FileSystem& fs) {
  std::error_code error;
  std::string directory = std::filesystem::temp_directory_path(error) / "holdfast-trial-XXXXXX";
  if (error || ::mkdtemp(directory.data()) == nullptr) {
    directory = "holdfast-trial-XXXXXX";  // A container may have no other writable directory than `dir`.
    if (::mkdtemp(directory.data()) == nullptr) return fail_errno(errno, "Cannot create a file for a trial upload");
  }
  const std::vector<std::string> paths{fmt::format("trial-{:016x}", system_random())};
  const auto store = archive::open_store({options.to, options.rclone_config, Seconds(20)});
  auto uploaded =
      first_error(atomic_replace(fs, join_path(directory, paths[0]), "Holdfast was checking that it can write here.\n"),
                  [&] { return store->upload(directory, paths); });
  if (uploaded) (void)store->remove(paths);  // A bucket may forbid deleting.
  std::filesystem::remove_all(directory, error);
  if (!uploaded) return fail("A trial upload to {} has failed: {}", options.to, uploaded.error().text);
  return {};
}

// Changes into `dir`, and returns what would keep the archiver from starting.
std::vector<config::LateMistake> prepare_archiver(ArchiveOptions& options, ArchiveLogins& logins, FileSystem& fs) {
  std::vector<config::LateMistake> mistakes = check_archive_options(options);
  if (::chdir(options.dir.c_str()) != 0) {
    mistakes.push_back({{"dir"}, fmt::format("Can't chdir to '{}': {}", options.dir, std::strerror(errno))});
  }
  options.dir = fs.real_path(".").value_or(".");
  if (auto writable = config::check_log(options, fs); !writable)
    mistakes.push_back({{"logfile"}, writable.error().text});
  std::ranges::move(logins.load(), std::back_inserter(mistakes));
  return mistakes;
}

// This does not return, because a thread may be stuck in a name server or in a file system that has frozen.
[[noreturn]] void archive_until_signal(const ArchiveOptions& options, ArchiveLogins& logins, FileSystem& fs) {
  const auto exit_with = [](int code, const std::string& message) {
    log::warning("{}", message);
    (void)std::fflush(nullptr);
    ::_exit(code);
  };
  const SystemClock clock;
  boost::asio::io_context io(net::kOneThread);
  tls::Service encryption(io);
  if (options.uses_tls()) {
    if (auto used = encryption.use(options.tls); !used) exit_with(1, used.error().text);
    std::vector<std::string> hosts;
    for (const Endpoint& server : options.sentinels) hosts.push_back(server.host);
    encryption.set_member_hosts(std::move(hosts));
  }
  Archiver archiver(io, clock, fs, options, logins, encryption);
  boost::asio::signal_set signals(io, SIGINT, SIGTERM);
  signals.async_wait([&](const boost::system::error_code& /*error*/, int /*signal*/) { archiver.stop(); });
  if (auto started = archiver.start(); !started) exit_with(1, started.error().text);
  process::notify_systemd("READY=1\n");
  log::notice("Ready to archive {} to {}", options.group, options.to);
  io.run();
  exit_with(0, "The archiver is now ready to exit, bye bye...");
  std::unreachable();
}

}  // namespace

int run_archiver(const config::CommandLine& line, const std::string& working_directory) {
  PosixFileSystem fs;
  ArchiveOptions options;
  config::Registry registry;
  add_archive_rows(registry, options);
  const bool checks = line.mode == config::Mode::check_config;
  if (line.mode != config::Mode::run && line.mode != config::Mode::print_config && !checks) {
    const bool lists = line.mode == config::Mode::help && !line.arguments.empty();
    fmt::print("{}", lists ? config::list_options(registry, line.arguments[0]) : std::string(kArchiveUsage));
    return line.mode == config::Mode::help ? 0 : 1;
  }
  const auto sources = config::read_sources(line, working_directory, {}, registry, fs);
  if (!sources) {
    fmt::print(stderr, "{}\n", sources.error().text);
    return config::exit_code_for_mistake();
  }
  config::LoadReport report = config::load(*sources, registry, fs);
  if (line.mode == config::Mode::print_config && report.ok()) {
    fmt::print("{}", config::print_config(registry));
    return 0;
  }
  ::umask(::umask(0) | S_IRWXO);  // The archive has all of the data.
  log::set_role('A');
  ArchiveLogins logins(fs, options);
  config::LoadReport found;
  for (const config::LateMistake& mistake : prepare_archiver(options, logins, fs)) {
    found.errors.push_back(config::error_of(mistake, *sources, registry, fs));
  }
  found.add(tls::check(options, *sources, registry, fs));
  if (checks && report.ok() && found.ok()) {
    if (auto uploaded = try_upload(options, fs); !uploaded) {
      found.errors.push_back(config::error_of({{"archive-to"}, uploaded.error().text}, *sources, registry, fs));
    }
  }
  config::add_later(report, std::move(found), *sources, registry, fs);
  if (checks) {
    fmt::print("{}", config::check_report(report, line.config_file));
    return report.ok() ? 0 : 1;
  }
  if (!report.ok()) {
    fmt::print(stderr, "{}", config::fatal_block(report.errors.front()));
    return config::exit_code_for(report);
  }
  if (auto opened = config::set_up_log(options); !opened) {
    fmt::print(stderr, "{}", opened.error().text);
    return 1;
  }
  process::set_up_signals();
  log::warning("Holdfast {} (commit {}) is starting as the archiver, pid={}", holdfast_version(), build_commit(),
               ::getpid());
  process::warn_of_development_build();
  for (const std::string& warning : config::start_warnings(report)) log::warning("{}", warning);
  archive_until_signal(options, logins, fs);
}

}  // namespace holdfast::node
