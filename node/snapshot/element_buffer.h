// Queues elements of a large value that changed before it was written, in little memory. Executor thread only.
//
// The memory is in blocks. Adding an element never moves the others: a single piece could be tens of megabytes, and
// clients would wait for the move. Memory is freed as elements are taken.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <string>
#include <string_view>

#include "common/memory/allocation.h"
#include "node/snapshot/snapshot_format.h"

namespace holdfast::node {

class ElementBuffer {
 public:
  static constexpr size_t kBlockBytes = 64 * 1024;  // unless an element needs more

  void add(const ElementView& element) {
    const Head head{element.name.size(), element.value.size(), element.score, element.expires_ms};
    const size_t needed = sizeof head + element.name.size() + element.value.size();
    if (blocks_.empty() || blocks_.back().size() + needed > blocks_.back().capacity()) {
      const size_t block = allocation_size(std::max(kBlockBytes, needed + 1));
      blocks_.emplace_back().reserve(block - 1);  // leaves a byte for the terminating zero
      bytes_ += blocks_.back().capacity();
    }
    blocks_.back().append(reinterpret_cast<const char*>(&head), sizeof head).append(element.name).append(element.value);
  }
  bool empty() const { return blocks_.empty() || (blocks_.size() == 1 && at_ == blocks_.front().size()); }
  // Returns the oldest element. Its texts are valid until the next call.
  ElementView next() {
    if (at_ == blocks_.front().size()) drop_front();
    const std::string_view block = blocks_.front();
    Head head;
    std::memcpy(&head, block.data() + at_, sizeof head);
    at_ += sizeof head;
    const ElementView element{block.substr(at_, head.name), block.substr(at_ + head.name, head.value), head.score,
                              head.expires_ms};
    at_ += head.name + head.value;
    return element;
  }
  void clear() {
    blocks_.clear();
    at_ = bytes_ = 0;
  }
  // Returns the memory that the buffer takes.
  size_t bytes() const { return bytes_; }

 private:
  struct Head {
    size_t name, value;
    double score;
    int64_t expires_ms;
  };

  void drop_front() {
    bytes_ -= blocks_.front().capacity();
    blocks_.pop_front();
    at_ = 0;
  }

  std::deque<std::string> blocks_;
  size_t at_ = 0;  // in the first
  size_t bytes_ = 0;
};

}  // namespace holdfast::node
