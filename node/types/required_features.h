// What a reader must support, beyond the formats of Redis 7.0, to load a value or a dataset.
#pragma once

namespace holdfast::node {

struct RequiredFeatures {
  bool element_expiry = false;  // Fields of a hash expire.
  bool producers = false;       // A stream has producer state (XADD IDMP).
  bool json = false;            // There is a JSON document.
  bool bloom = false;           // There is a Bloom filter.

  bool operator==(const RequiredFeatures&) const = default;
};

}  // namespace holdfast::node
