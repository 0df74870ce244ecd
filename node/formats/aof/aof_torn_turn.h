// Recognizes a turn of the event loop that a crash has left incomplete at the end of an AOF. Such a turn begins with
// `#AT:+<bytes>`, and the `#AT:` line that should end it is missing. It was never synced as a whole.
#pragma once

#include <cstdint>

#include "common/base/result.h"
#include "common/fs/file_system.h"

namespace holdfast::node {

class TornTurnFinder {
 public:
  explicit TornTurnFinder(File& file) : file_(file) {}

  // Returns whether the turn with `bytes` bytes that starts at `begin` is torn. `db` is the database that its writer had
  // selected, or -1. Reads the turn only if it reaches the end of the file.
  Result<bool> is_torn(uint64_t begin, uint64_t bytes, int db);

 private:
  Result<uint64_t> find_end();

  File& file_;
  uint64_t end_ = 0;  // of the file, without the zeros that a power failure may leave; 0 until it is needed
};

}  // namespace holdfast::node
