// Unions, intersections and differences of sets: SINTER, SINTERSTORE, SINTERCARD, SUNION, SUNIONSTORE, SDIFF,
// SDIFFSTORE.
#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "common/base/text.h"
#include "node/collections/set_object.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/objects.h"
#include "node/commands/support/working_memory.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

using Sets = std::vector<const SetObject*>;

struct FoundSets {
  Sets sets;  // null where a key has none
  std::vector<Opened<SetObject>> opened;
};

// Finds the sets at the keys. Returns nothing after replying an error. The pointers stay valid although a look-up may
// remove other, expired keys.
std::optional<FoundSets> find_sets(Call& call, std::span<const std::string_view> keys) {
  FoundSets found{Sets(keys.size()), std::vector<Opened<SetObject>>(keys.size())};
  for (size_t i = 0; i < keys.size(); ++i) {
    const Entry* entry = call.keys.read(call.db(), keys[i]);
    if (entry == nullptr) continue;
    if (entry->type() != ValueType::set) return call.reply.error(kWrongType), std::nullopt;
    found.sets[i] = found.opened[i].open(*entry);
  }
  return found;
}

// A set that is asked for many members.
struct ProbedSet {
  const SetObject* set;
  ListpackSearch search;
  bool contains(std::string_view member) { return set->contains(member, &search); }
};

// Returns the sets behind the first, to be asked for its members. Leaves out absent ones, and the first set itself.
std::vector<ProbedSet> other_sets(const Sets& sets) {
  std::vector<ProbedSet> others;
  others.reserve(sets.size() - 1);
  for (const SetObject* set : sets) {
    if (set != nullptr && set != sets.front()) others.push_back({set, ListpackSearch(sets.front()->size())});
  }
  return others;
}

// Calls visit(member) for each member that all sets have, until it returns false.
template <class Visit>
void intersect(Sets sets, Visit&& visit) {
  if (std::ranges::find(sets, nullptr) != sets.end()) return;
  // Walks the smallest set, and asks small sets first: they are the likeliest to lack a member.
  std::ranges::stable_sort(sets, {}, [](const SetObject* set) { return set->size(); });
  std::vector<ProbedSet> others = other_sets(sets);
  sets.front()->for_each_while([&](std::string_view member) {
    for (ProbedSet& other : others) {
      if (!other.contains(member)) return true;
    }
    return visit(member);
  });
}

void unite(Call& call, const Sets& sets, SetObject& result) {
  const EncodingLimits& limits = call.node.config().encodings;
  size_t members = 0;
  for (const SetObject* set : sets) members += set == nullptr ? 0 : set->size();
  ListpackSearch search(members);
  for (const SetObject* set : sets) {
    if (set == nullptr) continue;
    set->for_each([&](std::string_view member) {
      if (claim_element(call, member)) result.add(member, limits, &search);
    });
  }
}

// Calls visit(member) for each member of the first set that no other has.
template <class Visit>
void subtract(const Sets& sets, Visit&& visit) {
  const SetObject* first = sets.front();
  if (first == nullptr || std::find(sets.begin() + 1, sets.end(), first) != sets.end()) return;
  std::vector<ProbedSet> others = other_sets(sets);
  std::ranges::sort(others, std::greater(), [](const ProbedSet& other) { return other.set->size(); });
  first->for_each([&](std::string_view member) {
    if (std::ranges::none_of(others, [&](ProbedSet& other) { return other.contains(member); })) visit(member);
  });
}

enum class SetOperation : uint8_t { intersection, united, difference };

// Calls visit(member) for each member of the result.
template <class Visit>
void compute(Call& call, SetOperation operation, const Sets& sets, Visit&& visit) {
  switch (operation) {
    case SetOperation::intersection:
      return intersect(sets, [&](std::string_view member) {
        visit(member);
        return true;
      });
    case SetOperation::difference:
      return subtract(sets, visit);
    case SetOperation::united: {
      SetObject all;
      unite(call, sets, all);
      all.for_each(visit);
    }
  }
}

void reply_result(Call& call, SetOperation operation) {
  const auto found = find_sets(call, call.args.subspan(1));
  if (!found) return;
  const size_t mark = call.reply.begin_deferred();
  size_t count = 0;
  compute(call, operation, found->sets, [&](std::string_view member) {
    call.reply.bulk(member);
    ++count;
  });
  call.reply.end_deferred_set(mark, count);
}

void store_result(Call& call, SetOperation operation, std::string_view event) {
  const std::string_view target = call.args[1];
  const auto found = find_sets(call, call.args.subspan(2));
  if (!found) return;
  const EncodingLimits& limits = call.node.config().encodings;
  auto result = std::make_unique<SetObject>();
  if (operation == SetOperation::united) {
    unite(call, found->sets, *result);
  } else {
    const SetObject* first = found->sets.front();  // the result has no more members than this
    ListpackSearch search(first == nullptr ? 0 : first->size());
    compute(call, operation, found->sets, [&](std::string_view member) {
      if (claim_element(call, member)) result->add(member, limits, &search);
    });
  }
  if (call.reply.refused()) return;
  const size_t size = result->size();
  if (size > 0) {
    call.keys.set(call.db(), target, Value::object(std::move(result)));
    call.notify(kNotifySet, event, target);
  } else if (call.keys.find(call.db(), target) != nullptr) {
    call.keys.erase(call.db(), target, free_mode(call.node.config().lazyfree_server_del));
    call.notify(kNotifyGeneric, "del", target);
  }
  record_stored(call, target);
  call.reply.integer(static_cast<int64_t>(size));
}

void sinter(Call& call) { reply_result(call, SetOperation::intersection); }
void sunion(Call& call) { reply_result(call, SetOperation::united); }
void sdiff(Call& call) { reply_result(call, SetOperation::difference); }
void sinterstore(Call& call) { store_result(call, SetOperation::intersection, "sinterstore"); }
void sunionstore(Call& call) { store_result(call, SetOperation::united, "sunionstore"); }
void sdiffstore(Call& call) { store_result(call, SetOperation::difference, "sdiffstore"); }

void sintercard(Call& call) {
  const auto number = read_integer_in(call, call.args[1], 1, INT64_MAX, "ERR numkeys should be greater than 0");
  if (!number) return;
  if (static_cast<uint64_t>(*number) > call.argc() - 2) {
    return call.reply.error("ERR Number of keys can't be greater than number of args");
  }
  const auto keys = static_cast<size_t>(*number);
  uint64_t limit = 0;
  for (size_t i = 2 + keys; i < call.argc(); i += 2) {
    if (!iequals(call.args[i], "LIMIT") || i + 1 == call.argc()) return call.reply.error(kSyntaxError);
    const auto given = read_integer_in(call, call.args[i + 1], 0, INT64_MAX, "ERR LIMIT can't be negative");
    if (!given) return;
    limit = static_cast<uint64_t>(*given);
  }
  const auto found = find_sets(call, call.args.subspan(2, keys));
  if (!found) return;
  uint64_t count = 0;
  intersect(found->sets, [&](std::string_view) { return ++count != limit; });
  call.reply.integer(static_cast<int64_t>(count));
}

using namespace command;  // flags

constexpr CommandRow kSetAlgebraRows[] = {
    {{.name = "sdiff",
      .arity = -2,
      .flags = kReadonly,
      .keys = {1, -1, 1, kKeyRO | kKeyAccess},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .tips = "nondeterministic_output_order"},
     sdiff},
    {{.name = "sdiffstore",
      .arity = -3,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyOW | kKeyUpdate},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .keys2 = {2, -1, 1, kKeyRO | kKeyAccess}},
     sdiffstore},
    {{.name = "sinter",
      .arity = -2,
      .flags = kReadonly,
      .keys = {1, -1, 1, kKeyRO | kKeyAccess},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .tips = "nondeterministic_output_order"},
     sinter},
    {{.name = "sintercard",
      .arity = -3,
      .flags = kReadonly | kMovableKeys,
      .keys = {.first = 1, .step = 1, .flags = kKeyRO | kKeyAccess, .find = KeyRange::Find::counted},
      .categories = kSet,
      .group = "set",
      .since = "7.0.0"},
     sintercard},
    {{.name = "sinterstore",
      .arity = -3,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .keys2 = {2, -1, 1, kKeyRO | kKeyAccess}},
     sinterstore},
    {{.name = "sunion",
      .arity = -2,
      .flags = kReadonly,
      .keys = {1, -1, 1, kKeyRO | kKeyAccess},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .tips = "nondeterministic_output_order"},
     sunion},
    {{.name = "sunionstore",
      .arity = -3,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyOW | kKeyUpdate},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .keys2 = {2, -1, 1, kKeyRO | kKeyAccess}},
     sunionstore},
};

constexpr std::string_view kSetAlgebraReference = R"(
sdiff key...
  Lists the members of the first set that no other has
  O(N), N the members of all sets
sdiffstore destination key...
  Stores the members of the first set that no other has
  O(N), N the members of all sets
sinter key...
  Lists the members that all sets have
  O(N*M), N the members of the smallest set, M the sets
sintercard numkeys key... [LIMIT limit]
  Counts the members that all sets have, up to a limit
  O(N*M), N the members of the smallest set, M the sets
sinterstore destination key...
  Stores the members that all sets have
  O(N*M), N the members of the smallest set, M the sets
sunion key...
  Lists the members that any of the sets has
  O(N), N the members of all sets
sunionstore destination key...
  Stores the members that any of the sets has
  O(N), N the members of all sets
)";

}  // namespace

void add_set_algebra_commands(CommandTable& table) { table.add(kSetAlgebraRows, kSetAlgebraReference); }

}  // namespace holdfast::node
