#include "sentinel/start/start_up.h"

#include <unistd.h>

#include "common/base/text.h"
#include "common/config/exit_code.h"
#include "common/config/listening.h"
#include "common/config/state_directory.h"
#include "common/fs/file_system.h"
#include "common/log/log.h"
#include "common/process/exit_signs.h"
#include "common/process/process.h"
#include "common/tls/check.h"

namespace holdfast::sentinel {

namespace {

constexpr std::string_view kDefaultPidFile = "/var/run/redis.pid";

}  // namespace

void print(std::FILE* to, std::string_view text) { std::fwrite(text.data(), 1, text.size(), to); }

int refuse(std::string_view reason) {
  for (const std::string_view line : split(reason, '\n')) log::warning("{}", line);
  return 1;
}

int refuse_mistake(std::string_view reason) {
  (void)refuse(reason);
  return config::exit_code_for_mistake();
}

config::LoadReport check_start(config::ServerOptions& options, const config::Sources& sources,
                               const config::Registry& registry, FileSystem& fs) {
  config::LoadReport found;
  const auto add = [&](const config::LateMistake& mistake) {
    found.errors.push_back(config::error_of(mistake, sources, registry, fs));
  };
  if (const auto changed = process::change_directory(options.dir); !changed) add({{"dir"}, changed.error().text});
  if (const auto usable = config::check_state_directory(options, fs); !usable)
    add({{"state-dir"}, usable.error().text});
  found.add(tls::check(options, sources, registry, fs));
  if (const auto writable = config::check_log(options, fs); !writable) add({{"logfile"}, writable.error().text});
  for (const config::LateMistake& mistake : config::check_listening(options, fs)) add(mistake);
  return found;
}

bool prepare_process(config::ServerOptions& options, const config::Sources& sources, const config::Registry& registry,
                     FileSystem& fs) {
  if (auto changed = process::change_directory(options.dir); !changed) return refuse(changed.error().text), false;
  if (auto made = config::prepare_state_directory(options, fs); !made) return refuse(made.error().text), false;
  if (const auto checked = tls::check(options, sources, registry, fs); !checked.ok()) {
    print(stderr, config::fatal_block(checked.errors.front()));
    return false;
  }
  if (auto opened = config::set_up_log(options); !opened) return print(stderr, opened.error().text), false;
  return true;
}

bool runs_in_background(const config::ServerOptions& options) {
  return options.daemonize && process::supervisor() == "no";
}

bool set_up_supervision(const config::ServerOptions& options, const config::Registry& registry) {
  process::find_supervisor(registry.find("supervised")->get());
  if (!runs_in_background(options)) return true;
  if (auto detached = process::daemonize(); !detached) return refuse(detached.error().text), false;
  return true;
}

http::ServerOptions http_options(const config::ServerOptions& options, net::Encryption* encryption) {
  http::ServerOptions http;
  for (const std::string_view address : split(options.http_bind, ' ')) {
    if (!address.empty()) http.binds.emplace_back(address);
  }
  http.port = options.http_port;
  if (options.http_tls) http.encryption = encryption;
  return http;
}

void announce_and_serve(const config::ServerOptions& options, const std::function<void()>& serve) {
  const bool by_default = options.pidfile.empty() && runs_in_background(options);
  const std::string pid_file = by_default ? std::string(kDefaultPidFile) : options.pidfile;
  if (!pid_file.empty()) (void)process::write_pid_file(pid_file);
  process::report_listening();
  if (process::supervisor() == "systemd") process::notify_systemd("STATUS=Ready to accept connections\nREADY=1\n");
  serve();
  if (!pid_file.empty()) process::remove_pid_file_at_exit(pid_file);
}

}  // namespace holdfast::sentinel
