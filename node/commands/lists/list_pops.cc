// Commands that take elements out of lists: LPOP, RPOP, LMPOP, LMOVE, RPOPLPUSH and their blocking forms.
#include <algorithm>

#include "common/command/command_replies.h"
#include "node/commands/lists/lists.h"
#include "node/commands/support/arguments.h"
#include "node/engine/blocking.h"
#include "node/engine/cell_writes.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

// Reads LEFT or RIGHT. Returns nothing for another word.
std::optional<ListEnd> read_list_end(std::string_view word) {
  if (iequals(word, "LEFT")) return ListEnd::head;
  if (iequals(word, "RIGHT")) return ListEnd::tail;
  return std::nullopt;
}

std::string_view pop_event(ListEnd end) { return end == ListEnd::head ? "lpop" : "rpop"; }

// Pops `count` elements and replies them. Requires that the list has as many. Returns how many it has popped, which is none
// if the reply is refused.
size_t take(Call& call, ListObject& list, ListEnd end, size_t count, const ListObject::Limits& limits) {
  const size_t start = end == ListEnd::head ? 0 : list.size() - count;
  reply_elements(call.reply, list, {start, count}, end == ListEnd::tail);
  if (call.reply.refused() && call.cells == nullptr) return 0;  // A site has already recorded the pop.
  list.erase_range(start, count, limits);
  return count;
}

// Describes a pop of up to `most` elements to the other sites. A list that is rotated gets them back at `pushed_to`.
void record_pop(Call& call, std::string_view key, ListEnd end, size_t most, std::optional<ListEnd> pushed_to = {}) {
  const Entry* entry = call.keys.peek(call.db(), key);
  if (most == 0 || entry == nullptr || entry->type() != ValueType::list) return;
  const size_t size = Opened<ListObject>(*entry)->size(), count = std::min(most, size);
  const ListRange removed[] = {{end == ListEnd::head ? 0 : size - count, count}};
  call.cells->edit_list(key,
                        {.removed = removed, .pushed = pushed_to ? count : 0, .at_head = pushed_to == ListEnd::head});
}

// Returns false if there is no memory for the reply, which must be known before the pop is recorded.
bool record_replied_pop(Call& call, std::string_view key, ListEnd end, size_t most) {
  const Entry* entry = call.keys.peek(call.db(), key);
  if (most > 0 && entry != nullptr && entry->type() == ValueType::list) {
    const Opened<ListObject> list(*entry);
    const size_t count = std::min(most, list->size());
    call.reply.reserve(reply_bytes(*list, {end == ListEnd::head ? 0 : list->size() - count, count}));
    if (call.reply.refused()) return false;
  }
  record_pop(call, key, end, most);
  return true;
}

void pop(Call& call, ListEnd end) {
  const std::string_view key = call.args[1];
  std::optional<int64_t> count;
  if (call.argc() > 3) return call.reply.error(command::wrong_arity_error(call.command.name));
  if (call.argc() == 3) {
    count = read_integer_in(call, call.args[2], 0, INT64_MAX, "ERR value is out of range, must be positive");
    if (!count) return;
  }
  const ListObject::Limits limits = list_limits(call);
  if (call.cells != nullptr && !record_replied_pop(call, key, end, count.value_or(1))) return;
  bool present = false;
  const Edited popped = edit_object<ListObject>(call, key, IfAbsent::leave, [&](ListObject& list) {
    present = true;
    const size_t most = count ? std::min(static_cast<size_t>(*count), list.size()) : 1;
    if (count) call.reply.array(most);
    if (most != 1 || call.reply.counting()) return take(call, list, end, most, limits);
    list.pop(end, [&](std::string_view value) { call.reply.bulk(value); });
    return most;
  });
  if (popped.wrong) return;
  if (!present) return count ? call.reply.null_array() : call.reply.null();
  notify_edit(call, popped, kNotifyList, pop_event(end), key);
}

void lpop(Call& call) { pop(call, ListEnd::head); }
void rpop(Call& call) { pop(call, ListEnd::tail); }

// Pops up to `most` elements and replies each as a bulk string. Requires that the key holds a list.
void pop_elements(Call& call, std::string_view key, ListEnd end, size_t most) {
  if (call.cells != nullptr && !record_replied_pop(call, key, end, most)) return;
  const ListObject::Limits limits = list_limits(call);
  const Edited popped = edit_object<ListObject>(call, key, IfAbsent::leave, [&](ListObject& list) {
    return take(call, list, end, std::min(most, list.size()), limits);
  });
  notify_edit(call, popped, kNotifyList, pop_event(end), key);
}

// Moves one element and replies it. Requires that `source` holds a list. Returns false, after replying WRONGTYPE, if
// the target has another type.
bool move_element(Call& call, std::string_view source, std::string_view target, ListEnd from, ListEnd to) {
  if (find_object<ListObject>(call, target).wrong) return false;
  if (call.cells != nullptr) record_pop(call, source, from, 1, source == target ? std::optional(to) : std::nullopt);
  std::string value;
  const ListObject::Limits limits = list_limits(call);
  const Edited popped = edit_object<ListObject>(call, source, IfAbsent::leave, [&](ListObject& list) {
    value = list.pop(from);
    if (source == target) list.push(to, value, limits);
    return size_t{1};
  });
  if (source != target) {
    edit_object<ListObject>(call, target, IfAbsent::create, [&](ListObject& list) {
      if (call.cells != nullptr) call.cells->edit_list(target, {.pushed = 1, .at_head = to == ListEnd::head});
      list.push(to, value, limits);
      return size_t{1};
    });
    call.keys.add_dirty(-1);  // one change, of two keys
  }
  call.notify(kNotifyList, push_event(to), target);
  notify_edit(call, popped, kNotifyList, pop_event(from), source);
  call.reply.bulk(value);
  return true;
}

void lmove(Call& call) {
  const bool named = call.argc() == 5;  // LMOVE; RPOPLPUSH does not name the ends
  const auto from = named ? read_list_end(call.args[3]) : ListEnd::tail;
  const auto to = named ? read_list_end(call.args[4]) : ListEnd::head;
  if (!from || !to) return call.reply.error(kSyntaxError);
  const auto found = find_object<ListObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return call.reply.null();
  move_element(call, call.args[1], call.args[2], *from, *to);
}

void rpoplpush(Call& call) { lmove(call); }

// The arguments of LMPOP and BLMPOP: numkeys key [key ...] LEFT|RIGHT [COUNT count].
struct ListPopQuery {
  std::span<const std::string_view> keys;
  ListEnd end = ListEnd::head;
  size_t count = 1;
};

// Reads them from numkeys on, which is args[first]. Returns false after replying an error.
bool read_list_pop(Call& call, size_t first, ListPopQuery& query) {
  const auto count = read_integer_in(call, call.args[first], 1, INT64_MAX, "ERR numkeys should be greater than 0");
  if (!count) return false;
  const size_t behind = call.argc() - first - 1;  // words behind the number of keys
  const size_t where = first + 1 + static_cast<size_t>(*count);
  if (static_cast<uint64_t>(*count) >= behind) return call.reply.error(kSyntaxError), false;
  query.keys = call.args.subspan(first + 1, static_cast<size_t>(*count));
  const auto end = read_list_end(call.args[where]);
  if (!end) return call.reply.error(kSyntaxError), false;
  query.end = *end;
  bool counted = false;
  for (size_t i = where + 1; i < call.argc(); i += 2) {
    if (counted || !iequals(call.args[i], "COUNT") || i + 1 == call.argc())
      return call.reply.error(kSyntaxError), false;
    const auto most = read_integer_in(call, call.args[i + 1], 1, INT64_MAX, "ERR count should be greater than 0");
    if (!most) return false;
    query.count = static_cast<size_t>(*most);
    counted = true;
  }
  return true;
}

// Pops from the first key that holds a list, replies [key, elements], and propagates an LPOP or RPOP. Returns false if
// no key holds one. Replies WRONGTYPE for a key of another type; a woken client (call.woken) skips it.
bool pop_first(Call& call, const ListPopQuery& query) {
  const PopSource first = find_pop_source(call, query.keys, ValueType::list);
  if (!first.key) return first.wrong;
  const auto found = find_object<ListObject>(call, *first.key);
  const size_t most = std::min(query.count, found.object->size());
  call.reply.array(2);
  call.reply.bulk(*first.key);
  call.reply.array(most);
  pop_elements(call, *first.key, query.end, most);
  call.rewrite({query.end == ListEnd::head ? "LPOP" : "RPOP", *first.key, fmt::format_int(most).c_str()});
  return true;
}

void lmpop(Call& call) {
  ListPopQuery query;
  if (!read_list_pop(call, 1, query)) return;
  if (!pop_first(call, query)) call.reply.null_array();
}

// --- Blocking forms ---

void pop_blocking(Call& call, ListEnd end) {
  const auto keys = call.args.subspan(1, call.argc() - 2);
  const auto timeout = read_timeout(call, call.args.back());
  if (!timeout) return;
  const PopSource first = find_pop_source(call, keys, ValueType::list);
  if (first.wrong) return;
  if (!first.key)
    return call.node.blocking().block(call, keys, *timeout, BlockedReply::null_array, {.type = ValueType::list});
  call.reply.array(2);
  call.reply.bulk(*first.key);
  pop_elements(call, *first.key, end, 1);
  call.rewrite({end == ListEnd::head ? "LPOP" : "RPOP", *first.key});
}

void move_blocking(Call& call, ListEnd from, ListEnd to, std::string_view timeout_text) {
  const auto timeout = read_timeout(call, timeout_text);
  if (!timeout) return;
  const auto keys = call.args.subspan(1, 1);
  const PopSource first = find_pop_source(call, keys, ValueType::list);
  if (first.wrong) return;
  if (!first.key)
    return call.node.blocking().block(call, keys, *timeout, BlockedReply::null, {.type = ValueType::list});
  if (!move_element(call, call.args[1], call.args[2], from, to)) return;
  if (call.argc() == 4) {
    call.rewrite({"RPOPLPUSH", call.args[1], call.args[2]});
  } else {
    call.rewrite({"LMOVE", call.args[1], call.args[2], call.args[3], call.args[4]});
  }
}

void blpop(Call& call) { pop_blocking(call, ListEnd::head); }
void brpop(Call& call) { pop_blocking(call, ListEnd::tail); }
void brpoplpush(Call& call) { move_blocking(call, ListEnd::tail, ListEnd::head, call.args[3]); }

void blmove(Call& call) {
  const auto from = read_list_end(call.args[3]), to = read_list_end(call.args[4]);
  if (!from || !to) return call.reply.error(kSyntaxError);
  move_blocking(call, *from, *to, call.args[5]);
}

void blmpop(Call& call) {
  ListPopQuery query;
  if (!read_list_pop(call, 2, query)) return;
  const auto timeout = read_timeout(call, call.args[1]);
  if (!timeout) return;
  if (pop_first(call, query)) return;
  call.node.blocking().block(call, query.keys, *timeout, BlockedReply::null_array, {.type = ValueType::list});
}

using namespace command;  // flags

constexpr CommandRow kListPopRows[] = {
    {{.name = "blmove",
      .arity = 6,
      .flags = kWrite | kDenyOom | kNoScript | kBlocking,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kList,
      .group = "list",
      .since = "6.2.0",
      .keys2 = {2, 2, 1, kKeyRW | kKeyInsert}},
     blmove},
    {{.name = "blmpop",
      .arity = -5,
      .flags = kWrite | kBlocking | kMovableKeys,
      .keys = {.first = 2, .step = 1, .flags = kKeyRW | kKeyAccess | kKeyDelete, .find = KeyRange::Find::counted},
      .categories = kList,
      .group = "list",
      .since = "7.0.0"},
     blmpop},
    {{.name = "blpop",
      .arity = -3,
      .flags = kWrite | kNoScript | kBlocking,
      .keys = {1, -2, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kList,
      .group = "list",
      .since = "2.0.0"},
     blpop},
    {{.name = "brpop",
      .arity = -3,
      .flags = kWrite | kNoScript | kBlocking,
      .keys = {1, -2, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kList,
      .group = "list",
      .since = "2.0.0"},
     brpop},
    {{.name = "brpoplpush",
      .arity = 4,
      .flags = kWrite | kDenyOom | kNoScript | kBlocking,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kList,
      .group = "list",
      .since = "2.2.0",
      .keys2 = {2, 2, 1, kKeyRW | kKeyInsert}},
     brpoplpush},
    {{.name = "lmove",
      .arity = 5,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kList,
      .group = "list",
      .since = "6.2.0",
      .keys2 = {2, 2, 1, kKeyRW | kKeyInsert}},
     lmove},
    {{.name = "lmpop",
      .arity = -4,
      .flags = kWrite | kMovableKeys,
      .keys = {.first = 1, .step = 1, .flags = kKeyRW | kKeyAccess | kKeyDelete, .find = KeyRange::Find::counted},
      .categories = kList,
      .group = "list",
      .since = "7.0.0"},
     lmpop},
    {{.name = "lpop",
      .arity = -2,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kList,
      .group = "list",
      .since = "1.0.0",
      .list_side = ListSide::head},
     lpop},
    {{.name = "rpop",
      .arity = -2,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kList,
      .group = "list",
      .since = "1.0.0",
      .list_side = ListSide::tail},
     rpop},
    {{.name = "rpoplpush",
      .arity = 3,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kList,
      .group = "list",
      .since = "1.2.0",
      .keys2 = {2, 2, 1, kKeyRW | kKeyInsert}},
     rpoplpush},
};

constexpr std::string_view kListPopReference = R"(
blmove source destination wherefrom=(LEFT | RIGHT) whereto=(LEFT | RIGHT) timeout
  Moves an element from one end of a list to an end of another, and waits for one if there is none
blmpop timeout numkeys key... where=(LEFT | RIGHT) [COUNT count]
  Pops elements from the first list that has any, and waits if none has
  O(N+M), N the keys, M the elements returned
blpop key... timeout
  Pops the first element of the first list that has one, and waits if none has
  O(N), N the keys
brpop key... timeout
  Pops the last element of the first list that has one, and waits if none has
  O(N), N the keys
brpoplpush source destination timeout
  Moves the last element of a list to the front of another, and waits for one if there is none
  since 6.2.0 rather BLMOVE with RIGHT and LEFT
lmove source destination wherefrom=(LEFT | RIGHT) whereto=(LEFT | RIGHT)
  Moves an element from one end of a list to an end of another
lmpop numkeys key... where=(LEFT | RIGHT) [COUNT count]
  Pops elements from the first list that has any
  O(N+M), N the keys, M the elements returned
lpop key [count@6.2.0]
  Pops elements from the front
  O(N), N the elements returned
rpop key [count@6.2.0]
  Pops elements from the end
  O(N), N the elements returned
rpoplpush source destination
  Moves the last element of a list to the front of another
  since 6.2.0 rather LMOVE with RIGHT and LEFT
)";

}  // namespace

void add_list_pop_commands(CommandTable& table) { table.add(kListPopRows, kListPopReference); }

}  // namespace holdfast::node
