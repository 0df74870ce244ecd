// Decides whether one client's request may take more memory. See docs/internals/memory-limits.md. Executor thread only.
#pragma once

#include <cstddef>
#include <cstdint>

namespace holdfast::resp {

class MemoryRoom {
 public:
  // Any request may take this much without asking, so that ordinary ones cost nothing and work on a full server.
  static constexpr size_t kUnasked = size_t{4} << 20;
  // What a request takes before it asks again.
  static constexpr size_t kStep = size_t{1} << 20;

  enum class Use : uint8_t {
    long_argument,  // what has yet to arrive of it
    arguments,      // short ones, which the command will copy
    work,           // what a command builds before it changes any data
    reply,
  };

  virtual ~MemoryRoom() = default;
  // Returns whether the process can use `bytes` more. `short_before`: this request has already found no room for a step.
  virtual bool has_room(size_t bytes, Use use, bool short_before) = 0;
};

}  // namespace holdfast::resp
