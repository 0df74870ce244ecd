#include "common/handlers/connection_commands.h"

#include "common/access/password.h"
#include "common/base/text.h"
#include "common/base/version.h"
#include "common/command/built_in_modules.h"
#include "common/command/command_replies.h"
#include "common/handlers/permissions.h"
#include "common/handlers/tracking_commands.h"
#include "common/session/session_link.h"

namespace holdfast::server {

namespace {

// Returns whether the credentials are right; if not, has replied with an error.
bool authenticate(CommandContext& context, std::string_view name, std::string_view password) {
  if (auto user = context.server.users.authenticate(name, password)) {
    context.session.log_in(std::move(user), true);
    if (name != access::kDefaultUser) context.session.password_tag = access::tag_of(access::hash_of(password));
    if (context.session.link != nullptr) context.session.link->logged_in(name, password);
    return true;
  }
  // Clients treat WRONGPASS as final.
  if (name != access::kDefaultUser && context.server.users.are_incomplete()) {
    context.reply.error("LOADING Redis is loading the dataset in memory");
    return false;
  }
  log_failed_login(context.server, context.session, context.args[0], name);
  context.reply.error("WRONGPASS invalid username-password pair or user is disabled.");
  return false;
}

bool valid_client_name(std::string_view name) {
  for (const char c : name) {
    if (c < '!' || c > '~') return false;
  }
  return true;
}

constexpr std::string_view kBadName = "ERR Client names cannot contain spaces, newlines or special characters.";

}  // namespace

void auth_command(CommandContext& context) {
  const auto& args = context.args;
  if (args.size() > 3) return context.reply.error("ERR syntax error");
  if (args.size() == 2 && context.server.users.default_user()->nopass()) {
    return context.reply.error(
        "ERR AUTH <password> called without any password configured for the default user. Are you sure your "
        "configuration is correct?");
  }
  const std::string_view user = args.size() == 3 ? args[1] : access::kDefaultUser;
  if (authenticate(context, user, args.back())) context.reply.ok();
}

void hello_command(CommandContext& context) {
  const auto& args = context.args;
  int64_t version = 0;
  if (args.size() > 1) {
    const auto given = parse_int64(args[1]);
    if (!given) return context.reply.error("ERR Protocol version is not an integer or out of range");
    if (*given != 2 && *given != 3) return context.reply.error("NOPROTO unsupported protocol version");
    version = *given;
  }
  std::string_view name;
  bool named = false;
  for (size_t i = 2; i < args.size(); ++i) {
    const size_t left = args.size() - i - 1;
    if (iequals(args[i], "AUTH") && left >= 2) {
      if (!authenticate(context, args[i + 1], args[i + 2])) return;
      i += 2;
    } else if (iequals(args[i], "SETNAME") && left >= 1) {
      name = args[++i];
      named = true;
      if (!valid_client_name(name)) return context.reply.error(kBadName);
    } else {
      return context.reply.error(fmt::format("ERR Syntax error in HELLO option '{}'", args[i]));
    }
  }
  if (!context.server.admits(context.session)) {
    return context.reply.error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option "
        "can be used to authenticate the client and select the RESP protocol version at the same time");
  }
  if (named) context.session.name = name;
  if (version != 0) context.session.set_protocol(static_cast<int>(version));
  const std::string_view role = context.server.handler().role();
  auto& reply = context.reply;
  const std::string_view zone = context.server.handler().availability_zone();
  reply.map(size_t{6} + (role.empty() ? 0 : 1) + (zone.empty() ? 0 : 1));
  reply.bulk("server");
  reply.bulk("redis");
  reply.bulk("version");
  reply.bulk(reported_version());
  reply.bulk("proto");
  reply.integer(context.session.protocol());
  reply.bulk("id");
  reply.integer(static_cast<int64_t>(context.session.client_id));
  reply.bulk("mode");
  reply.bulk(context.server.handler().mode());
  if (!role.empty()) {
    reply.bulk("role");
    reply.bulk(role);
  }
  reply.bulk("modules");
  command::reply_modules(context.server.commands(), reply);
  if (!zone.empty()) {
    reply.bulk("availability_zone");
    reply.bulk(zone);
  }
}

void ping_command(CommandContext& context) {
  if (context.args.size() > 2) return context.reply.error(command::wrong_arity_error("ping"));
  const std::string_view text = context.args.size() == 2 ? context.args[1] : std::string_view();
  if (context.session.subscribed() && context.session.protocol() == 2) {
    context.reply.array(2);
    context.reply.bulk("pong");
    context.reply.bulk(text);
  } else if (context.args.size() == 1) {
    context.reply.simple("PONG");
  } else {
    context.reply.bulk(text);
  }
}

void echo_command(CommandContext& context) { context.reply.bulk(context.args[1]); }

void quit_command(CommandContext& context) {
  context.reply.ok();
  context.session.close_after_reply();
}

void reset_command(CommandContext& context) {
  Session& session = context.session;
  context.server.handler().reset(session);
  context.server.pubsub.forget(session);
  end_tracking(context.server, session);
  session.monitor = false;
  session.no_evict = false;
  session.no_touch = false;
  session.name.clear();
  session.db = 0;
  session.reply_mode = ReplyMode::on;
  context.server.log_out(session);
  if (session.link != nullptr) session.link->logged_out();
  session.set_protocol(2);
  context.reply.simple("RESET");
}

void help_command(CommandContext& context) {
  command::reply_help(context.server.commands(), context.args[0], context.reply);
}

void command_command(CommandContext& context) { command::reply_command(context.server.commands(), context.reply); }
void command_count_command(CommandContext& context) {
  command::reply_command_count(context.server.commands(), context.reply);
}
void command_docs_command(CommandContext& context) {
  command::reply_command_docs(context.server.commands(), context.args, context.reply);
}
void command_info_command(CommandContext& context) {
  command::reply_command_info(context.server.commands(), context.args, context.reply);
}
void command_list_command(CommandContext& context) {
  command::reply_command_list(context.server.commands(), context.args, context.reply);
}
void command_getkeys_command(CommandContext& context) {
  command::reply_command_getkeys(context.server.commands(), context.args, false, context.reply);
}
void command_getkeysandflags_command(CommandContext& context) {
  command::reply_command_getkeys(context.server.commands(), context.args, true, context.reply);
}

}  // namespace holdfast::server
