// A listpack: a sequence of strings and integers in one block of bytes, the packed form of small collections. It has
// the layout of Redis's RDB files, so that saving and loading are copies.
//
//   total bytes (4, little endian) | number of elements (2; 65535: unknown) | elements | 0xff
//   element = encoding and data | length of these, seven bits per byte, to be read backwards
//
// The lengths 16383, 2097151 and 268435455 take one byte more than needed, as in nearly all versions of Redis. load()
// also accepts the short form, which a few write.
//
// There may be unused room before and after the block, so that changes near either end move few bytes. The memory is the
// listpack's own, or lent (packed.h).
//
// Source: the listpack specification that Redis publishes. Text that is a canonical 64-bit integer is stored as one, so
// readers get its text through a scratch buffer. Not thread-safe; positions are valid until a change.
// Errors: blocks from outside must come in by load(); all other functions require a valid block.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "common/memory/prefetch.h"
#include "node/types/packed.h"

namespace holdfast::node {

class Compaction;

class Listpack {
 public:
  static constexpr size_t kHeaderBytes = 6;
  static constexpr size_t kPrefetchedBytes = 768;  // to prefetch of a small collection that will probably be searched
  static constexpr size_t kMaxBytes = size_t{1} << 30;
  static constexpr std::string_view kEmptyBytes{"\7\0\0\0\0\0\xff", kHeaderBytes + 1};
  // Room for the text of an integer element.
  struct Scratch {
    char text[24];
  };

  // An element's value: text, or an integer.
  struct Element {
    std::optional<int64_t> integer;
    std::string_view text;  // if it is not an integer; points into the block
    std::string_view view(Scratch& scratch) const;
    bool equals(std::string_view other) const;
  };

  Listpack();
  explicit Listpack(std::nullptr_t) {}  // without a block: converts to false and can only be assigned to or destroyed
  explicit Listpack(const LentBytes& lent) : data_(lent.data), capacity_(lent.capacity | 1) {}
  explicit operator bool() const { return data_ != nullptr; }
  ~Listpack() { release(); }
  Listpack(Listpack&& other) noexcept { *this = std::move(other); }
  Listpack& operator=(Listpack&& other) noexcept {
    std::swap(data_, other.data_);
    std::swap(capacity_, other.capacity_);
    std::swap(front_, other.front_);
    return *this;
  }
  Listpack(const Listpack&) = delete;
  Listpack& operator=(const Listpack&) = delete;
  Listpack clone() const { return copy_of(bytes()); }
  bool lent() const { return (capacity_ & 1) != 0; }
  void own_bytes() {
    if (lent()) *this = clone();
  }
  // Returns the block as a packed value, if it has at most `most` bytes.
  std::optional<Packed> as(ValueForm form, size_t most = Packed::kMaxBytes) const {
    if (size_bytes() > most) return std::nullopt;
    return Packed{form, bytes()};
  }

  // Copies a block from outside. Returns a listpack without a block if it is invalid.
  static Listpack load(std::string_view block);
  // Copies a block, which validate() must accept.
  static Listpack copy_of(std::string_view block);
  // Returns whether the whole block is a valid listpack: sizes, encodings and backward lengths match, and no element
  // extends beyond the block. Requires the form that this class writes.
  static bool validate(std::string_view block);

  std::string_view bytes() const { return {reinterpret_cast<const char*>(data_), size_bytes()}; }
  size_t size_bytes() const {
    static_assert(std::endian::native == std::endian::little);
    uint32_t bytes;
    std::memcpy(&bytes, data_, sizeof bytes);
    return bytes;
  }
  size_t memory_bytes() const { return capacity_; }  // allocated
  // Prefetches up to `most` bytes, starting up to 64 bytes before the block. prefetch_end() reads the header, so
  // prefetch that first.
  void prefetch(size_t most) const {
    const uint8_t* from = data_ - std::min<uint32_t>(front_, 64);
    const uint8_t* to = from + std::min<size_t>(most, room());
    for (; from < to; from += 64) touch(from);
  }
  void prefetch_end() const { touch(data_ + end_offset()); }
  // Prefetches the header and the bytes before it, which a push to the front overwrites.
  void prefetch_front() const {
    touch(data_);
    touch(data_ - std::min<uint32_t>(front_, 64));
  }
  size_t count() const;  // walks the block if it has 65535 elements or more
  bool empty() const { return data_[kHeaderBytes] == 0xff; }

  // Positions are offsets into the block. kEnd is after the last element, and before the first when walking backwards.
  using Position = uint32_t;
  static constexpr Position kEnd = 0;
  Position first() const { return empty() ? kEnd : kHeaderBytes; }
  Position last() const;
  Position next(Position at) const;
  Position previous(Position at) const;
  // Returns the position of element `index`; negative counts from the end (-1 is the last). kEnd if there is none.
  Position at(int64_t index) const;
  Element get(Position at) const { return element_at(data_ + at); }
  static Element element_at(const uint8_t* from);
  // Calls visit(Element) for `count` elements from `from` on, which must exist.
  template <class Visit>
  void walk(Position from, size_t count, Visit&& visit) const {
    for (; count > 0; --count) {
      const uint8_t* at = data_ + from;
      const uint8_t byte = *at;
      if (byte < 0x80) {  // a small integer
        visit(Element{int64_t{byte}, {}});
        from += 2;
      } else if (byte < 0xc0) {  // a short text
        const size_t length = byte & 0x3f;
        visit(Element{std::nullopt, {reinterpret_cast<const char*>(at + 1), length}});
        from += static_cast<Position>(length + 2);
      } else {
        visit(get(from));
        from = next(from);
      }
    }
  }
  // Returns the first element equal to `value`, comparing every `step`th from `from` on. kEnd if there is none.
  Position find(Position from, std::string_view value, size_t step = 1) const;

  // An encoded element, stored inline unless it is long.
  class Encoded {
   public:
    explicit Encoded(std::string_view value);
    explicit Encoded(int64_t value);
    Encoded(const Encoded&) = delete;
    Encoded& operator=(const Encoded&) = delete;
    std::string_view bytes() const { return {reinterpret_cast<const char*>(data_), size_}; }

   private:
    uint8_t* room(size_t length);
    uint8_t inline_[128];
    std::unique_ptr<uint8_t[]> large_;
    uint8_t* data_ = inline_;
    size_t size_ = 0;
  };

  // Returns whether the block stays within Redis's limit for one listpack (1 GB) with `bytes` more.
  bool has_room_for(size_t bytes) const { return size_bytes() + bytes <= kMaxBytes; }

  // How a value is encoded: whether as an integer, and its sizes. Computed once for several calls.
  struct Form {
    explicit Form(std::string_view value);
    std::optional<int64_t> integer;
    size_t length;  // bytes of encoding and data
    size_t bytes;   // the same with the backward length
  };
  // Inserts `value` before the first element or after the last. `form` must be Form(value).
  void push(bool in_front, std::string_view value, const Form& form);
  void append(std::string_view value) { insert(kEnd, value); }
  void append(int64_t value);
  void append_pair(std::string_view first, std::string_view second);
  void prepend(std::string_view value) { insert(first(), value); }
  // Inserts before `at` (kEnd: at the end). Returns the new element's position.
  Position insert(Position at, std::string_view value) { return insert(at, Encoded(value)); }
  Position insert(Position at, const Encoded& value);
  // Replace the element at `at` and return `at`.
  Position replace(Position at, std::string_view value);
  Position replace(Position at, int64_t value);
  // Appends many elements at low cost: allocates room for `bytes` once. The listpack is valid again only after the
  // appender's destructor.
  class Appender {
   public:
    Appender(Listpack& pack, size_t bytes);
    ~Appender();
    Appender(const Appender&) = delete;
    Appender& operator=(const Appender&) = delete;
    void add(std::string_view value);
    void add(int64_t value);

   private:
    Listpack& pack_;
    uint8_t* at_;
    size_t added_ = 0;
  };
  // Removes `count` elements from `at` on, or all if there are fewer. Returns the position of the next element.
  Position erase(Position at, size_t count = 1);
  // Appends all elements of `other`.
  void append_all(const Listpack& other);
  // Makes room for `bytes` more at one end. If the block must grow, doubles it, but not beyond `most` bytes, so that
  // later calls rarely allocate.
  void make_room(size_t bytes, bool in_front, size_t most);
  // Frees unused room.
  void shrink_to_fit();
  // Moves the block if it lies in a sparse slab. `slab_bytes` is the result of Compaction::find_sparse().
  void compact(Compaction& work);
  void compact(size_t slab_bytes, Compaction& work);
  const void* block() const { return allocated(); }

  // Returns the bytes of an element with this value.
  static size_t element_bytes(std::string_view value) { return Form(value).bytes; }
  static size_t element_bytes(int64_t value);
  // Returns an upper bound for the bytes of `elements` texts with `text_bytes` in all.
  static size_t most_bytes(size_t text_bytes, size_t elements) {
    return text_bytes + elements * (text_bytes < 64 ? 2 : text_bytes < 4096 ? 4 : 10);
  }

 private:
  Position splice(Position at, size_t removed, std::string_view encoded, int64_t count_change);
  // Make room for a block of `bytes`, or for `bytes` before the block.
  void reserve(size_t bytes);
  void reserve_front(size_t bytes);
  void grow_front(size_t larger);
  void slide(uint32_t front);
  size_t room() const { return capacity_ - front_; }
  uint8_t* allocated() const { return data_ - front_; }
  void release() {
    if (!lent() && data_ != nullptr) std::free(allocated());
  }
  void set_count(size_t count);
  Position end_offset() const { return static_cast<Position>(size_bytes() - 1); }

  uint8_t* data_ = nullptr;
  uint32_t capacity_ = 0;  // bytes allocated; odd if they are lent, as no size of the allocator is
  uint32_t front_ = 0;     // of these, unused before data_
};

}  // namespace holdfast::node
