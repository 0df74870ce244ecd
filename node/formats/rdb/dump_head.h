// What the first bytes of a dump say of it.
#pragma once

#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/time/clock.h"

namespace holdfast::node {

struct DumpHead {
  std::optional<WallTime> created;  // when the save began, in whole seconds
  uint64_t used_memory = 0;         // of the server at that time
  int db = 0;                       // the first database with keys
  std::optional<uint64_t> keys;     // in that one; empty if the file does not say, as those of old versions
};

// Reads up to the first key. Fails if the file cannot be read, or is no dump.
Result<DumpHead> read_dump_head(FileSystem& fs, const std::string& path);

}  // namespace holdfast::node
