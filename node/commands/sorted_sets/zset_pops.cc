// Commands that pop elements or pick random ones: ZPOPMIN, ZPOPMAX, ZMPOP, their blocking forms, ZRANDMEMBER.
#include <algorithm>
#include <unordered_set>
#include <vector>

#include <fmt/format.h>

#include "common/base/random.h"
#include "node/commands/sorted_sets/zset_ranges.h"
#include "node/commands/sorted_sets/zsets.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/objects.h"
#include "node/commands/support/random_picks.h"
#include "node/engine/blocking.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

enum class Where : uint8_t { min, max };

std::string_view pop_command(Where where) { return where == Where::min ? "ZPOPMIN" : "ZPOPMAX"; }

// The shape of the reply.
enum class PopReply : uint8_t {
  flat,         // member, score, member, score ...
  pairs,        // [member, score], [member, score] ...
  named,        // key, member, score                      (BZPOPMIN)
  named_pairs,  // key, [[member, score] ...]              (ZMPOP)
};

// Pops `count` elements from one end and replies them. Requires that the key holds a sorted set.
void pop(Call& call, std::string_view key, Where where, size_t count, PopReply shape) {
  const auto take = [&](const ZsetObject& set) {
    count = std::min(count, set.size());
    const bool from_end = where == Where::max;
    const RankRange range = from_end ? RankRange{set.size() - count, set.size()} : RankRange{0, count};
    resp::Writer& reply = call.reply;
    if (shape == PopReply::named || shape == PopReply::named_pairs) {
      reply.array(shape == PopReply::named ? 3 : 2);
      reply.bulk(key);
    }
    if (shape == PopReply::flat) reply.array(count * 2);
    if (shape == PopReply::pairs || shape == PopReply::named_pairs) reply.array(count);
    visit_range(set, range, from_end, [&](std::string_view member, double score) {
      if (shape == PopReply::pairs || shape == PopReply::named_pairs) reply.array(2);
      reply.bulk(member);
      reply.real(score);
    });
    if (call.cells != nullptr && !reply.refused()) record_removals(call, key, set, range);
    return range.from;
  };
  Edited edited;
  const auto all = typed<ZsetObject>(call, count > 1 ? call.keys.find(call.db(), key) : nullptr);
  if (all.object != nullptr && count >= all.object->size()) {
    take(*all.object);
    if (!call.reply.refused()) edited = take_all(call, key, count);
  } else {
    edited = edit_object<ZsetObject>(call, key, IfAbsent::leave, [&](ZsetObject& set) {
      const size_t first = take(set);
      if (call.reply.refused()) return size_t{0};
      set.remove_range(first, count);
      return count;
    });
  }
  notify_edit(call, edited, kNotifyZset, where == Where::min ? "zpopmin" : "zpopmax", key);
}

void pop_some(Call& call, Where where) {
  if (call.argc() > 3) return call.reply.error(kSyntaxError);
  size_t count = 1;
  const bool counted = call.argc() == 3;
  if (counted) {
    const auto given = read_integer_in(call, call.args[2], 0, INT64_MAX, "ERR value is out of range, must be positive");
    if (!given) return;
    count = static_cast<size_t>(*given);
  }
  const auto found = find_object<ZsetObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr || count == 0) return call.reply.array(0);
  pop(call, call.args[1], where, count, counted && call.reply.protocol() == 3 ? PopReply::pairs : PopReply::flat);
}

void pop_or_wait(Call& call, Where where) {
  const auto timeout = read_timeout(call, call.args.back());
  if (!timeout) return;
  const auto keys = call.args.subspan(1, call.argc() - 2);
  const PopSource source = find_pop_source(call, keys, ValueType::zset);
  if (source.wrong) return;
  if (!source.key)
    return call.node.blocking().block(call, keys, *timeout, BlockedReply::null_array, {.type = ValueType::zset});
  pop(call, *source.key, where, 1, PopReply::named);
  call.rewrite({pop_command(where), *source.key});
}

// The arguments of ZMPOP and BZMPOP: numkeys key [key ...] MIN|MAX [COUNT count].
struct MultiPop {
  std::span<const std::string_view> keys;
  Where where = Where::min;
  size_t count = 1;
};

// Reads them from numkeys on, which is args[at]. Returns nothing after replying an error.
std::optional<MultiPop> read_multi_pop(Call& call, size_t at) {
  MultiPop request;
  const auto keys = read_integer_in(call, call.args[at], 1, INT64_MAX, "ERR numkeys should be greater than 0");
  if (!keys) return std::nullopt;
  const auto refuse = [&]() -> std::optional<MultiPop> {
    call.reply.error(kSyntaxError);
    return std::nullopt;
  };
  if (static_cast<size_t>(*keys) >= call.argc() - at - 1) return refuse();
  request.keys = call.args.subspan(at + 1, static_cast<size_t>(*keys));
  at += 1 + request.keys.size();
  if (iequals(call.args[at], "MAX")) {
    request.where = Where::max;
  } else if (!iequals(call.args[at], "MIN")) {
    return refuse();
  }
  bool counted = false;
  for (++at; at < call.argc(); at += 2) {
    if (counted || !iequals(call.args[at], "COUNT") || at + 1 == call.argc()) return refuse();
    const auto count = read_integer_in(call, call.args[at + 1], 1, INT64_MAX, "ERR count should be greater than 0");
    if (!count) return std::nullopt;
    request.count = static_cast<size_t>(*count);
    counted = true;
  }
  return request;
}

// Returns true after replying elements or an error.
bool pop_multi(Call& call, const MultiPop& request) {
  const PopSource source = find_pop_source(call, request.keys, ValueType::zset);
  if (source.wrong) return true;
  if (!source.key) return false;
  const size_t size = find_object<ZsetObject>(call, *source.key).object->size();
  const std::string count = fmt::format_int(std::min(request.count, size)).str();
  pop(call, *source.key, request.where, request.count, PopReply::named_pairs);
  call.rewrite({pop_command(request.where), *source.key, count});
  return true;
}

void zpopmin(Call& call) { pop_some(call, Where::min); }
void zpopmax(Call& call) { pop_some(call, Where::max); }
void bzpopmin(Call& call) { pop_or_wait(call, Where::min); }
void bzpopmax(Call& call) { pop_or_wait(call, Where::max); }

void zmpop(Call& call) {
  const auto request = read_multi_pop(call, 1);
  if (request && !pop_multi(call, *request)) call.reply.null_array();
}

void bzmpop(Call& call) {
  const auto request = read_multi_pop(call, 2);
  if (!request) return;
  const auto timeout = read_timeout(call, call.args[1]);
  if (!timeout || pop_multi(call, *request)) return;
  call.node.blocking().block(call, request->keys, *timeout, BlockedReply::null_array, {.type = ValueType::zset});
}

// --- ZRANDMEMBER ---

// Replies `count` random elements, which may repeat.
void reply_with_repeats(Call& call, const ZsetObject& set, uint64_t count, bool with_scores) {
  reply_elements(call.reply, count, with_scores);
  for (; count > 0 && !call.session.reply_too_long(); --count) {
    const auto cursor = set.random(call.node.random());
    reply_element(call.reply, cursor.member(), cursor.score(), with_scores);
  }
}

// Replies `count` different random elements: Floyd's selection among the ranks.
void reply_distinct(Call& call, const ZsetObject& set, size_t count, bool with_scores) {
  const size_t size = set.size();
  reply_elements(call.reply, count, with_scores);
  if (count * 3 > size) {
    // Many: walks the set, and takes each element with the chance that leads to `count` in the end.
    size_t left = count;
    size_t behind = size;
    for (auto cursor = set.first(); left > 0; cursor.next(), --behind) {
      if (call.node.random().below(behind) >= left) continue;
      reply_element(call.reply, cursor.member(), cursor.score(), with_scores);
      --left;
    }
    return;
  }
  if (!call.reply.claim(pick_bytes(size, count))) return;
  std::unordered_set<size_t> chosen;
  for (size_t last = size - count; last < size; ++last) {
    size_t rank = call.node.random().below(last + 1);
    if (!chosen.insert(rank).second) chosen.insert(rank = last);
    const auto cursor = set.at(rank);
    reply_element(call.reply, cursor.member(), cursor.score(), with_scores);
  }
}

void zrandmember(Call& call) {
  if (call.argc() == 2) {
    const auto found = read_object<ZsetObject>(call, call.args[1]);
    if (found.wrong) return;
    if (found.object == nullptr) return call.reply.null();
    return call.reply.bulk(found.object->random(call.node.random()).member());
  }
  const auto count = read_negatable(call, call.args[2]);
  if (!count) return;
  const bool with_scores = call.argc() == 4;
  if (call.argc() > 4 || (with_scores && !iequals(call.args[3], "WITHSCORES"))) return call.reply.error(kSyntaxError);
  if (with_scores && (*count < -(INT64_MAX / 2) || *count > INT64_MAX / 2)) {
    return call.reply.error("ERR value is out of range");
  }
  const auto found = read_object<ZsetObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr || *count == 0) return call.reply.array(0);
  const ZsetObject& set = *found.object;
  if (*count < 0) return reply_with_repeats(call, set, static_cast<uint64_t>(-*count), with_scores);
  if (static_cast<uint64_t>(*count) < set.size()) {
    return reply_distinct(call, set, static_cast<size_t>(*count), with_scores);
  }
  reply_elements(call.reply, set.size(), with_scores);
  set.for_each([&](std::string_view member, double score) { reply_element(call.reply, member, score, with_scores); });
}

using namespace command;  // flags

constexpr CommandRow kZsetPopRows[] = {
    {{.name = "bzmpop",
      .arity = -5,
      .flags = kWrite | kBlocking | kMovableKeys,
      .keys = {.first = 2, .step = 1, .flags = kKeyRW | kKeyAccess | kKeyDelete, .find = KeyRange::Find::counted},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "7.0.0"},
     bzmpop},
    {{.name = "bzpopmax",
      .arity = -3,
      .flags = kWrite | kNoScript | kBlocking | kFast,
      .keys = {1, -2, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "5.0.0"},
     bzpopmax},
    {{.name = "bzpopmin",
      .arity = -3,
      .flags = kWrite | kNoScript | kBlocking | kFast,
      .keys = {1, -2, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "5.0.0"},
     bzpopmin},
    {{.name = "zmpop",
      .arity = -4,
      .flags = kWrite | kMovableKeys,
      .keys = {.first = 1, .step = 1, .flags = kKeyRW | kKeyAccess | kKeyDelete, .find = KeyRange::Find::counted},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "7.0.0"},
     zmpop},
    {{.name = "zpopmax",
      .arity = -2,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "5.0.0"},
     zpopmax},
    {{.name = "zpopmin",
      .arity = -2,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "5.0.0"},
     zpopmin},
    {{.name = "zrandmember",
      .arity = -2,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "6.2.0",
      .tips = "nondeterministic_output"},
     zrandmember},
};

constexpr std::string_view kZsetPopReference = R"(
bzmpop timeout numkeys key... where=(MIN | MAX) [COUNT count]
  Pops members with the lowest or highest scores from the first sorted set that has any, and waits if none has
  O(K+N*log(M)), K the keys, N the members returned, M those of the set
bzpopmax key... timeout
  Pops the member with the highest score from the first sorted set that has one, and waits if none has
  O(K+log(M)), K the keys, M the members of the set
bzpopmin key... timeout
  Pops the member with the lowest score from the first sorted set that has one, and waits if none has
  O(K+log(M)), K the keys, M the members of the set
zmpop numkeys key... where=(MIN | MAX) [COUNT count]
  Pops members with the lowest or highest scores from the first sorted set that has any
  O(K+N*log(M)), K the keys, N the members returned, M those of the set
zpopmax key [count]
  Pops the members with the highest scores
  O(N*log(M)), N the members returned, M those of the set
zpopmin key [count]
  Pops the members with the lowest scores
  O(N*log(M)), N the members returned, M those of the set
zrandmember key [options=(count [WITHSCORES])]
  Picks members at random
  O(N), N the members returned
)";

}  // namespace

void add_zset_pop_commands(CommandTable& table) { table.add(kZsetPopRows, kZsetPopReference); }

}  // namespace holdfast::node
