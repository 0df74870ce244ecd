// Commands on strings as bit arrays: SETBIT, GETBIT, BITCOUNT, BITPOS, BITOP.
#include "node/types/string_bits.h"

#include <vector>

#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/working_memory.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

constexpr std::string_view kBadBitOffset = "ERR bit offset is not an integer or out of range";

std::optional<uint64_t> read_bit_offset(Call& call, std::string_view text) {
  const auto offset = parse_int64(text);
  if (!offset || *offset < 0 || (*offset >> 3) >= call.node.config().max_bulk_bytes) {
    call.reply.error(kBadBitOffset);
    return std::nullopt;
  }
  return static_cast<uint64_t>(*offset);
}

// Reads BIT (true) or BYTE (false). Returns nothing after replying an error.
std::optional<bool> read_unit_is_bit(Call& call, std::string_view word) {
  if (iequals(word, "BIT")) return true;
  if (iequals(word, "BYTE")) return false;
  call.reply.error(kSyntaxError);
  return std::nullopt;
}

// Resolves negative positions, which count from the end, and clamps both. Returns false if the range is empty.
bool clamp_range(int64_t& first, int64_t& last, int64_t length) {
  if (first < 0) first += length;
  if (last < 0) last += length;
  first = std::max<int64_t>(first, 0);
  last = std::min(std::max<int64_t>(last, 0), length - 1);
  return first <= last;
}

void setbit(Call& call) {
  const auto offset = read_bit_offset(call, call.args[2]);
  if (!offset) return;
  const auto on = read_integer_in(call, call.args[3], 0, 1, "ERR bit is not an integer or out of range");
  if (!on) return;
  const Entry* entry = call.keys.find(call.db(), call.args[1]);
  if (!string_or_none(call, entry)) return;
  if (!claim_change(call, entry)) return;
  const auto write = [&](MutableText& text) {
    text.grow((*offset >> 3) + 1);
    set_bit({text.data(), text.size()}, *offset, *on == 1);
  };
  if (entry == nullptr) {
    MutableText fresh;
    write(fresh);
    call.keys.set(call.db(), call.args[1], Value::changed_string(std::move(fresh)));
    call.notify(kNotifyString, "setbit", call.args[1]);
    return call.reply.integer(0);
  }
  Value::Scratch scratch;
  const std::string_view bytes = entry->value().bytes(scratch);
  const bool old = bit_at(bytes, *offset);
  if (old != (*on == 1) || (*offset >> 3) >= bytes.size()) {
    call.keys.change_bytes(call.db(), *entry, write, *offset >> 3, 1);
    call.notify(kNotifyString, "setbit", call.args[1]);
  } else {
    call.keys.make_raw(call.db(), *entry);
  }
  call.reply.integer(old ? 1 : 0);
}

void getbit(Call& call) {
  const auto offset = read_bit_offset(call, call.args[2]);
  if (!offset) return;
  const Entry* entry = call.keys.read(call.db(), call.args[1]);
  if (!string_or_none(call, entry)) return;
  if (entry == nullptr) return call.reply.integer(0);
  Value::Scratch scratch;
  call.reply.integer(bit_at(entry->value().bytes(scratch), *offset) ? 1 : 0);
}

// What BITCOUNT and BITPOS look at, as given: bytes or bits, ends included, negative ones from the end.
struct GivenRange {
  int64_t first = 0;
  std::optional<int64_t> last;
  bool in_bits = false;

  bool reversed() const { return last && first < 0 && *last < 0 && first > *last; }
  // Returns the bits to look at, or nothing if there are none in a string of this length.
  std::optional<std::pair<uint64_t, uint64_t>> bits_of(size_t bytes) const {
    const int64_t length = static_cast<int64_t>(bytes) * (in_bits ? 8 : 1);
    int64_t from = first;
    int64_t to = last.value_or(length - 1);
    if (!clamp_range(from, to, length)) return std::nullopt;
    if (in_bits) return std::pair(static_cast<uint64_t>(from), static_cast<uint64_t>(to));
    return std::pair(static_cast<uint64_t>(from) * 8, static_cast<uint64_t>(to) * 8 + 7);
  }
};

// Since this version the arguments are checked before the key is looked at.
constexpr int kChecksRangesFirst = 0x070400;

bool checks_first(const Call& call) { return call.node.config().answers_as >= kChecksRangesFirst; }

// Reads [start [end [BYTE | BIT]]]; only Valkey allows a start without an end. Returns nothing after replying an error.
std::optional<GivenRange> read_count_range(Call& call) {
  GivenRange range;
  if (call.argc() == 2) return range;
  if (const auto start = call.argc() == 3 ? parse_int64(call.args[2]) : std::nullopt) {
    range.first = *start;
    return range;
  }
  if (call.argc() != 4 && call.argc() != 5) {
    call.reply.error(kSyntaxError);
    return std::nullopt;
  }
  const auto first = read_integer(call, call.args[2]);
  if (!first) return std::nullopt;
  range.first = *first;
  range.last = read_integer(call, call.args[3]);
  if (!range.last) return std::nullopt;
  if (call.argc() == 4 || (range.reversed() && !checks_first(call))) return range;
  const auto unit = read_unit_is_bit(call, call.args[4]);
  if (!unit) return std::nullopt;
  range.in_bits = *unit;
  return range;
}

// Reads [start [end [BYTE | BIT]]]. Returns nothing after replying an error.
std::optional<GivenRange> read_search_range(Call& call) {
  GivenRange range;
  if (call.argc() > 6) {
    call.reply.error(kSyntaxError);
    return std::nullopt;
  }
  if (call.argc() > 3) {
    const auto first = read_integer(call, call.args[3]);
    if (!first) return std::nullopt;
    range.first = *first;
  }
  if (call.argc() == 6) {
    const auto unit = read_unit_is_bit(call, call.args[5]);
    if (!unit) return std::nullopt;
    range.in_bits = *unit;
  }
  if (call.argc() > 4) {
    range.last = read_integer(call, call.args[4]);
    if (!range.last) return std::nullopt;
  }
  return range;
}

// Finds the string, and reads the range before or behind that. Returns no entry after replying: an error, or `without`
// if there is no such key.
struct RangeOfString {
  const Entry* entry = nullptr;
  GivenRange range;
};
RangeOfString find_range(Call& call, std::optional<GivenRange> (*read)(Call&), int64_t without) {
  std::optional<GivenRange> range;
  if (checks_first(call) && !(range = read(call))) return {};
  const Entry* entry = call.keys.read(call.db(), call.args[1]);
  if (!string_or_none(call, entry)) return {};
  if (entry == nullptr) {
    call.reply.integer(without);
    return {};
  }
  if (!range && !(range = read(call))) return {};
  return {entry, *range};
}

void bitcount(Call& call) {
  const auto [entry, range] = find_range(call, read_count_range, 0);
  if (entry == nullptr) return;
  Value::Scratch scratch;
  const std::string_view bytes = entry->value().bytes(scratch);
  if (call.argc() == 2) return call.reply.integer(static_cast<int64_t>(count_bits(bytes)));
  const auto bits = range.reversed() ? std::nullopt : range.bits_of(bytes.size());
  call.reply.integer(bits ? static_cast<int64_t>(count_bits(bytes, bits->first, bits->second)) : 0);
}

void bitpos(Call& call) {
  const auto wanted = read_integer(call, call.args[2]);
  if (!wanted) return;
  if (*wanted != 0 && *wanted != 1) return call.reply.error("ERR The bit argument must be 1 or 0.");
  const auto [entry, range] = find_range(call, read_search_range, *wanted == 1 ? -1 : 0);
  if (entry == nullptr) return;
  Value::Scratch scratch;
  const std::string_view bytes = entry->value().bytes(scratch);
  const auto bits = range.bits_of(bytes.size());
  if (!bits) return call.reply.integer(-1);
  const auto found = find_bit(bytes, *wanted == 1, bits->first, bits->second);
  if (found) return call.reply.integer(static_cast<int64_t>(*found));
  // Without a given end, the string counts as followed by zeros.
  call.reply.integer(*wanted == 0 && !range.last ? static_cast<int64_t>(bytes.size()) * 8 : -1);
}

std::optional<BitOperation> bit_operation(std::string_view name) {
  constexpr std::pair<std::string_view, BitOperation> kOperations[] = {
      {"AND", BitOperation::op_and},     {"OR", BitOperation::op_or},     {"XOR", BitOperation::op_xor},
      {"NOT", BitOperation::op_not},     {"DIFF", BitOperation::op_diff}, {"DIFF1", BitOperation::op_diff1},
      {"ANDOR", BitOperation::op_andor}, {"ONE", BitOperation::op_one},
  };
  for (const auto& [word, operation] : kOperations) {
    if (iequals(name, word)) return operation;
  }
  return std::nullopt;
}

void bitop(Call& call) {
  const std::string_view name = call.args[1];
  const auto operation = bit_operation(name);
  if (!operation) return call.reply.error(kSyntaxError);
  if (*operation == BitOperation::op_not && call.argc() != 4) {
    return call.reply.error("ERR BITOP NOT must be called with a single source key.");
  }
  if (*operation >= BitOperation::op_diff && *operation != BitOperation::op_one && call.argc() < 5) {
    return call.reply.error(fmt::format("ERR BITOP {} must be called with at least two source keys.", to_upper(name)));
  }
  const auto keys = call.args.subspan(3);
  for (const std::string_view key : keys) {
    if (!string_or_none(call, call.keys.read(call.db(), key))) return;
  }
  // The reads above have removed expired keys, so entries no longer move.
  std::vector<Value::Scratch> scratches(keys.size());  // for the texts of integers
  std::vector<std::string_view> sources(keys.size());
  size_t length = 0;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (const Entry* entry = call.keys.peek(call.db(), keys[i])) sources[i] = entry->bytes(scratches[i]);
    length = std::max(length, sources[i].size());
  }
  if (!call.reply.claim(length)) return;
  if (length > 0) {
    MutableText result;
    result.grow(length);
    combine_bits(*operation, sources, {result.data(), length});
    call.keys.set(call.db(), call.args[2], Value::changed_string(std::move(result)));
    call.notify(kNotifyString, "set", call.args[2]);
    if (*operation >= BitOperation::op_diff && call.node.effects().wanted()) {
      // Propagates what every version knows.
      Value::Scratch scratch;
      call.rewrite({"SET", call.args[2], call.keys.peek(call.db(), call.args[2])->bytes(scratch)});
    }
  } else if (call.keys.erase(call.db(), call.args[2], free_mode(call.node.config().lazyfree_server_del))) {
    call.notify(kNotifyGeneric, "del", call.args[2]);
    if (*operation >= BitOperation::op_diff) call.rewrite({"DEL", call.args[2]});
  }
  record_stored(call, call.args[2]);
  call.reply.integer(static_cast<int64_t>(length));
}

using namespace command;  // flags

constexpr CommandRow kBitRows[] = {
    {{.name = "bitcount",
      .arity = -2,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kBitmap,
      .group = "bitmap",
      .since = "2.6.0"},
     bitcount},
    {{.name = "bitop",
      .arity = -4,
      .flags = kWrite | kDenyOom,
      .keys = {2, 2, 1, kKeyOW | kKeyUpdate},
      .categories = kBitmap,
      .group = "bitmap",
      .since = "2.6.0",
      .keys2 = {3, -1, 1, kKeyRO | kKeyAccess}},
     bitop},
    {{.name = "bitpos",
      .arity = -3,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kBitmap,
      .group = "bitmap",
      .since = "2.8.7"},
     bitpos},
    {{.name = "getbit",
      .arity = 3,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kBitmap,
      .group = "bitmap",
      .since = "2.2.0"},
     getbit},
    {{.name = "setbit",
      .arity = 4,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate},
      .categories = kBitmap,
      .group = "bitmap",
      .since = "2.2.0"},
     setbit},
};

constexpr std::string_view kBitReference = R"(
bitcount key [index=(start end [index_unit=(BYTE | BIT)@7.0.0])]
  Counts the bits that are 1, in all of a string or in a range
  O(N), N the bytes looked at
bitop operation destkey key...
  Combines strings bit by bit and stores the result
  O(N), N the bytes of all strings
bitpos key bit [index=(start [end_index=(end [index_unit=(BYTE | BIT)@7.0.0])])]
  Finds the first bit that is 0 or 1
  O(N), N the bytes looked at
getbit key offset
  Reads one bit of a string
setbit key offset value:integer
  Writes one bit of a string and returns what it was
)";

}  // namespace

void add_bit_commands(CommandTable& table) { table.add(kBitRows, kBitReference); }

}  // namespace holdfast::node
