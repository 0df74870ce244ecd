#include "node/types/intset.h"

#include <cstdlib>
#include <cstring>
#include <new>

#include "common/memory/allocation.h"
#include "node/types/block_mover.h"

namespace holdfast::node {

namespace {

constexpr size_t kHeaderBytes = 8;

uint64_t read_bytes(const char* from, size_t width) {
  uint64_t value = 0;
  for (size_t i = 0; i < width; ++i) value |= uint64_t{static_cast<unsigned char>(from[i])} << (8 * i);
  return value;
}

void write_bytes(char* to, uint64_t value, size_t width) {
  for (size_t i = 0; i < width; ++i) to[i] = static_cast<char>(value >> (8 * i));
}

size_t width_for(int64_t value) {
  if (value >= INT16_MIN && value <= INT16_MAX) return 2;
  return value >= INT32_MIN && value <= INT32_MAX ? 4 : 8;
}

}  // namespace

Intset& Intset::operator=(Intset&& other) noexcept {
  std::swap(data_, other.data_);
  std::swap(capacity_, other.capacity_);
  return *this;
}

Intset::~Intset() {
  if (!lent()) std::free(data_);
}

Intset Intset::copy_of(std::string_view block) {
  Intset copy;
  copy.reallocate(block.size());
  std::memcpy(copy.data_, block.data(), block.size());
  return copy;
}

std::optional<LentBytes> Intset::give_up(const Packed& next) {
  if (!lent() || capacity_ < next.bytes.size()) return std::nullopt;
  return LentBytes(next, reinterpret_cast<uint8_t*>(data_), static_cast<uint32_t>(capacity_));
}

bool Intset::validate(std::string_view block) {
  if (block.size() < kHeaderBytes) return false;
  const size_t width = read_bytes(block.data(), 4), size = read_bytes(block.data() + 4, 4);
  if ((width != 2 && width != 4 && width != 8) || size == 0 || block.size() != kHeaderBytes + width * size)
    return false;
  const Intset set(LentBytes({ValueForm::intset, block}));
  for (size_t i = 1; i < size; ++i) {
    if (set[i - 1] >= set[i]) return false;
  }
  return true;
}

size_t Intset::width() const { return read_bytes(data_, 4); }
size_t Intset::size() const { return read_bytes(data_ + 4, 4); }

void Intset::reallocate(size_t bytes) {
  const size_t capacity = allocation_size(bytes);
  void* block = std::realloc(lent() ? nullptr : data_, capacity);
  if (block == nullptr) throw std::bad_alloc();
  if (lent()) std::memcpy(block, data_, this->bytes().size());
  data_ = static_cast<char*>(block);
  capacity_ = capacity;
}

void Intset::compact(Compaction& work) {
  void* place = lent() ? nullptr : work.place_for(data_, capacity_, BlockKind::plain);
  if (place == nullptr) return;
  std::memcpy(place, data_, bytes().size());
  work.release(std::exchange(data_, static_cast<char*>(place)), BlockKind::plain);
}

void Intset::set_header(size_t width, size_t size) {
  write_bytes(data_, width, 4);
  write_bytes(data_ + 4, size, 4);
}

int64_t Intset::get(size_t index, size_t width) const {
  const unsigned shift = static_cast<unsigned>(64 - 8 * width);
  return static_cast<int64_t>(read_bytes(data_ + kHeaderBytes + index * width, width) << shift) >> shift;
}

void Intset::put(size_t index, size_t width, int64_t value) {
  write_bytes(data_ + kHeaderBytes + index * width, static_cast<uint64_t>(value), width);
}

Intset::Found Intset::find(int64_t value) const {
  const size_t bytes = width();
  size_t low = 0, high = size();
  while (low < high) {
    const size_t middle = (low + high) / 2;
    const int64_t here = get(middle, bytes);
    if (here == value) return {true, middle};
    if (here < value) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return {false, low};
}

void Intset::widen(size_t to) {
  const size_t from = width(), count = size();
  reserve(kHeaderBytes + count * to);
  for (size_t i = count; i > 0; --i) put(i - 1, to, get(i - 1, from));
  set_header(to, count);
}

bool Intset::insert(int64_t value) {
  if (width_for(value) > width()) widen(width_for(value));
  const Found place = find(value);
  if (place.found) return false;
  const size_t bytes = width(), count = size();
  reserve(kHeaderBytes + (count + 1) * bytes);
  char* const at = data_ + kHeaderBytes + place.index * bytes;
  std::memmove(at + bytes, at, (count - place.index) * bytes);
  put(place.index, bytes, value);
  set_header(bytes, count + 1);
  return true;
}

bool Intset::erase(int64_t value) {
  const Found place = find(value);
  if (!place.found) return false;
  const size_t bytes = width(), count = size();
  char* const at = data_ + kHeaderBytes + place.index * bytes;
  std::memmove(at, at + bytes, (count - 1 - place.index) * bytes);
  set_header(bytes, count - 1);
  if (const size_t used = this->bytes().size(); memory_bytes() > 2 * used + 64) reallocate(used);
  return true;
}

}  // namespace holdfast::node
