// Reads and writes values in the format of Redis's modules (RDB type 7): a module ID, which consists of a name and a
// version, then fields that each begin with their kind, and an end marker.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "node/formats/primitives/rdb_decoder.h"
#include "node/formats/primitives/rdb_dialect.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/primitives/rdb_output.h"

namespace holdfast::node {

// ValueCodec::digest_type and ValueCodec::rdb_type of every module type.
inline constexpr uint32_t kModuleDigestType = 5;
inline uint8_t module_rdb_type(const Value&, RdbDialect) { return rdb::kTypeModule2; }

// Returns the nine characters of the name in a module ID.
std::string rdb_module_name(uint64_t id);
// Skips the remaining fields and the end marker.
bool skip_rdb_module_values(RdbDecoder& in);

// Each read returns false, with the decoder's error latched, unless the next field is of the expected kind.
class ModuleReader {
 public:
  ModuleReader(RdbDecoder& in, uint64_t id) : in_(in), id_(id) {}

  unsigned version() const;

  bool read_unsigned(uint64_t& number);
  bool read_signed(int64_t& number);
  bool read_double(double& number);
  // The text is valid until the next read.
  bool read_string(std::string_view& text);
  // Reads a string, of exactly `size` bytes if that is given, and passes it to `take` in pieces of any length.
  bool read_string_in_pieces(std::optional<uint64_t> size, const std::function<void(std::string_view)>& take);
  bool read_end();
  // Returns whether a check of the file has passed over one of this value's strings instead of reading it in pieces.
  // `value` then gets a stand-in.
  bool has_dropped(std::optional<Value>& value) const {
    if (in_.has_dropped()) value = Value::integer(0);
    return in_.has_dropped();
  }

  // Reports a damaged value, and returns false.
  bool corrupt(std::string_view what) { return in_.corrupt(what); }
  // These report an intact value that this server does not support, and return false. The loader then refuses or skips its
  // key. The description completes "The key is ...", such as "a Bloom filter with 32-bit hashes".
  bool unsupported(std::string description);
  bool unsupported_version();
  const std::string& unsupported_description() const { return unsupported_; }

 private:
  RdbDecoder& in_;
  const uint64_t id_;
  std::string unsupported_;
};

class ModuleWriter {
 public:
  // Writes the module ID.
  ModuleWriter(RdbOutput& out, std::string_view name, unsigned version);

  // Redis also writes signed integers in this way, as their two's complement.
  void put_unsigned(uint64_t number);
  void put_double(double number);
  // Begins a string of `size` bytes, which the next calls of put_string_piece() must complete.
  void begin_string(uint64_t size);
  void put_string_piece(std::string_view piece) { out_.put_string_piece(piece); }
  void end();

 private:
  RdbOutput& out_;
};

}  // namespace holdfast::node
