#include "node/keyspace/reclaimer.h"

#include <algorithm>
#include <utility>

namespace holdfast::node {

size_t bytes_of(const Garbage& garbage) {
  struct Bytes {
    size_t operator()(const EntryPtr& entry) const { return entry->memory_bytes(); }
    size_t operator()(const MutableText& text) const { return text.memory_bytes(); }
    size_t operator()(const std::unique_ptr<Object>& object) const { return object->memory_bytes(); }
    size_t operator()(const Dict& table) const { return table.memory_bytes(); }
    size_t operator()(const OtherGarbage& other) const { return other.bytes; }
  };
  return std::visit(Bytes(), garbage);
}

PendingGarbage::PendingGarbage(Reclaimer* reclaimer) {
  if (reclaimer == nullptr || reclaimer->pending_bytes() + reclaimer->pending_objects() == 0) return;
  OtherGarbage last{.content = std::make_shared<char>()};
  last_ = last.content;
  reclaimer->reclaim(std::move(last), 0);
}

size_t free_effort(const Entry& entry) {
  constexpr size_t kBytesPerFree = 1024;  // freeing a page takes about as long as freeing four small blocks
  if (entry.type() == ValueType::string || entry.is_packed()) return 1 + entry.memory_bytes() / kBytesPerFree;
  // A few elements may be very long, so their bytes count too, at a sixteenth of a string's.
  return 1 + std::max(entry.object()->effort(), entry.object()->memory_bytes() / (16 * kBytesPerFree));
}

bool worth_reclaiming(const Entry& entry, bool lazily) {
  constexpr size_t kFelt = 1024;
  if (lazily) return free_effort(entry) > kLazyFreeEffort;
  // A string is one block, so only its pages count: the limit is 16 MB.
  return free_effort(entry) > (entry.type() == ValueType::string ? 16 * kFelt : kFelt);
}

bool worth_reclaiming(const Dict& dict) {
  if (dict.size() > kLazyFreeEffort) return true;
  size_t effort = 0;
  dict.for_each([&](const Entry& entry) { effort += free_effort(entry); });
  return effort > kLazyFreeEffort;
}

std::unique_ptr<Object> freed_from_cut(std::unique_ptr<Object> object) {
  if (Dict* table = object->table()) table->surrender();
  return object;
}

}  // namespace holdfast::node
