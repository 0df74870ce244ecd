// Bloom filters in RedisBloom's formats: a module value of version 4, or BF.LOADCHUNK commands. See docs/formats/rdb.md.
#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>

#include "node/collections/bloom_object.h"
#include "node/collections/opened.h"
#include "node/formats/values/module_value.h"
#include "node/formats/values/value_codec.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kBloomModule = "MBbloom--";
constexpr unsigned kBloomVersion = 4;
constexpr std::string_view kInvalidBloom = "Bloom filter with invalid parameters";

// Pieces are allocated as their bytes arrive, because the size may be damaged.
bool read_bloom_bitmap(ModuleReader& in, uint64_t size, BloomObject::Pieces& pieces) {
  uint64_t done = 0;
  return in.read_string_in_pieces(size, [&](std::string_view bytes) {
    while (!bytes.empty()) {
      const size_t offset = done % BloomPiece::kBytes;
      if (offset == 0) pieces.emplace_back(std::min(BloomPiece::kBytes, size - done));
      const std::string_view part = bytes.substr(0, BloomPiece::kBytes - offset);
      pieces.back().write(offset, part);
      bytes.remove_prefix(part.size());
      done += part.size();
    }
  });
}

bool read_bloom_layer(ModuleReader& in, BloomLayer& layer, BloomObject::Pieces& pieces) {
  uint64_t size_exponent = 0;
  return in.read_unsigned(layer.capacity) && in.read_double(layer.error_rate) && in.read_unsigned(layer.hashes) &&
         in.read_double(layer.bits_per_item) && in.read_unsigned(layer.bits) && in.read_unsigned(size_exponent) &&
         (size_exponent == 0 || in.corrupt(kInvalidBloom)) && read_bloom_bitmap(in, layer.bytes(), pieces) &&
         in.read_unsigned(layer.items);
}

bool read_rdb_bloom(ModuleReader& in, std::optional<Value>& value) {
  if (in.version() != kBloomVersion) return in.unsupported_version();
  uint64_t items = 0, layers = 0, flags = 0, expansion = 0;
  if (!in.read_unsigned(items) || !in.read_unsigned(layers) || !in.read_unsigned(flags) ||
      !in.read_unsigned(expansion)) {
    return false;
  }
  if (const auto old = BloomHeader::old_kind(flags)) return in.unsupported(std::string(*old));
  if (layers > BloomHeader::kMaxLayers || std::max(flags, expansion) > UINT32_MAX) return in.corrupt(kInvalidBloom);
  BloomHeader header{.flags = static_cast<uint32_t>(flags), .expansion = static_cast<uint32_t>(expansion)};
  BloomObject::Pieces pieces;
  while (header.layers.size() < layers) {
    if (!read_bloom_layer(in, header.layers.emplace_back(), pieces)) return false;
  }
  if (!header.is_valid(items)) return in.corrupt(kInvalidBloom);
  if (in.has_dropped(value)) return true;
  value = Value::object(std::make_unique<BloomObject>(std::move(header), std::move(pieces)));
  return true;
}

SlicedWrite write_rdb_bloom(RdbOutput& output, const Value& value, RdbDialect) {
  const Opened<BloomObject> filter(value);
  const BloomHeader& header = filter->header();
  ModuleWriter out(output, kBloomModule, kBloomVersion);
  out.put_unsigned(header.items());
  out.put_unsigned(header.layers.size());
  out.put_unsigned(header.flags);
  out.put_unsigned(header.expansion);
  std::string scratch;
  size_t piece = 0;
  for (const BloomLayer& layer : header.layers) {
    out.put_unsigned(layer.capacity);
    out.put_double(layer.error_rate);
    out.put_unsigned(layer.hashes);
    out.put_double(layer.bits_per_item);
    out.put_unsigned(layer.bits);
    out.put_unsigned(0);
    out.begin_string(layer.bytes());
    for (uint64_t at = 0; at < layer.bytes(); at += BloomPiece::kBytes) {
      out.put_string_piece(filter->piece_to_save(piece++, scratch));
      co_await std::suspend_always();
    }
    out.put_unsigned(layer.items);
  }
  out.end();
}

void put_bloom_chunk(CommandOutput& out, std::string_view key, uint64_t cursor, std::string_view chunk) {
  out.put(std::array<std::string_view, 4>{"BF.LOADCHUNK", key, std::to_string(cursor), chunk});
}

SlicedWrite write_bloom_commands(CommandOutput& out, std::string_view key, const Value& value) {
  const Opened<BloomObject> filter(value);
  uint64_t cursor = 1;
  put_bloom_chunk(out, key, cursor, filter->header().encode());
  std::string scratch;
  for (size_t piece = 0; piece < filter->piece_count(); ++piece) {
    const std::string_view chunk = filter->piece_to_save(piece, scratch);
    cursor += chunk.size();
    put_bloom_chunk(out, key, cursor, chunk);
    co_await std::suspend_always();
  }
}

void digest_bloom(DigestInput& digest, const Value& value) {
  const Opened<BloomObject> filter(value);
  digest.ordered(filter->header().encode());
  std::string scratch;
  for (size_t piece = 0; piece < filter->piece_count(); ++piece) digest.ordered(filter->piece_to_save(piece, scratch));
}

}  // namespace

constinit const ValueCodec kBloomCodec = {
    .type = ValueType::bloom,
    .module_name = kBloomModule,
    .read_module = read_rdb_bloom,
    .rdb_type = module_rdb_type,
    .write_rdb = write_rdb_bloom,
    .write_commands = write_bloom_commands,
    .digest_type = kModuleDigestType,
    .digest = digest_bloom,
    .required_features = [](const Value&) { return RequiredFeatures{.bloom = true}; },
};

}  // namespace holdfast::node
