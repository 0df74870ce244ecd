// Bytes that are appended at one end and taken from the other. An empty queue holds almost no memory. Pure.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::sentinel::proxy {

class ByteQueue {
 public:
  std::string_view view() const { return std::string_view(bytes_).substr(taken_); }
  size_t size() const { return bytes_.size() - taken_; }
  bool empty() const { return size() == 0; }

  void append(std::string_view bytes) { bytes_ += bytes; }
  std::string& tail() { return bytes_; }  // for appending only

  void take(size_t count) {
    taken_ += count;
    if (empty()) return clear();
    if (taken_ < kCompactFrom || taken_ < size()) return;
    bytes_ = std::string(view());
    taken_ = 0;
  }
  void clear() {
    taken_ = 0;
    bytes_.capacity() > kKeptCapacity ? std::string().swap(bytes_) : bytes_.clear();
  }

 private:
  static constexpr size_t kKeptCapacity = 512, kCompactFrom = 4096;

  std::string bytes_;
  size_t taken_ = 0;
};

}  // namespace holdfast::sentinel::proxy
