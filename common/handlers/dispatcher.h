// Finds a request's command, checks whether its client may send it now, and counts commands, for both binaries. The
// node has further checks of its own (node/engine/admission.h). Executor thread only. Errors, their order and their
// words: Redis's.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "common/access/catalog.h"
#include "common/command/command_table.h"
#include "common/server/server.h"
#include "common/session/session.h"

namespace holdfast::server {

// The commands of a binary, under the names that clients use now.
template <class Context>
class Dispatcher {
 public:
  using Command = command::CommandTable<Context>::Entry;

  explicit Dispatcher(command::CommandTable<Context> table) : table_(std::move(table)), catalog_(table_.commands()) {}

  // Makes the commands known to COMMAND and to the users' permissions. To be called before the first request.
  void attach(Server& server) {
    server.set_commands(&table_.commands());
    server.users.use_catalog(catalog_);
  }
  // Renames a command for rename-command; "" disables it. To be called before the first request. Returns false if there
  // is no such command or the new name is taken.
  bool rename(std::string_view from, std::string_view to) { return table_.rename(from, to); }

  // Returns the command or subcommand that handles this request. If null, lookup_error() says why.
  Command* look_up(std::span<const std::string_view> args) const { return table_.look_up(args); }
  command::LookupError lookup_error(std::span<const std::string_view> args) const { return table_.lookup_error(args); }
  const command::CommandTable<Context>& table() const { return table_; }

 private:
  command::CommandTable<Context> table_;
  access::Catalog catalog_;  // of the table before any renaming
};

// Return why this client may not send this command now, or nullopt if it may.
std::optional<std::string> refusal_before_login(const Server& server, const Session& session,
                                                const command::CommandSpec& spec);
std::optional<std::string> refusal_while_subscribed(const Session& session, const command::CommandInfo& command);
// Checks both, and the permissions of the client's user.
std::optional<std::string> refusal(Server& server, const Session& session, const command::CommandInfo& command,
                                   std::span<const std::string_view> args);

// INFO's counters over all commands.
struct CommandCounters {
  // Errors of our own have few codes. Scripts can make up any: beyond so many their new ones only add to the total.
  static constexpr size_t kMaxScriptCodes = 128;
  enum class ErrorOf : uint8_t { server, script };

  uint64_t commands_processed = 0;
  uint64_t error_replies = 0;
  std::map<std::string, uint64_t, std::less<>> errors;  // by code: "ERR", "WRONGTYPE" ...
  size_t script_codes = 0;                              // of these: first seen as a script's error

  // Counts an executed command.
  void count(command::CommandInfo& command, Micros taken) {
    ++command.stats.calls;
    command.stats.microseconds += static_cast<uint64_t>(taken.count());
    ++commands_processed;
  }
  // Counts a failed command if its reply, which begins at `begin` in the output, is an error.
  void count_failure(command::CommandInfo& command, const std::string& output, size_t begin,
                     ErrorOf whose = ErrorOf::server) {
    if (output.size() <= begin || output[begin] != '-') return;
    ++command.stats.failed;
    count_error(std::string_view(output).substr(begin), whose);
  }
  // Counts an error reply: "-ERR ...".
  void count_error(std::string_view reply, ErrorOf whose = ErrorOf::server);
  // Replies with an error instead of executing the command, which is null if it is unknown.
  void reject(Session& session, command::CommandInfo* command, std::string_view error);
};

}  // namespace holdfast::server
