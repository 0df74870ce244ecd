#include "node/collections/stream_group.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "common/base/assert.h"

namespace holdfast::node {

namespace {

constexpr size_t kMapNodeBytes = 64;
constexpr uint32_t kTurnMask = INT32_MAX;

size_t consumer_bytes(const StreamConsumer& consumer) {
  const size_t capacity = consumer.name.capacity();
  const size_t name = capacity < sizeof(std::string) / 2 ? 0 : allocation_size(capacity + 1);
  return allocation_size(sizeof(StreamConsumer)) + kMapNodeBytes + name + consumer.pending.memory_bytes();
}

}  // namespace

StreamGroup::StreamGroup(const StreamGroup& other)
    : last_id(other.last_id),
      entries_read(other.entries_read),
      by_number_(other.by_number_.size()),
      free_numbers_(other.free_numbers_),
      pending_(other.pending_),
      released_(other.released_),
      earliest_ms_(other.earliest_ms_),
      turns_(other.turns_) {
  for (const auto& [name, consumer] : other.consumers_) {
    auto copy = std::make_unique<StreamConsumer>(*consumer);
    by_number_[copy->number] = copy.get();
    consumer_bytes_ += consumer_bytes(*copy);
    const std::string_view key = copy->name;
    consumers_.emplace(key, std::move(copy));
  }
}

size_t StreamGroup::memory_bytes() const {
  const auto bytes_of = [](const auto& numbers) {
    return numbers.capacity() == 0 ? 0 : allocation_size(numbers.capacity() * sizeof numbers[0]);
  };
  const size_t index = by_delivery_ ? allocation_size(sizeof(DeliveryIndex)) + by_delivery_->memory_bytes() : 0;
  return allocation_size(sizeof(StreamGroup)) + pending_.memory_bytes() + consumer_bytes_ + bytes_of(by_number_) +
         bytes_of(free_numbers_) + index;
}

size_t StreamGroup::consumer_count() const {
  return consumers_.size() - (!consumers_.empty() && consumers_.begin()->second->is_nobody() ? 1 : 0);
}

const StreamConsumer* StreamGroup::find_consumer(std::string_view name) const {
  const auto found = consumers_.find(name);
  return found == consumers_.end() || found->second->is_nobody() ? nullptr : found->second.get();
}

StreamConsumer* StreamGroup::find_consumer(std::string_view name) {
  const StreamConsumer* found = std::as_const(*this).find_consumer(name);
  if (found != nullptr) record_old(*found);  // The caller may change its times.
  return const_cast<StreamConsumer*>(found);
}

StreamConsumer& StreamGroup::unnamed() {
  StreamConsumer* known = find_consumer("");
  return known != nullptr ? *known : create_consumer("", 0);
}

StreamConsumer& StreamGroup::create_consumer(std::string_view name, int64_t now_ms) {
  if (name.empty() && consumer_count() < consumers_.size()) {
    StreamConsumer& nobody = *consumers_.begin()->second;
    record_old(nobody);
    nobody.seen_ms = now_ms;
    return nobody;
  }
  if (changes_) changes_->steps.emplace_back(Changes::OldConsumer{.name = std::string(name)});
  auto made = std::make_unique<StreamConsumer>();
  made->name = name;
  made->seen_ms = now_ms;
  if (free_numbers_.empty()) {
    made->number = static_cast<uint32_t>(by_number_.size());
    by_number_.push_back(made.get());
  } else {
    made->number = free_numbers_.back();
    free_numbers_.pop_back();
    by_number_[made->number] = made.get();
  }
  consumer_bytes_ += consumer_bytes(*made);
  StreamConsumer& consumer = *made;
  const bool fresh = consumers_.emplace(std::string_view(consumer.name), std::move(made)).second;
  HOLDFAST_ASSERT(fresh);
  return consumer;
}

size_t StreamGroup::delete_consumer(StreamConsumer& consumer) {
  const size_t had = owned_count(consumer);
  if (had < consumer.pending.size()) {  // It stays for the released entries.
    std::vector<StreamId> owned;
    for_each_owned(consumer, kFirstStreamId, [&](StreamId id, const PendingEntry&) {
      owned.push_back(id);
      return true;
    });
    for (const StreamId id : owned) acknowledge(id);
    record_old(consumer);
    consumer.seen_ms = 0;
    consumer.active_ms = StreamConsumer::kNever;
    return had;
  }
  for (auto at = consumer.pending.first(); at; at.next()) erase_pending(pending_.find(at.id()));
  record_old(consumer);
  consumer_bytes_ -= consumer_bytes(consumer);
  by_number_[consumer.number] = nullptr;
  free_numbers_.push_back(consumer.number);
  consumers_.erase(consumers_.find(consumer.name));
  return had;
}

template <class Change>
void StreamGroup::change_list(StreamConsumer& consumer, Change&& change) {
  consumer_bytes_ -= consumer.pending.memory_bytes();
  change();
  consumer_bytes_ += consumer.pending.memory_bytes();
}

void StreamGroup::assign(StreamId id, StreamConsumer& consumer, int64_t delivered_ms, uint64_t deliveries) {
  record_old(id);
  const PendingEntry fresh{.delivered_ms = delivered_ms,
                           .deliveries = std::min(deliveries, PendingEntry::kMaxDeliveries),
                           .consumer = consumer.number,
                           .turn = turns_++ & kTurnMask};
  note_delivery(id, fresh);
  if (pending_.insert(id, fresh)) {
    // The index may have relied on the entry before this one to reach the entry after it.
    if (by_delivery_ && id < pending_.last().id()) index_entry(pending_.lower_bound(*id.next()));
  } else {
    const auto place = pending_.find(id);
    forget_delivery(place);
    PendingEntry& known = pending_.edit(place);
    StreamConsumer& owner = *by_number_[known.consumer];
    known = fresh;
    if (&owner == &consumer) return;
    change_list(owner, [&] { owner.pending.erase(id); });
  }
  change_list(consumer, [&] { consumer.pending.insert(id, {}); });
}

void StreamGroup::redeliver(StreamId id, int64_t delivered_ms, uint64_t deliveries) {
  record_old(id);
  const auto place = pending_.find(id);
  forget_delivery(place);
  PendingEntry& known = pending_.edit(place);
  known.delivered_ms = delivered_ms;
  known.deliveries = std::min(deliveries, PendingEntry::kMaxDeliveries);
  known.turn = turns_++ & kTurnMask;
  known.unclaimable = 0;
  note_delivery(id, known);
}

bool StreamGroup::acknowledge(StreamId id) {
  const auto found = pending_.find(id);
  if (!found) return false;
  StreamConsumer& owner = *by_number_[found->consumer];
  erase_pending(found);
  change_list(owner, [&] { owner.pending.erase(id); });
  return true;
}

void StreamGroup::erase_pending(const Pending::Cursor& place) {
  record_old(place.id());
  forget_delivery(place);
  pending_.erase(place);
  if (!pending_.empty()) return;
  by_delivery_.reset();
  earliest_ms_ = INT64_MAX;
}

// --- Undoing ---

void StreamGroup::record_old(const StreamConsumer& consumer) {
  if (changes_)
    changes_->steps.emplace_back(Changes::OldConsumer{consumer.name, true, consumer.seen_ms, consumer.active_ms});
}

void StreamGroup::record_old(StreamId id) {
  if (!changes_) return;
  const auto place = pending_.find(id);
  changes_->steps.emplace_back(Changes::OldEntry{id, place ? std::optional(*place) : std::nullopt});
}

// A deleted consumer gets its number back, because the free numbers are a stack.
void StreamGroup::undo(const Changes& changes) {
  for (const auto& step : changes.steps | std::views::reverse) {
    if (const auto* old = std::get_if<Changes::OldConsumer>(&step)) {
      const auto found = consumers_.find(old->name);
      StreamConsumer& known = found != consumers_.end() ? *found->second : create_consumer(old->name, 0);
      known.seen_ms = old->seen_ms;
      known.active_ms = old->active_ms;
      if (!old->existed) delete_consumer(known);
    } else if (const auto& [id, entry] = std::get<Changes::OldEntry>(step); entry) {
      const uint32_t turns = std::exchange(turns_, uint32_t{entry->turn});
      assign(id, *by_number_[entry->consumer], entry->delivered_ms, entry->deliveries);
      turns_ = turns;
    } else {
      acknowledge(id);
    }
  }
  last_id = changes.last_id;
  entries_read = changes.entries_read;
}

// --- The order of delivery ---

// Only a damaged file has negative times.
StreamGroup::Delivery StreamGroup::delivery_of(StreamId id, const PendingEntry& entry) {
  return {.ms = std::max<int64_t>(entry.delivered_ms, 0), .turn = entry.turn, .id = id};
}

void StreamGroup::note_delivery(StreamId id, const PendingEntry& entry) {
  released_ += is_released(entry) ? 1 : 0;
  const Delivery delivery = delivery_of(id, entry);
  earliest_ms_ = std::min(earliest_ms_, delivery.ms);
  if (by_delivery_) by_delivery_->insert(delivery, {});
}

void StreamGroup::forget_delivery(const Pending::Cursor& place) {
  released_ -= is_released(*place) ? 1 : 0;
  unindex_entry(place);
}

void StreamGroup::unindex_entry(const Pending::Cursor& place) {
  if (!by_delivery_) return;
  by_delivery_->erase(delivery_of(place.id(), *place));
  index_successor(place);
}

void StreamGroup::index_entry(const Pending::Cursor& place) {
  if (!place->unclaimable) by_delivery_->insert(delivery_of(place.id(), *place), {});
}

void StreamGroup::index_successor(Pending::Cursor place) {
  place.next();
  if (place) index_entry(place);
}

void StreamGroup::reset_delivery_index() {
  by_delivery_.reset();
  for (auto at = pending_.first(); at; at.next()) {
    if (at->unclaimable) pending_.edit(at).unclaimable = 0;
  }
}

std::optional<int64_t> StreamGroup::earliest_delivery_ms() const {
  if (!by_delivery_) return pending_.empty() ? std::nullopt : std::optional(earliest_ms_);
  return by_delivery_->empty() ? std::nullopt : std::optional(by_delivery_->first().id().ms);
}

std::vector<StreamId> StreamGroup::delivered_until(int64_t until_ms, uint64_t most,
                                                   const std::function<bool(StreamId)>& exists) {
  if (!by_delivery_) {
    by_delivery_ = std::make_unique<DeliveryIndex>();
    constexpr Delivery kNever{.ms = INT64_MAX, .turn = UINT32_MAX};
    Delivery previous = kNever;
    for (auto at = pending_.first(); at; at.next()) {
      const Delivery delivery = at->unclaimable ? kNever : delivery_of(at.id(), *at);
      if (delivery < previous) index_entry(at);
      previous = delivery;
    }
  }
  std::vector<StreamId> ids;
  for (auto at = by_delivery_->first(); at && at.id().ms <= until_ms && (most == 0 || ids.size() < most);) {
    const Delivery delivery = at.id();
    const auto place = pending_.find(delivery.id);
    if (exists(delivery.id)) {
      ids.push_back(delivery.id);
      index_successor(place);
      at = by_delivery_->find(delivery);
      at.next();
    } else {
      record_old(place.id());
      unindex_entry(place);
      pending_.edit(place).unclaimable = 1;
      at = by_delivery_->lower_bound(delivery);
    }
  }
  return ids;
}

std::optional<StreamId> SavedPendingOrder::step() {
  if (!at_) {
    const StreamId id = sorted_.top().second;
    sorted_.pop();
    return id;
  }
  const StreamId id = at_.id();
  at_.next();
  if (!has_released_) return id;
  const PendingEntry& entry = *group_.pending().find(id);
  if (!group_.is_released(entry)) return id;
  sorted_.emplace(entry.turn, id);
  return std::nullopt;
}

}  // namespace holdfast::node
