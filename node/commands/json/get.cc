// The commands that return JSON text: JSON.GET and JSON.MGET.
#include <boost/container/small_vector.hpp>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "node/commands/json/replies.h"
#include "node/commands/json/rows.h"

namespace holdfast::node::json_commands {
namespace {

struct GetArguments {
  json::Spacing spacing;
  boost::container::small_vector<std::string_view, 4> paths;
};

std::string_view* spacing_option(json::Spacing& spacing, std::string_view name) {
  if (iequals(name, "indent")) return &spacing.indent;
  if (iequals(name, "newline")) return &spacing.newline;
  return iequals(name, "space") ? &spacing.space : nullptr;
}

// Options and paths may come in any order. NOESCAPE has had no effect since RedisJSON 2.
Result<> read_get_arguments(const Call& call, GetArguments& arguments) {
  for (size_t i = 2; i < call.argc(); ++i) {
    const std::string_view argument = call.args[i];
    if (argument.starts_with('$') || argument.starts_with('.')) {
      arguments.paths.push_back(argument);
    } else if (std::string_view* option = spacing_option(arguments.spacing, argument)) {
      if (++i == call.argc()) return wrong_arity(call);
      *option = call.args[i];
    } else if (iequals(argument, "format") && i + 1 < call.argc()) {
      return refuse("ERR the FORMAT argument is not supported");
    } else if (!iequals(argument, "noescape")) {
      arguments.paths.push_back(argument);
    }
  }
  if (arguments.paths.empty()) arguments.paths.emplace_back(".");
  return {};
}

Result<> print_path(const Call& call, TextReply& reply, View root, std::string_view text, bool always_array = false) {
  const auto path = parse_path(call, text);
  if (!path) return std::unexpected(path.error());
  auto matches = find_matches(*path, root);
  if (!matches) return std::unexpected(matches.error());
  const bool legacy = path->is_legacy() && !always_array;
  if (legacy && matches->empty()) return refuse(kNoPath);
  return reply.print({.root = root, .legacy = legacy, .matches = std::move(*matches)});
}

// Prints an object with a member for each path. It parses the paths twice, because keeping all of their compiled regular
// expressions could take far more memory than the request.
Result<> print_paths(const Call& call, TextReply& reply, View root, std::span<const std::string_view> paths) {
  bool has_jsonpath = false;
  for (size_t i = 0; i < paths.size() && !has_jsonpath; ++i) {
    const auto path = parse_path(call, paths[i]);
    if (!path) return std::unexpected(path.error());
    has_jsonpath = !path->is_legacy();
  }
  std::set<std::string_view> seen;
  reply.open('{');
  for (const std::string_view path : paths) {
    if (!seen.insert(path).second) continue;
    reply.begin_member(path);
    if (auto printed = print_path(call, reply, root, path, has_jsonpath); !printed) return printed;
  }
  return reply.close('}');
}

Result<> json_get(Call& call) {
  GetArguments arguments;
  if (auto read = read_get_arguments(call, arguments); !read) return read;
  const auto root = root_of(call.keys.read(call.db(), call.args[1]));
  if (!root) return std::unexpected(root.error());
  if (!*root) {
    call.reply.null();
    return {};
  }
  const std::span paths(arguments.paths.data(), arguments.paths.size());
  TextReply reply(call, arguments.spacing);
  reply.begin_bulk(**root);
  const auto printed =
      paths.size() == 1 ? print_path(call, reply, **root, paths[0]) : print_paths(call, reply, **root, paths);
  if (!printed) return reply.abandon(printed.error());
  reply.end_bulk();
  return {};
}

// As in RedisJSON, an invalid path gives null, like a missing key or another type. valkey-json refuses the type.
Result<> json_mget(Call& call) {
  const auto keys = call.args.subspan(1, call.argc() - 2);
  const auto path = Path::parse(call.args.back());
  TextReply reply(call);
  call.reply.array(keys.size());
  for (const std::string_view key : keys) {
    const auto found = root_of(call.keys.read(call.db(), key));
    if (!found && answers_like_valkey(call)) return reply.abandon(found.error());
    const std::optional<View> root = found.value_or(std::nullopt);
    auto matches = root && path ? find_matches(*path, *root) : Matches();
    if (!matches) return reply.abandon(matches.error());
    if (!root || !path || (path->is_legacy() && matches->empty())) {
      call.reply.null();
      continue;
    }
    reply.begin_bulk(*root);
    const auto printed = reply.print({.root = root, .legacy = path->is_legacy(), .matches = std::move(*matches)});
    if (!printed) return reply.abandon(printed.error());
    reply.end_bulk();
  }
  return {};
}

constexpr CommandRow kGetRows[] = {
    read_row<json_get>("json.get", -2),
    read_row<json_mget>("json.mget", -3, 1, -2),
};

constexpr std::string_view kGetReference = R"(
json.get key [INDENT indent] [NEWLINE newline] [SPACE space] [path...]
  Returns the values at one or more paths as JSON text
  O(N), where N is the size of the values that the paths visit or select
json.mget key... path
  Returns the values at a path in several documents as JSON text
  O(N), where N is the size of the values that the path visits or selects in all documents
)";

}  // namespace

void add_get_commands(CommandTable& table) { table.add(kGetRows, kGetReference); }

}  // namespace holdfast::node::json_commands
