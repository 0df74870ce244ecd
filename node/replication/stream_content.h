// Tells which commands of the replication stream are writes. Primaries and replicas use the same rule. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace holdfast::node {

enum class StreamContent : uint8_t {
  nothing,  // It keeps the link alive, or asks for an acknowledgement.
  message,  // Clients may see it, but a node that misses it loses no data.
  write,
};

// Returns whether a replica needs JSON or Bloom filters to apply this command of a stream.
bool is_module_write(std::span<const std::string_view> argv);
// Rules out SET and other short names without a function call. `argv` must not be empty.
inline bool may_be_module_write(std::span<const std::string_view> argv) {
  return argv[0].size() >= std::string_view("bf.add").size();
}

class StreamClassifier {
 public:
  // Call this for each command in turn. An EXEC is a write if its transaction contains one.
  StreamContent next(std::span<const std::string_view> argv);

 private:
  bool wrote_since_multi_ = false;
};

}  // namespace holdfast::node
