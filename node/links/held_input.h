// Counts and limits the input buffers that have grown behind waiting requests, so that they do not evict keys. A direct
// client's pipeline would stay in its socket, but a link is read further, because acknowledgements follow its input.
// Executor thread only.
#pragma once

#include <cstddef>
#include <unordered_map>

#include "common/session/session.h"

namespace holdfast::node {

class HeldInput {
 public:
  void count(const server::Session& session);
  void forget(const server::Session& session);  // must be called before a counted session is destroyed
  void tick();                                  // notices the buffers that have shrunk
  size_t memory_bytes() const { return total_; }

  void limit_memory(size_t bytes) { limit_ = bytes; }
  bool is_full() const { return total_ >= limit_; }

 private:
  std::unordered_map<const server::Session*, size_t> counted_;
  size_t total_ = 0, limit_ = 0;
};

}  // namespace holdfast::node
