#include "node/formats/values/rdb_foreign.h"

#include "node/formats/values/module_value.h"

namespace holdfast::node {

namespace {

// How an element of an array is written.
enum class ArrayElement : uint8_t { text, integer, floating, short_text };

bool skip_bytes(RdbDecoder& in, size_t count) {
  uint64_t ignored = 0;
  return in.read_little_endian(ignored, count);
}

}  // namespace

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
