// A consumer group of a stream: how far it has read, its consumers, and its pending entries (delivered to a consumer,
// but not yet acknowledged).
//
// The group stores its pending entries by ID, with the consumer's number. Each consumer also has a list of its own
// ones. Copies share blocks of pending entries. Executor thread only. Times are wall times in milliseconds. Invariant:
// each pending entry of the group is in exactly one consumer's list: that of the consumer with its number.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "node/collections/stream_id_map.h"

namespace holdfast::node {

struct StreamConsumer {
  struct Nothing {};
  std::string name;
  uint32_t number = 0;  // within its group
  static constexpr int64_t kNever = -1;
  int64_t seen_ms = 0;         // when it last asked for entries
  int64_t active_ms = kNever;  // when it last got any
  StreamIdMap<Nothing> pending;

  // Returns whether this stands for no consumer: it has the entries that XNACK gave back.
  bool is_nobody() const { return name.empty() && seen_ms == 0; }
};

struct PendingEntry {
  static constexpr uint64_t kMaxDeliveries = INT64_MAX;  // the largest number that commands can report

  int64_t delivered_ms = 0;
  uint64_t deliveries = 0;
  uint32_t consumer = 0;  // number
};

class StreamGroup {
 public:
  using Pending = StreamIdMap<PendingEntry>;
  using OwnedConsumer = std::unique_ptr<StreamConsumer>;
  using Consumers =
      std::map<std::string_view, OwnedConsumer, std::less<>,
               MovableAllocator<std::pair<const std::string_view, OwnedConsumer>>>;  // names in byte order
  static constexpr int64_t kUnknown = -1;
  // Converts a count for entries_read. A count too large for commands to report becomes kUnknown.
  static constexpr int64_t known_count(uint64_t entries) {
    return entries <= INT64_MAX ? static_cast<int64_t>(entries) : kUnknown;
  }

  StreamGroup() = default;
  StreamGroup(const StreamGroup& other);
  StreamGroup(StreamGroup&& other) noexcept = default;
  StreamGroup& operator=(const StreamGroup&) = delete;

  StreamId last_id;                 // of the last entry delivered
  int64_t entries_read = kUnknown;  // number of entries ever added to the stream up to last_id

  const Pending& pending() const { return pending_; }
  const Consumers& consumers() const { return consumers_; }
  const StreamConsumer& consumer(uint32_t number) const { return *by_number_[number]; }
  const StreamConsumer* find_consumer(std::string_view name) const;
  StreamConsumer* find_consumer(std::string_view name);
  size_t memory_bytes() const;

  // The name must be new.
  StreamConsumer& create_consumer(std::string_view name, int64_t now_ms);
  // Deletes a consumer and its pending entries. Returns how many entries there were.
  size_t delete_consumer(StreamConsumer& consumer);

  // Makes the entry pending for `consumer`, and for no other one.
  void assign(StreamId id, StreamConsumer& consumer, int64_t delivered_ms, uint64_t deliveries);
  // Records another delivery of a pending entry to its consumer.
  void redeliver(StreamId id, int64_t delivered_ms, uint64_t deliveries);
  // Removes the entry from the pending ones. Returns false if it was not pending.
  bool acknowledge(StreamId id);

  // Does a step of Object::compact() for the group's blocks, except names too long to lie within their string objects.
  // Does not change `cursor.part`.
  bool compact(CompactionCursor& cursor, Compaction& work);

 private:
  template <class Change>
  void change_list(StreamConsumer& consumer, Change&& change);
  StreamConsumer& relocate(StreamConsumer& consumer, Compaction& work);

  Consumers consumers_;
  MovableVector<StreamConsumer*> by_number_;  // null: a free number
  MovableVector<uint32_t> free_numbers_;
  Pending pending_;
  size_t consumer_bytes_ = 0;
};

}  // namespace holdfast::node
