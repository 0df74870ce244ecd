#include "node/formats/values/module_value.h"

#include <bit>
#include <utility>

namespace holdfast::node {

namespace {

enum class ModuleField : uint8_t { end, signed_length, unsigned_length, four_bytes, eight_bytes, text };

constexpr std::string_view kModuleLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
constexpr unsigned kModuleLetterBits = 6, kModuleVersionBits = 10;

bool read_field_kind(RdbDecoder& in, ModuleField& field) {
  uint64_t kind = 0;
  if (!in.read_length(kind)) return false;
  if (kind > std::to_underlying(ModuleField::text)) {
    return in.corrupt(fmt::format("Unknown kind {} of a module's value", kind));
  }
  // Both kinds of integer have the same bytes, and Redis marks signed integers as unsigned.
  field = static_cast<ModuleField>(kind);
  if (field == ModuleField::signed_length) field = ModuleField::unsigned_length;
  return true;
}

bool expect_field(RdbDecoder& in, ModuleField expected, std::string_view name) {
  ModuleField field{};
  if (!read_field_kind(in, field)) return false;
  return field == expected || in.corrupt(fmt::format("Expected {} in a module's value", name));
}

void put_field_kind(RdbOutput& out, ModuleField field) { out.put_length(std::to_underlying(field)); }

}  // namespace

std::string rdb_module_name(uint64_t id) {
  std::string name(9, ' ');
  id >>= kModuleVersionBits;
  for (size_t i = name.size(); i-- > 0; id >>= kModuleLetterBits) name[i] = kModuleLetters[id % kModuleLetters.size()];
  return name;
}

bool skip_rdb_module_values(RdbDecoder& in) {
  uint64_t ignored = 0;
  // The decoder latches an error, so the next read ends the loop.
  for (ModuleField field{}; read_field_kind(in, field);) {
    if (field == ModuleField::end) return true;
    if (field == ModuleField::text) {
      in.skip_string();
    } else if (field == ModuleField::unsigned_length) {
      in.read_length(ignored);
    } else {
      in.read_little_endian(ignored, field == ModuleField::four_bytes ? 4 : 8);
    }
  }
  return false;
}

unsigned ModuleReader::version() const { return static_cast<unsigned>(id_ % (1U << kModuleVersionBits)); }

bool ModuleReader::read_unsigned(uint64_t& number) {
  return expect_field(in_, ModuleField::unsigned_length, "an integer") && in_.read_length(number);
}

bool ModuleReader::read_signed(int64_t& number) {
  uint64_t bits = 0;
  if (!read_unsigned(bits)) return false;
  number = static_cast<int64_t>(bits);
  return true;
}

bool ModuleReader::read_double(double& number) {
  uint64_t bits = 0;
  if (!expect_field(in_, ModuleField::eight_bytes, "a double") || !in_.read_little_endian(bits, 8)) return false;
  number = std::bit_cast<double>(bits);
  return true;
}

bool ModuleReader::read_string(std::string_view& text) {
  return expect_field(in_, ModuleField::text, "a string") && in_.read_text(text);
}

bool ModuleReader::read_string_in_pieces(std::optional<uint64_t> size,
                                         const std::function<void(std::string_view)>& take) {
  return expect_field(in_, ModuleField::text, "a string") && in_.read_string_in_pieces(size, take);
}

bool ModuleReader::read_end() { return expect_field(in_, ModuleField::end, "the end marker"); }

bool ModuleReader::unsupported(std::string description) {
  unsupported_ = std::move(description);
  return false;
}

bool ModuleReader::unsupported_version() {
  return unsupported(fmt::format("of the module {} in encoding version {}", rdb_module_name(id_), version()));
}

ModuleWriter::ModuleWriter(RdbOutput& out, std::string_view name, unsigned version) : out_(out) {
  uint64_t id = 0;
  for (const char letter : name) id = id << kModuleLetterBits | kModuleLetters.find(letter);
  out.put_length(id << kModuleVersionBits | version);
}

void ModuleWriter::put_unsigned(uint64_t number) {
  put_field_kind(out_, ModuleField::unsigned_length);
  out_.put_length(number);
}

void ModuleWriter::put_double(double number) {
  put_field_kind(out_, ModuleField::eight_bytes);
  out_.put_little_endian(std::bit_cast<uint64_t>(number), 8);
}

void ModuleWriter::begin_string(uint64_t size) {
  put_field_kind(out_, ModuleField::text);
  out_.begin_string(size);
}

void ModuleWriter::end() { put_field_kind(out_, ModuleField::end); }

}  // namespace holdfast::node
