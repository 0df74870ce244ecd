#include "sentinel/cli/io/program.h"

#include <csignal>

#include "common/base/version.h"
#include "common/log/log.h"
#include "sentinel/cli/io/commands.h"
#include "sentinel/cli/io/host.h"
#include "sentinel/cli/io/terminal.h"
#include "sentinel/cli/probe.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

Result<int> dispatch(const Request& request) try {
  switch (request.command) {
    case Command::help:
      write_output(request.help);
      break;
    case Command::version:
      say("holdfast {} (commit {}){}", holdfast_version(), build_commit(), build_label());
      break;
    case Command::dev:
      return dev_command(request);
    case Command::init_member:
    case Command::init_proxy:
    case Command::init_archive:
      return init_command(request);
    case Command::status:
      return status_command(request);
    case Command::top:
      return top_command(request);
    case Command::switchover:
      return switchover_command(request);
    case Command::recover:
      return recover_command(request);
    case Command::doctor:
      return doctor_command(request);
    case Command::memory:
      return memory_command(request);
    case Command::backup_list:
      return backup_list_command(request);
    case Command::backup_verify:
      return backup_verify_command(request);
    case Command::backup_restore:
      return backup_restore_command(request);
  }
  return 0;
} catch (const Json::exception& error) {
  return fail("A sentinel has sent a reply that this version cannot read. Upgrade this host. ({})",
              printable(error.what()));
}

}  // namespace

int run_command(std::span<const std::string> words) {
  log::set_level(log::Level::nothing);  // The shared code would write the server log to the terminal.
  (void)std::signal(SIGPIPE, SIG_IGN);
  auto request = parse_request(words);
  if (!request) {
    complain(request.error().text);
    return kUsageError;
  }
  request->password_file = rereadable_path(request->password_file);
  const Result<int> status = dispatch(*request);
  if (status) return *status;
  complain(status.error().text);
  return request->command == Command::status ? kUnknownHealth : 1;
}

}  // namespace holdfast::sentinel::cli
