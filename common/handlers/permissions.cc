#include "common/handlers/permissions.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/server/client_line.h"
#include "common/server/connection.h"

namespace holdfast::server {

namespace {

void drop(Session& session, const Session& me) {
  if (&session == &me) {
    session.close_after_reply();
  } else {
    session.close_now();
  }
}

bool listens_in_vain(const Session& session, const access::User& user) {
  const auto refused = [&](bool literal) {
    return [&user, literal](const auto& subscription) { return !user.may_listen(subscription.first, literal); };
  };
  return std::ranges::any_of(session.channels, refused(false)) ||
         std::ranges::any_of(session.shard_channels, refused(false)) ||
         std::ranges::any_of(session.patterns, refused(true));
}

// Checks the user's permissions and records a refusal in ACL LOG.
access::Denial refused(Server& server, const Session& session, int db, int id, std::span<const std::string_view> args,
                       std::string_view context) {
  if (!restricted(session)) return access::Denial::none;
  const access::User* user = session.user.get();
  const access::Catalog::Command& command = server.users.catalog().of(id);
  const access::Verdict verdict = user->check(command, args, db);
  constexpr std::string_view kReasons[] = {"", "command", "database", "key", "channel"};
  if (verdict.denial == access::Denial::none) return verdict.denial;
  // Libraries send this on every connection and ignore the error. Redis does not know the command, so it logs no denial.
  if (command.name == "client|maint_notifications") return verdict.denial;
  server.denials.add({.reason = kReasons[static_cast<size_t>(verdict.denial)],
                      .context = context,
                      .object = verdict.at == 0 ? command.name : std::string(args[verdict.at]),
                      .user = user->name(),
                      .client = client_line(server, session),
                      .at = server.now(),
                      .updated = server.clock().wall_now()});
  return verdict.denial;
}

// Returns the wording of Redis 7.2 and later, without an error code.
std::string denial_text(const Server& server, const Session& session, access::Denial denial, int id) {
  constexpr std::string_view kObjects[] = {"", "", "database", "a key", "a channel"};
  if (denial != access::Denial::command) {
    return fmt::format("No permissions to access {}", kObjects[static_cast<size_t>(denial)]);
  }
  return fmt::format("User {} has no permissions to run the '{}' command", session.user_name(),
                     server.users.catalog().of(id).name);
}

std::optional<std::string> denial_error(const Server& server, const Session& session, access::Denial denial, int id) {
  if (denial != access::Denial::none && details_denials(server)) {
    return "NOPERM " + denial_text(server, session, denial, id);
  }
  switch (denial) {
    case access::Denial::none:
      return std::nullopt;
    case access::Denial::command:
      return fmt::format("NOPERM this user has no permissions to run the '{}' command",
                         server.users.catalog().of(id).name);
    case access::Denial::database:
      return "NOPERM No permissions to access database";
    case access::Denial::key:
      return "NOPERM this user has no permissions to access one of the keys used as arguments";
    case access::Denial::channel:
      return "NOPERM this user has no permissions to access one of the channels used as arguments";
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> refusal_by_user(Server& server, const Session& session, int id,
                                           std::span<const std::string_view> args) {
  return denial_error(server, session, refused(server, session, session.db, id, args, "toplevel"), id);
}

std::optional<std::string> refusal_in_multi(Server& server, const Session& session, int db, int id,
                                            std::span<const std::string_view> args) {
  return denial_error(server, session, refused(server, session, db, id, args, "multi"), id);
}

std::optional<std::string> refusal_in_exec(Server& server, const Session& session, int id,
                                           std::span<const std::string_view> args) {
  constexpr std::string_view kReasons[] = {
      "", "no permission to execute the command or subcommand", "no permission to access the database",
      "no permission to touch the specified keys",
      "no permission to access one of the channels used as arguments to the command"};
  const access::Denial denial = refused(server, session, session.db, id, args, "multi");
  if (denial == access::Denial::none) return std::nullopt;
  return fmt::format(
      "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is "
      "no "
      "longer allowed for the following reason: {}",
      kReasons[static_cast<size_t>(denial)]);
}

std::optional<std::string> refusal_in_script(Server& server, const Session& session, int db, int id,
                                             std::span<const std::string_view> args) {
  constexpr std::string_view kReasons[] = {"", "run this command or subcommand", "access the database",
                                           "access at least one of the keys mentioned in the command arguments",
                                           "publish to the channel mentioned in the command"};
  const access::Denial denial = refused(server, session, db, id, args, "lua");
  if (denial == access::Denial::none) return std::nullopt;
  if (details_denials(server)) return "ERR ACL failure in script: " + denial_text(server, session, denial, id);
  return fmt::format("ERR The user executing the script can't {}", kReasons[static_cast<size_t>(denial)]);
}

bool may_read_all_keys(const Server& server, const Session& session, int id, std::span<const std::string_view> args) {
  if (!restricted(session)) return true;
  const access::Catalog::Command& command = server.users.catalog().of(id);
  return std::ranges::any_of(session.user->selectors(), [&](const access::Selector& selector) {
    if (selector.check(command, args, session.db).denial != access::Denial::none) return false;
    const std::string keys = selector.keys_text();
    return std::ranges::any_of(split(keys, ' '), [](std::string_view one) { return one == "~*" || one == "%R~*"; });
  });
}

void log_failed_login(Server& server, const Session& session, std::string_view command, std::string_view user) {
  server.denials.add({.reason = "auth",
                      .context = "toplevel",
                      .object = std::string(command),
                      .user = std::string(user),
                      .client = client_line(server, session),
                      .at = server.now(),
                      .updated = server.clock().wall_now()});
}

void drop_clients_of_removed(Server& server, Session& me) {
  for (const auto& [id, connection] : server.connections()) {
    if (connection->user != nullptr && server.users.find(connection->user->name()) != connection->user) {
      drop(*connection, me);
    }
  }
}

void follow_changed_user(Server& server, Session& me, const access::User& user) {
  for (const auto& [id, connection] : server.connections()) {
    if (connection->user.get() == &user && listens_in_vain(*connection, user)) drop(*connection, me);
  }
}

}  // namespace holdfast::server
