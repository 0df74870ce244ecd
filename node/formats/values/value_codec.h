// The codec table has one row for each value type. RDB files, DUMP payloads, AOF bases, snapshots and DEBUG DIGEST know a
// type only through its row. See "Add a value type" in docs/extending.md.
//
// Readers trust nothing, whatever sanitize-dump-payload says: they check a block to its last byte before an object takes
// it over, treat a repeated element as corruption, and never size an allocation by a count. They run on any thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "node/collections/limits.h"
#include "node/formats/primitives/command_output.h"
#include "node/formats/primitives/rdb_decoder.h"
#include "node/formats/primitives/rdb_dialect.h"
#include "node/formats/primitives/rdb_output.h"
#include "node/formats/primitives/sliced_write.h"
#include "node/types/required_features.h"
#include "node/types/value.h"

namespace holdfast::node {

class ModuleReader;
struct TableCodec;

// One type byte of the RDB format.
struct RdbValueType {
  uint8_t type;
  std::string_view name;
  // Reads the value after its type byte and key. Returns false with the decoder's error latched, and true without a value
  // for an empty collection. It is null for the values of modules and for unsupported types.
  bool (*read)(RdbDecoder&, const EncodingLimits&, std::optional<Value>&);
  // Skips an unsupported value. It is null if that is not possible.
  bool (*skip)(RdbDecoder&) = nullptr;
  // Redis and Valkey number their newer types independently.
  RdbDialect numbering = RdbDialect::redis;
};

// Receives the parts of a value for DEBUG DIGEST. Equal values must have equal parts, however they are stored.
class DigestInput {
 public:
  virtual ~DigestInput() = default;
  virtual void ordered(std::string_view part) = 0;
  virtual void unordered(std::string_view part) = 0;
  virtual void unordered_pair(std::string_view name, std::string_view value, bool expires) = 0;
};

inline RequiredFeatures no_required_features(const Value&) { return {}; }

struct ValueCodec {
  ValueType type;

  // A type has either RDB types of its own, or a module name (module_value.h).
  std::span<const RdbValueType> rdb_types = {};
  std::string_view module_name = {};
  // Reads the fields between the module ID and the end marker.
  bool (*read_module)(ModuleReader&, std::optional<Value>&) = nullptr;

  // The writers' arguments must outlive their results. Unless the type has a `table`, a snapshot passes them the result of
  // Object::freeze() for a large value, and they must suspend at least every 64 KB or so.
  uint8_t (*rdb_type)(const Value&, RdbDialect);
  SlicedWrite (*write_rdb)(RdbOutput&, const Value&, RdbDialect);
  SlicedWrite (*write_commands)(CommandOutput&, std::string_view key, const Value&);
  // A snapshot writes a large value with an Object::table() through this codec, element by element.
  const TableCodec* table = nullptr;

  uint32_t digest_type;  // The type's number in Redis.
  void (*digest)(DigestInput&, const Value&);

  RequiredFeatures (*required_features)(const Value&) = no_required_features;
};

extern const ValueCodec kStringCodec, kListCodec, kSetCodec, kZsetCodec, kHashCodec, kStreamCodec, kJsonCodec,
    kBloomCodec;

// The rows are in the order of ValueType.
inline constexpr const ValueCodec* kValueCodecs[] = {&kStringCodec, &kListCodec,   &kSetCodec,  &kZsetCodec,
                                                     &kHashCodec,   &kStreamCodec, &kJsonCodec, &kBloomCodec};

inline const ValueCodec& codec_of(ValueType type) { return *kValueCodecs[static_cast<size_t>(type)]; }

// Writes the commands that recreate a value, without pausing.
inline void put_value_commands(CommandOutput& out, std::string_view key, const Value& value) {
  codec_of(value.type()).write_commands(out, key, value).run();
}

}  // namespace holdfast::node
