// BITFIELD and BITFIELD_RO: read and write integers of any width inside a string.
#include <vector>

#include "common/base/text.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/working_memory.h"
#include "node/engine/node.h"
#include "node/types/string_bits.h"

namespace holdfast::node {
namespace {

struct FieldOperation {
  enum class Kind : uint8_t { get, set, increment } kind;
  BitFieldType type;
  uint64_t offset;
  int64_t value;
  BitOverflow overflow;
};

std::optional<BitFieldType> read_type(Call& call, std::string_view text) {
  const bool is_signed = !text.empty() && text[0] == 'i';
  const bool is_unsigned = !text.empty() && text[0] == 'u';
  const auto bits = text.empty() ? std::nullopt : parse_int64(text.substr(1));
  if ((!is_signed && !is_unsigned) || !bits || *bits < 1 || *bits > (is_signed ? 64 : 63)) {
    call.reply.error(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");
    return std::nullopt;
  }
  return BitFieldType{is_signed, static_cast<unsigned>(*bits)};
}

// Reads an offset in bits, or "#n" for the n-th field of this width. Returns nothing after replying an error.
std::optional<uint64_t> read_offset(Call& call, std::string_view text, BitFieldType type, bool writes) {
  const bool counted = !text.empty() && text[0] == '#';
  const auto number = parse_int64(counted ? text.substr(1) : text);
  if (number && *number >= 0) {
    const auto offset = static_cast<unsigned __int128>(*number) * (counted ? type.bits : 1);
    // A site's replica must repeat the command even if its own limit is lower, or it would differ from the other sites.
    const bool accepted = call.origin != Origin::client && call.node.site().has_state && !writes;
    const auto limit = static_cast<uint64_t>(accepted ? INT64_MAX >> 3 : call.node.config().max_bulk_bytes);
    if ((offset >> 3) < limit) return static_cast<uint64_t>(offset);
  }
  call.reply.error("ERR bit offset is not an integer or out of range");
  return std::nullopt;
}

// Returns false after replying an error.
bool parse_operations(Call& call, std::vector<FieldOperation>& operations) {
  BitOverflow overflow = BitOverflow::wrap;
  for (size_t i = 2; i < call.argc();) {
    const std::string_view word = call.args[i];
    const size_t left = call.argc() - i - 1;
    if (iequals(word, "OVERFLOW") && left >= 1) {
      const std::string_view rule = call.args[i + 1];
      if (iequals(rule, "WRAP")) {
        overflow = BitOverflow::wrap;
      } else if (iequals(rule, "SAT")) {
        overflow = BitOverflow::saturate;
      } else if (iequals(rule, "FAIL")) {
        overflow = BitOverflow::fail;
      } else {
        call.reply.error("ERR Invalid OVERFLOW type specified");
        return false;
      }
      i += 2;
      continue;
    }
    FieldOperation operation{};
    if (iequals(word, "GET") && left >= 2) {
      operation.kind = FieldOperation::Kind::get;
    } else if (iequals(word, "SET") && left >= 3) {
      operation.kind = FieldOperation::Kind::set;
    } else if (iequals(word, "INCRBY") && left >= 3) {
      operation.kind = FieldOperation::Kind::increment;
    } else {
      call.reply.error(kSyntaxError);
      return false;
    }
    const auto type = read_type(call, call.args[i + 1]);
    if (!type) return false;
    const auto offset = read_offset(call, call.args[i + 2], *type, operation.kind != FieldOperation::Kind::get);
    if (!offset) return false;
    operation.type = *type;
    operation.offset = *offset;
    operation.overflow = overflow;
    i += 3;
    if (operation.kind != FieldOperation::Kind::get) {
      const auto value = read_integer(call, call.args[i++]);
      if (!value) return false;
      operation.value = *value;
    }
    operations.push_back(operation);
  }
  return true;
}

// What an operation replies (nothing: null) and, if it changes the field, the value to write.
struct FieldResult {
  std::optional<int64_t> answer;
  std::optional<int64_t> written;
};

FieldResult evaluate(const FieldOperation& operation, std::string_view bytes) {
  const int64_t old = bit_field(bytes, operation.offset, operation.type);
  if (operation.kind == FieldOperation::Kind::get) return {.answer = old};
  const bool set = operation.kind == FieldOperation::Kind::set;
  const auto result = set ? add_bit_field(operation.type, operation.value, 0, operation.overflow)
                          : add_bit_field(operation.type, old, operation.value, operation.overflow);
  if (!result) return {};
  return {.answer = set ? old : *result, .written = *result != old ? result : std::nullopt};
}

void answer(Call& call, const FieldResult& result) {
  result.answer ? call.reply.integer(*result.answer) : call.reply.null();
}

void bitfield_generic(Call& call, bool read_only) {
  std::vector<FieldOperation> operations;
  if (!parse_operations(call, operations)) return;
  uint64_t end = 0;  // bytes needed by the writes
  for (const auto& operation : operations) {
    if (operation.kind == FieldOperation::Kind::get) continue;
    end = std::max(end, (operation.offset + operation.type.bits - 1) / 8 + 1);
  }
  const bool writes = end > 0;
  if (writes && read_only) return call.reply.error("ERR BITFIELD_RO only supports the GET subcommand");
  if (writes && at_site(call)) {
    return call.reply.error(unsupported_at_site(
        "BITFIELD with SET or INCRBY",
        "keeping only one site's bitmap would lose fields. Use a hash instead, with HSET and HINCRBY"));
  }
  const Entry* entry = writes ? call.keys.find(call.db(), call.args[1]) : call.keys.read(call.db(), call.args[1]);
  if (!string_or_none(call, entry) || (writes && !claim_change(call, entry))) return;
  Value::Scratch scratch;
  const std::string_view bytes = entry == nullptr ? std::string_view() : entry->bytes(scratch);
  const bool grows = writes && bytes.size() < end;
  call.reply.array(operations.size());
  // Operations before the first change only reply, so that reading never copies the string.
  size_t next = 0;
  for (; next < operations.size() && !grows; ++next) {
    const FieldResult result = evaluate(operations[next], bytes);
    if (result.written) break;
    answer(call, result);
  }
  if (next == operations.size()) {
    if (writes && entry != nullptr) call.keys.make_raw(call.db(), *entry);
    return;
  }
  int64_t changes = 0;
  const auto apply = [&](MutableText& text) {
    text.grow(end);
    for (; next < operations.size(); ++next) {
      const FieldResult result = evaluate(operations[next], text);
      answer(call, result);
      if (!result.written) continue;
      set_bit_field({text.data(), text.size()}, operations[next].offset, operations[next].type, *result.written);
      ++changes;
    }
  };
  if (entry == nullptr) {
    MutableText fresh;
    apply(fresh);
    call.keys.set(call.db(), call.args[1], Value::changed_string(std::move(fresh)));
  } else {
    // The fields may lie far apart, so the undo log gets each one by itself.
    if (UndoLog& log = call.keys.undo_log(); log.can_undo()) {
      for (const auto& operation : operations)
        log.before_edit(call.db(), *entry, operation.offset / 8, operation.type.bits / 8 + 2);
    }
    call.keys.change_bytes(call.db(), *entry, apply, 0, 0);
  }
  call.notify(kNotifyString, "setbit", call.args[1]);
  if (changes > 1) call.keys.add_dirty(changes - 1);
}

void bitfield(Call& call) { bitfield_generic(call, false); }

void bitfield_ro(Call& call) { bitfield_generic(call, true); }

using namespace command;  // flags

// BITFIELD writes only with SET or INCRBY.
uint16_t bitfield_key_flags(std::span<const std::string_view> args) {
  for (const std::string_view word : args.subspan(2)) {
    if (iequals(word, "SET") || iequals(word, "INCRBY")) return kKeyRW | kKeyAccess | kKeyUpdate;
  }
  return kKeyRO | kKeyAccess;
}

constexpr CommandRow kBitfieldRows[] = {
    {{.name = "bitfield",
      .arity = -2,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate | kKeyVariableFlags},
      .categories = kBitmap,
      .group = "bitmap",
      .since = "3.2.0",
      .flags_of = bitfield_key_flags,
      .key_notes = "Reads and writes the same key"},
     bitfield},
    {{.name = "bitfield_ro",
      .arity = -2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kBitmap,
      .group = "bitmap",
      .since = "6.0.0"},
     bitfield_ro},
};

constexpr std::string_view kBitfieldReference = R"(
bitfield key [operation=(GET (encoding offset) | write=([OVERFLOW (WRAP | SAT | FAIL)] write_operation=(SET (encoding offset value:integer) | INCRBY (encoding offset increment))))...]
  Reads and changes integers of any width at any bit of a string
  O(N), N the operations
bitfield_ro key [GET (encoding offset)+...]
  Reads integers of any width at any bit of a string
  O(N), N the operations
)";

}  // namespace

void add_bitfield_commands(CommandTable& table) { table.add(kBitfieldRows, kBitfieldReference); }

}  // namespace holdfast::node
