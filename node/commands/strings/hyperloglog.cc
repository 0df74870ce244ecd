// HyperLogLog: PFADD, PFCOUNT, PFMERGE, PFDEBUG, PFSELFTEST. A sketch is a string (node/types/hyperloglog.h).
#include "node/types/hyperloglog.h"

#include <vector>

#include "node/commands/support/arguments.h"
#include "node/engine/node.h"
#include "node/engine/read_only_links.h"

namespace holdfast::node {
namespace {

namespace hll = hyperloglog;

constexpr std::string_view kNoSketch = "WRONGTYPE Key is not a valid HyperLogLog string value.";
constexpr std::string_view kCorrupt = "INVALIDOBJ Corrupted HLL object detected";

// Returns true if `entry` is null or a sketch; otherwise replies an error.
bool sketch_or_none(Call& call, const Entry* entry) {
  if (!string_or_none(call, entry)) return false;
  Value::Scratch scratch;
  if (entry == nullptr || hll::is_valid(entry->bytes(scratch))) return true;
  call.reply.error(kNoSketch);
  return false;
}

// Returns the sketch's bytes. They lie in the entry or in `scratch`, by default until the end of the expression.
std::string_view sketch_of(const Entry& entry, Value::Scratch&& scratch = {}) { return entry.bytes(scratch); }

void store_new(Call& call, std::string_view key, std::string sketch) {
  call.keys.set(call.db(), key, Value::changed_string(MutableText(sketch)));
}

void store_changed(Call& call, const Entry& entry, std::string_view sketch) {
  call.keys.change_bytes(call.db(), entry, [&](MutableText& bytes) {
    if (sketch.size() == bytes.size()) {
      std::ranges::copy(sketch, bytes.data());
    } else {
      bytes = MutableText(sketch);
    }
  });
}

// Adds the elements. Returns how many raised a register, or nothing if the sketch is corrupt.
std::optional<int64_t> add_all(std::string& sketch, std::span<const std::string_view> elements, uint64_t sparse_bytes) {
  int64_t raised = 0;
  for (const std::string_view element : elements) {
    switch (hll::raise(sketch, hll::rank_of(element), sparse_bytes)) {
      case hll::Raised::corrupt:
        return std::nullopt;
      case hll::Raised::yes:
        ++raised;
        break;
      case hll::Raised::no:
        break;
    }
  }
  return raised;
}

// Adds the elements to an existing key's sketch. Returns how many raised a register, or nothing if it is corrupt.
std::optional<int64_t> add_to(Call& call, const Entry& entry, std::span<const std::string_view> elements) {
  Value::Scratch scratch;
  const std::string_view before = entry.bytes(scratch);
  if (hll::is_sparse(before)) {
    std::string sketch(before);
    const auto raised = add_all(sketch, elements, call.node.config().encodings.hll_sparse_bytes);
    if (raised.value_or(0) > 0) store_changed(call, entry, sketch);
    return raised;
  }
  const auto changes = [&](std::string_view element) {
    return hll::would_raise(before, hll::rank_of(element)) == hll::Raised::yes;
  };
  if (std::ranges::none_of(elements, changes)) return 0;
  int64_t raised = 0;
  call.keys.change_bytes(call.db(), entry, [&](MutableText& bytes) {
    for (const std::string_view element : elements) {
      if (hll::raise_dense(bytes.data(), hll::rank_of(element)) == hll::Raised::yes) ++raised;
    }
  });
  return raised;
}

void count_union(Call& call) {
  hll::Registers registers{};
  for (const std::string_view key : call.args.subspan(1)) {
    const Entry* entry = call.keys.read(call.db(), key);
    if (!sketch_or_none(call, entry)) return;
    if (entry != nullptr && !hll::merge_into(registers, sketch_of(*entry))) return call.reply.error(kCorrupt);
  }
  call.reply.integer(static_cast<int64_t>(hll::count(registers)));
}

void pfadd(Call& call) {
  const std::string_view key = call.args[1];
  const auto elements = call.args.subspan(2);
  const Entry* entry = call.keys.find(call.db(), key);
  if (!sketch_or_none(call, entry)) return;
  if (entry == nullptr) {
    std::string sketch = hll::empty_sketch();
    const int64_t raised = *add_all(sketch, elements, call.node.config().encodings.hll_sparse_bytes);
    hll::mark_stale(sketch.data());
    store_new(call, key, std::move(sketch));
    call.keys.add_dirty(raised);
  } else {
    const auto raised = add_to(call, *entry, elements);
    if (!raised) return call.reply.error(kCorrupt);
    if (*raised == 0) return call.reply.integer(0);
    call.keys.add_dirty(*raised - 1);
  }
  call.notify(kNotifyString, "pfadd", key);
  call.reply.integer(1);
}

void pfcount(Call& call) {
  if (call.argc() > 2) return count_union(call);
  const Entry* entry = call.keys.read(call.db(), call.args[1]);
  if (!sketch_or_none(call, entry)) return;
  if (entry == nullptr) return call.reply.integer(0);
  Value::Scratch scratch;
  const std::string_view sketch = entry->bytes(scratch);
  if (const auto cached = hll::cached_count(sketch)) return call.reply.integer(static_cast<int64_t>(*cached));
  const auto count = hll::count(sketch);
  if (!count) return call.reply.error(kCorrupt);
  // The sketch caches its count, and this change is propagated although the command only reads. A replica leaves it to
  // its primary, so that both hold the same bytes. At a site, the change could overwrite another site's write.
  const bool may_cache = !call.node.is_replica() && !has_read_only_link(call.session) && !call.node.site().has_state;
  if (call.origin != Origin::client || may_cache) {
    call.keys.change_bytes(call.db(), *entry, [&](MutableText& bytes) { hll::cache_count(bytes.data(), *count); });
  }
  call.reply.integer(static_cast<int64_t>(*count));
}

void pfmerge(Call& call) {
  const std::string_view target = call.args[1];
  hll::Registers registers{};
  bool dense = false;
  for (const std::string_view key : call.args.subspan(1)) {
    const Entry* entry = call.keys.read(call.db(), key);
    if (!sketch_or_none(call, entry)) return;
    if (entry == nullptr) continue;
    dense |= !hll::is_sparse(sketch_of(*entry));
    if (!hll::merge_into(registers, sketch_of(*entry))) return call.reply.error(kCorrupt);
  }
  const uint64_t sparse_bytes = call.node.config().encodings.hll_sparse_bytes;
  const Entry* entry = call.keys.find(call.db(), target);
  std::string sketch = entry == nullptr ? hll::empty_sketch() : std::string(sketch_of(*entry));
  if (dense) hll::make_dense(sketch);
  hll::raise_all(sketch, registers, sparse_bytes);  // cannot fail: a corrupt sketch has been refused above
  hll::mark_stale(sketch.data());
  entry == nullptr ? store_new(call, target, std::move(sketch)) : store_changed(call, *entry, sketch);
  call.notify(kNotifyString, "pfadd", target);
  call.reply.ok();
}

void pfdebug(Call& call) {
  const std::string_view what = call.args[1];
  const Entry* entry = call.keys.find(call.db(), call.args[2]);
  if (entry == nullptr) return call.reply.error("ERR The specified key does not exist");
  if (!sketch_or_none(call, entry)) return;
  const bool sparse = hll::is_sparse(sketch_of(*entry));
  const bool registers = iequals(what, "GETREG");
  if (registers || iequals(what, "TODENSE")) {
    hll::Registers values{};
    if (!hll::merge_into(values, sketch_of(*entry))) return call.reply.error(kCorrupt);
    if (sparse) {
      std::string sketch(sketch_of(*entry));
      hll::make_dense(sketch);
      store_changed(call, *entry, sketch);
    }
    if (!registers) return call.reply.integer(sparse ? 1 : 0);
    call.reply.array(values.size());
    for (const uint8_t value : values) call.reply.integer(value);
  } else if (iequals(what, "DECODE")) {
    if (!sparse) return call.reply.error("ERR HLL encoding is not sparse");
    const auto text = hll::describe_runs(sketch_of(*entry));
    text ? call.reply.bulk(*text) : call.reply.error(kCorrupt);
  } else if (iequals(what, "ENCODING")) {
    call.reply.simple(sparse ? "sparse" : "dense");
  } else {
    call.reply.error(fmt::format("ERR Unknown PFDEBUG subcommand '{}'", what));
  }
}

void pfselftest(Call& call) {
  const auto wrong = hll::self_test();
  wrong ? call.reply.error(*wrong) : call.reply.ok();
}

using namespace command;  // flags

constexpr CommandRow kHyperloglogRows[] = {
    {{.name = "pfadd",
      .arity = -2,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyInsert},
      .categories = kHyperLogLog,
      .group = "hyperloglog",
      .since = "2.8.9"},
     pfadd},
    {{.name = "pfcount",
      .arity = -2,
      .flags = kReadonly | kMayReplicate,
      .keys = {1, -1, 1, kKeyRW | kKeyAccess},
      .categories = kHyperLogLog,
      .group = "hyperloglog",
      .since = "2.8.9",
      .key_notes = "May keep the count in the sketch, which is a write"},
     pfcount},
    {{.name = "pfdebug",
      .arity = 3,
      .flags = kWrite | kDenyOom | kAdmin,
      .keys = {2, 2, 1, kKeyRW | kKeyAccess},
      .categories = kHyperLogLog,
      .group = "hyperloglog",
      .since = "2.8.9"},
     pfdebug},
    {{.name = "pfmerge",
      .arity = -2,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyInsert},
      .categories = kHyperLogLog,
      .group = "hyperloglog",
      .since = "2.8.9",
      .keys2 = {2, -1, 1, kKeyRO | kKeyAccess}},
     pfmerge},
    {{.name = "pfselftest",
      .arity = 1,
      .flags = kAdmin | kRepeatable,
      .categories = kHyperLogLog,
      .group = "hyperloglog",
      .since = "2.8.9"},
     pfselftest},
};

constexpr std::string_view kHyperloglogReference = R"(
pfadd key [element...]
  Adds elements to a sketch that estimates how many differ
  O(N), N the elements given
pfcount key...
  Estimates how many different elements one sketch, or several together, have seen
  O(N), N the sketches
pfdebug subcommand key
  Shows the inside of a sketch
  O(N), N the registers
pfmerge destkey sourcekey...
  Merges sketches into one
  O(N), N the sketches
pfselftest
  Tests the sketches' own code
)";

}  // namespace

void add_hyperloglog_commands(CommandTable& table) { table.add(kHyperloglogRows, kHyperloglogReference); }

}  // namespace holdfast::node
