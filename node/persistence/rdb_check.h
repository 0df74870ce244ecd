// Reports the contents and the faults of an RDB file, in the words of redis-check-rdb. Reads every value as a load
// would, and drops it.
//
// Any one thread. The file may contain anything. A fault is reported as a line with its place, and the first one ends
// the check.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "common/time/clock.h"
#include "node/formats/primitives/byte_stream.h"

namespace holdfast::node {

// A line of a report, without its end.
using SayLine = std::function<void(std::string_view line)>;

struct RdbCheck {
  bool sound = false;
  uint64_t bytes = 0;  // up to the end of the RDB, or to the fault
  uint64_t keys = 0;
  uint64_t expires = 0;
  uint64_t expired = 0;  // by `now`
};

// `name` is the name of the file in the report.
RdbCheck check_rdb(ByteSource& source, std::string_view name, WallTime now, const SayLine& say);

}  // namespace holdfast::node
