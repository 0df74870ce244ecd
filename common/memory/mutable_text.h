// A string that can grow in place: the value of a key with a long string, or with one that was changed in place
// (APPEND, SETRANGE, SETBIT, BITFIELD). A long argument of a request is received into one, which becomes the value.
//
// One pointer to a block that begins with the length. Blocks of up to 4 MB come from the allocator. A larger one is a
// mapping of its own with free address space after it, so that a string of any length grows without a copy, and pages
// not yet written take no memory. When a string grows, it reserves as much room again for further growth, at most 1 MB.
//
// A reply, the AOF or a snapshot can hold a text's bytes instead of copying them. Held bytes never change: the text is
// copied before it is modified, and appended bytes come after them. Not thread-safe, but a text and its holders may be
// destroyed on any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace holdfast::memory {

class MutableText {
 public:
  static constexpr size_t kMappedFrom = size_t{4} << 20;
  static constexpr size_t kHeldFrom = size_t{256} << 10;  // less is copied faster than held

  MutableText() = default;
  // Copies `bytes`, or takes them over from a TextOffer.
  explicit MutableText(std::string_view bytes);
  // Makes an empty text that will be filled up to `size` by room() and add(), without moving. It takes memory only as it
  // grows. `size` must be at least kMappedFrom.
  static MutableText to_fill(size_t size);
  MutableText(MutableText&& other) noexcept : block_(std::exchange(other.block_, nullptr)) {}
  MutableText& operator=(MutableText&& other) noexcept {
    std::swap(block_, other.block_);
    return *this;
  }
  ~MutableText() {
    if (block_ != nullptr) release();
  }

  size_t size() const { return block_ == nullptr ? 0 : block_->size; }
  // Returns the bytes for changing them.
  char* data() {
    if (block_ == nullptr) return nullptr;
    if (block_->shared()) own();
    return block_->bytes();
  }
  const char* data() const { return block_ == nullptr ? nullptr : block_->bytes(); }
  operator std::string_view() const { return {data(), size()}; }

  // Like memory::hold() for the whole text, which must not be empty, but also works if the text is not mapped.
  std::shared_ptr<const void> hold() const;
  bool is_held() const { return block_ != nullptr && block_->shared(); }

  // Replaces the content with `bytes` if a new text would need the same size class and the block is not held. Otherwise
  // returns false and changes nothing.
  bool overwrite(std::string_view bytes);
  // Appends `more`, which must not be a part of this text.
  MutableText& operator+=(std::string_view more);
  // Appends zeros up to this length. Does nothing if the text is longer.
  void grow(size_t size);
  // Returns room behind the text, 1 to `most` bytes, and counts what was written there. Requires to_fill().
  std::span<char> room(size_t most);
  void add(size_t written) { block_->size += written; }
  // Removes the last bytes.
  void shorten(size_t by);
  // Returns the memory in use, in the allocator's size classes or in pages.
  size_t memory_bytes() const;
  // Returns that of a new text of this length, which must be below kMappedFrom.
  static size_t memory_bytes_for(size_t size);

  // For compaction. block() returns null if the block is mapped or held, and move_block() returns its former address.
  void* block() const { return block_ == nullptr || block_->mapped || block_->shared() ? nullptr : block_; }
  void* move_block(void* place);

 private:
  struct Block {
    size_t size = 0;
    std::atomic<uint32_t> users{1};        // the holders, and the text while it exists
    std::atomic<bool> left_behind{false};  // counted in left_behind_bytes()
    bool mapped = false;
    uint8_t factor = 0, shift = 0;  // Unless the block is mapped, its size class is factor << shift.

    static Block* create(void* place, size_t size_class);
    char* bytes() { return reinterpret_cast<char*>(this + 1); }
    bool shared() const { return users.load(std::memory_order_acquire) > 1; }
    size_t memory_bytes() const;
    size_t room() const;  // the capacity in bytes
    size_t claim();
    std::shared_ptr<const void> hold();
    void drop_user();
  };
  static_assert(sizeof(Block) == 16);
  struct Mapping;
  struct Mappings;
  enum class Use { dense, sparse };  // whether all of it will be written
  friend std::shared_ptr<const void> hold(std::string_view bytes);
  friend size_t text_bytes(const std::shared_ptr<const void>& held);
  friend size_t claim_left_behind(const std::shared_ptr<const void>& held);

  static Block* allocate(size_t room, Use use);
  static Block* map(size_t room, size_t expected, Use use);
  static bool extend(Mapping*& mapping, size_t used);
  // Makes room for a text of this length, with spare room if the text exists already.
  void reserve(size_t size, Use use);
  void own();
  void release();

  Block* block_ = nullptr;
};

// Keeps bytes of a mapped text where they are and as they are, as long as the result lives. Returns null if they are in
// no such text, or too few: they must be copied then.
std::shared_ptr<const void> hold(std::string_view bytes);

// Returns the memory of the text that `held`, a result of hold(), keeps.
size_t text_bytes(const std::shared_ptr<const void>& held);

// Returns the memory of all texts that have gone, or were copied for a change, and stay for their holders only.
// Any thread.
size_t left_behind_bytes();
// Returns the memory of the text that `held` keeps if it is one of these, else 0. left_behind_bytes() leaves it out from
// then on: the caller counts it.
size_t claim_left_behind(const std::shared_ptr<const void>& held);

// Texts that may be taken over: while this lives, a MutableText that is made of all bytes of one of them, in this thread,
// becomes that text. The bytes stay where they are until the end of this.
class TextOffer {
 public:
  explicit TextOffer(std::span<MutableText> texts) : texts_(texts), outer_(std::exchange(current_, this)) {}
  ~TextOffer() { current_ = outer_; }
  TextOffer(const TextOffer&) = delete;
  TextOffer& operator=(const TextOffer&) = delete;

 private:
  friend class MutableText;
  static bool take(std::string_view bytes, MutableText& to);

  static inline constinit thread_local TextOffer* current_ = nullptr;
  std::span<MutableText> texts_;
  TextOffer* outer_;
  std::vector<std::shared_ptr<const void>> taken_;
};

}  // namespace holdfast::memory
