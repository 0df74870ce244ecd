#include "node/json/blocks.h"

#include <cstdlib>
#include <new>

#include "common/base/random.h"
#include "node/json/text.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace holdfast::node::json {

namespace {

SharedCount& holders_of(const char* pointer) {
  return tag_of(pointer) == tag::kLongString ? long_string(pointer).holders : long_container(pointer).holders;
}

void point_to(char* pointer, const void* block) { std::memcpy(pointer + 1, &block, sizeof block); }

void append_pointer(std::string& out, uint8_t first, const void* block) {
  append_word(out, first);
  append_word(out, block);
}

}  // namespace

uint64_t index_key(std::string_view name, Serial serial) {
  // The secret keeps clients from choosing names that collide. It affects no reply, because the index is never listed.
  static const auto secret = [] {
    std::array<uint64_t, XXH3_SECRET_SIZE_MIN / sizeof(uint64_t)> words{};
    for (uint64_t& word : words) word = system_random();
    return words;
  }();
  return XXH3_64bits_withSecret(name.data(), name.size(), secret.data(), sizeof secret) << 32 | serial;
}

std::optional<Child> LongContainer::find(std::string_view name) const {
  const uint64_t least = index_key(name, 0);
  for (auto [position, record] = index.lower_bound(least); record != nullptr;) {
    const auto key = load<uint64_t>(record);
    if (key >> 32 != least >> 32) break;
    const RunTree::Found member = children.lower_bound(static_cast<Serial>(key));
    const char* candidate = member.record + sizeof(Serial);
    if (const auto own = View(candidate).escaped(); own == name)
      return Child{member.position, own, View(skip(candidate))};
    record = ++position < index.size() ? index.from(position).data() : nullptr;
  }
  return std::nullopt;
}

size_t shared_memory(const char* value) {
  if (!is_pointer(value) || !holders_of(value).alone()) return block_memory(value);
  if (tag_of(value) == tag::kLongString) return 0;
  return long_container(value).children.shared_bytes() + long_container(value).index.shared_bytes();
}

void* allocate_block(size_t bytes) {
  void* block = std::malloc(allocation_size(bytes));
  if (block == nullptr) throw std::bad_alloc();
  return block;
}

void share(const char* value) {
  if (is_pointer(value)) holders_of(value).share();
}

void release(const char* value) {
  if (!is_pointer(value) || !holders_of(value).let_go()) return;
  if (tag_of(value) != tag::kLongString) long_container(value).~LongContainer();
  std::free(load<void*>(value + 1));
}

LongContainer& own_container(char* value) {
  if (!holders_of(value).alone()) {
    const auto* copy = new (allocate_block(sizeof(LongContainer))) LongContainer(long_container(value));
    release(value);
    point_to(value, copy);
  }
  return long_container(value);
}

void extend_string(char* value, std::string_view escaped) {
  const size_t used = sizeof(LongString) + long_string(value).size;
  if (used + escaped.size() > allocation_size(used)) {
    void* old = load<void*>(value + 1);
    point_to(value, std::memcpy(allocate_block(used + escaped.size()), old, used));
    std::free(old);
  }
  escaped.copy(load<char*>(value + 1) + used, escaped.size());
  long_string(value).size += escaped.size();
  long_string(value).unescaped_size += unescaped_size(escaped);
}

void append_copy(std::string& out, View value) {
  out.append(value.bytes(), encoded_size(value.bytes()));
  share(value.bytes());
}

void append_string(std::string& out, std::string_view escaped) {
  if (escaped.size() <= kMaxShortString) {
    append_word(out, static_cast<uint8_t>(tag::kShortString + escaped.size()));
  } else if (kFixedBytes[tag::kString] + escaped.size() <= kMaxPackedBytes) {
    append_word(out, tag::kString);
    append_word(out, static_cast<uint16_t>(escaped.size()));
  } else {
    auto* block = new (allocate_block(sizeof(LongString) + escaped.size()))
        LongString{{}, escaped.size(), unescaped_size(escaped)};
    escaped.copy(reinterpret_cast<char*>(block + 1), escaped.size());
    return append_pointer(out, tag::kLongString, block);
  }
  out += escaped;
}

void append_container(std::string& out, Kind kind, LongContainer&& container) {
  append_pointer(out, kind == Kind::array ? tag::kLongArray : tag::kLongObject,
                 new (allocate_block(sizeof container)) LongContainer(std::move(container)));
}

bool CompactionWalk::skips(size_t memory_bytes, const SharedCount& holders) {
  if (at + memory_bytes > start && holders.alone()) return false;
  at += memory_bytes;
  return true;
}

void* CompactionWalk::visit(void* block, size_t bytes) {
  void* place = at >= start ? work.place_for(block, bytes, BlockKind::plain) : nullptr;
  at += bytes;
  if (place == nullptr) return block;
  std::memcpy(place, block, bytes);
  work.release(block, BlockKind::plain);
  return place;
}

bool compact_blocks(char* pointer, CompactionWalk& walk) {
  if (walk.skips(block_memory(pointer), holders_of(pointer))) return false;
  if (walk.pauses()) return true;
  const bool string = tag_of(pointer) == tag::kLongString;
  point_to(pointer, walk.visit(load<void*>(pointer + 1),
                               string ? block_memory(pointer) : allocation_size(sizeof(LongContainer))));
  return !string && (long_container(pointer).children.compact(walk) || long_container(pointer).index.compact(walk));
}

}  // namespace holdfast::node::json
