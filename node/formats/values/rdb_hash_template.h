// Reads the hashes of Redis 8.10 that share the names of their fields.
#pragma once

#include <optional>

#include "node/formats/values/value_codec.h"

namespace holdfast::node {

bool read_rdb_template(RdbDecoder& in);  // the record; the decoder keeps it for the hashes that follow
bool read_rdb_hash_named_listpack(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value);
bool read_rdb_hash_named(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value);
bool read_rdb_hash_template_listpack(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value);
bool read_rdb_hash_template(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value);

}  // namespace holdfast::node
