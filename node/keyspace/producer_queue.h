// The streams of one database that have producer state (XADD IDMP), ordered by the time of their next cleanup. Executor
// thread only.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "node/types/object.h"

namespace holdfast::node {

class ProducerQueue {
 public:
  bool empty() const { return queue_.empty(); }
  // Returns the key of a stream whose cleanup is due, or null.
  const std::string* due(int64_t now_ms) const {
    return empty() || queue_.begin()->first > now_ms ? nullptr : &queue_.begin()->second;
  }
  // Both times are values of Object::producer_cleanup_ms(). Object::kNoProducers stands for a key that is not queued.
  [[gnu::noinline]] void move(std::string_view key, int64_t from_ms, int64_t to_ms) {
    if (from_ms != Object::kNoProducers) queue_.erase({from_ms, std::string(key)});
    if (to_ms != Object::kNoProducers) queue_.emplace(to_ms, key);
  }

 private:
  std::set<std::pair<int64_t, std::string>> queue_;
};

}  // namespace holdfast::node
