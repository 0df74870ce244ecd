// Counts the memory of the records that running snapshots hold, so that a snapshot does not evict keys.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "common/memory/allocation.h"

namespace holdfast::node {

class SnapshotCopies {
 public:
  // The result may outlive this object, and any thread may release it.
  std::shared_ptr<const std::string> share(std::string record) const {
    const size_t bytes = allocation_size(record.capacity() + 1);
    *bytes_ += bytes;
    return {new std::string(std::move(record)), [total = bytes_, bytes](const std::string* copy) {
              delete copy;
              *total -= bytes;
            }};
  }
  size_t memory_bytes() const { return *bytes_; }

 private:
  std::shared_ptr<std::atomic<size_t>> bytes_ = std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace holdfast::node
