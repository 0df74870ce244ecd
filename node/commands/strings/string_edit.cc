// Commands on parts of strings and on numbers: APPEND, GETRANGE, SETRANGE, INCR and its relatives, LCS.
#include <algorithm>
#include <cmath>
#include <limits>

#include "common/base/text.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/working_memory.h"
#include "node/engine/node.h"
#include "node/types/string_lcs.h"

namespace holdfast::node {
namespace {

// Returns false, after replying an error, if a string of this size would exceed proto-max-bulk-len.
bool size_allowed(Call& call, uint64_t offset, uint64_t more) {
  const auto most = static_cast<uint64_t>(call.node.config().max_bulk_bytes);
  if (offset <= most && more <= most - offset) return true;
  call.reply.error("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  return false;
}

size_t length_of(const Entry& entry) { return entry.value().length(); }

void append(Call& call) {
  const std::string_view key = call.args[1];
  const std::string_view more = call.args[2];
  const Entry* entry = call.keys.find(call.db(), key);
  if (!string_or_none(call, entry)) return;
  if (entry == nullptr) {
    if (!record_string_edit(call, key, more.size())) return;
    call.keys.set(call.db(), key, Value::borrowed_string(more));
    call.notify(kNotifyString, "append", key);
    return call.reply.integer(static_cast<int64_t>(more.size()));
  }
  size_t length = length_of(*entry);
  if (!size_allowed(call, length, more.size())) return;
  if (more.empty()) {  // no change, though Redis shows one to those who look: an event, and another encoding
    call.keys.make_raw(call.db(), *entry);
  } else {
    if (!record_string_edit(call, key, length + more.size())) return;
    length = call.keys.change_bytes(call.db(), *entry, [&](MutableText& bytes) { bytes += more; }, length, 0);
  }
  call.notify(kNotifyString, "append", key);
  call.reply.integer(static_cast<int64_t>(length));
}

void strlen(Call& call) {
  const Entry* entry = call.keys.read(call.db(), call.args[1]);
  if (!string_or_none(call, entry)) return;
  call.reply.integer(entry == nullptr ? 0 : static_cast<int64_t>(length_of(*entry)));
}

void getrange(Call& call) {
  const auto first = read_integer(call, call.args[2]);
  if (!first) return;
  const auto last = read_integer(call, call.args[3]);
  if (!last) return;
  const Entry* entry = call.keys.read(call.db(), call.args[1]);
  if (!string_or_none(call, entry)) return;
  if (entry == nullptr) return call.reply.bulk("");
  Value::Scratch scratch;
  const std::string_view bytes = entry->value().bytes(scratch);
  const auto length = static_cast<int64_t>(bytes.size());
  if (*first < 0 && *last < 0 && *first > *last) return call.reply.bulk("");
  const int64_t from = std::max<int64_t>(*first < 0 ? length + *first : *first, 0);
  const int64_t to = std::min(std::max<int64_t>(*last < 0 ? length + *last : *last, 0), length - 1);
  if (from > to || length == 0) return call.reply.bulk("");
  call.reply.bulk(bytes.substr(static_cast<size_t>(from), static_cast<size_t>(to - from + 1)));
}

void setrange(Call& call) {
  const std::string_view key = call.args[1];
  const std::string_view patch = call.args[3];
  const auto offset = read_integer(call, call.args[2]);
  if (!offset) return;
  if (*offset < 0) return call.reply.error("ERR offset is out of range");
  const Entry* entry = call.keys.find(call.db(), key);
  if (!string_or_none(call, entry)) return;
  if (patch.empty()) return call.reply.integer(entry == nullptr ? 0 : static_cast<int64_t>(length_of(*entry)));
  if (!size_allowed(call, static_cast<uint64_t>(*offset), patch.size()) || !claim_change(call, entry)) return;
  const size_t end = static_cast<size_t>(*offset) + patch.size();
  if (!record_string_edit(call, key, entry == nullptr ? end : std::max(end, length_of(*entry)))) return;
  const auto write = [&](MutableText& bytes) {
    if (bytes.size() <= static_cast<size_t>(*offset)) {
      bytes.grow(static_cast<size_t>(*offset));
      bytes += patch;
    } else {
      bytes.grow(end);
      patch.copy(bytes.data() + *offset, patch.size());
    }
  };
  if (entry == nullptr) {
    MutableText fresh;
    write(fresh);
    call.keys.set(call.db(), key, Value::changed_string(std::move(fresh)));
    call.notify(kNotifyString, "setrange", key);
    return call.reply.integer(static_cast<int64_t>(end));
  }
  const size_t length = call.keys.change_bytes(call.db(), *entry, write, static_cast<size_t>(*offset), patch.size());
  call.notify(kNotifyString, "setrange", key);
  call.reply.integer(static_cast<int64_t>(length));
}

void add(Call& call, int64_t increment) {
  const std::string_view key = call.args[1];
  const Entry* entry = call.keys.find(call.db(), key);
  if (!string_or_none(call, entry)) return;
  int64_t number = 0;
  if (entry != nullptr) {
    if (entry->value().is_integer()) {
      number = entry->value().integer_value();
    } else {
      Value::Scratch scratch;
      const auto parsed = read_integer(call, entry->value().bytes(scratch));
      if (!parsed) return;
      number = *parsed;
    }
  }
  if (__builtin_add_overflow(number, increment, &number)) {
    return call.reply.error("ERR increment or decrement would overflow");
  }
  if (call.cells != nullptr) call.cells->add_integer(key, sites::kStringCell, increment, number);
  if (entry == nullptr) {
    call.keys.set(call.db(), key, Value::integer(number));
  } else {
    call.keys.replace(call.db(), *entry, Value::integer(number));
  }
  call.notify(kNotifyString, "incrby", key);
  call.reply.integer(number);
}

void incr(Call& call) { add(call, 1); }

void decr(Call& call) { add(call, -1); }

void incrby(Call& call) {
  if (const auto by = read_integer(call, call.args[2])) add(call, *by);
}

void decrby(Call& call) {
  const auto by = read_integer(call, call.args[2]);
  if (!by) return;
  if (*by == std::numeric_limits<int64_t>::min()) return call.reply.error("ERR decrement would overflow");
  add(call, -*by);
}

void incrbyfloat(Call& call) {
  const std::string_view key = call.args[1];
  const Entry* entry = call.keys.find(call.db(), key);
  if (!string_or_none(call, entry)) return;
  long double number = 0;
  if (entry != nullptr) {
    Value::Scratch scratch;
    const auto parsed = parse_long_double(entry->value().bytes(scratch));
    if (!parsed) return call.reply.error(kNotFloat);
    number = *parsed;
  }
  const auto increment = parse_long_double(call.args[2]);
  if (!increment) return call.reply.error(kNotFloat);
  number += *increment;
  if (std::isnan(number) || std::isinf(number)) {
    return call.reply.error("ERR increment would produce NaN or Infinity");
  }
  std::string text = format_long_double(number);
  if (call.cells != nullptr) text = call.cells->add_real(key, sites::kStringCell, *increment, number).value_or(text);
  if (entry == nullptr) {
    call.keys.set(call.db(), key, Value::raw_string(text));
  } else {
    call.keys.replace(call.db(), *entry, Value::raw_string(text));
  }
  call.notify(kNotifyString, "incrbyfloat", key);
  call.reply.bulk(text);
  // Propagates the result, since floating point may differ on a replica's machine.
  call.rewrite({"SET", key, text, "KEEPTTL"});
}

struct LcsOptions {
  bool length = false, positions = false, with_lengths = false;
  int64_t shortest = 0;
};

// Returns false after replying an error.
bool parse_lcs(Call& call, LcsOptions& options) {
  for (size_t i = 3; i < call.argc(); ++i) {
    const std::string_view word = call.args[i];
    if (iequals(word, "IDX")) {
      options.positions = true;
    } else if (iequals(word, "LEN")) {
      options.length = true;
    } else if (iequals(word, "WITHMATCHLEN")) {
      options.with_lengths = true;
    } else if (iequals(word, "MINMATCHLEN") && i + 1 < call.argc()) {
      const auto shortest = read_integer(call, call.args[++i]);
      if (!shortest) return false;
      options.shortest = std::max<int64_t>(*shortest, 0);
    } else {
      call.reply.error(kSyntaxError);
      return false;
    }
  }
  if (!options.positions || !options.length) return true;
  call.reply.error("ERR If you want both the length and indexes, please just use IDX.");
  return false;
}

void reply_matches(Call& call, const LcsResult& result, const LcsOptions& options) {
  call.reply.map(2);
  call.reply.bulk("matches");
  const size_t mark = call.reply.begin_deferred();
  size_t count = 0;
  for (const LcsMatch& match : result.matches) {
    if (match.length() < options.shortest) continue;
    ++count;
    call.reply.array(options.with_lengths ? 3 : 2);
    call.reply.array(2);
    call.reply.integer(match.a_first);
    call.reply.integer(match.a_last);
    call.reply.array(2);
    call.reply.integer(match.b_first);
    call.reply.integer(match.b_last);
    if (options.with_lengths) call.reply.integer(match.length());
  }
  call.reply.end_deferred_array(mark, count);
  call.reply.bulk("len");
  call.reply.integer(result.length);
}

void lcs(Call& call) {
  const Entry* a = call.keys.read(call.db(), call.args[1]);
  const Entry* b = call.keys.read(call.db(), call.args[2]);
  for (const Entry* entry : {a, b}) {
    if (entry != nullptr && entry->value().type() != ValueType::string) {
      return call.reply.error("ERR The specified keys must contain string values");
    }
  }
  LcsOptions options;
  if (!parse_lcs(call, options)) return;
  Value::Scratch scratch_a, scratch_b;
  const std::string_view text_a = a == nullptr ? std::string_view() : a->value().bytes(scratch_a);
  const std::string_view text_b = b == nullptr ? std::string_view() : b->value().bytes(scratch_b);
  const auto table_bytes = static_cast<unsigned __int128>(text_a.size() + 1) * (text_b.size() + 1) * 4;
  if (text_a.size() >= UINT32_MAX - 1 || text_b.size() >= UINT32_MAX - 1) {
    return call.reply.error("ERR String too long for LCS");
  }
  if (table_bytes > static_cast<uint64_t>(call.node.config().max_bulk_bytes)) {
    return call.reply.error("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
  }
  if (options.length) return call.reply.integer(common_subsequence_length(text_a, text_b));
  if (!call.reply.claim(static_cast<size_t>(table_bytes))) return;
  LcsResult result;
  if (!longest_common_subsequence(text_a, text_b, result)) {
    return call.reply.error("ERR Insufficient memory, failed allocating transient memory for LCS");
  }
  if (options.positions) return reply_matches(call, result, options);
  call.reply.bulk(result.text);
}

using namespace command;  // flags

constexpr CommandRow kStringEditRows[] = {
    {{.name = "append",
      .arity = 3,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyInsert},
      .categories = kString,
      .group = "string",
      .since = "2.0.0"},
     append},
    {{.name = "decr",
      .arity = 2,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate},
      .categories = kString,
      .group = "string",
      .since = "1.0.0"},
     decr},
    {{.name = "decrby",
      .arity = 3,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate},
      .categories = kString,
      .group = "string",
      .since = "1.0.0"},
     decrby},
    {{.name = "getrange",
      .arity = 4,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kString,
      .group = "string",
      .since = "2.4.0"},
     getrange},
    {{.name = "incr",
      .arity = 2,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate},
      .categories = kString,
      .group = "string",
      .since = "1.0.0"},
     incr},
    {{.name = "incrby",
      .arity = 3,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate},
      .categories = kString,
      .group = "string",
      .since = "1.0.0"},
     incrby},
    {{.name = "incrbyfloat",
      .arity = 3,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate},
      .categories = kString,
      .group = "string",
      .since = "2.6.0"},
     incrbyfloat},
    {{.name = "lcs",
      .arity = -3,
      .flags = kReadonly,
      .keys = {1, 2, 1, kKeyRO | kKeyAccess},
      .categories = kString,
      .group = "string",
      .since = "7.0.0"},
     lcs},
    {{.name = "setrange",
      .arity = 4,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kString,
      .group = "string",
      .since = "2.2.0"},
     setrange},
    {{.name = "strlen",
      .arity = 2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO},
      .categories = kString,
      .group = "string",
      .since = "2.2.0"},
     strlen},
    {{.name = "substr",
      .arity = 4,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kString,
      .group = "string",
      .since = "1.0.0"},
     getrange},
};

constexpr std::string_view kStringEditReference = R"(
append key value
  Adds bytes at the end of a string, which starts empty if the key is missing
  O(N), N the bytes added
decr key
  Takes 1 from a number
decrby key decrement
  Takes an integer from a number
getrange key start end
  Reads the bytes from one position to another
  O(N), N the bytes read
incr key
  Adds 1 to a number, which starts at 0 if the key is missing
incrby key increment
  Adds an integer to a number
incrbyfloat key increment:double
  Adds a decimal number to a number
lcs key1 key2 [LEN] [IDX] [MINMATCHLEN len] [WITHMATCHLEN]
  Finds the longest run of characters, gaps allowed, that two strings share
  O(N*M), N and M their lengths
setrange key offset value
  Overwrites part of a string, which grows as needed
  O(N), N the bytes written and those it grows by
strlen key
  Counts the bytes of a string
substr key start end
  Older name of GETRANGE
  O(N), N the bytes read
  since 2.0.0 rather GETRANGE
)";

}  // namespace

void add_string_edit_commands(CommandTable& table) { table.add(kStringEditRows, kStringEditReference); }

}  // namespace holdfast::node
