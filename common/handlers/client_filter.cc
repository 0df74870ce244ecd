#include "common/handlers/client_filter.h"

#include <algorithm>
#include <vector>

#include "common/base/text.h"
#include "common/server/client_address.h"
#include "common/server/client_line.h"
#include "common/server/connection.h"
#include "common/session/session_link.h"

namespace holdfast::server {

namespace {

using Test = std::function<bool(const Session&)>;

std::optional<ClientType> parse_type(std::string_view name) {
  if (iequals(name, "normal")) return ClientType::normal;
  if (iequals(name, "slave") || iequals(name, "replica")) return ClientType::replica;
  if (iequals(name, "pubsub")) return ClientType::pubsub;
  if (iequals(name, "master") || iequals(name, "primary")) return ClientType::primary;
  return std::nullopt;
}

Test refuse(CommandContext& context, std::string_view error) {
  context.reply.error(error);
  return {};
}

// Reads the IDs from `at` on, one at least, and leaves `at` at the last.
Test read_ids(CommandContext& context, size_t& at) {
  std::vector<uint64_t> ids;
  for (; at < context.args.size(); ++at) {
    const auto id = parse_int64(context.args[at]);
    if (!id && !ids.empty()) break;
    if (!id || *id <= 0) return refuse(context, "ERR client-id should be greater than 0");
    ids.push_back(static_cast<uint64_t>(*id));
  }
  --at;
  return [ids](const Session& session) { return std::ranges::find(ids, session.client_id) != ids.end(); };
}

std::optional<Seconds> read_seconds(CommandContext& context, std::string_view word, std::string_view text) {
  const auto seconds = parse_int64(text);
  const std::string name = to_lower(word);
  if (!seconds) {
    context.reply.error(fmt::format("ERR {} is not an integer or out of range", name));
  } else if (*seconds <= 0) {
    context.reply.error(fmt::format("ERR {} should be greater than 0", name));
  } else {
    return Seconds(std::min<int64_t>(*seconds, INT32_MAX));
  }
  return std::nullopt;
}

Test read_flags(CommandContext& context, std::string_view flags) {
  constexpr std::string_view kKnown = "NOSMPxbtRBdcuUraAeTI";
  std::string unknown;
  std::ranges::copy_if(flags, std::back_inserter(unknown), [&](char c) { return !kKnown.contains(c); });
  if (!unknown.empty()) {
    return refuse(context, fmt::format("ERR Unknown flags found in the provided filter: {}", unknown));
  }
  return [&server = context.server, flags = std::string(flags)](const Session& session) {
    const std::string has = client_flags(server, session);
    return std::ranges::all_of(flags, [&](char c) { return has.contains(c); });
  };
}

// Reads the value of a filter that may have NOT- before it, at `at`; IDs may take several arguments. Returns an empty
// function after replying an error.
Test read_test(CommandContext& context, std::string_view word, size_t& at) {
  const std::string value(context.args[at]);
  if (iequals(word, "ID")) return read_ids(context, at);
  if (iequals(word, "FLAGS")) return read_flags(context, value);
  if (iequals(word, "TYPE")) {
    const auto type = parse_type(value);
    if (!type) return refuse(context, fmt::format("ERR Unknown client type '{}'", value));
    return [type](const Session& session) { return session.type == *type; };
  }
  if (iequals(word, "USER")) {
    if (context.server.users.find(value) == nullptr) {
      return refuse(context, fmt::format("ERR No such user '{}'", value));
    }
    return [value](const Session& session) { return session.user_name() == value; };
  }
  if (iequals(word, "DB")) {
    const auto db = parse_int64(value);
    if (!db) return refuse(context, "ERR DB is not an integer or out of range");
    return [db](const Session& session) { return session.db == *db; };
  }
  if (iequals(word, "ADDR")) return address_test(context.server, value);
  if (iequals(word, "LADDR")) return [value](const Session& session) { return session.local_address() == value; };
  if (iequals(word, "NAME")) return [value](const Session& session) { return session.name == value; };
  if (iequals(word, "LIB-NAME")) return [value](const Session& session) { return session.library_name == value; };
  if (iequals(word, "LIB-VER")) return [value](const Session& session) { return session.library_version == value; };
  if (iequals(word, "CAPA")) {
    if (value.find_first_not_of('r') != std::string::npos) {
      return refuse(context, fmt::format("ERR Unknown capa found in the provided filter: {}", value));
    }
    return [all = value.empty()](const Session& session) { return all || session.takes_redirects; };
  }
  if (iequals(word, "IP")) {
    return [value](const Session& session) {
      const auto has_ip = [&](const std::string& address) { return address.substr(0, address.rfind(':')) == value; };
      return has_ip(session.remote_address()) || has_ip(client_address(session));
    };
  }
  return refuse(context, "ERR syntax error");
}

}  // namespace

Test address_test(const Server& server, const std::string& address) {
  const auto is_peer = [address](const Session& session) { return session.remote_address() == address; };
  if (std::ranges::any_of(server.connections(), [&](const auto& entry) { return is_peer(*entry.second); }))
    return is_peer;
  return [address](const Session& session) {
    return client_address(session) == address || (session.link != nullptr && session.link->origin() == address);
  };
}

bool ClientFilter::read(CommandContext& context, size_t first) {
  const auto& args = context.args;
  for (size_t i = first; i < args.size(); ++i) {
    const std::string word = to_upper(args[i]);
    if (++i == args.size()) return context.reply.error("ERR syntax error"), false;
    if (word == "SKIPME") {
      if (!iequals(args[i], "yes") && !iequals(args[i], "no")) return context.reply.error("ERR syntax error"), false;
      skip_me = iequals(args[i], "yes");
    } else if (word == "MAXAGE" || word == "IDLE") {
      const auto least = read_seconds(context, word, args[i]);
      if (!least) return false;
      const Instant latest = context.server.now() - *least;
      add(word, [latest, idle = word == "IDLE"](const Session& session) {
        return (idle ? session.last_interaction : session.created) <= latest;
      });
    } else {
      const bool negated = word.starts_with("NOT-");
      const Test test = read_test(context, std::string_view(word).substr(negated ? 4 : 0), i);
      if (!test) return false;
      add(word, [test, negated](const Session& session) { return test(session) != negated; });
    }
  }
  return true;
}

bool ClientFilter::matches(const Session& session) const {
  return std::ranges::all_of(tests_, [&](const auto& test) { return test.second(session); });
}

}  // namespace holdfast::server
