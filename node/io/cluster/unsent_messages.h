// Counts the memory of the bus's messages that wait to be sent, which maxmemory leaves out. A message that waits on
// several links counts once. Executor thread only.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "common/memory/allocation.h"

namespace holdfast::node {

class UnsentMessages {
 public:
  using Bytes = std::shared_ptr<const std::string>;

  // Returns the same bytes, which count until the last copy of the result is gone. The calls for one message must follow
  // each other.
  Bytes count(Bytes bytes) {
    std::shared_ptr<Counted> counted = last_.lock();
    if (counted == nullptr || counted->bytes != bytes)
      last_ = counted = std::make_shared<Counted>(std::move(bytes), total_);
    return {counted, counted->bytes.get()};
  }
  size_t memory_bytes() const { return *total_; }

 private:
  struct Counted {
    Counted(Bytes message, std::shared_ptr<size_t> sum) : bytes(std::move(message)), total(std::move(sum)) {
      *total += size();
    }
    ~Counted() { *total -= size(); }
    Counted(const Counted&) = delete;
    Counted& operator=(const Counted&) = delete;
    size_t size() const {
      constexpr size_t kOverhead = 128;  // the two control blocks, and an element of a link's queue
      return allocation_size(bytes->capacity() + 1) + kOverhead;
    }

    const Bytes bytes;
    const std::shared_ptr<size_t> total;  // a link may outlive the bus
  };

  std::shared_ptr<size_t> total_ = std::make_shared<size_t>(0);
  std::weak_ptr<Counted> last_;
};

}  // namespace holdfast::node
