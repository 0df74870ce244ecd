#include "node/keyspace/dict.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "common/base/assert.h"
#include "common/memory/prefetch.h"
#include "node/keyspace/scan_cursor.h"
#include "node/types/movable_allocator.h"

namespace holdfast::node {
namespace {

constexpr size_t kCacheLine = 64;
constexpr unsigned kBucketsAtOnce = 4;  // per step of a compaction

// Prefetches an entry's first two cache lines. Most entries with an embedded value extend into the second one, but that
// is known only after the first has been read.
void fetch_entry(const Entry* entry) {
  prefetch_line(entry);
  prefetch_line(reinterpret_cast<const char*>(entry) + kCacheLine);
}

}  // namespace

Dict::Dict(Dict&& other) noexcept : scale_(other.scale_), seed_(other.seed_) { *this = std::move(other); }

Dict& Dict::operator=(Dict&& other) noexcept {
  if (this == &other) return *this;
  clear();
  colour_ = other.colour_;
  broken_cuts_ = other.broken_cuts_;
  cut_ = std::exchange(other.cut_, nullptr);
  if (cut_ != nullptr) cut_->moved(*this);
  has_cut_values_ = std::exchange(other.has_cut_values_, false);
  seed_ = other.seed_;
  part_bits_ = std::exchange(other.part_bits_, uint8_t{0});
  scale_ = other.scale_;
  shrinking_ = other.shrinking_;
  size_ = std::exchange(other.size_, 0);
  expiring_ = std::exchange(other.expiring_, 0);
  segments_ = std::exchange(other.segments_, 0);
  entry_bytes_ = std::exchange(other.entry_bytes_, 0);
  index_bytes_ = std::exchange(other.index_bytes_, 0);
  cleared_ = std::exchange(other.cleared_, 0);
  slots_ = std::move(other.slots_);
  parts_ = std::exchange(other.parts_, nullptr);
  if (parts_ == &other.only_part_) {
    only_part_ = std::exchange(other.only_part_, {});
    parts_ = &only_part_;
  }
  return *this;
}

void Dict::make_first_segment() {
  parts_ = &only_part_;
  if (seed_.by_slot()) {
    slots_ = std::make_unique<Slots>();
    index_bytes_ += sizeof(Slots);
  }
  install(0, Segment::build({}, 0, smallest(), Segment::kNever));
}

void Dict::make_parts() {
  const unsigned bits = seed_.by_slot() ? cluster::kSlotBits : 8;
  const size_t count = size_t{1} << bits;
  Part* const fresh = new Part[count];
  for (size_t i = 0; i < count; ++i) fresh[i].only = only_part_.only;
  const BucketRange range = buckets_of(only_part_.only);
  for (unsigned index = 0; index < range.count; ++index) {
    for (const Slot slot : range.first[index].slots) {
      if ((slot & kSlotExpires) != 0) ++fresh[place_of(slot) >> (16 - bits)].expiring;
    }
  }
  only_part_ = {};
  parts_ = fresh;
  part_bits_ = static_cast<uint8_t>(bits);
  index_bytes_ += count * sizeof(Part);
}

void Dict::drop_parts() {
  if (parts_ != &only_part_) delete[] parts_;
  only_part_ = {};
  parts_ = nullptr;
  part_bits_ = 0;
}

// --- Look-ups ---

const Bucket& Dict::home_of(uint64_t hash) const {
  const Ref ref = ref_at(hash);
  const BucketRange range = buckets_of(ref);
  return range.first[range.home(place_at(hash, depth_of(ref)))];
}

const Bucket* Dict::prefetch_bucket(uint64_t hash) const {
  if (parts_ == nullptr) return nullptr;
  const Bucket& bucket = home_of(hash);
  prefetch_line(&bucket);
  return &bucket;
}

const Entry* Dict::prefetch_entry(const Bucket* bucket, uint64_t hash) {
  if (bucket == nullptr) return nullptr;
  const Entry* seen = nullptr;
  bucket->any_tagged(static_cast<uint8_t>(hash), [&](unsigned slot) {
    if (bucket->slots[slot] == 0) return false;
    const Entry* entry = entry_of(bucket->slots[slot]);
    fetch_entry(entry);
    if (seen == nullptr) seen = entry;
    return false;
  });
  if (seen == nullptr && bucket->overflow > 0) prefetch_line(bucket + 1);
  return seen;
}

const Entry* Dict::prefetch_displaced(uint64_t hash) const {
  constexpr unsigned kNear = 3;  // few lie farther away
  const Ref ref = ref_at(hash);
  const BucketRange range = buckets_of(ref);
  const uint32_t place = place_at(hash, depth_of(ref));
  unsigned index = range.home(place);
  for (unsigned distance = 1; distance <= kNear; ++distance) {
    index = index + 1 == range.count ? 0 : index + 1;
    const Slot slot = range.first[index].likely(static_cast<uint8_t>(hash), place);
    if (slot == 0) continue;
    fetch_entry(entry_of(slot));
    return entry_of(slot);
  }
  return nullptr;
}

bool Dict::prefetch(Trail& trail, unsigned step) const {
  switch (step) {
    case 0:
      touch(this);
      touch(reinterpret_cast<const char*>(this + 1) - 1);
      return true;
    case 1: {
      if (parts_ == nullptr) return false;
      const Part& part = parts_[part_number(trail.hash)];
      if (part.bits > 0) touch(part.refs.get() + part.index(trail.hash, part_bits_));
      return true;
    }
    case 2:
      trail.bucket = &home_of(trail.hash);
      touch(trail.bucket);
      return true;
    case 3:
      trail.entry = prefetch_entry(trail.bucket, trail.hash);
      return trail.entry != nullptr || may_be_displaced(trail.bucket);
    default:
      if (trail.entry == nullptr) trail.entry = prefetch_displaced(trail.hash);
      return trail.entry != nullptr;
  }
}

Dict::Place Dict::locate(std::string_view key) const {
  Place result{.hash = hash(key)};
  if (parts_ == nullptr) return result;
  const Ref ref = ref_at(result.hash);
  const BucketRange range = buckets_of(ref);
  const uint32_t place = place_at(result.hash, depth_of(ref));
  const auto tag = static_cast<uint8_t>(result.hash);
  const auto matches = [&](const Bucket& bucket, unsigned slot) {
    const Slot value = bucket.slots[slot];
    return place_of(value) == place && value != 0 && entry_of(value)->has_key(key);
  };
  Bucket& bucket = range.first[range.home(place)];
  const bool at_home = bucket.any_tagged(tag, [&](unsigned slot) {
    result.at = {&bucket, slot};
    return matches(bucket, slot);
  });
  if (!at_home) {
    result.at = {};
    if (bucket.overflow > 0) {
      result.at = Segment::find_displaced(range, range.home(place), tag, matches);
    }
    if (!result.at) return result;
  }
  result.entry = entry_of(result.at.bucket->slots[result.at.slot]);
  result.segment = segment_of(ref);
  return result;
}

// --- Changes ---

Entry& Dict::insert(uint64_t hash, std::string_view key, Value&& value, int64_t expires_ms) {
  if (parts_ == nullptr) make_first_segment();
  EntryPtr entry = Entry::create(key, std::move(value), expires_ms);
  for (;;) {
    const Ref ref = ref_at(hash);
    const Slot slot = make_slot(entry.get(), place_at(hash, depth_of(ref))) | colour_;
    if (segment_of(ref)->place(buckets_of(ref), slot, static_cast<uint8_t>(hash), expires_ms)) break;
    make_room(hash);
  }
  count_added(hash);
  if (expires_ms != Entry::kNoExpiry) count_expiring(hash, false, true);
  entry_bytes_ += entry->memory_bytes();
  return *entry.release();
}

void Dict::replace_entry(const Place& place, EntryPtr fresh) {
  fresh->access_ = place.entry->access_;
  place.segment->repoint(place.at, fresh.release());
  EntryDeleter()(place.entry);
}

Entry& Dict::assign(const Place& place, Value&& value, int64_t expires_ms) {
  keep_for_cut(place, true);
  Entry& old = *place.entry;
  if (expires_ms != Entry::kNoExpiry && expires_ms < old.expires_ms())
    place.segment->expect_expiry(place.at, expires_ms);
  if (old.overwrite(value, expires_ms)) return old;
  entry_bytes_ -= old.memory_bytes();
  count_expiring(place.hash, old.has_expiry(), expires_ms != Entry::kNoExpiry);
  if (old.assign_in_place(value, expires_ms)) {
    place.segment->repoint(place.at, &old);
  } else {
    replace_entry(place, Entry::create(old.key(), std::move(value), expires_ms));
  }
  Entry& entry = *entry_of(place.at.bucket->slots[place.at.slot]);
  entry_bytes_ += entry.memory_bytes();
  return entry;
}

Entry& Dict::set_expiry(const Place& place, int64_t expires_ms) {
  keep_for_cut(place);
  Entry& old = *place.entry;
  entry_bytes_ -= old.memory_bytes();
  count_expiring(place.hash, old.has_expiry(), expires_ms != Entry::kNoExpiry);
  if (old.set_expiry_in_place(expires_ms)) {
    place.segment->repoint(place.at, &old);
  } else if (old.may_be_large()) {
    // A moved-from string stays with the old block until that is freed.
    replace_entry(place, Entry::create(old.key(), old.take_value(), expires_ms));
  } else {
    replace_entry(place, Entry::create(old.key(), old.value(), expires_ms));
  }
  Entry& entry = *entry_of(place.at.bucket->slots[place.at.slot]);
  entry_bytes_ += entry.memory_bytes();
  return entry;
}

Entry& Dict::repack(const Place& place, const Packed& packed) {
  keep_for_cut(place);
  Entry* entry = place.entry;
  const size_t head = sizeof(Entry) + entry->key_offset() + entry->key_length();
  const size_t before = allocation_size(head + entry->value_length_),
               after = allocation_size(head + packed.bytes.size());
  if (after != before) {
    void* block = std::malloc(after);
    if (block == nullptr) throw std::bad_alloc();
    entry = static_cast<Entry*>(std::memcpy(block, static_cast<void*>(entry), head));
    Slot& slot = place.at.bucket->slots[place.at.slot];
    slot = (slot & ~kSlotPointerMask) | reinterpret_cast<uintptr_t>(block);
    entry_bytes_ += after - before;
    std::free(place.entry);
  }
  entry->set_payload_bits(Entry::embedding(packed.form));
  entry->value_length_ = packed.bytes.size() & Entry::kLengthBits;
  std::memcpy(reinterpret_cast<char*>(entry) + head, packed.bytes.data(), packed.bytes.size());
  return *entry;
}

Entry& Dict::recode(const Place& place, Value&& value) {
  return put_in_place(place, Entry::create(place.entry->key(), std::move(value), place.entry->expires_ms()));
}

Entry& Dict::externalize(const Place& place) {
  if (place.entry->payload() == Entry::Payload::external) return *place.entry;
  Value::Scratch scratch;
  MutableText text(place.entry->value().bytes(scratch));
  return put_in_place(place, Entry::create_external(place.entry->key(), std::move(text), place.entry->expires_ms()));
}

Entry& Dict::put_in_place(const Place& place, EntryPtr fresh) {
  entry_bytes_ += fresh->memory_bytes();
  entry_bytes_ -= place.entry->memory_bytes();
  Entry& entry = *fresh;
  replace_entry(place, std::move(fresh));
  return entry;
}

EntryPtr Dict::release(const Place& place, Leaving how) {
  keep_for_cut(place, how == Leaving::for_good);
  EntryPtr gone(place.entry);
  count_removed(place.hash);
  if (gone->has_expiry()) count_expiring(place.hash, true, false);
  entry_bytes_ -= gone->memory_bytes();
  place.segment->remove(place.at);
  if (size_ == 0 && (segments_ > 1 || part_bits_ > 0)) {
    clear();
  } else {
    give_back(place.hash, *place.segment);
  }
  return gone;
}

std::unique_ptr<Object> Dict::take_object(const Place& place) {
  keep_for_cut(place, true);
  entry_bytes_ -= place.entry->external_bytes();
  return place.entry->take_value().take_object();
}

MutableText Dict::take_text(const Place& place) {
  keep_for_cut(place, true);
  return take_out_text(place);
}

MutableText Dict::take_out_text(const Place& place) {
  entry_bytes_ -= place.entry->external_bytes();
  MutableText text = std::move(place.entry->external());
  entry_bytes_ += place.entry->external_bytes();
  return text;
}

bool Dict::clear_some() {
  if (parts_ == nullptr) return false;
  constexpr size_t kLargeEffort = 1024;
  const Ref ref = ref_at(cleared_);
  const BucketRange range = buckets_of(ref);
  for (unsigned index = 0; index < range.count; ++index) {
    for (Slot& slot : range.first[index].slots) {
      if (slot == 0) continue;
      Entry* const entry = entry_of(slot);
      if (entry->payload() == Entry::Payload::object && entry->object()->effort() > kLargeEffort &&
          entry->mutable_object().clear_some()) {
        return true;  // the next call continues with this value
      }
      EntryDeleter()(entry);
      slot = 0;
    }
  }
  cleared_ = next_interval(cleared_, depth_of(ref));
  Segment::Free()(segment_of(ref));
  if (cleared_ != 0) return true;
  drop_parts();
  slots_.reset();
  size_ = expiring_ = segments_ = entry_bytes_ = index_bytes_ = 0;
  return false;
}

void Dict::clear() {
  surrender();
  while (clear_some()) {
  }
}

// --- Snapshots ---

void Dict::begin_cut(TableCut& cut) {
  HOLDFAST_ASSERT(cut_ == nullptr);
  if (broken_cuts_ == kSlotColours - 1) {
    // Every colour may be in use, so give all entries the current one. Happens only after many failed snapshots in a
    // row.
    for_each_segment([&](Segment& segment) {
      const BucketRange range = segment.buckets();
      for (unsigned index = 0; index < range.count; ++index) {
        for (Slot& slot : range.first[index].slots) {
          if (slot != 0) slot = (slot & ~kSlotColourMask) | colour_;
        }
      }
    });
    broken_cuts_ = 0;
  }
  colour_ = static_cast<uint8_t>((colour_ + (1U << kSlotColourShift)) & kSlotColourMask);
  ++broken_cuts_;
  cut_ = &cut;
}

void Dict::end_cut(bool whole) {
  cut_ = nullptr;
  if (whole) broken_cuts_ = 0;
}

void Dict::surrender() {
  if (cut_ != nullptr) return cut_->adopt(std::move(*this));
  if (!std::exchange(has_cut_values_, false)) return;
  for_each([](Entry& entry) {
    if (entry.payload() != Entry::Payload::object) return;
    if (Dict* table = entry.mutable_object().table()) table->surrender();
  });
}

void Dict::mark_cut(const Entry& entry) {
  const Place place = locate(entry.key());
  Slot& slot = place.at.bucket->slots[place.at.slot];
  slot = (slot & ~kSlotColourMask) | colour_;
}

void Dict::keep_uncut(const Place& place, bool going) {
  Slot& slot = place.at.bucket->slots[place.at.slot];
  if ((slot & kSlotColourMask) == colour_) return;
  slot = (slot & ~kSlotColourMask) | colour_;
  Entry& entry = *place.entry;
  if (going && entry.payload() == Entry::Payload::external && entry.external().size() >= kWorthTaking) {
    MutableText text = take_out_text(place);
    cut_->preserve(entry, &text);
  } else {
    cut_->preserve(entry, nullptr);
  }
}

// --- Walking ---

uint64_t Dict::random_position(RandomSource& source, bool expiring_only) const {
  if (slots_ == nullptr) return uneven_position(source.next());
  const uint64_t rank = source.below(expiring_only ? expiring_ : size_);
  return position_in_slot((expiring_only ? slots_->expiring : slots_->keys).slot_at(rank), source.next());
}

Entry* Dict::random(RandomSource& source) const {
  if (size_ == 0) return nullptr;
  for (;;) {
    // A random position hits a segment in proportion to the keys it is expected to hold.
    Segment& segment = *segment_of(ref_at(random_position(source, false)));
    const BucketRange range = segment.buckets();
    const unsigned slots = range.count * Bucket::kSlots;
    if (segment.count() == 0) continue;
    if (segment.count() * 8 >= slots) {
      for (;;) {
        const auto pick = static_cast<unsigned>(source.below(slots));
        const Slot slot = range.first[pick / Bucket::kSlots].slots[pick % Bucket::kSlots];
        if (slot != 0) return entry_of(slot);
      }
    }
    Segment::Item items[Segment::kMaxEntries];
    return entry_of(items[source.below(segment.collect(items))].slot);
  }
}

uint64_t Dict::next_expiring_part(uint64_t position) const {
  size_t part = part_number(position);
  if (parts_[part].expiring > 0) return position;
  if (slots_ != nullptr) {
    const uint64_t before = slots_->expiring.before(slot_of_position(position));
    return position_in_slot(slots_->expiring.slot_at(before % expiring_), 0);
  }
  do part = (part + 1) % parts();
  while (parts_[part].expiring == 0);
  return part_start(part);
}

void Dict::sample(RandomSource& source, size_t count, bool expiring_only,
                  const std::function<void(Entry&)>& visit) const {
  count = std::min(count, expiring_only ? expiring_ : size_);
  if (count == 0) return;
  uint64_t position = random_position(source, expiring_only);
  // Start at a random slot: otherwise entries in the last slots would be visited less often.
  auto slot = static_cast<unsigned>(source.below(Bucket::kSlots));
  std::array<Entry*, Bucket::kSlots> found;
  // The walk ends with the part of the first segment that it has skipped.
  for (size_t step = 0; step <= segments_ && count > 0; ++step, slot = 0) {
    if (expiring_only) position = next_expiring_part(position);
    const Ref ref = ref_at(position);
    const unsigned depth = depth_of(ref);
    const BucketRange range = buckets_of(ref);
    // Later segments are read whole, because an entry can overflow from the last bucket into the first.
    unsigned index = step == 0 ? range.home(place_at(position, depth)) : 0;
    if (expiring_only && segment_of(ref)->expiring() == 0) index = range.count;
    for (; index < range.count && count > 0; ++index, slot = 0) {
      size_t here = 0;
      for (; slot < Bucket::kSlots && here < count; ++slot) {
        const Slot value = range.first[index].slots[slot];
        if (value == 0 || (expiring_only && (value & kSlotExpires) == 0)) continue;
        found[here++] = entry_of(value);
        touch(entry_of(value));
      }
      for (size_t i = 0; i < here; ++i) visit(*found[i]);
      count -= here;
    }
    position = next_interval(position, depth);
  }
}

namespace {

// Visits only the entries within the step, because the steps before and after it share its first and last bucket.
[[gnu::noinline]] void visit_places(BucketRange range, ScanStep step, const std::function<void(Entry&)>& visit) {
  for (unsigned home = range.home(step.first_place); home <= range.home(step.last_place); ++home) {
    Segment::for_home(range, home, [&](Bucket& bucket, unsigned slot) {
      const Slot found = bucket.slots[slot];
      if (place_of(found) >= step.first_place && place_of(found) <= step.last_place) visit(*entry_of(found));
      return false;
    });
  }
}

}  // namespace

[[gnu::flatten]] uint64_t Dict::scan(uint64_t cursor, const std::function<void(Entry&)>& visit) const {
  if (size_ == 0) return 0;
  const HashSeed seed = seed_;
  uint64_t position = scan_position(cursor, seed);
  do {
    const Ref ref = ref_at(position);
    const BucketRange range = buckets_of(ref);
    const ScanStep step = scan_step(position, depth_of(ref), range.count);
    if (depth_of(ref) <= kScanPositionBits - 16) {  // a cursor can stand for each place, so the step is one bucket
      Segment::for_home(range, range.home(step.first_place), [&](Bucket& bucket, unsigned slot) {
        visit(*entry_of(bucket.slots[slot]));
        return false;
      });
    } else {
      visit_places(range, step, visit);
    }
    position = step.next;
  } while (position % kScanUnit != 0);  // the deepest segments are narrower than that
  return scan_cursor(position, seed);
}

uint64_t Dict::walk_expired(uint64_t cursor, int64_t now_ms, size_t& segments, std::vector<Entry*>& expired,
                            int64_t& next_ms) const {
  constexpr int kTogether = 8;
  if (expiring_ == 0) {
    segments = 0;
    return 0;
  }
  uint64_t loaded = cursor;
  for (; segments > 0; --segments) {
    // Headers are scattered: several are loaded together, in the time that one takes.
    if (cursor == loaded) {
      for (int i = 0; i < kTogether; ++i) {
        const Ref next = ref_at(loaded);
        touch(segment_of(next));
        loaded = next_interval(loaded, depth_of(next));
      }
    }
    const Ref ref = ref_at(cursor);
    if (segment_of(ref)->find_expired(now_ms, expired)) break;
    next_ms = std::min(next_ms, segment_of(ref)->next_expiry_ms());
    cursor = next_interval(cursor, depth_of(ref));
  }
  return cursor;
}

uint64_t Dict::walk_expiring(uint64_t cursor, const std::function<void(Entry&)>& visit) const {
  if (size_ == 0) return 0;
  const Ref ref = ref_at(cursor);
  const unsigned depth = depth_of(ref);
  if (segment_of(ref)->expiring() == 0) return next_interval(cursor, depth);
  const BucketRange range = buckets_of(ref);
  unsigned index = range.home(place_at(cursor, depth));
  for (bool any = false;; ++index) {
    for (const Slot slot : range.first[index].slots) {
      if ((slot & kSlotExpires) == 0) continue;
      visit(*entry_of(slot));
      any = true;
    }
    if (any || index + 1 == range.count) break;
  }
  return cursor_of(cursor, depth, range.count, index + 1);
}

// --- Growing and shrinking: one segment at a time ---

Dict::Ref Dict::make_ref(Segment& segment) {
  return reinterpret_cast<uintptr_t>(&segment) | static_cast<Ref>(segment.depth()) << 48 |
         static_cast<Ref>(segment.buckets().count) << 56;
}

void Dict::discard(Segment* segment) {
  index_bytes_ -= segment->memory_bytes();
  --segments_;
  Segment::Free()(segment);
}

void Dict::double_part(Part& part) {
  const size_t old_size = size_t{1} << part.bits;
  auto refs = std::make_unique<Ref[]>(old_size * 2);
  for (size_t i = 0; i < old_size; ++i) refs[2 * i] = refs[2 * i + 1] = part.data()[i];
  index_bytes_ += old_size * 2 * sizeof(Ref) - (part.bits == 0 ? 0 : old_size * sizeof(Ref));
  part.refs = std::move(refs);
  ++part.bits;
}

void Dict::trim_part(Part& part) {
  while (part.bits > 0) {
    const size_t size = size_t{1} << part.bits;
    const unsigned deepest = part_bits_ + part.bits;
    if (std::any_of(part.refs.get(), part.refs.get() + size, [&](Ref ref) { return depth_of(ref) >= deepest; })) return;
    if (part.bits == 1) {
      part.only = part.refs[0];
      part.refs.reset();
    } else {
      auto refs = std::make_unique<Ref[]>(size / 2);
      for (size_t i = 0; i < size / 2; ++i) refs[i] = part.refs[2 * i];
      part.refs = std::move(refs);
    }
    index_bytes_ -= (part.bits == 1 ? size : size / 2) * sizeof(Ref);
    --part.bits;
  }
}

void Dict::install(uint64_t position, Segment::Ptr segment) {
  const unsigned depth = segment->depth();
  const Ref ref = make_ref(*segment);
  index_bytes_ += segment->memory_bytes();
  ++segments_;
  (void)segment.release();  // the directory owns it now
  const size_t first = part_number(position);
  if (depth <= part_bits_) {
    const size_t parts = size_t{1} << (part_bits_ - depth);
    const size_t start = first & ~(parts - 1);
    for (size_t i = start; i < start + parts; ++i) {
      Part& part = parts_[i];
      std::fill_n(part.data(), size_t{1} << part.bits, ref);
    }
    return;
  }
  Part& part = parts_[first];
  while (part.bits < depth - part_bits_) double_part(part);
  const size_t count = size_t{1} << (part.bits - (depth - part_bits_));
  const size_t start = part.index(position, part_bits_) & ~(count - 1);
  std::fill_n(part.data() + start, count, ref);
}

DictStatistics Dict::statistics() const {
  DictStatistics found{.entries = size_, .expiring = expiring_, .segments = segments_};
  for_each_segment([&](Segment& segment) {
    const BucketRange range = segment.buckets();
    found.buckets += range.count;
    for (unsigned i = 0; i < range.count; ++i) {
      const Bucket& bucket = range.first[i];
      found.displaced += bucket.overflow;
      ++found.fill[static_cast<size_t>(std::ranges::count_if(bucket.slots, [](Slot slot) { return slot != 0; }))];
    }
  });
  return found;
}

void Dict::make_room(uint64_t position) {
  Segment& segment = *segment_of(ref_at(position));
  const unsigned buckets = segment.buckets().count;
  if (buckets < Segment::kSteps.back()) {
    Segment::Item items[Segment::kMaxEntries];
    const unsigned count = segment.collect(items);
    if (Segment::Ptr larger = Segment::build({items, count}, segment.depth(), buckets + 1, segment.next_expiry_ms())) {
      install(position, std::move(larger));
      discard(&segment);
      return;
    }
  }
  split(position, segment);
}

void Dict::split(uint64_t position, Segment& segment) {
  if (scale_ == Scale::database && part_bits_ == 0) make_parts();
  Segment::Item items[Segment::kMaxEntries];
  const unsigned count = segment.collect(items);
  const unsigned depth = segment.depth();
  const int64_t expiry_ms = segment.next_expiry_ms();
  // Hashes are not stored, so the keys are hashed again. They are scattered, so they are prefetched.
  constexpr unsigned kAhead = 16;
  for (unsigned i = 0; i < std::min(kAhead, count); ++i) prefetch_line(entry_of(items[i].slot));
  for (unsigned i = 0; i < count; ++i) {
    if (i + kAhead < count) prefetch_line(entry_of(items[i + kAhead].slot));
    items[i].position = hash(entry_of(items[i].slot)->key());
  }
  discard(&segment);
  const uint64_t start = depth == 0 ? 0 : position & ~(width(depth) - 1);
  const auto upper = start | width(depth + 1);
  auto* middle = std::partition(items, items + count, [&](const auto& item) { return item.position < upper; });
  // Split further at once if more entries are expected: first into directory parts only, and below that in later
  // splits, so that each insertion stays short.
  const unsigned deepest = depth < part_bits_ ? part_bits_ : kMaxExpectedDepth;
  publish({items, middle}, start, depth + 1, deepest, expiry_ms);
  publish({middle, items + count}, upper, depth + 1, deepest, expiry_ms);
}

void Dict::publish(std::span<Segment::Item> items, uint64_t position, unsigned depth, unsigned deepest,
                   int64_t expiry_ms) {
  HOLDFAST_ASSERT(depth <= kMaxDepth);  // the hash is seeded, so clients cannot fill one interval of a slot on purpose
  const bool cut = depth < deepest && too_many_expected(position, depth);
  if (!cut) {
    for (auto& item : items) {
      item.slot = (item.slot & ~(Slot{0xffff} << 48)) | static_cast<Slot>(place_at(item.position, depth)) << 48;
    }
    const unsigned fewest = depth < part_bits_ ? smallest() : fewest_expected(position, depth);
    if (Segment::Ptr segment = Segment::build(items, depth, fewest, expiry_ms)) {
      return install(position, std::move(segment));
    }
  }
  const uint64_t upper = position | width(depth + 1);
  auto middle = std::partition(items.begin(), items.end(), [&](const auto& item) { return item.position < upper; });
  publish({items.begin(), middle}, position, depth + 1, deepest, expiry_ms);
  publish({middle, items.end()}, upper, depth + 1, deepest, expiry_ms);
}

void Dict::give_back(uint64_t position, Segment& segment) {
  const unsigned count = segment.count();
  if (!shrinking_ || count % 8 != 0) return;  // the checks below are too expensive for every removal
  if (merge(position, segment)) return;
  const unsigned step = Segment::roomy_step(count, smallest());
  if (step >= segment.buckets().count) return;
  Segment::Item items[Segment::kMaxEntries];
  segment.collect(items);
  Segment::Ptr smaller = Segment::build({items, count}, segment.depth(), step, segment.next_expiry_ms());
  if (smaller == nullptr || smaller->buckets().count >= segment.buckets().count) return;
  install(position, std::move(smaller));
  discard(&segment);
}

bool Dict::merge(uint64_t position, Segment& segment) {
  // Merge only if the result is at most about three quarters full. A split leaves far more entries, so segments do not
  // alternate between splitting and merging.
  constexpr unsigned kMaxTogether = 200;
  const unsigned depth = segment.depth();
  if (depth == 0 || segment.count() > kMaxTogether / 2) return false;
  const uint64_t start = position & ~(width(depth) - 1);
  const Ref other_ref = ref_at(start ^ width(depth));
  Segment& other = *segment_of(other_ref);
  if (depth_of(other_ref) != depth || segment.count() + other.count() > kMaxTogether) return false;
  Segment::Item items[2 * Segment::kMaxEntries];
  const bool is_upper = (start & width(depth)) != 0;
  unsigned count = (is_upper ? other : segment).collect(items);
  const unsigned lower = count;
  count += (is_upper ? segment : other).collect(items + count);
  for (unsigned i = 0; i < count; ++i) {
    const Slot place = place_of(items[i].slot) >> 1 | (i < lower ? 0 : 0x8000);
    items[i].slot = (items[i].slot & ~(Slot{0xffff} << 48)) | place << 48;
  }
  const int64_t expiry_ms = std::min(segment.next_expiry_ms(), other.next_expiry_ms());
  Segment::Ptr both = Segment::build({items, count}, depth - 1, smallest(), expiry_ms);
  // Where all entries are at one end they need more buckets than their number does, and would soon be split again.
  constexpr unsigned kMaxBuckets = 47;
  if (both == nullptr || both->buckets().count > kMaxBuckets) return false;
  install(start & ~width(depth), std::move(both));
  discard(&segment);
  discard(&other);
  if (depth > part_bits_) trim_part(parts_[part_number(start)]);
  return true;
}

// --- Loading from a file: entries are made by the caller, and the size is known in advance ---

void Dict::prefetch_vacancy(uint64_t hash) const {
  if (parts_ == nullptr) return;
  const Ref ref = ref_at(hash);
  const BucketRange range = buckets_of(ref);
  prefetch_line(segment_of(ref));
  prefetch_line(range.first + range.home(place_at(hash, depth_of(ref))));
}

bool Dict::adopt(uint64_t hash, EntryPtr& entry) {
  if (parts_ == nullptr) make_first_segment();
  const auto tag = static_cast<uint8_t>(hash);
  for (bool known_absent = false;; known_absent = true) {
    const Ref ref = ref_at(hash);
    const BucketRange range = buckets_of(ref);
    const uint32_t place = place_at(hash, depth_of(ref));
    if (!known_absent) {
      const auto matches = [&](const Bucket& bucket, unsigned slot) {
        const Slot value = bucket.slots[slot];
        return place_of(value) == place && value != 0 && entry_of(value)->has_key(entry->key());
      };
      const unsigned home = range.home(place);
      const Bucket& bucket = range.first[home];
      if (bucket.any_tagged(tag, [&](unsigned slot) { return matches(bucket, slot); })) return false;
      if (bucket.overflow > 0 && Segment::find_displaced(range, home, tag, matches)) return false;
    }
    if (segment_of(ref)->place(range, make_slot(entry.get(), place) | colour_, tag, entry->expires_ms())) break;
    make_room(hash);
  }
  count_added(hash);
  if (entry->has_expiry()) count_expiring(hash, false, true);
  entry_bytes_ += entry->memory_bytes();
  (void)entry.release();  // the table owns it now
  return true;
}

// With position x = h(4-h)/3 for an evenly spread h, both as fractions, the density of keys at x is
// dh/dx = 1.5 / sqrt(4-3x).
double Dict::expected_in(uint64_t position, unsigned depth) const {
  const double x = std::ldexp(static_cast<double>(position >> 11), -53) + std::ldexp(0.5, -static_cast<int>(depth));
  return std::ldexp(static_cast<double>(expected_), -static_cast<int>(depth)) * 1.5 / std::sqrt(4 - 3 * x);
}

bool Dict::too_many_expected(uint64_t position, unsigned depth) const {
  constexpr double kRoomy = 380;  // of 441 slots; the rest absorbs random variation
  return expected_ != 0 && depth < kMaxExpectedDepth && expected_in(position, depth) > kRoomy;
}

unsigned Dict::fewest_expected(uint64_t position, unsigned depth) const {
  if (expected_ == 0) return smallest();
  const auto count = static_cast<unsigned>(expected_in(position, depth) * 0.7);  // the segment can still grow later
  return std::max(smallest(), Segment::roomy_step(count, smallest()));
}

// --- Compaction: a few buckets at a time ---
// The entry of an object is moved like any other. The object moves itself and its blocks; a large one takes many steps.

void Dict::compact_object(Entry& entry, Compaction& work, CompactionObserver& observer) {
  Object* const moved = entry.mutable_object().relocate(work);
  if (moved != nullptr) entry.store(entry.word_offset(), std::bit_cast<int64_t>(moved));
  CompactionCursor next;
  if (entry.mutable_object().compact(next, work)) observer.unfinished(entry, next);
}

void Dict::compact_beside(Entry& entry, Compaction& work) {
  char* const left = entry.beside();
  void* place = work.place_for(left, entry.external_bytes(), BlockKind::plain);
  if (place == nullptr) return;
  std::memcpy(place, left, entry.value_length_);
  entry.store(entry.word_offset(), std::bit_cast<int64_t>(place));
  work.release(left, BlockKind::plain);
}

void Dict::compact_bucket(Bucket& bucket, Compaction& work, CompactionObserver& observer) {
  std::array<Slot*, Bucket::kSlots> slots;
  std::array<const void*, Bucket::kSlots> blocks;
  std::array<size_t, Bucket::kSlots> slabs;
  size_t found = 0;
  for (Slot& slot : bucket.slots) {
    if (slot == 0) continue;
    slots[found] = &slot;
    blocks[found++] = entry_of(slot);
  }
  if (found == 0) return work.spend(1);
  work.find_sparse({blocks.data(), found}, {slabs.data(), found});
  for (size_t i = 0; i < found; ++i) {
    const size_t before = work.count.moved_blocks;
    Entry* entry = entry_of(*slots[i]);
    const size_t bytes = entry->block_bytes();
    if (void* place = work.place_for(entry, slabs[i], bytes, BlockKind::plain); place != nullptr) {
      std::memcpy(place, static_cast<void*>(entry), bytes);
      *slots[i] = (*slots[i] & ~kSlotPointerMask) | reinterpret_cast<uintptr_t>(place);
      observer.moved(*entry, *entry_of(*slots[i]));
      work.release(entry, BlockKind::plain);
      entry = entry_of(*slots[i]);
    }
    if (entry->payload() == Entry::Payload::beside) compact_beside(*entry, work);
    if (entry->payload() == Entry::Payload::external) compact_text(entry->external(), work);
    if (entry->payload() == Entry::Payload::object) compact_object(*entry, work, observer);
    ++(work.count.moved_blocks == before ? work.count.kept_keys : work.count.moved_keys);
  }
}

Segment* Dict::compact_segment(uint64_t position, Segment* segment, Compaction& work) {
  const size_t bytes = segment->memory_bytes();
  void* place = work.place_for(segment, work.slab_to_leave(segment), bytes, BlockKind::plain, alignof(Segment));
  if (place == nullptr) return segment;
  std::memcpy(place, static_cast<void*>(segment), bytes);
  auto* fresh = static_cast<Segment*>(place);
  install(position, Segment::Ptr(fresh));
  index_bytes_ -= bytes;
  --segments_;
  work.release(segment, BlockKind::plain);
  return fresh;
}

void Dict::compact_directory(Part& part, Compaction& work) {
  if (part.bits == 0) return;
  const size_t bytes = sizeof(Ref) << part.bits;
  void* place = work.place_for(part.refs.get(), bytes, BlockKind::array);
  if (place == nullptr) return;
  std::memcpy(place, part.refs.get(), bytes);
  work.release(part.refs.release(), BlockKind::array);
  part.refs.reset(static_cast<Ref*>(place));
}

uint64_t Dict::compact(uint64_t cursor, Compaction& work, CompactionObserver& observer) {
  if (size_ == 0) return 0;
  Segment* segment = segment_of(ref_at(cursor));
  const unsigned depth = segment->depth();
  unsigned index = segment->buckets().home(place_at(cursor, depth));
  if (index == 0) {
    const size_t part = part_number(cursor);
    if (cursor == part_start(part)) compact_directory(parts_[part], work);
    segment = compact_segment(cursor, segment, work);
  }
  const BucketRange range = segment->buckets();
  const unsigned end = std::min(index + kBucketsAtOnce, range.count);
  do {
    compact_bucket(range.first[index++], work, observer);
  } while (index < end && !work.enough());
  return cursor_of(cursor, depth, range.count, index);
}

bool Dict::compact_value(std::string_view key, CompactionCursor& cursor, Compaction& work) {
  const Entry* entry = find(key);
  if (entry == nullptr || entry->payload() != Entry::Payload::object) return false;
  return entry->mutable_object().compact(cursor, work);
}

}  // namespace holdfast::node
