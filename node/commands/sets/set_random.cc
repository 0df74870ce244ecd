// Commands that pick random members: SPOP, SRANDMEMBER.
#include <string>
#include <unordered_set>
#include <vector>

#include "common/base/random.h"
#include "node/collections/set_object.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/objects.h"
#include "node/commands/support/random_picks.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

// Calls visit(member) for `count` different random members. Requires that the set has more.
template <class Visit>
void draw_distinct(const SetObject& set, RandomSource& random, size_t count, Visit&& visit) {
  const size_t size = set.size();
  if (const FlatTable* flat = set.flat()) {
    for (const size_t index : distinct_numbers(random, size, count)) visit(flat->name(index));
    return;
  }
  if (set.table() != nullptr && count * 3 < size) {
    std::unordered_set<std::string_view> known;
    SetObject::Scratch unused;
    while (known.size() < count) {
      const std::string_view member = set.random(random, unused);
      if (known.insert(member).second) visit(member);
    }
    return;
  }
  std::vector<bool> chosen(size);
  for (const size_t number : distinct_numbers(random, size, count)) chosen[number] = true;
  size_t number = 0;
  set.for_each([&](std::string_view member) {
    if (chosen[number++]) visit(member);
  });
}

void pop_one(Call& call) {
  const std::string_view key = call.args[1];
  std::string member;
  const auto edited = edit_object<SetObject>(call, key, IfAbsent::leave, [&](SetObject& set) -> size_t {
    SetObject::Scratch scratch;
    const std::string_view picked = set.random(call.node.random(), scratch);
    call.reply.bulk(picked);
    if (call.reply.refused()) return 0;
    member = picked;
    if (call.cells != nullptr) call.cells->remove(key, {CellType::set, member});
    return set.remove(member);
  });
  if (!edited) return;
  if (edited.changes == 0) return call.reply.null();
  call.rewrite({"SREM", key, member});
  notify_edit(call, edited, kNotifySet, "spop", key);
}

// Pops all members, which deletes the key.
void pop_all(Call& call, const SetObject& set) {
  const std::string_view key = call.args[1];
  const bool lazily = call.node.config().lazyfree_server_del;
  const size_t size = set.size();
  call.reply.set(size);
  set.for_each([&](std::string_view member) { call.reply.bulk(member); });
  if (call.reply.refused()) return;
  if (call.cells != nullptr) {
    std::vector<std::string> members;
    set.for_each([&](std::string_view member) { members.emplace_back(member); });
    record_removals(call, key, CellType::set, members);
  }
  call.rewrite({lazily ? "UNLINK" : "DEL", key});
  call.notify(kNotifySet, "spop", key);
  call.keys.erase(call.db(), key, free_mode(lazily));
  call.keys.add_dirty(static_cast<int64_t>(size) - 1);
  call.notify(kNotifyGeneric, "del", key);
}

// Pops `count` members; some must be left. Propagates SREM commands of limited length.
void pop_some(Call& call, size_t count) {
  constexpr size_t kMaxInOne = 1024;
  const std::string_view key = call.args[1];
  const EncodingLimits& limits = call.node.config().encodings;
  std::vector<std::string> taken;
  const auto edited = edit_object<SetObject>(call, key, IfAbsent::leave, [&](SetObject& set) {
    if (!call.reply.claim(pick_bytes(set.size(), count) + count * sizeof(std::string))) return size_t{0};
    taken.reserve(count);
    call.reply.set(count);
    size_t bytes = 0;
    draw_distinct(set, call.node.random(), count, [&](std::string_view member) {
      call.reply.bulk(member);
      bytes += member.size();
      if (call.reply.claim(member.size())) taken.emplace_back(member);
    });
    // The members also go to the AOF and the replicas.
    if (!call.reply.claim(call.node.effects().wanted() ? 3 * bytes : 0) || call.reply.refused()) return size_t{0};
    record_removals(call, key, CellType::set, taken);
    const size_t left = set.size() - count;
    for (const std::string& member : taken) set.remove(member);
    // If few are left, they make a new set, which may be an intset again, as in Redis.
    if (left * 5 <= count) set.rebuild(limits);
    return count;
  });
  if (edited.changes == 0) return;
  for (size_t i = 0; i < taken.size(); i += kMaxInOne) {
    std::vector<std::string_view> words{"SREM", key};
    words.insert(words.end(), taken.begin() + static_cast<ptrdiff_t>(i),
                 taken.begin() + static_cast<ptrdiff_t>(std::min(i + kMaxInOne, taken.size())));
    call.node.effects().push(call.effect(words));
  }
  call.no_propagation();
  notify_edit(call, edited, kNotifySet, "spop", key);
}

void spop(Call& call) {
  if (call.argc() == 2) return pop_one(call);
  if (call.argc() > 3) return call.reply.error(kSyntaxError);
  const auto count = read_integer_in(call, call.args[2], 0, INT64_MAX, "ERR value is out of range, must be positive");
  if (!count) return;
  const auto found = find_object<SetObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr || *count == 0) return call.reply.set(0);
  const auto wanted = static_cast<size_t>(*count);
  wanted >= found.object->size() ? pop_all(call, *found.object) : pop_some(call, wanted);
}

void srandmember(Call& call) {
  if (call.argc() > 3) return call.reply.error(kSyntaxError);
  int64_t count = 0;
  if (call.argc() == 3) {
    const auto given = read_negatable(call, call.args[2]);
    if (!given) return;
    count = *given;
  }
  const auto found = read_object<SetObject>(call, call.args[1]);
  if (found.wrong) return;
  SetObject::Scratch scratch;
  if (call.argc() == 2) {
    if (found.object == nullptr) return call.reply.null();
    return call.reply.bulk(found.object->random(call.node.random(), scratch));
  }
  if (found.object == nullptr || count == 0) return call.reply.array(0);
  const SetObject& set = *found.object;
  if (count < 0) {
    auto times = static_cast<uint64_t>(-count);
    call.reply.array(times);
    for (; times > 0 && !call.session.reply_too_long(); --times)
      call.reply.bulk(set.random(call.node.random(), scratch));
  } else if (static_cast<size_t>(count) >= set.size()) {
    call.reply.array(set.size());
    set.for_each([&](std::string_view member) { call.reply.bulk(member); });
  } else if (call.reply.claim(pick_bytes(set.size(), static_cast<size_t>(count)))) {
    call.reply.array(static_cast<size_t>(count));
    draw_distinct(set, call.node.random(), static_cast<size_t>(count),
                  [&](std::string_view member) { call.reply.bulk(member); });
  }
}

using namespace command;  // flags

constexpr CommandRow kRandomMemberRows[] = {
    {{.name = "spop",
      .arity = -2,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .tips = "nondeterministic_output"},
     spop},
    {{.name = "srandmember",
      .arity = -2,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .tips = "nondeterministic_output"},
     srandmember},
};

constexpr std::string_view kRandomMemberReference = R"(
spop key [count@3.2.0]
  Removes members at random and returns them
  O(N), N the members returned
srandmember key [count@2.6.0]
  Picks members at random
  O(N), N the members returned
)";

}  // namespace

void add_random_member_commands(CommandTable& table) { table.add(kRandomMemberRows, kRandomMemberReference); }

}  // namespace holdfast::node
