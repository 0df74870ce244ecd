// The commands that describe values: JSON.TYPE, JSON.RESP, JSON.OBJLEN, JSON.OBJKEYS and JSON.DEBUG.
#include <string_view>

#include "common/handlers/connection_commands.h"
#include "node/commands/json/limits.h"
#include "node/commands/json/replies.h"
#include "node/commands/json/rows.h"

namespace holdfast::node::json_commands {
namespace {

constexpr std::string_view kNoObject = "ERR Path does not exist or not an object";

std::string_view kind_name(Kind kind) {
  static constexpr std::string_view kNames[] = {"null", "boolean", "integer", "number", "string", "array", "object"};
  return kNames[static_cast<size_t>(kind)];
}

Result<> json_type(Call& call) {
  const bool valkey = answers_like_valkey(call);
  const std::string_view path = path_argument(call);
  const auto selection = select_to_read(call, call.args[1], path);
  if (!selection && valkey && !path.starts_with('$') && !Path::parse(path)) return call.reply.null(), Result<>();
  if (!selection) return std::unexpected(selection.error());
  if (call.reply.protocol() == 3 && !valkey) call.reply.array(1);
  return reply_to_matches(call, *selection, {.valkey_null_without_match = true}, [&](View value) {
    valkey ? call.reply.simple(kind_name(value.kind())) : call.reply.bulk(kind_name(value.kind()));
  });
}

Result<> json_resp(Call& call) {
  const auto selection = select_to_read(call, call.args[1], path_argument(call));
  if (!selection) return std::unexpected(selection.error());
  if (auto fits = check_reply(call, *selection); !fits) return fits;
  const auto write = answers_like_valkey(call) ? write_valkey_resp : write_resp;
  return reply_to_matches(call, *selection, {.no_match = kNoPath}, [&](View value) { write(call.reply, value); });
}

Result<> json_objlen(Call& call) {
  constexpr ReplyRules kRules = {.accepts = has_kind<Kind::object>,
                                 .no_key = kNoObject,
                                 .wrong_type = "WRONGTYPE wrong type of path value - expected object",
                                 .valkey_wrong_type = kValkeyNoObject};
  return read_integers(call, kRules, &View::size);
}

Result<> json_objkeys(Call& call) {
  const auto selection = select_to_read(call, call.args[1], path_argument(call));
  if (!selection) return std::unexpected(selection.error());
  // With a JSONPath, valkey-json has an empty array for a value that is not an object.
  const ReplyRules rules = {
      .accepts = answers_like_valkey(call) && !selection->legacy ? any_value : has_kind<Kind::object>,
      .no_key = kNoKey,
      .wrong_type = kNoObject,
      .valkey_wrong_type = kValkeyNoObject,
      .valkey_null_without_match = true,
      .valkey_prefers = [](View object) { return object.size() > 0; }};
  const auto size_of_names = [](View value) {
    size_t bytes = 0;
    if (value.kind() != Kind::object) return bytes;
    for (const json::Child& member : value.children()) bytes += name_bytes(member.name);
    return bytes;
  };
  if (auto fits = check_reply(call, *selection, size_of_names); !fits) return fits;
  return reply_to_matches(call, *selection, rules, [&](View object) {
    if (object.kind() != Kind::object) return call.reply.array(0);
    call.reply.array(object.size());
    for (const json::Child& member : object.children()) write_unescaped(call.reply, member.name);
  });
}

Result<> json_debug_memory(Call& call) {
  const auto selection = select_to_read(call, call.args[2], path_argument(call, 3));
  if (!selection) return std::unexpected(selection.error());
  if (selection->root || answers_like_valkey(call)) {
    return reply_with_integers(call, *selection, {.no_match = kNoPath}, &View::memory_bytes);
  }
  selection->legacy ? call.reply.integer(0) : call.reply.array(0);
  return {};
}

int64_t count_nested_values(View value) {
  if (!value.is_container()) return 0;
  int64_t count = value.size();
  for (const json::Child& child : value.children()) count += count_nested_values(child.value);
  return count;
}

Result<> json_debug_fields(Call& call) {
  if (call.argc() > 4) return wrong_arity(call);
  const auto selection = select_to_read(call, call.args[2], path_argument(call, 3));
  if (!selection) return std::unexpected(selection.error());
  return reply_with_integers(call, *selection, {.no_match = kNoPath},
                             [](View value) { return value.is_container() ? count_nested_values(value) : 1; });
}

Result<> json_debug_depth(Call& call) {
  const auto selection = select_to_read(call, call.args[2], ".");
  if (!selection) return std::unexpected(selection.error());
  return reply_with_integers(call, *selection, {}, &View::depth);
}

constexpr CommandRow kDebugRows[] = {
    read_row<json_debug_depth>("depth", 3, 2, 2),
    read_row<json_debug_fields>("fields", -3, 2, 2),
    {json_spec("help", 2, command::kLoading | command::kStale), server::adapted<Call, server::help_command>},
    read_row<json_debug_memory>("memory", -3, 2, 2),
};

constexpr CommandRow kInspectRows[] = {
    {json_spec("json.debug", -2, 0), nullptr, kDebugRows},
    read_row<json_objkeys>("json.objkeys", -2),
    read_row<json_objlen>("json.objlen", -2),
    read_row<json_resp>("json.resp", -2),
    read_row<json_type>("json.type", -2),
};

constexpr std::string_view kInspectReference = R"(
json.debug
  Inspects how JSON documents are stored
json.debug|depth key
  Returns how many levels of arrays and objects a document has
  O(N), where N is the size of the document
json.debug|fields key [path]
  Returns the number of values inside the values at a path, or 1 for a scalar
  O(N), where N is the size of the values that the path visits or selects
json.debug|help
  Lists the subcommands
json.debug|memory key [path]
  Returns the memory that the values at a path occupy, in bytes
  O(N), where N is the number of values that the path visits
json.objkeys key [path]
  Returns the member names of the objects at a path
  O(N+M), where N is the number of values that the path visits and M the number of names
json.objlen key [path]
  Returns the number of members of the objects at a path
  O(N), where N is the number of values that the path visits
json.resp key [path]
  Returns the values at a path as nested RESP arrays
  O(N), where N is the size of the values that the path visits or selects
json.type key [path]
  Returns the types of the values at a path
  O(N), where N is the number of values that the path visits
)";

}  // namespace

void add_inspect_commands(CommandTable& table) { table.add(kInspectRows, kInspectReference); }

}  // namespace holdfast::node::json_commands
