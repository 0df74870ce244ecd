// Estimates the memory that the keys of a file would need, without holding more than a few of them. Pure.
#pragma once

#include <cstdint>

#include "common/base/random.h"
#include "node/keyspace/keyspace.h"

namespace holdfast::node {

class DatasetSize final : public DataLoader {
 public:
  explicit DatasetSize(WallTime now) : now_(now) { sample_.begin(now, ExpiryMode::ignore); }

  // Keys that have expired do not count.
  Result<> insert(int, std::string_view key, Value value, std::optional<WallTime> expires_at) override {
    if (expires_at && *expires_at <= now_) return {};
    sample_.erase(0, key);  // another database may have the same key
    const uint64_t before = entry_bytes();
    auto inserted = sample_.insert(0, key, std::move(value), expires_at);
    bytes_ += entry_bytes() - before + kIndexBytesPerKey;
    if (entry_bytes() > kSampleBytes) sample_.flush(0);
    return inserted;
  }
  // Counts the part of a large value that insert() does not get.
  void add(uint64_t bytes, std::optional<WallTime> expires_at) {
    if (!expires_at || *expires_at > now_) bytes_ += bytes;
  }
  uint64_t bytes() const { return bytes_; }

 private:
  static constexpr uint64_t kSampleBytes = 64 * 1024;
  static constexpr uint64_t kIndexBytesPerKey = 8;

  uint64_t entry_bytes() const { return sample_.memory_bytes(0) - sample_.index_bytes(0); }

  const WallTime now_;
  SeededRandom random_{1};
  Keyspace sample_{1, random_};
  uint64_t bytes_ = 0;
};

}  // namespace holdfast::node
