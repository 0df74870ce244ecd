// Contiguous bytes that are appended at one end and taken from the other. An empty queue holds almost no memory.
//
// A large queue has its own memory mapping. It grows without a copy, and returns pages to the kernel as bytes are taken.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace holdfast::sentinel::proxy {

class ByteQueue {
 public:
  ByteQueue() = default;
  ByteQueue(const ByteQueue& other) { append(other.view()); }
  ByteQueue(ByteQueue&& other) noexcept { swap(other); }
  ByteQueue& operator=(ByteQueue other) noexcept {
    swap(other);
    return *this;
  }
  ~ByteQueue() {
    if (data_ != nullptr) deallocate();
  }

  std::string_view view() const { return {data_ + begin_, size()}; }
  bool operator==(const ByteQueue& other) const { return view() == other.view(); }
  size_t size() const { return end_ - begin_; }
  bool empty() const { return end_ == 0; }
  size_t memory_bytes() const { return empty() || mapped_ ? end_ : capacity_; }

  void reserve(size_t more_bytes);
  void append(std::string_view bytes) {
    if (bytes.size() > capacity_ - end_) reserve(std::max(bytes.size(), size()));
    bytes.copy(data_ + end_, bytes.size());
    end_ += bytes.size();
  }
  void move_from(ByteQueue& other);  // appends all of its bytes, without ever holding them twice

  void take(size_t count) {
    begin_ += count;
    if (begin_ == end_) return clear();
    if (begin_ >= kShrinkFrom) shrink();
  }
  void clear() {
    begin_ = end_ = 0;
    if (capacity_ > kKeptCapacity) deallocate();
  }

 private:
  static constexpr size_t kKeptCapacity = 512, kShrinkFrom = 4096;

  void swap(ByteQueue& other) noexcept {
    std::swap(data_, other.data_);
    std::swap(begin_, other.begin_);
    std::swap(end_, other.end_);
    std::swap(capacity_, other.capacity_);
    std::swap(mapped_, other.mapped_);
  }
  void reallocate(size_t capacity);
  void shrink();
  void deallocate();

  char* data_ = nullptr;
  size_t begin_ = 0, end_ = 0, capacity_ = 0;
  bool mapped_ = false;
};

}  // namespace holdfast::sentinel::proxy
