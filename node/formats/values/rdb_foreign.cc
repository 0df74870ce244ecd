#include "node/formats/values/rdb_foreign.h"

#include <string_view>

#include "node/formats/primitives/rdb_format.h"

namespace holdfast::node {

namespace {

// What precedes each value of a module.
enum class ModuleValue : uint8_t { end, signed_length, unsigned_length, four_bytes, eight_bytes, text };

// How an element of an array is written.
enum class ArrayElement : uint8_t { text, integer, floating, short_text };

bool skip_bytes(RdbDecoder& in, size_t count) {
  uint64_t ignored = 0;
  return in.read_little_endian(ignored, count);
}

}  // namespace

std::string rdb_module_name(uint64_t id) {
  constexpr std::string_view kLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name(9, ' ');
  id >>= 10;
  for (size_t i = name.size(); i-- > 0; id >>= 6) name[i] = kLetters[id & 63];
  return name;
}

bool skip_rdb_module_values(RdbDecoder& in) {
  for (uint64_t kind = 0, ignored = 0;;) {
    if (!in.read_length(kind)) return false;
    if (kind > static_cast<uint64_t>(ModuleValue::text)) {
      return in.corrupt(fmt::format("Unknown kind {} of a module's value", kind));
    }
    bool skipped = false;
    switch (static_cast<ModuleValue>(kind)) {
      case ModuleValue::end:
        return true;
      case ModuleValue::signed_length:
      case ModuleValue::unsigned_length:
        skipped = in.read_length(ignored);
        break;
      case ModuleValue::four_bytes:
        skipped = skip_bytes(in, 4);
        break;
      case ModuleValue::eight_bytes:
        skipped = skip_bytes(in, 8);
        break;
      case ModuleValue::text:
        skipped = in.skip_string();
        break;
    }
    if (!skipped) return false;
  }
}

bool skip_rdb_module_aux(RdbDecoder& in, std::string& module) {
  uint64_t id = 0;
  if (!in.read_length(id)) return false;
  module = rdb_module_name(id);
  return skip_rdb_module_values(in);  // the first says whether the record precedes the keys or follows them
}

bool read_rdb_slot_import(RdbDecoder& in, std::vector<std::string>& command) {
  constexpr uint64_t kSlotCount = 16384;
  const std::string unknown_source(40, '0');  // the file does not name it
  std::string name;
  uint64_t ranges = 0;
  if (!in.read_string(name) || !in.read_length(ranges)) return false;
  if (ranges > kSlotCount) return in.corrupt("Too many ranges in a slot import");
  command = {"CLUSTER", "SYNCSLOTS", "ESTABLISH", "SOURCE", unknown_source, "NAME", name, "SLOTSRANGE"};
  for (uint64_t i = 0, slot = 0; i < 2 * ranges; ++i) {
    if (!in.read_length(slot)) return false;
    if (slot >= kSlotCount) return in.corrupt("Invalid slot in a slot import");
    command.push_back(std::to_string(slot));
  }
  return true;
}

bool skip_rdb_key_metadata(RdbDecoder& in) {
  constexpr uint64_t kMaxClasses = 7;
  uint64_t classes = 0;
  if (!in.read_length(classes)) return false;
  if (classes > kMaxClasses) return in.corrupt("Too many kinds of metadata for one key");
  for (; classes > 0; --classes) {
    if (!skip_bytes(in, 4) || !skip_rdb_module_values(in)) return false;
  }
  return true;
}

bool read_foreign_value(RdbDecoder& in, const RdbValueType& type, std::string& description) {
  if (type.type != rdb::kTypeModule && type.type != rdb::kTypeModule2) {
    description = fmt::format("{} {}", type.name.starts_with('a') ? "an" : "a", type.name);
    return true;
  }
  uint64_t id = 0;
  if (!in.read_length(id)) return false;
  description = fmt::format("of the module {}", rdb_module_name(id));
  return true;
}

// Count | whether a place for the next element is set | if so, that place | per element: its place, how it is written,
// the element.
bool skip_rdb_array(RdbDecoder& in) {
  uint64_t count = 0, placed = 0, ignored = 0;
  if (!in.read_length(count) || !in.read_length(placed)) return false;
  if (placed > 1) return in.corrupt("Invalid array");
  if (placed == 1 && !in.read_length(ignored)) return false;
  for (; count > 0; --count) {
    uint8_t kind = 0;
    if (!in.read_length(ignored) || !in.read_byte(kind)) return false;
    const auto form = static_cast<ArrayElement>(kind);
    if (form > ArrayElement::short_text) return in.corrupt(fmt::format("Unknown kind {} of an array's element", kind));
    const bool fixed = form == ArrayElement::integer || form == ArrayElement::floating;
    if (!(fixed ? skip_bytes(in, 8) : in.skip_string())) return false;
  }
  return true;
}

bool skip_rdb_set_listpack_ex(RdbDecoder& in) { return skip_bytes(in, 8) && in.skip_string(); }

bool skip_rdb_set_metadata(RdbDecoder& in) {
  uint64_t count = 0, ignored = 0;
  if (!skip_bytes(in, 8) || !in.read_length(count)) return false;
  for (; count > 0; --count) {
    if (!in.read_length(ignored) || !in.skip_string()) return false;
  }
  return true;
}

}  // namespace holdfast::node
