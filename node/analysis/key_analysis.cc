#include "node/analysis/key_analysis.h"

#include <algorithm>

namespace holdfast::node {
namespace {

constexpr size_t kUsageFields = 4;

void write_count(resp::Writer& out, std::string_view name, uint64_t value) {
  out.bulk(name);
  out.integer(static_cast<int64_t>(value));
}

void write_name(resp::Writer& out, std::string_view name, std::string_view value) {
  out.bulk(name);
  out.bulk(value);
}

void write_usage(resp::Writer& out, const KeyUsage& usage) {
  write_count(out, "keys", usage.keys);
  write_count(out, "bytes", usage.bytes);
  write_count(out, "keys_without_ttl", usage.keys_without_ttl);
  write_count(out, "bytes_without_ttl", usage.bytes_without_ttl);
}

void write_prefix(resp::Writer& out, const PrefixRow& row) {
  out.map(3 + kUsageFields);
  write_count(out, "db", static_cast<uint64_t>(row.db));
  write_name(out, "prefix", row.prefix);
  write_name(out, "type", type_name(row.type));
  write_usage(out, row.usage);
}

void write_large_key(resp::Writer& out, const LargeKey& key) {
  out.map(6);
  write_count(out, "db", static_cast<uint64_t>(key.db));
  write_name(out, "key", key.name);
  write_count(out, "key_length", key.name_length);
  write_name(out, "type", type_name(key.type));
  write_count(out, "bytes", key.bytes);
  out.bulk("expires_unix_ms");
  key.expires_at ? out.integer(to_unix_ms(*key.expires_at)) : out.null();
}

}  // namespace

KeyUsage KeyReport::total() const {
  KeyUsage total;
  for (const auto& [type, usage] : types) total += usage;
  return total;
}

void KeyReport::write(resp::Writer& out, size_t more_fields) const {
  out.map(kUsageFields + 4 + more_fields);
  write_usage(out, total());
  out.bulk("types");
  out.array(types.size());
  for (const auto& [type, usage] : types) {
    out.map(1 + kUsageFields);
    write_name(out, "type", type_name(type));
    write_usage(out, usage);
  }
  out.bulk("prefixes");
  out.array(prefixes.largest.size());
  for (const PrefixRow& row : prefixes.largest) write_prefix(out, row);
  out.bulk("other_prefixes");
  out.map(kUsageFields);
  write_usage(out, prefixes.others);
  out.bulk("largest_keys");
  out.array(largest.size());
  for (const LargeKey& key : largest) write_large_key(out, key);
}

void KeyAnalysis::add(int db, const Entry& entry) {
  const KeyUsage usage = KeyUsage::of_key(entry.memory_bytes() + kTableBytesPerKey, entry.has_expiry());
  const ValueType type = entry.type();
  ++keys_;
  types_[type] += usage;
  prefixes_.add(db, entry.key(), type, usage);
  if (largest_.size() < kLargestKeys || usage.bytes > largest_.back().bytes) add_large_key(db, entry, usage.bytes);
}

void KeyAnalysis::add_large_key(int db, const Entry& entry, uint64_t bytes) {
  const auto place = std::ranges::find_if(largest_, [&](const LargeKey& key) { return key.bytes < bytes; });
  largest_.insert(place, {db, std::string(entry.key().substr(0, LargeKey::kMaxNameBytes)), entry.key().size(),
                          entry.type(), bytes, entry.expires_at()});
  if (largest_.size() > kLargestKeys) largest_.pop_back();
}

KeyReport KeyAnalysis::report() const { return {types_, prefixes_.rows(kPrefixes), largest_}; }

}  // namespace holdfast::node
