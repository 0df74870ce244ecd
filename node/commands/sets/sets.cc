// Commands on the members of one set: SADD, SREM, SISMEMBER, SMISMEMBER, SCARD, SMEMBERS, SMOVE, SSCAN.
#include "node/collections/set_object.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/objects.h"
#include "node/commands/support/scan_options.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

void sadd(Call& call) {
  const std::string_view key = call.args[1];
  const EncodingLimits& limits = call.node.config().encodings;
  if (call.cells != nullptr) call.cells->put(key, CellType::set, call.args.subspan(2), 1);
  const auto edited = edit_object<SetObject>(call, key, IfAbsent::create, [&](SetObject& set) {
    size_t added = 0;
    ListpackSearch search(call.argc() - 2);
    for (const std::string_view member : call.args.subspan(2)) added += set.add(member, limits, &search);
    return added;
  });
  if (!edited) return;
  notify_edit(call, edited, kNotifySet, "sadd", key);
  call.reply.integer(static_cast<int64_t>(edited.changes));
}

void srem(Call& call) {
  const std::string_view key = call.args[1];
  if (call.cells != nullptr) call.cells->remove(key, CellType::set, call.args.subspan(2));
  const auto edited = edit_object<SetObject>(call, key, IfAbsent::leave, [&](SetObject& set) {
    size_t removed = 0;
    for (const std::string_view member : call.args.subspan(2)) removed += set.remove(member);
    return removed;
  });
  if (!edited) return;
  notify_edit(call, edited, kNotifySet, "srem", key);
  call.reply.integer(static_cast<int64_t>(edited.changes));
}

void sismember(Call& call) {
  const auto found = read_object<SetObject>(call, call.args[1]);
  if (found.wrong) return;
  call.reply.integer(found.object != nullptr && found.object->contains(call.args[2]) ? 1 : 0);
}

void smismember(Call& call) {
  const auto found = read_object<SetObject>(call, call.args[1]);
  if (found.wrong) return;
  call.reply.array(call.argc() - 2);
  ListpackSearch search(call.argc() - 2);
  for (const std::string_view member : call.args.subspan(2)) {
    call.reply.integer(found.object != nullptr && found.object->contains(member, &search) ? 1 : 0);
  }
}

void scard(Call& call) {
  const auto found = read_object<SetObject>(call, call.args[1]);
  if (found.wrong) return;
  call.reply.integer(found.object == nullptr ? 0 : static_cast<int64_t>(found.object->size()));
}

void smembers(Call& call) {
  const auto found = read_object<SetObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return call.reply.set(0);
  call.reply.set(found.object->size());
  found.object->for_each([&](std::string_view member) { call.reply.bulk(member); });
}

void smove(Call& call) {
  const std::string_view source_key = call.args[1], target_key = call.args[2], member = call.args[3];
  const auto source = find_object<SetObject>(call, source_key);
  if (source.wrong) return;
  if (source.object == nullptr) return call.reply.integer(0);
  const bool there = source.object->contains(member);
  const auto target = find_object<SetObject>(call, target_key);
  if (target.wrong) return;
  if (source_key == target_key || !there) return call.reply.integer(there ? 1 : 0);
  if (call.cells != nullptr) call.cells->remove(source_key, {CellType::set, member});
  const auto removed = edit_object<SetObject>(call, source_key, IfAbsent::leave,
                                              [&](SetObject& set) -> size_t { return set.remove(member); });
  notify_edit(call, removed, kNotifySet, "srem", source_key);
  if (call.cells != nullptr) call.cells->put(target_key, {CellType::set, member});
  const auto added = edit_object<SetObject>(call, target_key, IfAbsent::create, [&](SetObject& set) -> size_t {
    return set.add(member, call.node.config().encodings);
  });
  notify_edit(call, added, kNotifySet, "sadd", target_key);
  call.reply.integer(1);
}

void sscan(Call& call) {
  ScanOptions options;
  if (!parse_scan_cursor(call, call.args[2], options)) return;
  const auto found = read_object<SetObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return reply_empty_scan(call);
  if (!parse_scan_options(call, 3, ScanOf::set, options)) return;
  reply_scan(call, options, false, [&](uint64_t cursor, const VisitElement& visit) {
    return found.object->scan(cursor, [&](std::string_view member) { visit(member, {}); });
  });
}

using namespace command;  // flags

constexpr CommandRow kSetRows[] = {
    {{.name = "sadd",
      .arity = -3,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyInsert},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .element = 2},
     sadd},
    {{.name = "scard",
      .arity = 2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0"},
     scard},
    {{.name = "sismember",
      .arity = 3,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .element = 2},
     sismember},
    {{.name = "smembers",
      .arity = 2,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .tips = "nondeterministic_output_order"},
     smembers},
    {{.name = "smismember",
      .arity = -3,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kSet,
      .group = "set",
      .since = "6.2.0",
      .element = 2},
     smismember},
    {{.name = "smove",
      .arity = 4,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .keys2 = {2, 2, 1, kKeyRW | kKeyInsert}},
     smove},
    {{.name = "srem",
      .arity = -3,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyDelete},
      .categories = kSet,
      .group = "set",
      .since = "1.0.0",
      .element = 2},
     srem},
    {{.name = "sscan",
      .arity = -3,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kSet,
      .group = "set",
      .since = "2.8.0",
      .tips = "nondeterministic_output"},
     sscan},
};

constexpr std::string_view kSetReference = R"(
sadd key member...
  Adds members and counts those that are new
  O(N), N the members given
scard key
  Counts the members
sismember key member
  Returns whether a set has a member
smembers key
  Lists the members
  O(N), N the members of the set
smismember key member...
  Returns whether each value is a member of a set
  O(N), N the values given
smove source destination member
  Moves a member to another set
srem key member...
  Removes members
  O(N), N the members given
sscan key cursor [MATCH pattern] [COUNT count]
  Walks the members in steps
  O(1) a call, O(N) for all N members
)";

}  // namespace

void add_set_commands(CommandTable& table) { table.add(kSetRows, kSetReference); }

}  // namespace holdfast::node
