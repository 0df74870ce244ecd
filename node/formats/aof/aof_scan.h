// Scans the commands of an append-only file and finds how much of it is valid, as redis-check-aof does.
//
// Stricter than a load in one respect: zeros after the last command are a fault here, but a torn tail there. Reads
// block by block; an argument's length allocates nothing. One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/fs/file_system.h"

namespace holdfast::node {

struct AofScan {
  uint64_t size = 0;         // of the file
  uint64_t sound_bytes = 0;  // up to the end of the last valid command, annotation or whole transaction
  uint64_t lines = 1;        // the last line read, counted from 1 at the scan's start
  std::string fault;         // what is wrong; empty if nothing is
  uint64_t fault_offset = 0;
  bool no_command = false;            // the fault is something other than a command or an annotation
  std::string_view changed_line_end;  // what the line ends have become, if that is the fault (aof::changed_line_end())
  // Where the first annotation with a later time than the requested one begins; the scan ends there.
  std::optional<uint64_t> cut;

  bool sound() const { return fault.empty(); }
};

// Scans from `offset` on. `until`: the time to look for, in unix seconds. `name` appears in the texts. Fails only if
// the file cannot be read.
Result<AofScan> scan_aof(File& file, uint64_t offset, std::string_view name, std::optional<int64_t> until);

}  // namespace holdfast::node
