#include "node/commands/json/selection.h"

#include <unordered_map>
#include <utility>

#include "common/command/command_replies.h"
#include "node/collections/opened.h"
#include "node/commands/json/dialect.h"
#include "node/commands/json/limits.h"
#include "node/commands/json/valkey_errors.h"
#include "node/json/json_object.h"
#include "node/json/parser.h"
#include "node/types/quick_hash.h"

namespace holdfast::node::json_commands {
namespace {

Result<Selection> select_in(const Call& call, const Entry* entry, const Dict::Place& place, std::string_view text) {
  const auto root = root_of(entry);
  if (!root) return std::unexpected(root.error());
  const auto path = parse_path(call, text);
  if (!path) return std::unexpected(path.error());
  auto matches = *root ? find_matches(*path, **root) : Matches();
  if (!matches) return std::unexpected(matches.error());
  return Selection{place, *root, path->is_legacy(), std::move(*matches)};
}

Result<View> value_for_valkey(const Selection& selection, const ReplyRules& rules) {
  if (!selection.root) return refuse(rules.legacy_no_key.empty() ? "" : kValkeyNoKey);
  const Matches& matches = selection.matches;
  if (matches.empty()) return refuse(rules.valkey_null_without_match ? "" : kValkeyNoPath);
  std::optional<View> accepted;
  for (size_t i = 0; i < matches.size(); ++i) {
    const View value = matches.value(rules.valkey_reports_last ? matches.size() - 1 - i : i);
    if (!rules.accepts(value)) continue;
    if (rules.valkey_prefers(value)) return value;
    accepted = value;
  }
  return accepted ? Result<View>(*accepted) : refuse(rules.valkey_wrong_type);
}

}  // namespace

std::unexpected<Error> refuse(std::string_view error) { return std::unexpected(Error{std::string(error)}); }

std::unexpected<Error> wrong_arity(const Call& call) { return refuse(command::wrong_arity_error(call.command.name)); }

Result<Path> parse_path(const Call& call, std::string_view text) {
  auto path = Path::parse(text);
  if (!path) path.error().text.insert(0, answers_like_valkey(call) ? "SYNTAXERR " : "ERR ");
  return path;
}

Result<Document> parse_value(const Call& call, std::string_view text, uint32_t source) {
  auto value = json::parse(text, depth_limit(call), source);
  if (!value) value.error().text.insert(0, "ERR invalid JSON: ");
  return value;
}

Result<Document> parse_assigned_value(const Call& call, size_t position) {
  const uint32_t source = quick_hash(call.args[position]) + quick_hash(call.args[position + 1]);
  return parse_value(call, call.args[position + 2], source);
}

Result<Matches> find_matches(const Path& path, View root) {
  auto matches = path.select(root);
  if (!matches) matches.error().text.insert(0, "ERR ");
  return matches;
}

Result<std::optional<View>> root_of(const Entry* entry) {
  if (entry == nullptr) return std::nullopt;
  if (entry->type() != JsonObject::kType) return refuse("Existing key has wrong Redis type");
  return Opened<JsonObject>(*entry)->root();
}

Result<Selection> select_to_read(Call& call, std::string_view key, std::string_view path) {
  return select_in(call, call.keys.read(call.db(), key), {}, path);
}

Result<Selection> select_to_delete(Call& call, std::string_view path) {
  const Dict::Place place = call.keys.find_place(call.db(), call.args[1]);
  if (place.entry == nullptr) return refuse(kNoKey);
  auto selection = select_in(call, place.entry, place, path);
  if (selection) {
    if (const auto fits = check_targets(call, selection->matches); !fits) selection = std::unexpected(fits.error());
  }
  return selection;
}

Result<Selection> select_to_write(Call& call, std::string_view path) {
  auto selection = select_to_delete(call, path);
  if (selection) {
    if (const auto allowed = check_edit(call, *selection->root); !allowed) selection = std::unexpected(allowed.error());
  }
  return selection;
}

Result<View> reported_value(const Call& call, const Selection& selection, const ReplyRules& rules) {
  if (answers_like_valkey(call)) return value_for_valkey(selection, rules);
  if (!selection.root) return refuse(selection.legacy ? rules.legacy_no_key : rules.no_key);
  const Matches& matches = selection.matches;
  if (call.command.spec->has(command::kWrite)) {
    for (size_t i = matches.size(); i > 0; --i) {
      if (rules.accepts(matches.value(i - 1))) return matches.value(i - 1);
    }
    return refuse(rules.no_match);
  }
  if (matches.empty()) return refuse(rules.no_match);
  if (!rules.accepts(matches.value(0))) return refuse(rules.wrong_type);
  return matches.value(0);
}

Result<> reply_with_integers(Call& call, const Selection& selection, const ReplyRules& rules, const Measure& measure) {
  std::unordered_map<const char*, int64_t> known;
  return reply_to_matches(call, selection, rules, [&](View value) {
    if (selection.matches.size() == 1 || value.memory_bytes() <= json::kMaxPackedBytes) {
      return call.reply.integer(measure(value));
    }
    const auto [result, is_new] = known.try_emplace(value.bytes());
    if (is_new) result->second = measure(value);
    call.reply.integer(result->second);
  });
}

Result<> read_integers(Call& call, const ReplyRules& rules, const Measure& measure) {
  const auto selection = select_to_read(call, call.args[1], path_argument(call));
  if (!selection) return std::unexpected(selection.error());
  return reply_with_integers(call, *selection, rules, measure);
}

}  // namespace holdfast::node::json_commands
