#include "node/proxy/receipt_table.h"

#include <algorithm>

namespace holdfast::node {

namespace {

constexpr size_t kSmallFrames = 256;  // a buffer of this size is reused whatever it holds next

// Includes the nodes of the list and the map.
uint64_t bytes_of(const ReceiptTable::Entry& entry) { return sizeof entry + 64 + entry.frames.capacity(); }

}  // namespace

void ReceiptTable::apply(const link::Receipt& receipt, Instant now) {
  const auto [found, is_new] = by_link_.try_emplace(receipt.link);
  if (is_new) {
    found->second = entries_.emplace(entries_.end());
  } else {
    bytes_ -= bytes_of(*found->second);
    entries_.splice(entries_.end(), entries_, found->second);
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
  newest_offset_ = std::max(newest_offset_, receipt.offset);
  bytes_ += bytes_of(entry);
  while (bytes_ > max_bytes_) evict_oldest();
}

const ReceiptTable::Entry* ReceiptTable::find(link::LinkId link) const {
  const auto found = by_link_.find(link);
  return found == by_link_.end() ? nullptr : &*found->second;
}

void ReceiptTable::evict_oldest() {
  const Entry& entry = entries_.front();
  horizon_ = std::max(horizon_, entry.offset);
  horizon_time_ = entry.updated;
  bytes_ -= bytes_of(entry);
  by_link_.erase(entry.link);
  entries_.pop_front();
}

void ReceiptTable::expire(Instant now) {
  while (!entries_.empty() && now - entries_.front().updated > kLifetime) evict_oldest();
}

void ReceiptTable::limit_memory(uint64_t bytes) {
  max_bytes_ = bytes;
  while (bytes_ > max_bytes_) evict_oldest();
}

void ReceiptTable::reset(int64_t horizon, Instant now) {
  by_link_.clear();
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
  std::string text;
  for (const Entry& entry : entries_) {
    text.clear();
    link::put_receipt(text, {.link = entry.link, .last = entry.last, .offset = entry.offset, .frames = entry.frames});
    link::put_string(to, text);
  }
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
