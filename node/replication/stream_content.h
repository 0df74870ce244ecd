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

class StreamClassifier {
 public:
  // Call this for each command in turn. An EXEC is a write if its transaction contains one.
  StreamContent next(std::span<const std::string_view> argv);

 private:
  bool wrote_since_multi_ = false;
};

}  // namespace holdfast::node
