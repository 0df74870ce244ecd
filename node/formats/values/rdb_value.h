// Finds the codec for a value in an RDB file or a DUMP payload.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/formats/values/value_codec.h"

namespace holdfast::node {

// Returns null if this version of the format has no such type.
const RdbValueType* find_rdb_value_type(uint8_t type, int version);
// Returns null if no value type has this module name.
const ValueCodec* find_module_codec(std::string_view name);

// Both members are empty after reading an empty collection, which old versions of Redis could write.
struct RdbValue {
  std::optional<Value> value;
  // Describes a value that this server does not support: "an array", "of the module vectorset". The rest of that value is
  // left for its type's `skip`.
  std::string unsupported;
};
// Reads the value after its type byte and key. Returns false with the decoder's error latched.
bool read_rdb_value(RdbDecoder& in, const RdbValueType& type, const EncodingLimits& limits, RdbValue& result);

// Returns the oldest version of the format that has these features.
int rdb_version_with(RequiredFeatures features, RdbDialect dialect);

}  // namespace holdfast::node
