// Collects what MEMORY ANALYZE and --analyze-rdb report about keys. Pure; one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/resp/writer.h"
#include "node/analysis/prefix_tree.h"
#include "node/keyspace/entry.h"

namespace holdfast::node {

struct LargeKey {
  static constexpr size_t kMaxNameBytes = 1024;

  int db = 0;
  std::string name;  // its beginning, if it is longer than that
  size_t name_length = 0;
  ValueType type = ValueType::string;
  uint64_t bytes = 0;
  std::optional<WallTime> expires_at;
};

struct KeyReport {
  std::map<ValueType, KeyUsage> types;
  PrefixRows prefixes;
  std::vector<LargeKey> largest;  // in descending order

  KeyUsage total() const;
  // Writes the fields as a map, to which the caller must add `more_fields`.
  void write(resp::Writer& out, size_t more_fields) const;
};

class KeyAnalysis {
 public:
  static constexpr size_t kPrefixes = 1000, kLargestKeys = 20;
  // A key's share of a large table, which is counted with the key because deleting many keys frees it.
  static constexpr uint64_t kTableBytesPerKey = 12;

  explicit KeyAnalysis(HashSeed seed) : prefixes_(seed) {}

  void add(int db, const Entry& entry);
  uint64_t keys() const { return keys_; }
  // The caller keeps the tree tidy, and finishes it before it asks for the report.
  PrefixTree& prefixes() { return prefixes_; }
  KeyReport report() const;

 private:
  void add_large_key(int db, const Entry& entry, uint64_t bytes);

  PrefixTree prefixes_;
  std::map<ValueType, KeyUsage> types_;
  std::vector<LargeKey> largest_;
  uint64_t keys_ = 0;
};

}  // namespace holdfast::node
