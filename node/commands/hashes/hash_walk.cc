// Commands that read many fields of a hash: HKEYS, HVALS, HGETALL, HRANDFIELD, HSCAN.
#include <string>
#include <unordered_set>
#include <vector>

#include "common/base/random.h"
#include "common/base/text.h"
#include "node/commands/hashes/hash_edit.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/random_picks.h"
#include "node/commands/support/scan_options.h"

namespace holdfast::node {
namespace {

void hkeys(Call& call) {
  const auto found = read_object<HashObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return call.reply.array(0);
  const int64_t before = call.keys.hidden_before_ms();
  call.reply.array(found.object->visible(before));
  found.object->for_each([&](std::string_view field, std::string_view, int64_t) { call.reply.bulk(field); }, before);
}

void hvals(Call& call) {
  const auto found = read_object<HashObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return call.reply.array(0);
  const int64_t before = call.keys.hidden_before_ms();
  call.reply.array(found.object->visible(before));
  found.object->for_each([&](std::string_view, std::string_view value, int64_t) { call.reply.bulk(value); }, before);
}

void hgetall(Call& call) {
  const auto found = read_object<HashObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return call.reply.map(0);
  const int64_t before = call.keys.hidden_before_ms();
  call.reply.map(found.object->visible(before));
  found.object->for_each(
      [&](std::string_view field, std::string_view value, int64_t) {
        call.reply.bulk(field);
        call.reply.bulk(value);
      },
      before);
}

class RandomFields {
 public:
  RandomFields(Call& call, const HashObject* hash, bool with_values)
      : call_(call), hash_(hash), with_values_(with_values), before_(call.keys.hidden_before_ms()) {}

  // Replies `count` random fields, which may repeat.
  void repeated(uint64_t count) {
    begin(count);
    HashObject::Scratch field, value;
    for (; count > 0 && !call_.session.reply_too_long(); --count) {
      const auto [name, text] = hash_->random(call_.node.random(), field, value, before_);
      one(name, text);
    }
  }

  // Replies `count` different random fields, or all if there are fewer.
  void distinct(size_t count) {
    const size_t size = hash_->visible(before_);
    if (count < size && !call_.reply.claim(pick_bytes(size, count))) return;
    if (count >= size) {
      begin(size);
      hash_->for_each([&](std::string_view field, std::string_view value, int64_t) { one(field, value); }, before_);
    } else if (const FlatTable* flat = hash_->flat()) {
      pick(*flat, size, count);
    } else if (hash_->table() != nullptr && count * 3 < size) {
      draw(count);
    } else {
      choose(size, count);
    }
  }

 private:
  void begin(size_t count) { call_.reply.array(with_values_ && call_.reply.protocol() == 2 ? count * 2 : count); }
  void one(std::string_view field, std::string_view value) {
    if (with_values_ && call_.reply.protocol() > 2) call_.reply.array(2);
    call_.reply.bulk(field);
    if (with_values_) call_.reply.bulk(value);
  }
  // For a flat table, whose last `size` fields are the visible ones.
  void pick(const FlatTable& flat, size_t size, size_t count) {
    begin(count);
    for (const size_t number : distinct_numbers(call_.node.random(), size, count)) {
      const size_t index = flat.size() - size + number;
      one(flat.name(index), flat.value(index));
    }
  }
  // For few out of many: draws until enough differ.
  void draw(size_t count) {
    begin(count);
    std::unordered_set<std::string_view> known;
    HashObject::Scratch field, value;
    while (known.size() < count) {
      const auto [name, text] = hash_->random(call_.node.random(), field, value, before_);
      if (known.insert(name).second) one(name, text);
    }
  }
  // For the other cases: draws positions, then walks the hash once.
  void choose(size_t size, size_t count) {
    std::vector<bool> chosen(size);
    for (const size_t number : distinct_numbers(call_.node.random(), size, count)) chosen[number] = true;
    begin(count);
    size_t number = 0;
    hash_->for_each(
        [&](std::string_view field, std::string_view value, int64_t) {
          if (chosen[number++]) one(field, value);
        },
        before_);
  }

  Call& call_;
  const HashObject* hash_;
  bool with_values_;
  int64_t before_;
};

void hrandfield(Call& call) {
  int64_t count = 0;
  if (call.argc() > 2) {
    const auto given = read_negatable(call, call.args[2]);
    if (!given) return;
    count = *given;
    if (call.argc() > 4 || (call.argc() == 4 && !iequals(call.args[3], "WITHVALUES"))) {
      return call.reply.error(kSyntaxError);
    }
    if (call.argc() == 4 && (count < -INT64_MAX / 2 || count > INT64_MAX / 2)) {
      return call.reply.error("ERR value is out of range");
    }
  }
  const auto found = read_object<HashObject>(call, call.args[1]);
  if (found.wrong) return;
  const bool none = found.object == nullptr || found.object->visible(call.keys.hidden_before_ms()) == 0;
  if (call.argc() == 2) {
    if (none) return call.reply.null();
    HashObject::Scratch field, value;
    return call.reply.bulk(found.object->random(call.node.random(), field, value, call.keys.hidden_before_ms()).first);
  }
  if (none || count == 0) return call.reply.array(0);
  RandomFields fields(call, found.object, call.argc() == 4);
  count < 0 ? fields.repeated(static_cast<uint64_t>(-count)) : fields.distinct(static_cast<size_t>(count));
}

void hscan(Call& call) {
  ScanOptions options;
  if (!parse_scan_cursor(call, call.args[2], options)) return;
  const auto found = read_object<HashObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return reply_empty_scan(call);
  if (!parse_scan_options(call, 3, ScanOf::hash, options)) return;
  reply_scan(call, options, true, [&](uint64_t cursor, const VisitElement& visit) {
    return found.object->scan(cursor, visit, call.keys.hidden_before_ms());
  });
}

using namespace command;  // flags

constexpr CommandRow kHashWalkRows[] = {
    {{.name = "hgetall",
      .arity = 2,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kHash,
      .group = "hash",
      .since = "2.0.0",
      .tips = "nondeterministic_output_order"},
     hgetall},
    {{.name = "hkeys",
      .arity = 2,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kHash,
      .group = "hash",
      .since = "2.0.0",
      .tips = "nondeterministic_output_order"},
     hkeys},
    {{.name = "hrandfield",
      .arity = -2,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kHash,
      .group = "hash",
      .since = "6.2.0",
      .tips = "nondeterministic_output"},
     hrandfield},
    {{.name = "hscan",
      .arity = -3,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kHash,
      .group = "hash",
      .since = "2.8.0",
      .tips = "nondeterministic_output"},
     hscan},
    {{.name = "hvals",
      .arity = 2,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kHash,
      .group = "hash",
      .since = "2.0.0",
      .tips = "nondeterministic_output_order"},
     hvals},
};

constexpr std::string_view kHashWalkReference = R"(
hgetall key
  Reads all fields and their values
  O(N), N the fields of the hash
hkeys key
  Lists the fields
  O(N), N the fields of the hash
hrandfield key [options=(count [WITHVALUES])]
  Picks fields at random
  O(N), N the fields returned
hscan key cursor [MATCH pattern] [COUNT count] [NOVALUES@7.4.0]
  Walks the fields and values in steps
  O(1) a call, O(N) for all N fields
hvals key
  Lists the values
  O(N), N the fields of the hash
)";

}  // namespace

void add_hash_walk_commands(CommandTable& table) { table.add(kHashWalkRows, kHashWalkReference); }

}  // namespace holdfast::node
