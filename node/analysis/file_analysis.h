// Analyzes the keys of an RDB file. It loads one key at a time, measures it and frees it. Any one thread.
#pragma once

#include <cstdint>

#include "common/base/random.h"
#include "common/base/result.h"
#include "node/analysis/key_analysis.h"
#include "node/formats/primitives/byte_stream.h"

namespace holdfast::node {

struct FileReport {
  KeyReport keys;
  uint64_t skipped_keys = 0;  // of types that this server does not have

  void write(resp::Writer& out) const;
};

// The file may contain anything. A damaged one gives an error, which may quote a key's name.
Result<FileReport> analyze_rdb(ByteSource& source, RandomSource& random);

}  // namespace holdfast::node
