#include "node/commands/lists/lists.h"

#include <algorithm>

#include "common/base/text.h"
#include "node/commands/support/arguments.h"
#include "node/engine/cell_writes.h"
#include "node/engine/debug_switches.h"
#include "node/engine/list_marker.h"
#include "node/engine/node.h"

namespace holdfast::node {

std::string_view push_event(ListEnd end) { return end == ListEnd::head ? "lpush" : "rpush"; }

ListRange cut_range(int64_t start, int64_t stop, size_t length) {
  const auto size = static_cast<int64_t>(length);
  if (start < 0) start = std::max<int64_t>(start + size, 0);
  if (stop < 0) stop += size;
  stop = std::min(stop, size - 1);
  if (start > stop || start >= size) return {};
  return {static_cast<size_t>(start), static_cast<size_t>(stop - start + 1)};
}

namespace {

// Reads the rank of LPOS or the count of LREM. Redis rejects -2^63 from version `since` on, but an older primary may
// still propagate it.
std::optional<int64_t> read_directed(Call& call, std::string_view text, int since) {
  const bool strict = call.node.config().answers_as >= since && call.origin == Origin::client;
  return strict ? read_negatable(call, text) : read_integer(call, text);
}

void reply_stretch(resp::Writer& reply, const ListObject::Stretch& stretch) {
  constexpr size_t kInteger = 24;
  const size_t text_bytes = stretch.pack->size_bytes() - stretch.from;  // at most
  reply.write(text_bytes + stretch.count * (resp::Writer::kBulkOverhead + kInteger), [&](char* to) {
    Listpack::Scratch scratch;
    stretch.pack->walk(stretch.from, stretch.count, [&](const ListObject::Element& element) {
      to = resp::Writer::put_bulk(to, element.integer ? element.view(scratch) : element.text);
    });
    return to;
  });
}

// Has a long reply's buffer grow once: each growth copies it to pages that the kernel must clear first.
void make_room(resp::Writer& reply, const ListObject& list, ListRange range) {
  constexpr size_t kLongRange = 1000;
  if (range.count < kLongRange) return;
  const size_t bytes = reply_bytes(list, range);
  if (reply.reserve(bytes)) reply.buffer().reserve(reply.buffer().size() + bytes);
}

}  // namespace

size_t reply_bytes(const ListObject& list, ListRange range) {
  constexpr size_t kFrame = 10;  // around an element: $100 CR LF ... CR LF
  size_t bytes = 0;
  list.for_stretches(range.start, range.count, [&](const ListObject::Stretch& stretch) {
    bytes += stretch.count * kFrame;
    if (stretch.pack != nullptr) bytes += stretch.pack->size_bytes() - stretch.from;
    if (stretch.pack == nullptr && stretch.plain.size() < memory::MutableText::kMappedFrom)
      bytes += stretch.plain.size();
  });
  return bytes;
}

void reply_elements(resp::Writer& reply, const ListObject& list, ListRange range, bool backwards) {
  constexpr size_t kFew = 8;  // not worth a large reservation
  if (!backwards && range.count > kFew) {
    make_room(reply, list, range);
    list.for_stretches(range.start, range.count, [&](const ListObject::Stretch& stretch) {
      stretch.pack == nullptr ? reply.bulk(stretch.plain) : reply_stretch(reply, stretch);
    });
    return;
  }
  Listpack::Scratch scratch;
  auto cursor = list.at(static_cast<int64_t>(backwards ? range.start + range.count - 1 : range.start));
  for (size_t i = 0; i < range.count; ++i) {
    reply.bulk((*cursor).view(scratch));
    backwards ? cursor.previous() : cursor.next();
  }
}

namespace {

void push(Call& call, ListEnd end, IfAbsent absent) {
  const std::string_view key = call.args[1];
  const ListObject::Limits limits = list_limits(call);
  size_t size = 0;
  const Edited pushed = edit_object<ListObject>(call, key, absent, [&](ListObject& list) {
    if (call.cells != nullptr) call.cells->edit_list(key, {.pushed = call.argc() - 2, .at_head = end == ListEnd::head});
    for (const std::string_view value : call.args.subspan(2)) list.push(end, value, limits);
    size = list.size();
    return call.argc() - 2;
  });
  if (pushed.wrong) return;
  call.reply.integer(static_cast<int64_t>(size));
  notify_edit(call, pushed, kNotifyList, push_event(end), key);
}

struct PositionQuery {
  int64_t rank = 1, count = -1, most = 0;  // count -1: one answer, no array
};

bool read_position_query(Call& call, PositionQuery& query) {
  for (size_t i = 3; i < call.argc(); i += 2) {
    const std::string_view word = call.args[i];
    if (i + 1 == call.argc()) return call.reply.error(kSyntaxError), false;
    const std::string_view number = call.args[i + 1];
    if (iequals(word, "RANK")) {
      constexpr int kRefusesLeastRank = 0x070200;
      const auto rank = read_directed(call, number, kRefusesLeastRank);
      if (!rank) return false;
      if (*rank == 0) {
        call.reply.error(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to "
            "start from the end of the list");
        return false;
      }
      query.rank = *rank;
    } else if (iequals(word, "COUNT")) {
      const auto count = read_integer_in(call, number, 0, INT64_MAX, "ERR COUNT can't be negative");
      if (!count) return false;
      query.count = *count;
    } else if (iequals(word, "MAXLEN")) {
      const auto most = read_integer_in(call, number, 0, INT64_MAX, "ERR MAXLEN can't be negative");
      if (!most) return false;
      query.most = *most;
    } else {
      return call.reply.error(kSyntaxError), false;
    }
  }
  return true;
}

std::vector<int64_t> find_positions(const ListObject& list, std::string_view value, const PositionQuery& query) {
  std::vector<int64_t> positions;
  const bool backwards = query.rank < 0;
  const auto size = static_cast<int64_t>(list.size());
  int64_t index = backwards ? size - 1 : 0, skip = query.rank == INT64_MIN ? 0 : std::abs(query.rank) - 1, looked = 0;
  for (auto cursor = list.at(backwards ? -1 : 0); cursor; backwards ? cursor.previous() : cursor.next()) {
    if (query.most > 0 && looked++ == query.most) break;
    if ((*cursor).equals(value) && skip-- <= 0) {
      positions.push_back(index);
      if (query.count != 0 && static_cast<int64_t>(positions.size()) >= std::max<int64_t>(query.count, 1)) break;
    }
    index += backwards ? -1 : 1;
  }
  return positions;
}

void lpush(Call& call) { push(call, ListEnd::head, IfAbsent::create); }
void rpush(Call& call) { push(call, ListEnd::tail, IfAbsent::create); }
void lpushx(Call& call) { push(call, ListEnd::head, IfAbsent::leave); }
void rpushx(Call& call) { push(call, ListEnd::tail, IfAbsent::leave); }

void llen(Call& call) {
  const auto found = read_object<ListObject>(call, call.args[1]);
  if (!found.wrong) call.reply.integer(found.object == nullptr ? 0 : static_cast<int64_t>(found.object->size()));
}

void lindex(Call& call) {
  const auto found = read_object<ListObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return call.reply.null();
  const auto index = read_integer(call, call.args[2]);
  if (!index) return;
  const auto cursor = found.object->at(*index);
  Listpack::Scratch scratch;
  cursor ? call.reply.bulk((*cursor).view(scratch)) : call.reply.null();
}

void lset(Call& call) {
  const std::string_view key = call.args[1];
  const auto found = find_object<ListObject>(call, key);
  if (found.wrong) return;
  if (found.object == nullptr) return call.reply.error(kNoSuchKey);
  auto index = read_integer(call, call.args[2]);
  if (!index) return;
  // Redis and Valkey truncate the index to 32 bits, but propagate it as it was given.
  if (call.origin != Origin::client && !found.object->at(*index)) index = static_cast<int32_t>(*index);
  if (!found.object->at(*index)) return call.reply.error(kIndexOutOfRange);
  edit_object<ListObject>(call, key, IfAbsent::leave, [&](ListObject& list) {
    if (call.cells != nullptr) call.cells->edit_list(key, {.replaced = cut_range(*index, *index, list.size()).start});
    list.replace(list.at(*index), call.args[3], list_limits(call));
    return size_t{1};
  });
  call.notify(kNotifyList, "lset", key);
  call.reply.ok();
}

// Returns where LINSERT begins to search for its pivot.
ListObject::Cursor first_candidate(const Call& call, const ListObject& list, std::string_view pivot) {
  if (const auto index = call.node.site().has_state ? index_in_list_marker(pivot) : std::nullopt) {
    // A run of insertions has one marker, which stays in its place. Walking there for each would take quadratic time.
    static thread_local ListObject::Cursor marked;
    const auto is_pivot = [&] { return marked && (*marked).equals(pivot); };
    marked = list.at_place_of(marked);
    if (!is_pivot()) marked = list.at(*index);
    if (is_pivot()) return marked;
  }
  return list.at(0);
}

void linsert(Call& call) {
  const std::string_view key = call.args[1];
  const bool after = iequals(call.args[2], "AFTER");
  if (!after && !iequals(call.args[2], "BEFORE")) return call.reply.error(kSyntaxError);
  int64_t size = 0;
  const Edited inserted = edit_object<ListObject>(call, key, IfAbsent::leave, [&](ListObject& list) {
    size = -1;
    for (auto cursor = first_candidate(call, list, call.args[3]); cursor; cursor.next()) {
      if (!(*cursor).equals(call.args[3])) continue;
      list.insert(cursor, after, call.args[4], list_limits(call));
      size = static_cast<int64_t>(list.size());
      return size_t{1};
    }
    return size_t{0};
  });
  if (inserted.wrong) return;
  notify_edit(call, inserted, kNotifyList, "linsert", key);
  call.reply.integer(size);
}

void lrange(Call& call) {
  const auto start = read_integer(call, call.args[2]);
  if (!start) return;
  const auto stop = read_integer(call, call.args[3]);
  if (!stop) return;
  const auto found = read_object<ListObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return call.reply.array(0);
  const ListRange range = cut_range(*start, *stop, found.object->size());
  call.reply.array(range.count);
  if (range.count > 0) reply_elements(call.reply, *found.object, range);
}

void ltrim(Call& call) {
  const std::string_view key = call.args[1];
  const auto start = read_integer(call, call.args[2]);
  if (!start) return;
  const auto stop = read_integer(call, call.args[3]);
  if (!stop) return;
  const ListObject::Limits limits = list_limits(call);
  bool present = false;
  const Edited trimmed = edit_object<ListObject>(call, key, IfAbsent::leave, [&](ListObject& list) {
    present = true;
    const size_t before = list.size();
    const ListRange kept = cut_range(*start, *stop, before);
    const size_t end = kept.start + kept.count;
    if (call.cells != nullptr && kept.count < before) {
      const ListRange removed[] = {{0, kept.start}, {end, before - end}};
      call.cells->edit_list(key, {.removed = removed});
    }
    list.erase_range(end, before - end, limits);
    list.erase_range(0, kept.start, limits);
    return before - list.size();
  });
  if (trimmed.wrong) return;
  // As in Redis, a trim that removes nothing is an event, though no change.
  if (present) call.notify(kNotifyList, "ltrim", key);
  if (trimmed.gone) call.notify(kNotifyGeneric, "del", key);
  call.reply.ok();
}

void record_lrem(Call& call, const ListObject& list, size_t most, bool backwards) {
  const PositionQuery query{.rank = backwards ? -1 : 1, .count = static_cast<int64_t>(std::min(most, list.size()))};
  std::vector<ListRange> removed;
  for (const int64_t index : find_positions(list, call.args[3], query))
    removed.push_back({static_cast<size_t>(index), 1});
  if (backwards) std::ranges::reverse(removed);
  if (!removed.empty()) call.cells->edit_list(call.args[1], {.removed = removed});
}

void lrem(Call& call) {
  const std::string_view key = call.args[1];
  constexpr int kRefusesLeastCount = 0x070400;
  const auto count = read_directed(call, call.args[2], kRefusesLeastCount);
  if (!count) return;
  const bool backwards = *count < 0;
  const size_t most = *count == 0 || *count == INT64_MIN ? SIZE_MAX : static_cast<size_t>(std::abs(*count));
  const Edited removed = edit_object<ListObject>(call, key, IfAbsent::leave, [&](ListObject& list) {
    if (call.cells != nullptr) record_lrem(call, list, most, backwards);
    return list.erase_equal(call.args[3], most, backwards);
  });
  if (removed.wrong) return;
  notify_edit(call, removed, kNotifyList, "lrem", key);
  call.reply.integer(static_cast<int64_t>(removed.changes));
}

void lpos(Call& call) {
  PositionQuery query;
  if (!read_position_query(call, query)) return;
  const auto found = read_object<ListObject>(call, call.args[1]);
  if (found.wrong) return;
  std::vector<int64_t> positions;
  if (found.object != nullptr) positions = find_positions(*found.object, call.args[2], query);
  if (query.count < 0) return positions.empty() ? call.reply.null() : call.reply.integer(positions[0]);
  call.reply.array(positions.size());
  for (const int64_t position : positions) call.reply.integer(position);
}

using namespace command;  // flags

constexpr CommandRow kListRows[] = {
    {{.name = "lindex",
      .arity = 3,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kList,
      .group = "list",
      .since = "1.0.0"},
     lindex},
    {{.name = "linsert",
      .arity = 5,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyRW | kKeyInsert},
      .categories = kList,
      .group = "list",
      .since = "2.2.0"},
     linsert},
    {{.name = "llen",
      .arity = 2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO},
      .categories = kList,
      .group = "list",
      .since = "1.0.0"},
     llen},
    {{.name = "lpos",
      .arity = -3,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kList,
      .group = "list",
      .since = "6.0.6"},
     lpos},
    {{.name = "lpush",
      .arity = -3,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyInsert},
      .categories = kList,
      .group = "list",
      .since = "1.0.0",
      .list_side = ListSide::head},
     lpush},
    {{.name = "lpushx",
      .arity = -3,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyInsert},
      .categories = kList,
      .group = "list",
      .since = "2.2.0"},
     lpushx},
    {{.name = "lrange",
      .arity = 4,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kList,
      .group = "list",
      .since = "1.0.0"},
     lrange},
    {{.name = "lrem",
      .arity = 4,
      .flags = kWrite,
      .keys = {1, 1, 1, kKeyRW | kKeyDelete},
      .categories = kList,
      .group = "list",
      .since = "1.0.0"},
     lrem},
    {{.name = "lset",
      .arity = 4,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kList,
      .group = "list",
      .since = "1.0.0"},
     lset},
    {{.name = "ltrim",
      .arity = 4,
      .flags = kWrite,
      .keys = {1, 1, 1, kKeyRW | kKeyDelete},
      .categories = kList,
      .group = "list",
      .since = "1.0.0"},
     ltrim},
    {{.name = "rpush",
      .arity = -3,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyInsert},
      .categories = kList,
      .group = "list",
      .since = "1.0.0",
      .list_side = ListSide::tail},
     rpush},
    {{.name = "rpushx",
      .arity = -3,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyInsert},
      .categories = kList,
      .group = "list",
      .since = "2.2.0"},
     rpushx},
};

constexpr std::string_view kListReference = R"(
lindex key index
  Reads the element at an index
  O(N), N the elements to the nearer end
linsert key where=(BEFORE | AFTER) pivot element
  Inserts an element before or after another
  O(N), N the elements up to that one
llen key
  Counts the elements
lpos key element [RANK rank] [COUNT num-matches] [MAXLEN len]
  Finds the index of elements that equal a value
  O(N), N the elements looked at
lpush key element...
  Adds elements at the front, one after the other
  O(N), N the elements given
lpushx key element...
  Adds elements at the front of a list that exists
  O(N), N the elements given
lrange key start stop
  Reads the elements from one index to another
  O(S+N), S the elements from the nearer end to the first, N those returned
lrem key count element
  Removes elements that equal a value
  O(N), N the elements of the list
lset key index element
  Replaces the element at an index
  O(N), N the elements to the nearer end
ltrim key start stop
  Keeps only the elements from one index to another
  O(N), N the elements removed
rpush key element...
  Adds elements at the end
  O(N), N the elements given
rpushx key element...
  Adds elements at the end of a list that exists
  O(N), N the elements given
)";

}  // namespace

void add_list_commands(CommandTable& table) { table.add(kListRows, kListReference); }

}  // namespace holdfast::node
