#include "node/proxy/watch_mirror.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/link/encoding.h"

namespace holdfast::node {

namespace {

// The first number of a record.
enum Scope : uint8_t { kSomeEntries, kAllEntries, kHandover };
// The flags of a key.
constexpr uint64_t kPresent = 1, kExpired = 2;

std::string begin_record(Scope scope) {
  std::string body;
  link::put_number(body, scope);
  return body;
}

void put_deletion(std::string& body, link::LinkId link) {
  link::put_word(body, link);
  body.append(3, '\0');  // no position, no earlier keys and no keys
}

}  // namespace

// --- Records.

void WatchMirror::put_entry(std::string& body, link::LinkId link, uint64_t position, const Transaction& transaction,
                            size_t first) const {
  link::put_word(body, link);
  link::put_number(body, position);
  link::put_number(body, first);
  link::put_number(body, transaction.watched_keys() - first);
  for (size_t i = first; i < transaction.watched_keys(); ++i) {
    const WatchTable::Watch watch = WatchTable::watch_at(transaction, i);
    const bool present = keys_.find_raw(watch.db, watch.key) != nullptr;
    link::put_number(body, static_cast<uint64_t>(watch.db));
    link::put_number(body, (present ? kPresent : 0) | (watch.expired ? kExpired : 0));
    link::put_string(body, watch.key);
  }
}

// Returns false if the entry is malformed.
bool WatchMirror::take_entry(link::Reader& reader) {
  const link::LinkId link = reader.word();
  const uint64_t position = reader.number(), first = reader.number(), count = reader.number();
  if (first == 0) erase(link);
  Mirrored& entry = entries_[link];
  if (first == 0) entry.position = position;
  bool valid = count > 0 && entry.position == position && entry.transaction.watched_keys() == first;
  for (uint64_t i = 0; i < count && reader.ok(); ++i) {
    const uint64_t db = reader.number(), flags = reader.number();
    const std::string_view key = reader.string();
    // A replica may have evicted the key on its own.
    valid = valid && db < static_cast<uint64_t>(keys_.database_count()) &&
            (keys_.find_raw(static_cast<int>(db), key) != nullptr) == ((flags & kPresent) != 0);
    if (!valid) continue;
    table_.watch(entry.transaction, {static_cast<int>(db), key, (flags & kExpired) != 0});
    bytes_ -= std::exchange(entry.bytes, sizeof(Entries::value_type) + entry.transaction.watched_bytes());
    bytes_ += entry.bytes;
    valid = bytes_ <= max_bytes_;
  }
  if (!valid) erase(link);
  return reader.ok();
}

void WatchMirror::apply(std::string_view body) {
  link::Reader reader(body);
  const uint64_t scope = reader.number();
  if (scope != kSomeEntries) clear();
  used_ = true;
  handover_ = scope == kHandover ? RunId::parse(reader.bytes(RunId::kLength)) : std::nullopt;
  if (!reader.ok()) return clear();
  while (!reader.rest().empty()) {
    if (!take_entry(reader)) return clear();
  }
}

// --- The primary.

std::string WatchMirror::add(link::LinkId link, uint64_t position, const Transaction& transaction, size_t first) {
  if (const auto found = entries_.find(link); first > 0 && found != entries_.end()) position = found->second.position;
  std::string body = begin_record(kSomeEntries);
  put_entry(body, link, position, transaction, first);
  apply(body);
  // Only the primary's sweep deletes the entries of replicas, so they must not keep one that it has no room for.
  if (!entries_.contains(link)) put_deletion(body = begin_record(kSomeEntries), link);
  return body;
}

std::optional<std::string> WatchMirror::inherit(link::LinkId link, link::LinkId former_link) {
  const Mirrored* former = find_intact(former_link);
  if (former == nullptr) return std::nullopt;
  return add(link, former->position, former->transaction, 0);
}

std::string WatchMirror::list(const std::optional<RunId>& handover) {
  handover_ = handover;
  std::string body = begin_record(handover ? kHandover : kAllEntries);
  if (handover) body += handover->view();
  for (const auto& [link, entry] : entries_) {
    if (find_intact(link) != nullptr) put_entry(body, link, entry.position, entry.transaction, 0);
  }
  return body;
}

std::optional<std::string> WatchMirror::sweep(Instant now) {
  std::vector<link::LinkId> unneeded;
  for (auto& [link, entry] : entries_) {
    if (!entry.in_use && !entry.expires) entry.expires = now + kLifetime;
    if (entry.transaction.stale() || (entry.expires && *entry.expires <= now)) unneeded.push_back(link);
  }
  if (unneeded.empty()) return std::nullopt;
  std::string body = begin_record(kSomeEntries);
  for (const link::LinkId link : unneeded) {
    erase(link);
    put_deletion(body, link);
  }
  return body;
}

void WatchMirror::ended(link::LinkId link, uint64_t frame) {
  const auto found = entries_.find(link);
  if (found == entries_.end()) return;
  found->second.in_use = false;
  found->second.last_frame = frame;
}

void WatchMirror::take_delivery(const link::Delivery& delivery) {
  const auto found = entries_.find(delivery.link);
  if (found != entries_.end() && found->second.last_frame && *found->second.last_frame <= delivery.frames)
    release(delivery.link);
}

void WatchMirror::link_closed(link::LinkId link) {
  if (const auto found = entries_.find(link); found != entries_.end()) found->second.in_use = false;
}

void WatchMirror::release(link::LinkId link) {
  if (const auto found = entries_.find(link); found != entries_.end()) found->second.expires = Instant::min();
}

// If the frames of an EXEC and of the next WATCH were both lost, the entry is that of the later transaction.
void WatchMirror::restore(link::LinkId link, uint64_t position, WatchTable& table, Transaction& transaction) const {
  const Mirrored* entry = find_intact(link);
  if (entry == nullptr || entry->position > position) return;
  table.unwatch(transaction);
  for (size_t i = 0; i < entry->transaction.watched_keys(); ++i)
    table.watch(transaction, WatchTable::watch_at(entry->transaction, i));
}

// --- Any node.

const WatchMirror::Mirrored* WatchMirror::find_intact(link::LinkId link) const {
  const auto found = entries_.find(link);
  if (found == entries_.end()) return nullptr;
  const Transaction& transaction = found->second.transaction;
  return transaction.stale() || WatchTable::expired_since_watch(transaction, keys_) ? nullptr : &found->second;
}

// Without strict mode or a handover, the old primary may have acknowledged a change that this node never received.
// A replica that lags can get a handover from the successor's backlog, and must not take it for the successor's own.
void WatchMirror::primary_changed(const RunId& former, bool strict) {
  if (std::exchange(handover_, std::nullopt) != former && !strict) clear();
  for (auto& [link, entry] : entries_) entry.in_use = false;
}

void WatchMirror::erase(link::LinkId link) {
  const auto found = entries_.find(link);
  if (found == entries_.end()) return;
  table_.unwatch(found->second.transaction);
  bytes_ -= found->second.bytes;
  entries_.erase(found);
}

void WatchMirror::clear() {
  while (!entries_.empty()) erase(entries_.begin()->first);
  handover_.reset();
}

void WatchMirror::limit_memory(size_t bytes) { max_bytes_ = std::min(bytes, kMaxBytes); }

}  // namespace holdfast::node
