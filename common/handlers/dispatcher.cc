#include "common/handlers/dispatcher.h"

#include <fmt/format.h>

#include "common/handlers/permissions.h"

namespace holdfast::server {

std::optional<std::string> refusal_before_login(const Server& server, const Session& session,
                                                const command::CommandSpec& spec) {
  if (spec.has(command::kNoAuth) || server.admits(session)) return std::nullopt;
  return "NOAUTH Authentication required.";
}

std::optional<std::string> refusal_while_subscribed(const Session& session, const command::CommandInfo& command) {
  if (session.protocol() != 2 || !session.subscribed() || command.spec->has(command::kWhileSubscribed)) {
    return std::nullopt;
  }
  return fmt::format(
      "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
      "context",
      command.name);
}

std::optional<std::string> refusal(Server& server, const Session& session, const command::CommandInfo& command,
                                   std::span<const std::string_view> args) {
  if (auto refused = refusal_before_login(server, session, *command.spec)) return refused;
  if (auto refused = refusal_by_user(server, session, command.id, args)) return refused;
  return refusal_while_subscribed(session, command);
}

void CommandCounters::count_error(std::string_view reply, ErrorOf whose) {
  ++error_replies;
  reply.remove_prefix(1);
  const std::string_view code = reply.substr(0, reply.find_first_of(" \r"));
  const auto found = errors.find(code);
  if (found != errors.end()) {
    ++found->second;
  } else if (whose == ErrorOf::server || script_codes < kMaxScriptCodes) {
    errors.emplace(code, 1);
    if (whose == ErrorOf::script) ++script_codes;
  }
}

void CommandCounters::reject(Session& session, command::CommandInfo* command, std::string_view error) {
  session.last_command = command != nullptr ? std::string_view(command->name) : std::string_view();
  if (command != nullptr) ++command->stats.rejected;
  const size_t begin = session.reply().buffer().size();
  session.reply().error(error);
  count_error(std::string_view(session.reply().buffer()).substr(begin));
}

}  // namespace holdfast::server
