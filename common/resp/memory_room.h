// Decides whether one client's request may take more memory. See docs/internals/memory-limits.md. Executor thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast::resp {

class MemoryRoom {
 public:
  // A request may take this much without asking, so that ordinary ones cost nothing.
  static constexpr size_t kUnasked = size_t{4} << 20;
  // While is_crowded(), a reply may take only this much without asking. So may a command's other memory, at any time.
  static constexpr size_t kUnaskedInCrowd = size_t{64} << 10;
  // What kUnasked can make resident: a buffer that doubles, and the smaller ones whose pages the allocator still keeps.
  static constexpr size_t kUnaskedPeak = 4 * kUnasked;
  // What a request takes before it asks again.
  static constexpr size_t kStep = size_t{1} << 20;

  enum class Use : uint8_t {
    long_argument,  // what has yet to arrive of it
    work,           // what a command builds before it changes any data
    reply,
    small,  // work or a reply of up to kUnasked in all, which must succeed on a full server whenever it can
  };

  virtual ~MemoryRoom() = default;
  // Returns whether the process can use `bytes` more. `short_before`: this request has already found no room for a step.
  virtual bool has_room(size_t bytes, Use use, bool short_before) = 0;
  // Returns whether a request that is still arriving can be executed. `bytes` excludes its long arguments.
  virtual bool has_room_for_request(std::string_view command, size_t arguments, size_t bytes) = 0;
  // Returns whether kUnaskedPeak may not fit, or unsent replies may be adding up to the limit. This is cheap.
  virtual bool is_crowded() = 0;
};

}  // namespace holdfast::resp
