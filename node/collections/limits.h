// The sizes up to which values keep their packed forms, from the options named below. The options may change at any
// time; an existing value keeps its form until it next changes. Lengths in bytes.
#pragma once

#include <cstdint>

namespace holdfast::node {

struct EncodingLimits {
  uint64_t hash_entries = 512, hash_value_bytes = 64;  // hash-max-listpack-entries, -value
  int64_t list_node = -2;                              // list-max-listpack-size: elements, or -1 to -5 for 4 to 64 KB
  uint64_t list_plain_bytes = uint64_t{1} << 30;       // an element of this size gets a node of its own (DEBUG)
  uint64_t set_intset_entries = 512;                   // set-max-intset-entries
  uint64_t set_entries = 128, set_value_bytes = 64;    // set-max-listpack-entries, -value
  uint64_t zset_entries = 128, zset_value_bytes = 64;  // zset-max-listpack-entries, -value
  uint64_t hll_sparse_bytes = 3000;                    // hll-sparse-max-bytes
  uint64_t stream_node_bytes = 4096, stream_node_entries = 100;  // stream-node-max-bytes, -entries; 0: no limit
};

// What a stream remembers of entries that producers add (XADD IDMP), by stream-idmp-duration and -maxsize.
struct ProducerMemory {
  static constexpr int64_t kMaxSeconds = 86400, kMaxEntries = 10000;

  int64_t seconds = 100;
  int64_t entries = 100;  // of each producer
  bool operator==(const ProducerMemory&) const = default;
};

// The parameters of a Bloom filter that is created without any: bf-error-rate, bf-initial-size and bf-expansion-factor.
struct BloomDefaults {
  double error_rate = 0.01;
  uint64_t capacity = 100;
  uint64_t expansion = 2;
};

}  // namespace holdfast::node
