#include "node/links/read_reproducer.h"

#include <algorithm>
#include <vector>

#include "common/base/text.h"
#include "node/engine/node.h"

namespace holdfast::node {

namespace {

// Their replies depend only on the data, except for the order of a hash table, and they usually take time in proportion to
// the reply. Every replica repeats that work.
bool is_reproducible(std::string_view name) {
  static constexpr std::string_view kNames[] = {
      "get",         "mget",      "getrange",         "substr",         "hget",     "hmget",     "hgetall",
      "hkeys",       "hvals",     "lrange",           "lindex",         "smembers", "zrange",    "zrangebyscore",
      "zrangebylex", "zrevrange", "zrevrangebyscore", "zrevrangebylex", "xrange",   "xrevrange", "xread",
      "json.get",    "json.mget"};
  return std::ranges::find(kNames, name) != std::end(kNames);
}

struct ReadRequest {
  uint64_t db = 0, protocol = 0;
  std::vector<std::string_view> args = {};  // empty: malformed
};

ReadRequest parse_read_request(std::string_view text) {
  link::Reader reader(text);
  ReadRequest request{reader.number(), reader.number()};
  while (reader.ok() && !reader.finished()) request.args.push_back(reader.string());
  if (!reader.ok()) request.args.clear();
  return request;
}

}  // namespace

std::string reproducing_request(const Node& node, const server::Session& session,
                                std::span<const std::string_view> args, bool in_exec) {
  const command::CommandInfo* command = node.look_up(args);
  if (command == nullptr || args.size() < 2) return {};
  std::string_view name = command->name;
  auto rest = args.subspan(2);
  if (name == "getex") {
    name = "get";
    rest = {};
  } else if (name == "hgetex") {
    while (!rest.empty() && !iequals(rest.front(), "fields")) rest = rest.subspan(1);
    const auto count = rest.size() > 2 ? parse_uint64(rest[1]) : std::nullopt;
    if (!count || *count > rest.size() - 2) return {};
    name = "hmget";
    rest = rest.subspan(2, *count);
  }
  // Clients pair the elements of HKEYS and HVALS from one transaction, so both need the order of the same node.
  if (!is_reproducible(name) || (in_exec && (name == "hkeys" || name == "hvals"))) return {};
  std::string request;
  link::put_number(request, static_cast<uint64_t>(session.db));
  link::put_number(request, static_cast<uint64_t>(session.protocol()));
  link::put_string(request, name);
  link::put_string(request, args[1]);
  for (const std::string_view argument : rest) link::put_string(request, argument);
  return request;
}

bool may_change_reply(const Node& node, std::span<const std::string_view> write, std::span<const link::Read> reads) {
  constexpr size_t kMaxComparedKeys = 8;
  const command::CommandInfo* command = node.look_up(write);
  if (command == nullptr || command->spec->has(command::kPubsub)) return false;
  const std::string_view name = command->name;
  if (name.contains("expire") || name.ends_with("persist") || name.ends_with("getex")) return false;
  size_t count = 0;
  for (const int at : command::key_positions(*command->spec, write)) {
    std::string key;
    link::put_string(key, write[static_cast<size_t>(at)]);
    const auto names_key = [&](const link::Read& read) { return read.request.contains(key); };
    if (++count > kMaxComparedKeys || std::ranges::any_of(reads, names_key)) return true;
  }
  return count == 0;  // EXEC, for example, may change any key
}

std::string_view ReadReproducer::operator()(std::string_view text) {
  const auto [db, protocol, args] = parse_read_request(text);
  // With rename-command, the name may belong to another command here.
  CommandTable::Entry* command = args.empty() ? nullptr : node_.look_up(args);
  if (command == nullptr || command->name != command->spec->name || !is_reproducible(command->name) ||
      (protocol != 2 && protocol != 3) || db >= static_cast<uint64_t>(node_.keys().database_count())) {
    return {};
  }
  session_.db = static_cast<int>(db);
  session_.set_protocol(static_cast<int>(protocol));
  session_.no_touch = true;
  session_.reply().buffer().clear();
  session_.reply().truncate_large_replies();  // The client may have got an error because its reply was too large.
  const Request request(session_, args, *command, Origin::log);  // with this origin, XREAD does not block
  const KeyScope scope(request.context);
  Call call(node_, node_.server(), node_.keys(), request);
  node_.keys().read_unobserved([&] { command->handler(call); });
  return session_.reply().buffer();
}

}  // namespace holdfast::node
