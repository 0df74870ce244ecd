#include "node/formats/rdb/dump_payload.h"

#include "common/log/log.h"
#include "node/formats/primitives/byte_stream.h"
#include "node/formats/primitives/crc64.h"
#include "node/formats/primitives/rdb_decoder.h"
#include "node/formats/primitives/rdb_encoder.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/values/rdb_value.h"

namespace holdfast::node {

namespace {

constexpr size_t kVersionBytes = 2;
constexpr size_t kChecksumBytes = 8;

uint64_t little_endian(std::string_view bytes) {
  uint64_t number = 0;
  for (size_t i = bytes.size(); i-- > 0;) number = number << 8 | static_cast<uint8_t>(bytes[i]);
  return number;
}

struct Parts {
  std::string_view body;  // without the footer
  int version;
  bool summed;
};

// Takes a payload apart. Fails if it is of a version that this server does not read, or damaged. A checksum of zero
// says that none was computed.
Result<Parts> parts_of(std::string_view payload, PayloadCheck check) {
  const auto wrong = [] { return fail("ERR DUMP payload version or checksum are wrong"); };
  if (payload.size() < kVersionBytes + kChecksumBytes) return wrong();
  const std::string_view summed = payload.substr(0, payload.size() - kChecksumBytes);
  const std::string_view body = summed.substr(0, summed.size() - kVersionBytes);
  const auto version = static_cast<int>(little_endian(summed.substr(body.size())));
  const bool valkey = version >= rdb::kMinValkeyVersion;
  if (version > (valkey ? rdb::kMaxValkeyVersion : rdb::kMaxVersion)) return wrong();
  const uint64_t checksum = little_endian(payload.substr(summed.size()));
  if (check == PayloadCheck::full && checksum != 0 && checksum != crc64(0, summed)) return wrong();
  return Parts{body, version, checksum != 0};
}

}  // namespace

namespace {

class PayloadSink final : public ByteSink {
 public:
  explicit PayloadSink(const MayAllocate& may_allocate) : may_allocate_(may_allocate) {}
  Result<> write(std::string_view bytes) override {
    const size_t moved = text.text().size() + bytes.size() > text.text().capacity() ? text.text().size() : 0;
    if (may_allocate_ && !may_allocate_(moved + bytes.size())) return fail("not enough memory");
    return text.write(bytes);
  }
  StringSink text;

 private:
  const MayAllocate& may_allocate_;
};

class DiscardingSink final : public ByteSink {
 public:
  Result<> write(std::string_view) override { return {}; }
};

}  // namespace

std::string dump_payload(const Value& value, bool compression, RdbDialect dialect, const MayAllocate& may_allocate) {
  // A string is compressed in one piece, before the sink sees any of it.
  if (compression && may_allocate && value.type() == ValueType::string && !may_allocate(value.length())) return {};
  PayloadSink sink(may_allocate);
  RdbEncoder out(sink, {.compression = compression, .checksum = true, .short_lzf = false});
  const ValueCodec& codec = codec_of(value.type());
  out.put_byte(codec.rdb_type(value, dialect));
  codec.write_rdb(out, value, dialect).run();
  out.put_little_endian(static_cast<uint64_t>(rdb_version_with(codec.required_features(value), dialect)),
                        kVersionBytes);
  out.put_checksum();
  return sink.text.take();
}

size_t serialized_length(const Value& value, bool compression) {
  DiscardingSink sink;
  RdbEncoder out(sink, {.compression = compression, .checksum = false, .short_lzf = false});
  codec_of(value.type()).write_rdb(out, value, RdbDialect::redis).run();
  return static_cast<size_t>(out.bytes_put());
}

std::string function_payload(const std::vector<std::string>& codes, bool compression) {
  StringSink sink;
  RdbEncoder out(sink, {.compression = compression, .checksum = true, .short_lzf = false});
  for (const std::string& code : codes) {
    out.put_byte(rdb::kFunction2);
    out.put_string(code);
  }
  out.put_little_endian(rdb::kWriteVersion, kVersionBytes);
  out.put_checksum();
  return sink.take();
}

Result<std::vector<std::string>> functions_of_payload(std::string_view payload) {
  const auto parts = parts_of(payload, PayloadCheck::full);
  if (!parts) return std::unexpected(parts.error());
  StringSource source(parts->body);
  RdbDecoder in(source, false);
  std::vector<std::string> codes;
  while (in.offset() < parts->body.size()) {
    uint8_t opcode = 0;
    if (!in.read_byte(opcode) || opcode != rdb::kFunction2 || !in.read_string(codes.emplace_back())) {
      return fail("ERR given type is not a function");
    }
  }
  return codes;
}

Result<Value> restore_payload(std::string_view payload, const EncodingLimits& limits, PayloadCheck check, bool* rare,
                              const MayAllocate& may_allocate) {
  const auto parts = parts_of(payload, check);
  if (!parts) return std::unexpected(parts.error());

  // The footer may be read as a part of a value that is cut short; Redis does the same.
  StringSource source(payload);
  RdbDecoder in(source, false);
  in.ask_for_memory(may_allocate);
  uint8_t type = 0;
  RdbValue read;
  const auto bad = [] { return fail("ERR Bad data format"); };
  if (!in.read_byte(type)) return bad();
  const RdbValueType* row = find_rdb_value_type(type, parts->version);
  if (row == nullptr || !read_rdb_value(in, *row, limits, read) || !read.value) return bad();
  if (rare != nullptr) *rare = parts->version > rdb::kWriteVersion || !parts->summed || in.had_rare_form();
  if (in.corrected()) log::warning("RESTORE corrected an inconsistent value: {}", in.take_correction());
  return std::move(*read.value);
}

}  // namespace holdfast::node
