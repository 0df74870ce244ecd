// A frame whose head has arrived, but not all of its payload. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/link/wire.h"
#include "sentinel/proxy/core/byte_queue.h"

namespace holdfast::sentinel::proxy {

class Fields;

class ArrivingFrame {
 public:
  ArrivingFrame() = default;
  ArrivingFrame(const link::Frame& start, uint64_t missing_bytes) : missing_bytes_(missing_bytes) {
    link::wrap_frame(head_, 0, start);
    payload_.append(start.payload);
  }

  // The MemoryBudget decides between reserve() and stream().
  enum class Mode : uint8_t { undecided, reserved, streamed };
  Mode mode() const { return mode_; }
  uint64_t missing_bytes() const { return missing_bytes_; }
  size_t memory_bytes() const {
    return head_.size() + (mode_ == Mode::reserved ? payload_.size() + missing_bytes_ : payload_.memory_bytes());
  }
  void reserve() {
    mode_ = Mode::reserved;
    payload_.reserve(missing_bytes_);
  }
  void stream() { mode_ = Mode::streamed; }

  // Takes payload from the front of `bytes`. It reaches `to_client` once it is complete, or immediately if it is streamed.
  void take(std::string_view& bytes, ByteQueue& to_client) {
    const std::string_view piece = bytes.substr(0, missing_bytes_);
    bytes.remove_prefix(piece.size());
    missing_bytes_ -= piece.size();
    payload_.append(piece);
    if (mode_ == Mode::streamed || missing_bytes_ == 0) to_client.move_from(payload_);
  }
  const std::string& head() const { return head_; }  // the same frame without a payload

  void describe(Fields& field);  // see saved_state.cc
  bool operator==(const ArrivingFrame&) const = default;

 private:
  std::string head_;
  ByteQueue payload_;
  uint64_t missing_bytes_ = 0;
  Mode mode_ = Mode::undecided;
};

}  // namespace holdfast::sentinel::proxy
