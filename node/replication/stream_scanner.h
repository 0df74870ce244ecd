// Finds out how much of the primary's stream a replica could apply, without applying it. As in StreamForwarder, only whole
// commands count, and those of a transaction only with its EXEC. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/resp/request_parser.h"

namespace holdfast::node {

// The primary has accepted these commands already, so a replica refuses only sizes that it cannot hold.
inline constexpr resp::RequestLimits kStreamLimits{.max_bulk = INT64_MAX / 2};

class StreamScanner {
 public:
  // The first byte begins a command, and follows this offset.
  StreamScanner(int64_t offset, bool in_transaction) : parsed_(offset), in_transaction_(in_transaction) {}

  void scan(std::string_view bytes);
  int64_t end() const { return parsed_ + static_cast<int64_t>(rest_.size()); }  // of the bytes so far
  int64_t complete() const { return complete_; }                                // 0 until something is

 private:
  resp::RequestParser parser_;
  std::string rest_;
  int64_t parsed_, complete_ = 0;
  bool in_transaction_, broken_ = false;
};

}  // namespace holdfast::node
