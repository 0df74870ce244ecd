// Remembers, for each proxy link that has written recently, the frames that its proxy may not have received. Every node
// builds the table from the receipts in its replication stream and files, so it always matches the node's data. Pure.
#pragma once

#include <cstdint>
#include <list>
#include <string>
#include <string_view>
#include <unordered_map>

#include "common/link/delivery.h"
#include "common/link/wire.h"
#include "common/time/clock.h"

namespace holdfast::node {

class ReceiptTable {
 public:
  static constexpr Seconds kLifetime = link::kResumableFor;  // of an entry after its last receipt
  // A table with more entries than a proxy has clients was filled by an AOF or by a proxy without deliveries. Its surplus
  // expires sooner, because it would slow pipelines down.
  static constexpr size_t kCrowded = 16 * 1024;
  static constexpr Seconds kLifetimeIfCrowded{60};
  static constexpr int64_t kUnknown = INT64_MAX;

  struct Entry {
    link::LinkId link = 0;
    uint64_t last = 0;   // the number of the newest frame that a receipt has named
    int64_t offset = 0;  // of that frame
    std::string frames;  // consecutive frames that end with that one, or none
    Instant updated;
    bool stripped = false;  // its frames were dropped for lack of memory
  };

  void apply(const link::Receipt& receipt, Instant now);
  // Deletes the link's entry if the proxy has its last frame, and returns whether it did. The horizon stays, because the
  // proxy never resends input that those frames have answered.
  bool release(const link::Delivery& delivery);
  const Entry* find(link::LinkId link) const;
  // No receipt is missing for a frame with a higher offset than this.
  int64_t horizon() const { return horizon_; }
  // Returns when the newest receipt that is missing was applied.
  Instant horizon_time() const { return horizon_time_; }

  // Evicts old entries.
  void expire(Instant now);
  void limit_memory(uint64_t bytes);
  // Empties the table, because the data has writes without receipts up to this offset, which may be kUnknown.
  void reset(int64_t horizon, Instant now);
  // Reports the offset of the data. Resets the table if it speaks of later offsets, which belong to another history.
  void limit_to(int64_t offset, Instant now);

  void save(std::string& to) const;
  size_t saved_bytes() const;  // that save() appends
  // Replaces the table with one from save(). If that is malformed, returns false and leaves the horizon unknown.
  bool load(std::string_view text, Instant now);

  size_t size() const { return by_link_.size(); }
  uint64_t memory_limit() const { return max_bytes_; }
  uint64_t memory_bytes() const { return bytes_; }

 private:
  using Entries = std::list<Entry>;

  Entries& list_of(const Entry& entry) { return entry.stripped ? stripped_ : entries_; }
  Entries::iterator oldest() { return (stripped_.empty() ? entries_ : stripped_).begin(); }
  void erase(Entries::iterator entry);
  void evict_oldest();
  void make_room();

  Entries stripped_, entries_;  // together, in this order: the least recently updated first
  std::unordered_map<link::LinkId, Entries::iterator> by_link_;
  int64_t horizon_ = 0;
  int64_t newest_offset_ = 0;
  Instant horizon_time_;
  uint64_t bytes_ = 0, max_bytes_ = UINT64_MAX;
};

}  // namespace holdfast::node
