#include "node/collections/stream_producers.h"

#include <algorithm>

#include "common/memory/allocation.h"

namespace holdfast::node {

namespace {

static_assert(2 * ProducerMemory::kMaxEntries < UINT16_MAX, "slot numbers have 16 bits");

// Returns the bytes that a string of this text allocates.
size_t string_heap_bytes(std::string_view text) {
  return text.size() < sizeof(std::string) / 2 ? 0 : allocation_size(text.size() + 1);
}

// Returns the bytes of a producer without its IDs.
size_t producer_node_bytes(std::string_view name) {
  return allocation_size(4 * sizeof(void*) + sizeof(StreamProducers::Producers::value_type)) + string_heap_bytes(name);
}

uint32_t idempotent_id_hash(std::string_view name) {
  return static_cast<uint32_t>(std::hash<std::string_view>()(name));
}

}  // namespace

// --- One producer ---

IdempotentIds::IdempotentIds(const IdempotentIds& other) : slots_(other.slots_.size()), name_bytes_(other.name_bytes_) {
  for (const Slot& slot : other.all()) link(Slot(slot));
}

const IdempotentIds::Slot* IdempotentIds::find(std::string_view name) const {
  if (slots_.empty()) return nullptr;
  const uint32_t hash = idempotent_id_hash(name);
  for (size_t at = slots_[hash % slots_.size()].newest; at > begin_; at = slots_[at - 1].older) {
    const Slot& slot = slots_[at - 1];
    if (slot.hash == hash && slot.name == name) return &slot;
  }
  return nullptr;
}

size_t IdempotentIds::memory_bytes() const {
  const size_t slots = slots_.empty() ? 0 : allocation_size(slots_.size() * sizeof(Slot));
  return allocation_size(sizeof(IdempotentIds)) + slots + name_bytes_;
}

void IdempotentIds::push(std::string_view name, StreamId id) {
  if (const Slot* earlier = find(name)) {
    rebuild(earlier);
  } else {
    if (end_ == slots_.size()) rebuild();
    name_bytes_ += string_heap_bytes(name);
  }
  link({.name = std::string(name), .id = id, .hash = idempotent_id_hash(name)});
}

void IdempotentIds::pop() {
  const std::string name = std::move(slots_[begin_++].name);
  name_bytes_ -= string_heap_bytes(name);
  if (all().size() < slots_.size() / 4) rebuild();
}

void IdempotentIds::link(Slot&& slot) {
  Slot& last = slots_[end_++];
  last.name = std::move(slot.name);
  last.id = slot.id;
  last.hash = slot.hash;
  last.older = std::exchange(slots_[last.hash % slots_.size()].newest, end_);
}

void IdempotentIds::rebuild(const Slot* without) {
  const size_t count = all().size();
  std::vector<Slot> old = std::exchange(slots_, std::vector<Slot>(count + count / 2 + 1));
  const std::span<Slot> kept = std::span(old).subspan(begin_, count);
  begin_ = end_ = 0;
  for (Slot& slot : kept) {
    if (&slot != without) link(std::move(slot));
  }
}

// --- All producers of a stream ---

IdempotentIds& StreamProducers::SharedIds::writable() {
  if (!ids_->holders.alone()) {
    auto* copy = new IdempotentIds(*ids_);
    if (ids_->holders.let_go()) delete ids_;
    ids_ = copy;
  }
  return *ids_;
}

void StreamProducers::set_limits(const Limits& limits) {
  if (limits == limits_) return;
  limits_ = limits;
  producers_.clear();
  producer_bytes_ = 0;
}

bool StreamProducers::is_old(StreamId id, int64_t now_ms) const {
  const auto now = static_cast<uint64_t>(now_ms);
  return id.ms <= now && now - id.ms >= static_cast<uint64_t>(limits_.seconds) * 1000;
}

std::optional<StreamId> StreamProducers::find(std::string_view producer, std::string_view name, int64_t now_ms) const {
  const auto place = producers_.find(producer);
  if (place == producers_.end()) return std::nullopt;
  const IdempotentIds::Slot* found = place->second->find(name);
  if (found == nullptr || is_old(found->id, now_ms)) return std::nullopt;
  return found->id;
}

size_t StreamProducers::forget_old(SharedIds& ids, int64_t now_ms, size_t keep) {
  const auto oldest_must_go = [&] {
    const auto all = ids->all();
    return !all.empty() && (all.size() > keep || is_old(all.front().id, now_ms));
  };
  size_t removed = 0;
  for (; oldest_must_go(); ++removed) ids.writable().pop();
  return removed;
}

// A pass visits every producer, so there are only about ten passes during the life of an ID.
void StreamProducers::schedule_cleanup(int64_t now_ms) {
  next_cleanup_ms_ = now_ms + std::max<int64_t>(limits_.seconds / 10, 1) * 1000;
  cleanup_cursor_.clear();
}

void StreamProducers::clean_up(int64_t now_ms, size_t most) {
  auto place = producers_.lower_bound(cleanup_cursor_);
  for (size_t work = 0; work < most && place != producers_.end(); ++work) {
    SharedIds& ids = place->second;
    producer_bytes_ -= ids->memory_bytes();
    work += forget_old(ids, now_ms, SIZE_MAX);
    if (ids->all().empty()) {
      producer_bytes_ -= producer_node_bytes(place->first);
      place = producers_.erase(place);
    } else {
      producer_bytes_ += ids->memory_bytes();
      ++place;
    }
  }
  if (place == producers_.end()) return schedule_cleanup(now_ms);
  cleanup_cursor_ = place->first;
}

void StreamProducers::add(std::string_view producer, std::string_view name, StreamId id, int64_t now_ms) {
  // Each addition does a part of the cleanup, so that it keeps up with any rate of new producers.
  constexpr size_t kCleanupPerAddition = 32;
  if (now_ms >= next_cleanup_ms()) clean_up(now_ms, kCleanupPerAddition);
  if (producers_.empty()) schedule_cleanup(now_ms);
  const auto [place, fresh] = producers_.try_emplace(std::string(producer));
  SharedIds& ids = place->second;
  if (fresh) {
    producer_bytes_ += producer_node_bytes(producer);
  } else {
    producer_bytes_ -= ids->memory_bytes();
  }
  ids.writable().push(name, id);
  forget_old(ids, now_ms, static_cast<size_t>(limits_.entries));
  producer_bytes_ += ids->memory_bytes();
  ++added_;
}

StreamProducers::Tracked StreamProducers::tracked(int64_t now_ms) const {
  Tracked tracked;
  for (const auto& [name, ids] : producers_) {
    const auto fresh = std::ranges::count_if(ids->all(), [&](const auto& slot) { return !is_old(slot.id, now_ms); });
    tracked.entries += static_cast<size_t>(fresh);
    tracked.producers += fresh > 0 ? 1 : 0;
  }
  return tracked;
}

}  // namespace holdfast::node
