#include "node/types/listpack_search.h"

#include <bit>

#include "node/types/listpack_codec.h"
#include "node/types/quick_hash.h"

namespace holdfast::node {

namespace {

// Returns the first byte of an element that is a short text, or null. Most are, and they can be read without a call.
const char* short_text_at(const Listpack& pack, Listpack::Position at) {
  const char* head = pack.bytes().data() + at;
  return (*head & 0xc0) == listpack::kText6 ? head : nullptr;
}

[[gnu::always_inline]] inline std::string_view element_text(const Listpack& pack, Listpack::Position at,
                                                            Listpack::Scratch& scratch) {
  const char* head = short_text_at(pack, at);
  return head != nullptr ? std::string_view(head + 1, static_cast<size_t>(*head & 0x3f)) : pack.get(at).view(scratch);
}

[[gnu::always_inline]] inline Listpack::Position next_element(const Listpack& pack, Listpack::Position at) {
  const char* head = short_text_at(pack, at);
  if (head == nullptr) return pack.next(at);
  at += static_cast<Listpack::Position>(*head & 0x3f) + 2;
  return at + 1 == pack.size_bytes() ? Listpack::kEnd : at;
}

}  // namespace

Listpack::Position ListpackSearch::find_counting(const Listpack& pack, std::string_view value, size_t step) {
  const Listpack::Position found = pack.find(pack.first(), value, step);
  walked_bytes_ += found == Listpack::kEnd ? pack.size_bytes() : found;
  ++done_, --left_;
  if (done_ > 1 && walked_bytes_ * left_ > kIndexCost * pack.size_bytes() * done_ && pack.count() >= kFewestElements) {
    catch_up(pack, step);
  }
  return found;
}

void ListpackSearch::catch_up(const Listpack& pack, size_t step) {
  const size_t elements = pack.count() / step;
  // An appended element begins where the end marker was.
  auto at = static_cast<Listpack::Position>(indexed_bytes_ - 1);
  if (elements * 2 > slots_.size()) {
    slots_.assign(std::bit_ceil(elements * 4), Listpack::kEnd);
    at = pack.first();
  }
  const size_t mask = slots_.size() - 1;
  Listpack::Scratch scratch;
  while (at != Listpack::kEnd) {
    size_t slot = quick_hash(element_text(pack, at, scratch)) & mask;
    while (slots_[slot] != Listpack::kEnd) slot = (slot + 1) & mask;
    slots_[slot] = at;
    for (size_t i = 0; i < step; ++i) at = next_element(pack, at);
  }
  indexed_bytes_ = pack.size_bytes();
}

Listpack::Position ListpackSearch::find_indexed(const Listpack& pack, std::string_view value, size_t step) {
  if (pack.size_bytes() != indexed_bytes_) catch_up(pack, step);
  const size_t mask = slots_.size() - 1;
  size_t slot = quick_hash(value) & mask;
  Listpack::Scratch scratch;
  while (slots_[slot] != Listpack::kEnd && element_text(pack, slots_[slot], scratch) != value) slot = (slot + 1) & mask;
  return slots_[slot];
}

}  // namespace holdfast::node
