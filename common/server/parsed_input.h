// Requests that have been parsed before their execution.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

namespace holdfast::server {

// One request: its place in an array of arguments, and the end of its bytes in the input.
struct ParsedRequest {
  size_t first, count, end;
};

// The bytes of one read on an I/O thread. The thread parses them as if they began with a request. The executor uses the
// result only if they do, so the thread needs to know nothing about the client.
struct ParsedInput {
  std::string_view bytes;
  std::span<const ParsedRequest> requests;  // the complete ones; empty if the bytes are anything but RESP arrays
  const std::string_view* arguments = nullptr;
};

}  // namespace holdfast::server
