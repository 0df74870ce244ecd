// Finds a command's document and the values that its path selects, and shapes the reply for both kinds of path.
//
// The errors in this directory are complete replies. Applications match on RedisJSON's texts, so those are kept verbatim,
// even where they have no error code.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "common/base/result.h"
#include "node/engine/call.h"
#include "node/json/path/path.h"

namespace holdfast::node::json_commands {

using json::Document;
using json::Kind;
using json::Matches;
using json::Path;
using json::Position;
using json::View;

inline constexpr std::string_view kNoKey = "ERR could not perform this operation on a key that doesn't exist";
inline constexpr std::string_view kNoPath = "ERR Path does not exist";

std::unexpected<Error> refuse(std::string_view error);
std::unexpected<Error> wrong_arity(const Call& call);

// Returns the argument at `position`, or the legacy path of the root if the request is shorter.
inline std::string_view path_argument(const Call& call, size_t position = 2) {
  return position < call.argc() ? call.args[position] : ".";
}
Result<Path> parse_path(const Call& call, std::string_view text);
Result<Document> parse_value(const Call& call, std::string_view text, uint32_t source = 0);
// Parses the last of the arguments `key path value`, which begin at `position`.
Result<Document> parse_assigned_value(const Call& call, size_t position = 1);
Result<Matches> find_matches(const Path& path, View root);

// Fails if the key has another type. A null `entry` has no root.
Result<std::optional<View>> root_of(const Entry* entry);

// It is valid until the keyspace changes.
struct Selection {
  Dict::Place place = {};    // only for commands that write
  std::optional<View> root;  // absent if the key is missing
  bool legacy = false;
  Matches matches = {};
};
Result<Selection> select_to_read(Call& call, std::string_view key, std::string_view path);
// Selects in the command's first key, and fails if that is missing.
Result<Selection> select_to_write(Call& call, std::string_view path);
// Does the same without check_edit(), because a document of any size may be deleted.
Result<Selection> select_to_delete(Call& call, std::string_view path);

using Accepts = bool (*)(View value);
inline bool any_value(View /*value*/) { return true; }
template <Kind kind>
bool has_kind(View value) {
  return value.kind() == kind;
}

// The values that a command works on, and its errors if there are none. An empty error stands for a null reply.
struct ReplyRules {
  Accepts accepts = any_value;
  std::string_view no_key = {};  // with a JSONPath
  // The others apply to legacy paths. A write does not tell a wrong type from no match.
  std::string_view legacy_no_key = {};
  std::string_view no_match = {};
  std::string_view wrong_type = {};
  // valkey-json skips values of the wrong type, and treats a missing key with either kind of path like `legacy_no_key`.
  std::string_view valkey_wrong_type = {};
  bool valkey_null_without_match = false;
  bool valkey_reports_last = false;    // of several accepted values
  Accepts valkey_prefers = any_value;  // among those
};

// Returns the value that a legacy path reports: the first match for a read, and the last accepted one for a write.
// valkey-json has other rules.
// Returns the error of `rules` if there is none, or if the key is missing.
Result<View> reported_value(const Call& call, const Selection& selection, const ReplyRules& rules);

// Replies with an array that has an element for each match of a JSONPath, or with the one result of a legacy path.
// `write(View)` writes the result for an accepted value. After a failure, nothing has been written.
template <class Write>
Result<> reply_to_matches(Call& call, const Selection& selection, const ReplyRules& rules, Write&& write) {
  if (selection.legacy || !selection.root) {
    const Result<View> value = reported_value(call, selection, rules);
    if (!value && !value.error().text.empty()) return std::unexpected(value.error());
    value ? write(*value) : call.reply.null();
    return {};
  }
  call.reply.array(selection.matches.size());
  for (size_t i = 0; i < selection.matches.size(); ++i) {
    const View value = selection.matches.value(i);
    rules.accepts(value) ? write(value) : call.reply.null();
  }
  return {};
}

// Does the same for integers. It measures a large value only once, however often the path selects it.
using Measure = std::function<int64_t(View)>;
Result<> reply_with_integers(Call& call, const Selection& selection, const ReplyRules& rules, const Measure& measure);
// Implements a read that begins with `key [path]` and whose results are integers.
Result<> read_integers(Call& call, const ReplyRules& rules, const Measure& measure);

}  // namespace holdfast::node::json_commands
