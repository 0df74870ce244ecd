#include "node/proxy/receipt_table.h"

#include <algorithm>

#include "common/memory/allocation.h"

namespace holdfast::node {

namespace {

constexpr size_t kSmallFrames = 256;  // a buffer of this size is reused whatever it holds next

constexpr size_t kEntryBytes = sizeof(ReceiptTable::Entry) + 64;  // with the nodes of the list and the map

uint64_t bytes_of(const ReceiptTable::Entry& entry) {
  return kEntryBytes + allocation_size(entry.frames.capacity() + 1);
}

// Returns what precedes the entry's frames in a saved table.
std::string saved_head(const ReceiptTable::Entry& entry) {
  std::string fields, head;
  link::put_receipt(fields, {.link = entry.link, .last = entry.last, .offset = entry.offset, .frames = {}});
  link::put_number(head, fields.size() + entry.frames.size());
  return head + fields;
}

}  // namespace

void ReceiptTable::apply(const link::Receipt& receipt, Instant now) {
  const auto [found, is_new] = by_link_.try_emplace(receipt.link);
  if (is_new) {
    found->second = entries_.emplace(entries_.end());
  } else {
    bytes_ -= bytes_of(*found->second);
    entries_.splice(entries_.end(), list_of(*found->second), found->second);
  }
  Entry& entry = *found->second;
  const bool continues = receipt.acknowledged < entry.last && entry.last < receipt.last &&
                         link::first_number(receipt.frames, UINT64_MAX) <= entry.last + 1;
  if (continues) {
    entry.frames.erase(0, entry.frames.size() - link::frames_after(entry.frames, receipt.acknowledged).size());
    entry.frames += link::frames_after(receipt.frames, entry.last);
  } else {
    entry.frames = receipt.frames;
  }
  if (entry.frames.capacity() > std::max(kSmallFrames, 4 * entry.frames.size())) entry.frames.shrink_to_fit();
  entry.link = receipt.link;
  entry.last = receipt.last;
  entry.offset = receipt.offset;
  entry.updated = now;
  entry.stripped = false;
  newest_offset_ = std::max(newest_offset_, receipt.offset);
  bytes_ += bytes_of(entry);
  if (bytes_ > max_bytes_) make_room();
}

const ReceiptTable::Entry* ReceiptTable::find(link::LinkId link) const {
  const auto found = by_link_.find(link);
  return found == by_link_.end() ? nullptr : &*found->second;
}

bool ReceiptTable::release(const link::Delivery& delivery) {
  const auto found = by_link_.find(delivery.link);
  if (found == by_link_.end() || found->second->last > delivery.frames) return false;
  erase(found->second);
  return true;
}

void ReceiptTable::erase(Entries::iterator entry) {
  bytes_ -= bytes_of(*entry);
  by_link_.erase(entry->link);
  list_of(*entry).erase(entry);
}

void ReceiptTable::evict_oldest() {
  horizon_ = std::max(horizon_, oldest()->offset);
  horizon_time_ = oldest()->updated;
  erase(oldest());
}

// A higher horizon can disconnect any client, but missing frames only their own, so large frames are dropped first.
void ReceiptTable::make_room() {
  while (bytes_ > max_bytes_) {
    if (entries_.empty() || size() * kEntryBytes > max_bytes_ / 2) {
      evict_oldest();
      continue;
    }
    Entry& entry = entries_.front();
    bytes_ -= bytes_of(entry);
    std::string().swap(entry.frames);
    bytes_ += bytes_of(entry);
    entry.stripped = true;
    stripped_.splice(stripped_.end(), entries_, entries_.begin());
  }
}

void ReceiptTable::expire(Instant now) {
  while (size() > 0 && now - oldest()->updated > (size() > kCrowded ? kLifetimeIfCrowded : kLifetime)) evict_oldest();
}

void ReceiptTable::limit_memory(uint64_t bytes) {
  max_bytes_ = bytes;
  make_room();
}

void ReceiptTable::reset(int64_t horizon, Instant now) {
  by_link_.clear();
  stripped_.clear();
  entries_.clear();
  bytes_ = 0;
  horizon_ = newest_offset_ = horizon;
  horizon_time_ = now;
}

void ReceiptTable::limit_to(int64_t offset, Instant now) {
  if (newest_offset_ > offset) reset(offset, now);
}

void ReceiptTable::save(std::string& to) const {
  link::put_word(to, static_cast<uint64_t>(horizon_));
  for (const Entries* list : {&stripped_, &entries_}) {
    for (const Entry& entry : *list) to.append(saved_head(entry)).append(entry.frames);
  }
}

size_t ReceiptTable::saved_bytes() const {
  size_t bytes = sizeof horizon_;
  for (const auto& [id, entry] : by_link_) bytes += saved_head(*entry).size() + entry->frames.size();
  return bytes;
}

bool ReceiptTable::load(std::string_view text, Instant now) {
  link::Reader reader(text);
  const auto horizon = static_cast<int64_t>(reader.word());
  reset(horizon, now);
  bool sound = reader.ok() && horizon >= 0;
  while (sound && !reader.rest().empty()) {
    const auto receipt = link::parse_receipt(reader.string());
    sound = receipt.has_value();
    if (sound) apply(*receipt, now);
  }
  if (!sound) reset(kUnknown, now);
  return sound;
}

}  // namespace holdfast::node
