// Strings. For speed, the RDB loader and background snapshots copy their bytes without this codec.
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/values/value_codec.h"

namespace holdfast::node {

namespace {

bool read_rdb_string(RdbDecoder& in, const EncodingLimits&, std::optional<Value>& value) {
  return in.read_string_value(value);
}

uint8_t string_rdb_type(const Value&, RdbDialect) { return rdb::kTypeString; }

SlicedWrite write_rdb_string(RdbOutput& out, const Value& value, RdbDialect) {
  if (value.is_integer()) {
    out.put_integer_string(value.integer_value());
  } else {
    Value::Scratch scratch;
    out.put_string(value.bytes(scratch));
  }
  return SlicedWrite::finished();
}

SlicedWrite write_string_commands(CommandOutput& out, std::string_view key, const Value& value) {
  Value::Scratch scratch;
  out.put(std::array<std::string_view, 3>{"SET", key, value.bytes(scratch)});
  return SlicedWrite::finished();
}

void digest_string(DigestInput& digest, const Value& value) {
  Value::Scratch scratch;
  digest.ordered(value.bytes(scratch));
}

constexpr std::array kStringRdbTypes = {
    RdbValueType{rdb::kTypeString, "string", read_rdb_string},
};

}  // namespace

constinit const ValueCodec kStringCodec = {
    .type = ValueType::string,
    .rdb_types = kStringRdbTypes,
    .rdb_type = string_rdb_type,
    .write_rdb = write_rdb_string,
    .write_commands = write_string_commands,
    .digest_type = 0,
    .digest = digest_string,
};

}  // namespace holdfast::node
