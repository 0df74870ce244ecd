// The hash table of one database: small segments under a directory (extendible hashing). The table is never doubled or
// rehashed as a whole: a full segment grows or splits alone, and the directory consists of 256 independent parts.
//
// Executor thread only. A key's hash is its position (seeded_hash.h). These are spread unevenly, so that segments split at
// different times and the table's load factor stays even. The position's top 8 bits select a directory part, the
// following bits index it; an element holds the segment's pointer, depth and number of buckets.
//
// In cluster mode the seed of a database says `by_slot`: positions begin with the key's hash slot, so the table's order is
// slot order, and each slot has a directory part of its own. All keys may be in one slot (hash tags); so the table counts
// the keys of each slot, and draws random ones by these counts.
//
// scan() walks buckets in the order of positions and the cursor is a position, so it stays valid when segments split or
// merge between calls: an entry present from the first call to the last is returned at least once, some may be returned
// twice. A cursor of a table with another seed starts the scan over (see scan_cursor.h).
//
// Invariants: segments of depth d cover disjoint intervals of 2^(64-d) positions, and together cover all positions; the
// counters equal what a walk would find. An Entry's address changes only where the function says so. A moved-from Dict
// is empty and keeps its seed. A Dict without other references to it may be destroyed on any thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/random.h"
#include "common/memory/prefetch.h"
#include "node/keyspace/entry.h"
#include "node/keyspace/key_context.h"
#include "node/keyspace/seeded_hash.h"
#include "node/keyspace/segment.h"
#include "node/keyspace/slot_counts.h"
#include "node/keyspace/table_cut.h"
#include "node/types/block_mover.h"

namespace holdfast::node {

// Statistics gathered by a walk over a table (DEBUG HTSTATS).
struct DictStatistics {
  size_t entries = 0, expiring = 0;
  size_t segments = 0, buckets = 0;
  size_t displaced = 0;                           // entries outside their home bucket
  std::array<size_t, Bucket::kSlots + 1> fill{};  // number of buckets, indexed by how many slots are in use
};

class Dict {
 public:
  // What the table is for. Each starts with one bucket and a directory of one part. A database gets all its parts, which
  // grow independently, when its first segment splits; a value with elements stays with one (adding the millionth
  // element may copy 20 KB).
  enum class Scale : uint8_t { database, collection };
  explicit Dict(HashSeed seed, Scale scale = Scale::database) : scale_(scale), seed_(seed) {}
  ~Dict() { clear(); }  // hands the content to the cut, if there is one
  Dict(Dict&& other) noexcept;
  Dict& operator=(Dict&& other) noexcept;

  size_t size() const { return size_; }
  size_t expiring() const { return expiring_; }  // entries that have an expiry
  size_t segment_count() const { return segments_; }
  // Returns the memory of entries, segments and directory, in the allocator's size classes.
  size_t memory_bytes() const { return entry_bytes_ + index_bytes_; }
  size_t index_bytes() const { return index_bytes_; }
  DictStatistics statistics() const;
  // While off, sparse segments are neither shrunk nor merged (DEBUG DICT-RESIZING).
  void set_shrinking(bool on) { shrinking_ = on; }

  // Returns the hash that the current request carries for this key, or computes it.
  uint64_t hash(std::string_view key) const {
    const KnownHashes& hashes = KeyScope::current().hashes;
    const KnownHash& known = scale_ == Scale::collection ? hashes.element : hashes.key;
    if (key.data() == known.data && key.size() == known.size && seed_.k0 == known.seed) return known.hash;
    return seeded_hash(key, seed_);
  }
  // Computes a hash for a request to carry.
  KnownHash hash_ahead(std::string_view key) const {
    return {key.data(), key.size(), seed_.k0, seeded_hash(key, seed_)};
  }
  HashSeed seed() const { return seed_; }
  // Prefetch the memory of a batch of look-ups. Call prefetch_bucket for all hashes, then prefetch_entry for all, then
  // prefetch_displaced for those without an entry that may_be_displaced, then do the look-ups. The bucket is valid
  // until the table changes, and null if the table is empty. prefetch_entry and prefetch_displaced return the entry
  // that probably has this hash (they do not compare the key), or null.
  const Bucket* prefetch_bucket(uint64_t hash) const;
  static const Entry* prefetch_entry(const Bucket* bucket, uint64_t hash);
  static bool may_be_displaced(const Bucket* bucket) { return bucket != nullptr && bucket->overflow > 0; }
  const Entry* prefetch_displaced(uint64_t hash) const;
  // Prefetches what prefetch_entry has left of an entry with a packed value.
  static void prefetch_packed(const Entry& entry) {
    if (!entry.is_packed()) return;
    const char* const first = reinterpret_cast<const char*>(&entry);
    const char* line = first + std::min<size_t>(entry.used_bytes(), 768) - 1;
    for (; line > first + 64; line -= 64) prefetch_line(line);
  }
  // Returns the object of a prefetched entry; null if it has none.
  static const Object* object_of(const Entry& entry) {
    return entry.payload() == Entry::Payload::object ? entry.object() : nullptr;
  }
  // Prefetches everything from the table's own memory to an entry, for a batch of look-ups: step 0 for all, then step 1
  // and so on. The table must not change meanwhile. The first kCommonSteps steps are the same for all hashes.
  struct Trail {
    uint64_t hash = 0;
    const Bucket* bucket = nullptr;
    const Entry* entry = nullptr;  // after the last step: the entry that is probably the one, being prefetched
  };
  static constexpr unsigned kTrailSteps = 5, kCommonSteps = 1;
  bool prefetch(Trail& trail, unsigned step) const;  // returns false if there is nothing more to prefetch

  // A key's entry and its slot, valid until the table changes. For an absent key only `hash` is set.
  struct Place {
    uint64_t hash = 0;
    Entry* entry = nullptr;
    Segment* segment = nullptr;
    Segment::Found at;
  };
  Place locate(std::string_view key) const;
  Entry* find(std::string_view key) const { return locate(key).entry; }

  // Returns an entry that probably has this hash and for which matches(entry) is true, or null. Only 24 bits of the
  // hash are compared, so any entry that `matches` accepts must be a correct result.
  template <class Matches>
  Entry* find_by_hash(uint64_t hash, Matches&& matches) const;

  // Inserts a key, which must be absent. `hash` is its hash.
  Entry& insert(uint64_t hash, std::string_view key, Value&& value, int64_t expires_ms);
  // Inserts an entry while loading. Returns false if its key exists; the caller then keeps `entry`.
  bool adopt(uint64_t hash, EntryPtr& entry);
  void prefetch_vacancy(uint64_t hash) const;  // prefetches the bucket for adopt(); call it some entries ahead
  // Announces how many entries the table will grow to (0: unknown), so that a split makes enough segments at once. Is
  // ignored by slot, as nobody knows which slots they are in.
  void expect_size(uint64_t entries) { expected_ = seed_.by_slot() ? 0 : entries; }
  // Both may move the entry, and return it. `value` must not borrow from this entry.
  Entry& assign(const Place& place, Value&& value, int64_t expires_ms);
  Entry& set_expiry(const Place& place, int64_t expires_ms);
  // Does assign() for packed bytes in place of other ones, keeping the expiry.
  Entry& repack(const Place& place, const Packed& packed);
  // Stores the same value in another form, which is no change for a snapshot. Returns the entry, which has moved.
  Entry& recode(const Place& place, Value&& value);
  // Makes the value a string in a block of its own ("raw") and calls `change` with it. May move the entry.
  template <class Change>
  Entry& change_bytes(const Place& place, Change&& change) {
    keep_for_cut(place);
    Entry& entry = externalize(place);
    entry_bytes_ -= entry.external_bytes();
    change(entry.external());
    entry.age_ = 0;
    entry_bytes_ += entry.external_bytes();
    return entry;
  }
  // Calls `change` with the entry's object, which must be of this type, and updates the memory count.
  template <class Type, class Change>
  void change_object(const Place& place, Change&& change) {
    keep_for_cut(place);
    auto& object = static_cast<Type&>(place.entry->mutable_object());
    entry_bytes_ -= object.memory_bytes();
    change(object);
    entry_bytes_ += object.memory_bytes();
  }
  // Takes the object out. The caller must assign another value next.
  std::unique_ptr<Object> take_object(const Place& place);
  // Removes the entry, which must exist, and returns it. With `for_good`, its string may go to a running snapshot.
  enum class Leaving : uint8_t { with_value, for_good };
  EntryPtr release(const Place& place, Leaving how = Leaving::with_value);
  // Frees a few hundred entries, or a part of a large value. Returns false once the table is empty. Until then, only
  // this and clear() may be called.
  bool clear_some();
  // Takes out the entry's external string, which must exist. The caller must assign another value next.
  MutableText take_text(const Place& place);
  void clear();

  // --- A snapshot of the table (table_cut.h); at most one at a time. `cut` must live until end_cut() ---
  void begin_cut(TableCut& cut);
  // Ends the snapshot. `whole`: its walk has reached the end of the table.
  void end_cut(bool whole);
  TableCut* cut() const { return cut_; }
  // Moves the content to the cut, if there is one, and leaves the table empty. Without a cut of its own, does so with the
  // values that have one. Call it before another thread destroys the table.
  void surrender();
  // Call it when a value whose table has a cut has come from elsewhere.
  void expect_cut_values() { has_cut_values_ = true; }
  // Marks an entry of the table as no longer uncut.
  void mark_cut(const Entry& entry);
  // Calls visit(Entry&) for the uncut entries of the segment at `cursor`. Returns true after all of them, with the
  // cursor at the next segment (0 after the last). Returns false as soon as a visit does: that entry stays uncut, and
  // the cursor stays.
  template <class Visit>
  bool cut_segment(uint64_t& cursor, Visit&& visit);

  // Returns a random entry, each with about the same probability; null if the table is empty.
  Entry* random(RandomSource& source) const;
  // Visits `count` distinct entries from a random place on, or all if there are fewer. `visit` must not change the table. With
  // `expiring_only`, entries behind a long gap without an expiry are visited more often.
  void sample(RandomSource& source, size_t count, bool expiring_only, const std::function<void(Entry&)>& visit) const;
  // Visits the entries of the cursor's bucket and returns the next cursor, 0 after the last. `visit` must not change
  // the table.
  uint64_t scan(uint64_t cursor, const std::function<void(Entry&)>& visit) const;
  // Continues a walk in search of entries whose expiry is before `now_ms`. Passes over `segments` segments, and takes
  // each off the number, but stops as soon as it has read entries: it adds those that it looks for, a few dozen at most,
  // to `expired`, and the caller must remove or postpone them. Lowers `next_ms` to a time before which nothing expires in
  // the segments that it has passed. Returns the next cursor; after the last segment comes the first.
  uint64_t walk_expired(uint64_t cursor, int64_t now_ms, size_t& segments, std::vector<Entry*>& expired,
                        int64_t& next_ms) const;
  // Makes that walk find an expired entry again once its time is after `until_ms`.
  static void postpone_expiry(const Place& place, int64_t until_ms) {
    place.segment->expect_expiry(place.at, until_ms);
  }
  // Visits the entries with an expiry in the segment's next bucket that has any, or skips the segment if there are
  // none. Returns the next cursor, 0 after the last. An entry that moves between calls may be missed in this round.
  uint64_t walk_expiring(uint64_t cursor, const std::function<void(Entry&)>& visit) const;

  // Is told what compact() does to entries.
  class CompactionObserver {
   public:
    virtual ~CompactionObserver() = default;
    // An entry has moved. The old copy can still be read during the call.
    virtual void moved(Entry& before, Entry& after) { (void)before, (void)after; }
    // The entry's value has more blocks than one step moves: continue with compact_value() at `next`.
    virtual void unfinished(const Entry& entry, const CompactionCursor& next) { (void)entry, (void)next; }
  };
  // Does one step of a compaction: moves entries of the next few buckets, and blocks of their small values, out of
  // sparse slabs, and the segment when it is its turn. Returns the next cursor, 0 after the last. Addresses of entries
  // and of objects change.
  uint64_t compact(uint64_t cursor, Compaction& work, CompactionObserver& observer);
  // Does one step for the blocks of one value. Returns false after the last block, or if the key has no such value.
  bool compact_value(std::string_view key, CompactionCursor& cursor, Compaction& work);

  template <class Visit>
  void for_each(Visit&& visit) const {
    for_each_segment([&](Segment& segment) {
      const BucketRange range = segment.buckets();
      for (unsigned index = 0; index < range.count; ++index) {
        for (const Slot slot : range.first[index].slots) {
          if (slot != 0) visit(*entry_of(slot));
        }
      }
    });
  }
  // The same, but stops and returns false when `visit` returns false.
  template <class Visit>
  bool for_each_while(Visit&& visit) const {
    uint64_t position = 0;
    if (parts_ == nullptr) return true;
    do {
      const Ref ref = ref_at(position);
      position = next_interval(position, depth_of(ref));
      const BucketRange range = buckets_of(ref);
      for (unsigned index = 0; index < range.count; ++index) {
        for (const Slot slot : range.first[index].slots) {
          if (slot != 0 && !visit(*entry_of(slot))) return false;
        }
      }
    } while (position != 0);
    return true;
  }

  // --- By slot: only if the seed says so ---
  uint64_t keys_in_slot(unsigned slot) const { return slots_ == nullptr ? 0 : slots_->keys.in(slot); }
  uint64_t expiring_in_slot(unsigned slot) const { return slots_ == nullptr ? 0 : slots_->expiring.in(slot); }
  // Calls visit(Entry&) for the entries in a slot until it returns false.
  template <class Visit>
  void for_slot_while(unsigned slot, Visit&& visit) const;

 private:
  static constexpr unsigned kMaxDepth = 46;          // a segment's 16 bits of place must follow
  static constexpr unsigned kMaxExpectedDepth = 32;  // of segments that are made for entries to come

  // Directory element: pointer to the segment (bits 0 to 47), depth (48 to 55), buckets (56 to 63).
  using Ref = uint64_t;
  static Ref make_ref(Segment& segment);
  static Segment* segment_of(Ref ref) { return reinterpret_cast<Segment*>(ref & 0x0000'ffff'ffff'ffff); }
  static unsigned depth_of(Ref ref) { return static_cast<unsigned>(ref >> 48 & 0xff); }
  static BucketRange buckets_of(Ref ref) {
    return {reinterpret_cast<Bucket*>(segment_of(ref) + 1), static_cast<unsigned>(ref >> 56)};
  }

  struct Part {
    unsigned bits = 0;
    uint32_t expiring = 0;        // entries with an expiry at the part's positions
    Ref only = 0;                 // the element while bits is 0
    std::unique_ptr<Ref[]> refs;  // 2^bits elements otherwise
    Ref* data() { return bits == 0 ? &only : refs.get(); }
    size_t index(uint64_t position, unsigned part_bits) const {
      return bits == 0 ? 0 : position << part_bits >> (64 - bits);
    }
  };

  void make_first_segment();
  // Gives a database all parts of its directory: 256, or one for each slot. It must have one segment.
  void make_parts();
  void drop_parts();
  size_t parts() const { return size_t{1} << part_bits_; }
  size_t part_number(uint64_t position) const { return position >> 1 >> (63 - part_bits_); }
  uint64_t part_start(size_t part) const { return static_cast<uint64_t>(part) << (63 - part_bits_) << 1; }
  // Returns the minimum number of buckets of a segment. A table of one segment may be small, and so may the segments
  // beside a slot with many keys.
  unsigned smallest() const {
    return part_bits_ == 0 || seed_.by_slot() ? Segment::kSteps.front() : Segment::kFewestOfDatabase;
  }
  static uint32_t place_at(uint64_t position, unsigned depth) { return static_cast<uint32_t>(position << depth >> 48); }
  static uint64_t width(unsigned depth) { return uint64_t{1} << (64 - depth); }  // depth > 0
  // Returns a random position, where there are entries in proportion to their number. The table must have such entries.
  uint64_t random_position(RandomSource& source, bool expiring_only) const;
  [[gnu::always_inline]] Ref ref_at(uint64_t position) const {
    Part& part = parts_[part_number(position)];
    return part.data()[part.index(position, part_bits_)];
  }
  const Bucket& home_of(uint64_t hash) const;  // the table must not be empty
  // Returns the first position after the segment's interval; 0 after the last.
  static uint64_t next_interval(uint64_t position, unsigned depth) {
    return depth == 0 ? 0 : (position & ~(width(depth) - 1)) + width(depth);
  }
  // Returns where a walk of the executor's own is: the position of a bucket in the segment at `position`. `index` may be
  // one past the last.
  static uint64_t cursor_of(uint64_t position, unsigned depth, unsigned buckets, unsigned index) {
    if (index == buckets) return next_interval(position, depth);
    const uint64_t place = (static_cast<uint64_t>(index) * 65536 + buckets - 1) / buckets;
    const uint64_t start = depth == 0 ? 0 : position & ~(width(depth) - 1);
    return start | place << (48 - depth);
  }
  template <class Visit>
  void for_each_segment(Visit&& visit) const {
    if (parts_ == nullptr) return;
    uint64_t position = 0;
    do {
      const Ref ref = ref_at(position);
      position = next_interval(position, depth_of(ref));
      visit(*segment_of(ref));
    } while (position != 0);
  }

  // Keep the counts when an entry comes, goes, or gets or loses its expiry.
  void count_added(uint64_t hash) {
    ++size_;
    if (slots_ != nullptr) [[unlikely]]
      slots_->keys.change(slot_of_position(hash), 1);
  }
  void count_removed(uint64_t hash) {
    --size_;
    if (slots_ != nullptr) [[unlikely]]
      slots_->keys.change(slot_of_position(hash), -1);
  }
  void count_expiring(uint64_t hash, bool before, bool after) {
    expiring_ = expiring_ - before + after;
    uint32_t& here = parts_[part_number(hash)].expiring;
    here = here - before + after;
    if (slots_ != nullptr && before != after) [[unlikely]]
      slots_->expiring.change(slot_of_position(hash), after ? 1 : -1);
  }
  static void fetch(Slot slot) {
    prefetch_line(entry_of(slot));
    prefetch_line(reinterpret_cast<const char*>(entry_of(slot)) + 64);
  }
  // Returns `position` if its part has entries with an expiry, otherwise the start of the next part that has. The table
  // must have such entries.
  uint64_t next_expiring_part(uint64_t position) const;
  // Preserves the entry for a running snapshot. Call it before the entry is changed or, with `going`, before it is
  // removed or gets another value.
  void keep_for_cut(const Place& place, bool going = false) {
    if (cut_ != nullptr) [[unlikely]]
      keep_uncut(place, going);
  }
  void keep_uncut(const Place& place, bool going);
  MutableText take_out_text(const Place& place);
  Entry& externalize(const Place& place);
  void replace_entry(const Place& place, EntryPtr fresh);
  // Does that, counts the bytes, and returns the entry.
  Entry& put_in_place(const Place& place, EntryPtr fresh);
  // Enlarges or splits the segment at `position`, which has no free slot in reach.
  void make_room(uint64_t position);
  void split(uint64_t position, Segment& segment);
  // Returns whether an interval will hold too many entries for one segment, according to expect_size().
  bool too_many_expected(uint64_t position, unsigned depth) const;
  double expected_in(uint64_t position, unsigned depth) const;
  unsigned fewest_expected(uint64_t position, unsigned depth) const;  // buckets for its first segment
  // Stores items, which have positions, in the interval that starts at `position`: in one segment, or in more if
  // needed.
  void publish(std::span<Segment::Item> items, uint64_t position, unsigned depth, unsigned deepest, int64_t expiry_ms);
  // Shrinks the segment after a removal, or merges it with its neighbour of the same depth, if it is sparse.
  void give_back(uint64_t position, Segment& segment);
  bool merge(uint64_t position, Segment& segment);
  // Points every directory element of the interval to `segment` and counts it. The caller frees the old segments.
  void install(uint64_t position, Segment::Ptr segment);
  void discard(Segment* segment);
  static void compact_object(Entry& entry, Compaction& work, CompactionObserver& observer);
  static void compact_beside(Entry& entry, Compaction& work);
  static void compact_bucket(Bucket& bucket, Compaction& work, CompactionObserver& observer);
  Segment* compact_segment(uint64_t position, Segment* segment, Compaction& work);
  static void compact_directory(Part& part, Compaction& work);
  void double_part(Part& part);
  void trim_part(Part& part);

  // The members that look-ups read come first.
  Part* parts_ = nullptr;  // null before the first key; only_part_ if there is one
  Part only_part_;
  uint8_t part_bits_ = 0;  // 0: one part
  Scale scale_;
  uint8_t colour_ = 0;           // marks entries as not uncut, shifted to its bits in a slot
  uint8_t broken_cuts_ = 0;      // cuts since the last whole one; as many older colours may be in use
  bool has_cut_values_ = false;  // or had
  bool shrinking_ = true;
  HashSeed seed_;
  size_t size_ = 0;
  size_t expiring_ = 0;
  size_t segments_ = 0;
  size_t entry_bytes_ = 0;
  size_t index_bytes_ = 0;
  uint64_t expected_ = 0;  // entries, while loading; 0: not known
  uint64_t cleared_ = 0;   // positions below are freed: clear_some() goes on here
  TableCut* cut_ = nullptr;
  struct Slots {
    SlotCounts keys, expiring;
  };
  std::unique_ptr<Slots> slots_;  // by slot: from the first key on
};

template <class Matches>
Entry* Dict::find_by_hash(uint64_t hash, Matches&& matches) const {
  if (parts_ == nullptr) return nullptr;
  const Ref ref = ref_at(hash);
  const BucketRange range = buckets_of(ref);
  const uint32_t place = place_at(hash, depth_of(ref));
  const Segment::Found found = Segment::for_home(range, range.home(place), [&](const Bucket& bucket, unsigned slot) {
    return bucket.tags[slot] == static_cast<uint8_t>(hash) && place_of(bucket.slots[slot]) == place &&
           matches(*entry_of(bucket.slots[slot]));
  });
  return found ? entry_of(found.bucket->slots[found.slot]) : nullptr;
}

template <class Visit>
void Dict::for_slot_while(unsigned slot, Visit&& visit) const {
  if (keys_in_slot(slot) == 0) return;
  uint64_t position = position_in_slot(slot, 0);
  do {
    const Ref ref = ref_at(position);
    const unsigned depth = depth_of(ref);
    // A segment may span several slots; then the first bits of a place say which slot it is in.
    const unsigned bits = cluster::kSlotBits - std::min(depth, cluster::kSlotBits);
    const uint32_t own = slot & ((1U << bits) - 1);
    const BucketRange range = buckets_of(ref);
    for (unsigned index = 0; index < range.count; ++index) {
      for (const Slot value : range.first[index].slots) {
        if (value != 0 && place_of(value) >> (16 - bits) == own && !visit(*entry_of(value))) return;
      }
    }
    position = next_interval(position, depth);
  } while (position != 0 && slot_of_position(position) == slot);
}

template <class Visit>
bool Dict::cut_segment(uint64_t& cursor, Visit&& visit) {
  if (parts_ == nullptr) {
    cursor = 0;
    return true;
  }
  const Ref ref = ref_at(cursor);
  const BucketRange range = buckets_of(ref);
  std::array<Slot*, Segment::kMaxEntries> uncut;
  unsigned count = 0;
  for (unsigned index = 0; index < range.count; ++index) {
    for (Slot& slot : range.first[index].slots) {
      if (slot != 0 && (slot & kSlotColourMask) != colour_) uncut[count++] = &slot;
    }
  }
  // The entries are scattered, so they are prefetched in groups: each one waits for its page's address, and the
  // processor resolves several addresses at a time only if the accesses follow each other directly.
  constexpr unsigned kTogether = 8;
  const auto fetch_some = [&](unsigned from) {
    for (unsigned i = from; i < std::min(from + kTogether, count); ++i) fetch(*uncut[i]);
  };
  fetch_some(0);
  for (unsigned i = 0; i < count; ++i) {
    if (i % kTogether == 0) fetch_some(i + kTogether);
    if (!visit(*entry_of(*uncut[i]))) return false;
    *uncut[i] = (*uncut[i] & ~kSlotColourMask) | colour_;
  }
  cursor = next_interval(cursor, depth_of(ref));
  return true;
}

}  // namespace holdfast::node
