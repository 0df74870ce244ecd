// The idempotent IDs under which producers have recently added entries to a stream (XADD IDMP), so that an entry that
// is sent twice is added once.
//
// As in Redis, the age of an idempotent ID is that of its entry's stream ID. One that is too old is no longer found,
// and a later cleanup pass frees it. Copies share a producer's IDs until one side changes them. Executor thread only;
// any thread may destroy a copy.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/collections/limits.h"
#include "node/collections/stream_id.h"
#include "node/types/shared_count.h"

namespace holdfast::node {

// The idempotent IDs of one producer: a queue that can also be searched by name.
//
// The slots double as the buckets of a hash table. Each chain leads from newer slots to older ones, so removing the
// oldest ID needs no unlinking: a search stops at the first slot that has left the queue.
class IdempotentIds {
 public:
  struct Slot {
    std::string name;
    StreamId id;
    uint32_t hash = 0;
    // Slot numbers plus one; 0 ends a chain.
    uint16_t older = 0;   // the next slot in this slot's chain
    uint16_t newest = 0;  // the first slot in the chain of the bucket with this slot's number
  };

  IdempotentIds() = default;
  IdempotentIds(const IdempotentIds& other);
  IdempotentIds& operator=(const IdempotentIds&) = delete;

  // Returns the IDs, the oldest first.
  std::span<const Slot> all() const { return std::span(slots_).subspan(begin_, end_ - begin_); }
  const Slot* find(std::string_view name) const;
  size_t memory_bytes() const;

  // Appends an ID, and removes an earlier one with the same name. There must be at most ProducerMemory::kMaxEntries.
  void push(std::string_view name, StreamId id);
  // Removes the oldest ID, which must exist.
  void pop();

  SharedCount holders;

 private:
  void link(Slot&& slot);
  // Moves the IDs, except for `without`, to new slots with room for more.
  void rebuild(const Slot* without = nullptr);

  uint16_t begin_ = 0, end_ = 0;
  std::vector<Slot> slots_;
  size_t name_bytes_ = 0;
};

class StreamProducers {
 public:
  using Limits = ProducerMemory;
  explicit StreamProducers(const Limits& limits) : limits_(limits) {}

  const Limits& limits() const { return limits_; }
  // Forgets all idempotent IDs if the limits change.
  void set_limits(const Limits& limits);

  // Returns the ID of the entry that the producer has added under this name.
  std::optional<StreamId> find(std::string_view producer, std::string_view name, int64_t now_ms) const;
  void add(std::string_view producer, std::string_view name, StreamId id, int64_t now_ms);
  void count_duplicate() { ++duplicates_; }

  // Returns when clean_up() has work to do, or INT64_MAX if there are no producers.
  int64_t next_cleanup_ms() const { return producers_.empty() ? INT64_MAX : next_cleanup_ms_; }
  // Continues the pass that frees old IDs and the producers that have none left. Stops after about `most` of them. The
  // end of a pass schedules the next one.
  void clean_up(int64_t now_ms, size_t most);

  // For XINFO.
  struct Tracked {
    size_t producers = 0, entries = 0;
  };
  Tracked tracked(int64_t now_ms) const;
  uint64_t added() const { return added_; }            // ever, by producers
  uint64_t duplicates() const { return duplicates_; }  // that were not added
  void set_counts(uint64_t added, uint64_t duplicates) { added_ = added, duplicates_ = duplicates; }

  size_t memory_bytes() const { return sizeof(StreamProducers) + producer_bytes_; }
  // Returns whether losing this object could change what XADD does: it has IDs, or limits other than the default.
  bool has_state() const { return !producers_.empty() || limits_ != Limits(); }

  // Shared ownership of a producer's IDs.
  class SharedIds {
   public:
    SharedIds() : ids_(new IdempotentIds) {}
    SharedIds(const SharedIds& other) : ids_(other.ids_) { ids_->holders.share(); }
    SharedIds& operator=(const SharedIds&) = delete;
    ~SharedIds() {
      if (ids_->holders.let_go()) delete ids_;
    }
    const IdempotentIds* operator->() const { return ids_; }
    // Returns the IDs for changing them, after copying them if they are shared.
    IdempotentIds& writable();

   private:
    IdempotentIds* ids_;
  };
  using Producers = std::map<std::string, SharedIds, std::less<>>;
  const Producers& all() const { return producers_; }

 private:
  bool is_old(StreamId id, int64_t now_ms) const;
  void schedule_cleanup(int64_t now_ms);
  // Removes the IDs that are too old, and the oldest ones until `keep` are left. Returns how many it removed.
  size_t forget_old(SharedIds& ids, int64_t now_ms, size_t keep);

  Limits limits_;
  Producers producers_;
  int64_t next_cleanup_ms_ = 0;
  std::string cleanup_cursor_;  // the producer at which the current pass continues
  uint64_t added_ = 0, duplicates_ = 0;
  size_t producer_bytes_ = 0;
};

}  // namespace holdfast::node
