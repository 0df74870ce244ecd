#include <algorithm>
#include <charconv>
#include <utility>

#include "common/base/text.h"
#include "common/command/command_replies.h"
#include "common/handlers/client_filter.h"
#include "common/handlers/connection_commands.h"
#include "common/log/log.h"
#include "common/server/client_line.h"
#include "common/server/connection.h"
#include "common/session/client_tracking.h"

namespace holdfast::server {

namespace {

// After a promotion, a sentinel's new TLS handshake would queue behind those of all clients. If that took longer than
// down-after-milliseconds, it would replace the new primary too. So sentinels do not close each other's TLS connections.
bool spares(const Session& caller, const Session& victim) {
  const auto is_sentinel = [](const Session& session) {
    return session.name.starts_with("sentinel-") &&
           (session.name.ends_with("-cmd") || session.name.ends_with("-pubsub"));
  };
  // A primary hands over before it saves, and the client of SHUTDOWN would take a disconnect for the exit.
  const bool awaits_exit = victim.blocked && victim.last_command == "shutdown" && victim.link == nullptr;
  return is_sentinel(caller) && (awaits_exit || (victim.encrypted() && is_sentinel(victim)));
}

int64_t kill_matching(CommandContext& context, const ClientFilter& filter, bool skip_me) {
  const auto wanted = [&](const Session& session) {
    return !(skip_me && &session == &context.session) && filter.matches(session) && !spares(context.session, session);
  };
  int64_t killed = 0;
  for (const auto& [id, connection] : context.server.connections()) {
    if (connection->closing || !wanted(*connection)) continue;
    ++killed;
    if (connection == &context.session) {
      connection->close_after_reply();
    } else if (filter.has_only("TYPE")) {
      connection->drop();  // sentinels do this after a change of role, and a proxy may continue the client
    } else {
      connection->close_now();
    }
  }
  RequestHandler& handler = context.server.handler();
  const Session* primary = handler.primary_link();
  if (primary != nullptr && wanted(*primary) && handler.kill_primary_link()) ++killed;
  return killed;
}

// Returns all clients in order of arrival, with the link to the primary.
std::vector<const Session*> clients(Server& server) {
  std::vector<const Session*> all;
  all.reserve(server.connections().size() + 1);
  const Session* primary = server.handler().primary_link();
  for (const auto& [id, connection] : server.connections()) {
    if (primary != nullptr && primary->id < id) all.push_back(std::exchange(primary, nullptr));
    all.push_back(connection);
  }
  if (primary != nullptr) all.push_back(primary);
  return all;
}

}  // namespace

void client_id_command(CommandContext& context) {
  context.reply.integer(static_cast<int64_t>(context.session.client_id));
}

namespace {

// Reads what follows CLIENT LIST ID, if all of it are IDs.
std::optional<std::vector<uint64_t>> listed_ids(CommandContext& context) {
  if (context.args.size() < 4 || !iequals(context.args[2], "ID")) return std::nullopt;
  std::vector<uint64_t> ids;
  for (const auto& text : context.args.subspan(3)) {
    const auto id = parse_int64(text);
    if (!id) return std::nullopt;
    ids.push_back(static_cast<uint64_t>(*id));
  }
  return ids;
}

}  // namespace

void client_list_command(CommandContext& context) {
  std::string text;
  const auto add = [&](const Session& session) { text += client_line(context.server, session) + "\n"; };
  if (const auto ids = listed_ids(context)) {  // in the order that was asked for
    const Session* primary = context.server.handler().primary_link();
    for (const uint64_t id : *ids) {
      const Session* session = primary != nullptr && primary->id == id ? primary : context.server.find_by_client_id(id);
      if (session != nullptr) add(*session);
    }
    return context.reply.verbatim(text);
  }
  const auto& args = context.args;
  if (args.size() > 3 && iequals(args[2], "ID") && !parse_int64(args[3])) {
    return context.reply.error("ERR Invalid client ID");
  }
  ClientFilter filter;
  if (!filter.read(context, 2)) return;
  const bool skip_me = filter.skip_me.value_or(false);
  for (const Session* session : clients(context.server)) {
    const bool skipped = session->leaving || (skip_me && session == &context.session);
    if (!skipped && filter.matches(*session)) add(*session);
  }
  context.reply.verbatim(text);
}

void client_info_command(CommandContext& context) {
  context.reply.verbatim(client_line(context.server, context.session) + "\n");
}

void client_kill_command(CommandContext& context) {
  ClientFilter filter;
  if (context.args.size() == 3) {  // the old form: CLIENT KILL host:port
    filter.add("ADDR", address_test(context.server, std::string(context.args[2])));
    if (kill_matching(context, filter, false) == 0) return context.reply.error("ERR No such client");
    return context.reply.ok();
  }
  if (!filter.read(context, 2)) return;
  context.reply.integer(kill_matching(context, filter, filter.skip_me.value_or(true)));
}

void client_maint_notifications_command(CommandContext& context) { context.reply.ok(); }

namespace {

bool is_plain(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= '!' && c <= '~'; });
}

}  // namespace

void client_setinfo_command(CommandContext& context) {
  const std::string_view what = context.args[2], text = context.args[3];
  const bool name = iequals(what, "LIB-NAME");
  if (!name && !iequals(what, "LIB-VER")) return context.reply.error(fmt::format("ERR Unrecognized option '{}'", what));
  if (!is_plain(text)) {
    return context.reply.error(
        fmt::format("ERR {} cannot contain spaces, newlines or special characters.", name ? "lib-name" : "lib-ver"));
  }
  (name ? context.session.library_name : context.session.library_version) = text;
  context.reply.ok();
}

void client_setname_command(CommandContext& context) {
  if (!is_plain(context.args[2])) {
    return context.reply.error("ERR Client names cannot contain spaces, newlines or special characters.");
  }
  context.session.name = context.args[2];
  context.reply.ok();
}

void client_getname_command(CommandContext& context) {
  if (context.session.name.empty()) {
    context.reply.null();
  } else {
    context.reply.bulk(context.session.name);
  }
}

void client_pause_command(CommandContext& context) {
  const auto& args = context.args;
  auto mode = Server::Pause::all;
  if (args.size() == 4) {
    if (iequals(args[3], "WRITE")) {
      mode = Server::Pause::writes;
    } else if (!iequals(args[3], "ALL")) {
      return context.reply.error("ERR CLIENT PAUSE mode must be WRITE or ALL");
    }
  } else if (args.size() > 4) {
    return context.reply.error(command::wrong_subcommand_error("CLIENT", args[1]));
  }
  const auto timeout = parse_int64(args[2]);
  if (!timeout) return context.reply.error("ERR timeout is not an integer or out of range");
  if (*timeout < 0) return context.reply.error("ERR timeout is negative");
  constexpr int64_t kLongest = int64_t{1000} * 3600 * 24 * 365 * 100;  // nanoseconds must not overflow
  context.server.pause(mode, context.server.now() + Millis(std::min(*timeout, kLongest)));
  context.reply.ok();
}

void client_unpause_command(CommandContext& context) {
  context.reply.ok();
  context.server.unpause();
}

void client_unblock_command(CommandContext& context) {
  const auto& args = context.args;
  if (args.size() > 4) return context.reply.error(command::wrong_subcommand_error("CLIENT", args[1]));
  bool with_error = false;
  if (args.size() == 4) {
    with_error = iequals(args[3], "ERROR");
    if (!with_error && !iequals(args[3], "TIMEOUT")) {
      return context.reply.error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    }
  }
  const auto id = parse_int64(args[2]);
  if (!id) return context.reply.error("ERR value is not an integer or out of range");
  Session* session = *id < 0 ? nullptr : context.server.find_by_client_id(static_cast<uint64_t>(*id));
  const bool unblocked = session != nullptr && context.server.handler().unblock(*session, with_error);
  context.reply.integer(unblocked ? 1 : 0);
}

void client_reply_command(CommandContext& context) {
  Session& session = context.session;
  if (iequals(context.args[2], "ON")) {
    session.reply_mode = ReplyMode::on;
    context.reply.ok();
  } else if (iequals(context.args[2], "OFF")) {
    session.reply_mode = ReplyMode::off;
  } else if (iequals(context.args[2], "SKIP")) {
    if (session.reply_mode != ReplyMode::off) session.reply_mode = ReplyMode::skip_next;
  } else {
    context.reply.error("ERR syntax error");
  }
}

namespace {

// Sets `value` from the argument ON or OFF.
void set_switch(CommandContext& context, bool& value) {
  const bool on = iequals(context.args[2], "on");
  if (!on && !iequals(context.args[2], "off")) return context.reply.error("ERR syntax error");
  value = on;
  context.reply.ok();
}

}  // namespace

void client_no_evict_command(CommandContext& context) { set_switch(context, context.session.no_evict); }

void client_no_touch_command(CommandContext& context) { set_switch(context, context.session.no_touch); }

void client_capa_command(CommandContext& context) {
  for (const std::string_view word : context.args.subspan(2)) {
    if (iequals(word, "redirect")) context.session.takes_redirects = true;
  }
  context.reply.ok();
}

}  // namespace holdfast::server
