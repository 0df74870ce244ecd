// The commands for JSON strings and booleans: JSON.STRLEN, JSON.STRAPPEND and JSON.TOGGLE.
#include <string>

#include "node/commands/json/limits.h"
#include "node/commands/json/rows.h"
#include "node/commands/json/targets.h"

namespace holdfast::node::json_commands {
namespace {

constexpr std::string_view kExpectedString = "WRONGTYPE wrong type of path value - expected string";

int64_t string_length(View string) { return static_cast<int64_t>(string.string_length()); }

Result<> json_strlen(Call& call) {
  constexpr ReplyRules kRules = {.accepts = has_kind<Kind::string>,
                                 .no_key = kNoKey,
                                 .no_match = kNoPath,
                                 .wrong_type = kExpectedString,
                                 .valkey_wrong_type = kValkeyNoString};
  return read_integers(call, kRules, string_length);
}

Result<> json_strappend(Call& call) {
  constexpr ReplyRules kRules = {.accepts = has_kind<Kind::string>,
                                 .no_match = "ERR Path does not exist or not a string",
                                 .valkey_wrong_type = kValkeyNoString,
                                 .valkey_reports_last = true};
  if (call.argc() > 4) return wrong_arity(call);
  const auto selection = select_to_write(call, call.argc() == 4 ? call.args[2] : ".");
  if (!selection) return std::unexpected(selection.error());
  const Targets targets = targets_of(selection->matches, kRules.accepts);
  if (targets.empty()) return reply_with_integers(call, *selection, kRules, string_length);
  const auto value = parse_value(call, call.args.back());
  if (!value) return std::unexpected(value.error());
  if (value->root().kind() != Kind::string) return refuse(kExpectedString);

  const std::string_view suffix = value->root().escaped();
  const size_t added = suffix.size() * targets.size();
  if (auto fits = check_copies(call, added - suffix.size()); !fits) return fits;
  if (auto fits = check_growth(call, *selection->root, added, [&] { return added; }); !fits) return fits;
  const auto new_length = [more = string_length(value->root())](View string) { return string_length(string) + more; };
  if (auto replied = reply_with_integers(call, *selection, kRules, new_length); !replied) return replied;
  edit_targets(call, selection->place, targets, [&](Document& document, json::Location location) {
    if (suffix.empty()) return false;
    document.append(location, suffix);
    return true;
  });
  notify_write(call, call.args[1]);
  return {};
}

Result<> json_toggle(Call& call) {
  constexpr ReplyRules kRules = {.accepts = has_kind<Kind::boolean>,
                                 .no_match = "ERR Path does not exist or not a bool",
                                 .valkey_wrong_type = kValkeyNoBoolean,
                                 .valkey_reports_last = true};
  if (call.argc() > 3 || (call.argc() == 2 && !answers_like_valkey(call))) return wrong_arity(call);
  const auto selection = select_to_write(call, path_argument(call));
  if (!selection) return std::unexpected(selection.error());
  const Targets targets = targets_of(selection->matches, kRules.accepts);
  const auto growth = [&] {
    int64_t bytes = 0;
    for (const Target& target : targets) bytes += target.value.boolean() ? 1 : -1;  // "false" has one more letter.
    return bytes;
  };
  if (auto fits = check_growth(call, *selection->root, 0, growth); !fits) return fits;
  const auto write = [&](View old) {
    selection->legacy ? call.reply.bulk(old.boolean() ? "false" : "true") : call.reply.integer(old.boolean() ? 0 : 1);
  };
  if (auto replied = reply_to_matches(call, *selection, kRules, write); !replied) return replied;
  edit_targets(call, selection->place, targets, [](Document& document, json::Location location) {
    document.replace(location, Document::boolean(!document.at(location).boolean()).root());
    return true;
  });
  if (call.argc() == 2) call.rewrite({"JSON.TOGGLE", call.args[1], "."});
  if (!targets.empty()) notify_write(call, call.args[1]);
  return {};
}

constexpr CommandRow kScalarRows[] = {
    write_row<json_strappend>("json.strappend", -3, kGrows, kInserts),
    read_row<json_strlen>("json.strlen", -2),
    write_row<json_toggle>("json.toggle", -2, kGrows, kUpdates, "2.0.0"),
};

constexpr std::string_view kScalarReference = R"(
json.strappend key [path] value
  Appends a JSON string to the strings at a path
  O(N) for each string, where N is the length of the appended text
json.strlen key [path]
  Returns the lengths of the strings at a path, in bytes
  O(N), where N is the number of values that the path visits
json.toggle key [path]
  Negates the booleans at a path
  O(N), where N is the number of values that the path visits
)";

}  // namespace

void add_scalar_commands(CommandTable& table) { table.add(kScalarRows, kScalarReference); }

}  // namespace holdfast::node::json_commands
