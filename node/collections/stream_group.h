// A consumer group of a stream: how far it has read, its consumers, and its pending entries (delivered to a consumer,
// but not yet acknowledged).
//
// The group stores its pending entries by ID, with the consumer's number. Each consumer also has a list of its own
// ones. Copies share blocks of pending entries. Executor thread only. Times are wall times in milliseconds. Invariant:
// each pending entry of the group is in exactly one consumer's list: that of the consumer with its number.
//
// XREADGROUP CLAIM needs the pending entries in the order of their delivery. That index is built when a claim may first
// find something, and dropped when nothing is pending, so other groups do not pay for it. Copies start without it.
// Most entries are delivered in the order of their IDs, so building it is little more than a scan: the index may omit
// an entry that directly follows a claimable one with an earlier delivery, and adds it when that one is reached.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <queue>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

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

  // The entries that XNACK released are listed under the empty name, which every version can load and replicate.
  // Returns whether this exists only for them, because no client uses that name.
  bool is_nobody() const { return name.empty() && seen_ms == 0; }
};

struct PendingEntry {
  static constexpr uint64_t kMaxDeliveries = INT64_MAX;  // the largest number that commands can report

  int64_t delivered_ms = 0;
  uint64_t deliveries = 0;
  uint32_t consumer = 0;  // number
  // Orders the deliveries of one millisecond, and the entries that XNACK released.
  uint32_t turn : 31 = 0;
  uint32_t unclaimable : 1 = 0;  // a claim has found that the entry was deleted from the stream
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
  const Consumers& consumers() const { return consumers_; }  // including one that is_nobody()
  const StreamConsumer& consumer(uint32_t number) const { return *by_number_[number]; }
  // These three leave out a consumer that is_nobody().
  size_t consumer_count() const;
  const StreamConsumer* find_consumer(std::string_view name) const;
  StreamConsumer* find_consumer(std::string_view name);
  bool is_released(const PendingEntry& entry) const {
    return entry.delivered_ms == 0 && consumer(entry.consumer).name.empty();
  }
  size_t released_count() const { return released_; }
  // Returns the number of a consumer's pending entries, without the released ones.
  size_t owned_count(const StreamConsumer& owner) const {
    return owner.pending.size() - (owner.name.empty() ? released_ : 0);
  }
  // Calls visit(id, entry) for these entries from `first` on, until it returns false. `visit` may call redeliver(), which invalidates `entry`.
  template <class Visit>
  void for_each_owned(const StreamConsumer& owner, StreamId first, Visit&& visit) const {
    const bool shares = owner.name.empty();
    for (auto at = owner.pending.lower_bound(first); at; at.next()) {
      const PendingEntry& entry = *pending_.find(at.id());
      if (!(shares && is_released(entry)) && !visit(at.id(), entry)) return;
    }
  }
  size_t memory_bytes() const;

  // find_consumer() must not know the name.
  StreamConsumer& create_consumer(std::string_view name, int64_t now_ms);
  // Returns the consumer with the empty name, and creates it if necessary. An entry that is assigned to it with the
  // time 0 is released.
  StreamConsumer& unnamed();
  // Deletes a consumer and the entries that it owns. Returns how many entries there were.
  size_t delete_consumer(StreamConsumer& consumer);

  // Makes the entry pending for `consumer`, and for no other one.
  void assign(StreamId id, StreamConsumer& consumer, int64_t delivered_ms, uint64_t deliveries);
  // Records another delivery of a pending entry to its consumer.
  void redeliver(StreamId id, int64_t delivered_ms, uint64_t deliveries);
  // Removes the entry from the pending ones. Returns false if it was not pending.
  bool acknowledge(StreamId id);

  // Returns a time at or before the delivery of every claimable entry, or nothing if no entry is claimable. Released
  // entries count as delivered at 0.
  std::optional<int64_t> earliest_delivery_ms() const;
  // Returns up to `most` entries (0: all) that were delivered at or before `until_ms`, the earliest first. Entries for
  // which `exists` returns false stay pending, but are not claimable until they are assigned again.
  std::vector<StreamId> delivered_until(int64_t until_ms, uint64_t most, const std::function<bool(StreamId)>& exists);
  // Makes all pending entries claimable again.
  void reset_delivery_index();

  // What one edit has changed, for the undo log. Copying the group instead would take time for each of its consumers.
  struct Changes {
    struct OldConsumer {
      std::string name;
      bool existed = false;
      int64_t seen_ms = 0, active_ms = 0;
    };
    struct OldEntry {
      StreamId id;
      std::optional<PendingEntry> pending;
    };
    std::string group;
    StreamId last_id;
    int64_t entries_read = kUnknown;
    std::vector<std::variant<OldConsumer, OldEntry>> steps;
  };
  void record_changes(std::string_view name) {
    changes_ = std::make_unique<Changes>(std::string(name), last_id, entries_read);
  }
  bool records_changes() const { return changes_ != nullptr; }
  std::unique_ptr<Changes> take_changes() { return std::move(changes_); }
  void undo(const Changes& changes);

  // Does a step of Object::compact() for the group's blocks, except names too long to lie within their string objects.
  // Does not change `cursor.part`.
  bool compact(CompactionCursor& cursor, Compaction& work);

 private:
  struct Delivery {
    int64_t ms = 0;
    uint32_t turn = 0;
    StreamId id;
    auto operator<=>(const Delivery&) const = default;
  };
  using DeliveryIndex = StreamIdMap<StreamConsumer::Nothing, Delivery>;
  static Delivery delivery_of(StreamId id, const PendingEntry& entry);
  void note_delivery(StreamId id, const PendingEntry& entry);
  void forget_delivery(const Pending::Cursor& place);
  void index_entry(const Pending::Cursor& place);
  void unindex_entry(const Pending::Cursor& place);
  void index_successor(Pending::Cursor place);
  void record_old(const StreamConsumer& consumer);
  void record_old(StreamId id);
  void erase_pending(const Pending::Cursor& place);

  template <class Change>
  void change_list(StreamConsumer& consumer, Change&& change);
  StreamConsumer& relocate(StreamConsumer& consumer, Compaction& work);

  Consumers consumers_;
  MovableVector<StreamConsumer*> by_number_;  // null: a free number
  MovableVector<uint32_t> free_numbers_;
  Pending pending_;
  size_t consumer_bytes_ = 0;
  size_t released_ = 0;
  std::unique_ptr<DeliveryIndex> by_delivery_;  // null: not built
  std::unique_ptr<Changes> changes_;            // null unless they are being recorded
  int64_t earliest_ms_ = INT64_MAX;             // of all deliveries since nothing was pending
  uint32_t turns_ = 0;                          // wraps around, which can only misorder deliveries with equal times
};

// Yields a consumer's pending entries in the order in which files must list them: by ID, and then the released ones
// in the order of their release. Sorting is spread over the calls, so that a snapshot can pause between them.
class SavedPendingOrder {
 public:
  SavedPendingOrder(const StreamGroup& group, const StreamConsumer& consumer)
      : group_(group),
        has_released_(group.owned_count(consumer) < consumer.pending.size()),
        at_(consumer.pending.first()) {}

  bool done() const { return !at_ && sorted_.empty(); }
  // Returns the next ID, or nothing after a step of sorting. Must not be called when done().
  std::optional<StreamId> step();

 private:
  using Turn = std::pair<uint32_t, StreamId>;
  const StreamGroup& group_;
  const bool has_released_;
  StreamIdMap<StreamConsumer::Nothing>::Cursor at_;
  std::priority_queue<Turn, std::vector<Turn>, std::greater<>> sorted_;
};

}  // namespace holdfast::node
