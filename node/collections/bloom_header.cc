#include "node/collections/bloom_header.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <functional>

namespace holdfast::node {

namespace {

static_assert(std::endian::native == std::endian::little);

struct [[gnu::packed]] DumpedFilter {
  uint64_t items;
  uint32_t layers, flags, expansion;
};

struct [[gnu::packed]] DumpedLayer {
  uint64_t bytes, bits, items;
  double error_rate, bits_per_item;
  uint32_t hashes;
  uint64_t capacity;
  uint8_t size_exponent;  // Only old filters, whose sizes are powers of two, have one.
};

constexpr uint64_t kMaxBloomBits = BloomHeader::kMaxBytes * 8;

uint64_t sum_of_layers(const BloomHeader& header, auto member) {
  uint64_t sum = 0;
  for (const BloomLayer& layer : header.layers) sum += std::invoke(member, layer);
  return sum;
}

bool is_valid_layer(const BloomLayer& layer) {
  return layer.bits > 0 && layer.capacity > 0 && std::max({layer.bits, layer.capacity, layer.items}) <= kMaxBloomBits &&
         layer.hashes > 0 && layer.hashes <= BloomHeader::kMaxHashes && layer.error_rate > 0 && layer.error_rate < 1 &&
         layer.bits_per_item > 0 && std::isfinite(layer.bits_per_item);
}

}  // namespace

std::optional<BloomLayer> BloomLayer::sized_for(uint64_t capacity, double error_rate) {
  // More exact constants would give some filters another size than they have in Redis.
  constexpr double kLn2 = 0.693147180559945, kLn2Squared = 0.480453013918201;
  if (error_rate == 0) return std::nullopt;
  const double bits_per_item = -std::log(error_rate) / kLn2Squared;
  const double bits = bits_per_item * static_cast<double>(capacity);
  if (bits > static_cast<double>(kMaxBloomBits)) return std::nullopt;
  return BloomLayer{.capacity = capacity,
                    .bits = (static_cast<uint64_t>(bits) + 63) / 64 * 64,
                    .hashes = static_cast<uint64_t>(std::ceil(kLn2 * bits_per_item)),
                    .error_rate = error_rate,
                    .bits_per_item = bits_per_item};
}

std::optional<BloomLayer> BloomLayer::next(uint32_t expansion) const {
  if (expansion > kMaxBloomBits / capacity) return std::nullopt;
  return sized_for(capacity * expansion, error_rate / 2);
}

std::optional<BloomHeader> BloomHeader::create(double error_rate, uint64_t capacity, uint32_t expansion, bool scales) {
  constexpr double kMaxErrorRate = 0.25;
  const auto first = BloomLayer::sized_for(capacity, std::min(error_rate, kMaxErrorRate) / (scales ? 2 : 1));
  if (!first) return std::nullopt;
  BloomHeader header{.layers = {*first}, .expansion = expansion};
  if (!scales) header.flags |= kNonScaling;
  return header;
}

Result<BloomHeader> BloomHeader::decode(std::string_view chunk) {
  const auto damaged = [] { return fail("received bad data"); };
  DumpedFilter filter{};
  if (chunk.size() < sizeof filter) return damaged();
  std::memcpy(&filter, chunk.data(), sizeof filter);
  chunk.remove_prefix(sizeof filter);
  if (filter.layers > kMaxLayers || chunk.size() != filter.layers * sizeof(DumpedLayer)) return damaged();
  if (const auto old = old_kind(filter.flags)) return fail("the chunk belongs to {}, which is not supported", *old);
  BloomHeader header{.flags = filter.flags, .expansion = filter.expansion};
  header.layers.reserve(filter.layers);
  for (DumpedLayer layer{}; !chunk.empty(); chunk.remove_prefix(sizeof layer)) {
    std::memcpy(&layer, chunk.data(), sizeof layer);
    header.layers.push_back(
        {layer.capacity, layer.items, layer.bits, layer.hashes, layer.error_rate, layer.bits_per_item});
    if (layer.size_exponent != 0 || layer.bytes != header.layers.back().bytes()) return damaged();
  }
  if (!header.is_valid(filter.items)) return damaged();
  return header;
}

std::string BloomHeader::encode() const {
  std::string chunk;
  const auto append = [&](const auto& part) { chunk.append(reinterpret_cast<const char*>(&part), sizeof part); };
  append(DumpedFilter{items(), static_cast<uint32_t>(layers.size()), flags, expansion});
  for (const BloomLayer& layer : layers) {
    append(DumpedLayer{layer.bytes(), layer.bits, layer.items, layer.error_rate, layer.bits_per_item,
                       static_cast<uint32_t>(layer.hashes), layer.capacity, 0});
  }
  return chunk;
}

std::optional<std::string_view> BloomHeader::old_kind(uint64_t flags) {
  if ((flags & kWideHashes) == 0) return "an old Bloom filter with 32-bit hashes";
  if ((flags & kExactSize) == 0) return "an old Bloom filter with power-of-two sizes";
  return std::nullopt;
}

bool BloomHeader::is_valid(uint64_t claimed_items) const {
  return (flags & ~kNonScaling) == (kExactSize | kWideHashes) && (expansion > 0 || !scales()) && !layers.empty() &&
         layers.size() <= kMaxLayers && std::ranges::all_of(layers, is_valid_layer) && bytes() <= kMaxBytes &&
         items() == claimed_items;
}

uint64_t BloomHeader::items() const { return sum_of_layers(*this, &BloomLayer::items); }
uint64_t BloomHeader::capacity() const { return sum_of_layers(*this, &BloomLayer::capacity); }
uint64_t BloomHeader::bytes() const { return sum_of_layers(*this, &BloomLayer::bytes); }

std::optional<uint64_t> BloomHeader::growth_for(uint64_t new_items) const {
  if (!scales() || new_items <= layers.back().room()) return 0;
  uint64_t growth = 0;
  std::optional<BloomLayer> last = layers.back();
  for (size_t count = layers.size(); new_items > last->room(); ++count) {
    new_items -= last->room();
    last = last->next(expansion);
    if (!last || count == kMaxLayers) return std::nullopt;
    growth += last->bytes();
  }
  return bytes() + growth <= kMaxBytes ? std::optional(growth) : std::nullopt;
}

}  // namespace holdfast::node
