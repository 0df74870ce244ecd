// The commands for JSON arrays.
#include <algorithm>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "node/commands/json/limits.h"
#include "node/commands/json/replies.h"
#include "node/commands/json/rows.h"
#include "node/commands/json/targets.h"

namespace holdfast::node::json_commands {
namespace {

constexpr std::string_view kNoArray = "ERR Path does not exist or not an array";
constexpr std::string_view kBadIndex = "Couldn't parse as integer";
constexpr ReplyRules kArrayWrite = {
    .accepts = has_kind<Kind::array>, .no_match = kNoArray, .valkey_wrong_type = kValkeyNoArray};

// A negative index counts from the end. The result may lie outside the array.
int64_t from_start(View array, int64_t index) { return index < 0 ? index + array.size() : index; }

// The array must not be empty.
Position nearest_element(View array, int64_t index) {
  return static_cast<Position>(std::clamp<int64_t>(from_start(array, index), 0, array.size() - 1));
}

Result<> json_arrlen(Call& call) {
  constexpr ReplyRules kRules = {.accepts = has_kind<Kind::array>,
                                 .no_key = kNoKey,
                                 .no_match = kNoPath,
                                 .wrong_type = kNoArray,
                                 .valkey_wrong_type = kValkeyNoArray};
  return read_integers(call, kRules, &View::size);
}

// `stop` is exclusive, and 0 stands for the end. An integer does not match a double.
int64_t index_of(View array, View wanted, int64_t start, int64_t stop) {
  if (array.size() == 0) return -1;
  const int64_t end = stop == 0 ? array.size() : from_start(array, stop);
  for (const json::Child& element : array.children(nearest_element(array, start))) {
    if (element.position >= end) break;
    if (element.value.kind() == wanted.kind() && json::equal(element.value, wanted)) return element.position;
  }
  return -1;
}

Result<> json_arrindex(Call& call) {
  constexpr ReplyRules kRules = {.accepts = has_kind<Kind::array>,
                                 .no_key = kNoPath,
                                 .legacy_no_key = kNoPath,
                                 .no_match = kNoPath,
                                 .wrong_type = "WRONGTYPE wrong type of path value - expected array",
                                 .valkey_wrong_type = kValkeyNoArray};
  if (call.argc() > 6) return wrong_arity(call);
  const auto start = call.argc() > 4 ? parse_int64(call.args[4]) : 0;
  const auto stop = call.argc() > 5 ? parse_int64(call.args[5]) : 0;
  if (!start || !stop) return refuse(kBadIndex);
  const auto wanted = parse_value(call, call.args[3]);
  if (!wanted) return std::unexpected(wanted.error());
  return read_integers(call, kRules, [&](View array) { return index_of(array, wanted->root(), *start, *stop); });
}

Result<> check_insertion(const Call& call, View root, const Targets& arrays, std::span<const View> values) {
  if (arrays.empty()) return {};
  size_t depth = 0, memory = 0;
  for (const View value : values) {
    depth = std::max(depth, value.depth());
    memory += value.memory_bytes();
  }
  if (auto fits = check_depth(call, deepest_level(arrays) + 1 + depth); !fits) return fits;
  if (auto fits = check_copies(call, memory * (arrays.size() - 1)); !fits) return fits;
  return check_growth(call, root, memory * arrays.size(), [&] {
    int64_t with_commas = 0, growth = 0;
    for (const View value : values) with_commas += text_bytes(value) + 1;
    for (const Target& array : arrays) growth += with_commas - (array.value.size() == 0 ? 1 : 0);
    return growth;
  });
}

// Without an index, it appends.
Result<> insert_elements(Call& call, std::optional<int64_t> index, std::span<const std::string_view> texts) {
  std::vector<Document> documents;
  std::vector<View> values;
  documents.reserve(texts.size());  // Moving a document would invalidate its view.
  for (const std::string_view text : texts) {
    auto value = parse_value(call, text);
    if (!value) return std::unexpected(value.error());
    values.push_back(documents.emplace_back(std::move(*value)).root());
  }
  const auto selection = select_to_write(call, call.args[2]);
  if (!selection) return std::unexpected(selection.error());
  const Targets targets = targets_of(selection->matches, kArrayWrite.accepts);
  const auto position_in = [&](View array) { return from_start(array, index.value_or(array.size())); };
  for (const Target& target : targets) {
    const int64_t position = position_in(target.value);
    if (position < 0 || position > target.value.size()) return refuse("ERR index out of bounds");
  }
  if (auto fits = check_insertion(call, *selection->root, targets, values); !fits) return fits;
  const auto new_size = [&](View array) { return array.size() + std::ssize(values); };
  if (auto replied = reply_with_integers(call, *selection, kArrayWrite, new_size); !replied) return replied;
  edit_targets(call, selection->place, targets, [&](Document& document, json::Location location) {
    document.insert(location, static_cast<Position>(position_in(document.at(location))), values);
    return true;
  });
  if (!targets.empty()) notify_write(call, call.args[1]);
  return {};
}

Result<> json_arrappend(Call& call) { return insert_elements(call, std::nullopt, call.args.subspan(3)); }

Result<> json_arrinsert(Call& call) {
  const auto index = parse_int64(call.args[3]);
  if (!index) return refuse(kBadIndex);
  return insert_elements(call, index, call.args.subspan(4));
}

bool has_elements(View value) { return value.kind() == Kind::array && value.size() > 0; }

// Like RedisJSON, it ignores an index that is not an integer, and publishes its event for an empty array at a legacy path.
Result<> json_arrpop(Call& call) {
  if (call.argc() > 4) return wrong_arity(call);
  const int64_t index = call.argc() > 3 ? parse_int64(call.args[3]).value_or(-1) : -1;
  const auto selection = select_to_write(call, path_argument(call));
  if (!selection) return std::unexpected(selection.error());
  const auto popped = [&](View array) { return array.at(nearest_element(array, index)); };
  if (call.origin == Origin::client) {
    const auto size_of = [&](View value) { return has_elements(value) ? text_bytes(popped(value)) : 0; };
    if (auto fits = check_reply(call, *selection, size_of); !fits) return fits;
  }
  const auto write = [&](View array) { array.size() > 0 ? write_text(call.reply, popped(array)) : call.reply.null(); };
  ReplyRules rules = kArrayWrite;
  rules.valkey_prefers = has_elements;
  if (auto replied = reply_to_matches(call, *selection, rules, write); !replied) return replied;
  const Targets targets = targets_of(selection->matches, has_elements);
  edit_targets(call, selection->place, targets, [&](Document& document, json::Location location) {
    document.erase(location, nearest_element(document.at(location), index));
    return true;
  });
  if (!targets.empty() || selection->legacy) notify_write(call, call.args[1]);
  return {};
}

struct KeptElements {
  Position first = 0, count = 0;
};

KeptElements kept_elements(View array, int64_t start, int64_t stop) {
  if (array.size() == 0 || start >= array.size()) return {};
  const Position first = nearest_element(array, start), last = nearest_element(array, stop);
  return first > last ? KeptElements{} : KeptElements{first, last - first + 1};
}

Result<> json_arrtrim(Call& call) {
  auto start = parse_int64(call.args[3]), stop = parse_int64(call.args[4]);
  if (!start || !stop) return refuse(kBadIndex);
  if (answers_like_valkey(call) && std::min(*start, *stop) < 0) {
    // valkey-json does not count from the end: a negative start is 0, and a negative stop keeps nothing.
    start = *stop < 0 ? 1 : 0;
    stop = std::max<int64_t>(*stop, 0);
    call.rewrite({"JSON.ARRTRIM", call.args[1], call.args[2], std::to_string(*start), std::to_string(*stop)});
  }
  const auto selection = select_to_write(call, call.args[2]);
  if (!selection) return std::unexpected(selection.error());
  const auto new_size = [&](View array) { return kept_elements(array, *start, *stop).count; };
  if (auto replied = reply_with_integers(call, *selection, kArrayWrite, new_size); !replied) return replied;
  const Targets targets = targets_of(selection->matches, kArrayWrite.accepts);
  edit_targets(call, selection->place, targets, [&](Document& document, json::Location location) {
    const View array = document.at(location);
    const KeptElements kept = kept_elements(array, *start, *stop);
    const Position size = array.size(), end = kept.first + kept.count;
    if (end < size) document.erase(location, end, size - end);
    if (kept.first > 0) document.erase(location, 0, kept.first);
    return kept.count < size;
  });
  if (!targets.empty()) notify_write(call, call.args[1]);
  return {};
}

constexpr CommandRow kArrayRows[] = {
    write_row<json_arrappend>("json.arrappend", -4, kGrows, kInserts),
    read_row<json_arrindex>("json.arrindex", -4),
    write_row<json_arrinsert>("json.arrinsert", -5, kGrows, kInserts),
    read_row<json_arrlen>("json.arrlen", -2),
    write_row<json_arrpop>("json.arrpop", -2, kShrinks, kDeletes),
    write_row<json_arrtrim>("json.arrtrim", 5, kShrinks, kDeletes),
};

constexpr std::string_view kArrayReference = R"(
json.arrappend key path value...
  Appends values to the arrays at a path
  O(N) for each array, where N is the size of the new values
json.arrindex key path value [range=(start [stop])]
  Returns the first index of a value in the arrays at a path
  O(N) for each array, where N is its size
json.arrinsert key path index value...
  Inserts values before an index in the arrays at a path
  O(N) for each array, where N is the size of the new values
json.arrlen key [path]
  Returns the lengths of the arrays at a path
  O(N), where N is the number of values that the path visits
json.arrpop key [element=(path [index])]
  Removes and returns an element of the arrays at a path, by default the last
  O(N) for each array, where N is the size of the element
json.arrtrim key path start stop
  Trims the arrays at a path to an inclusive range of elements
  O(N) for each array, where N is the size of the removed elements
)";

}  // namespace

void add_array_commands(CommandTable& table) { table.add(kArrayRows, kArrayReference); }

}  // namespace holdfast::node::json_commands
