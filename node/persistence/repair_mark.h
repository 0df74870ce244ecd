// The file by which --check-aof tells the node's next start that it has shortened the AOF. It is named after the AOF, as
// in appendonly.aof.repaired, and stands beside the manifest. Redis ignores it.
#pragma once

#include <cstdint>
#include <string>

#include "common/base/result.h"
#include "common/fs/file_system.h"

namespace holdfast::node {

enum class AofRepair : uint8_t {
  none,
  fixed,        // by --fix, so writes were lost by accident
  rolled_back,  // by --truncate-to-timestamp, so an operator wants the earlier state
};

// `aof_file` is the path of any file of the AOF, or of its manifest. The single file of an old version gets no mark.
Result<> leave_repair_mark(FileSystem& fs, const std::string& aof_file, AofRepair repair);
AofRepair read_repair_mark(FileSystem& fs, const std::string& aof_file);
Result<> remove_repair_mark(FileSystem& fs, const std::string& aof_file);

}  // namespace holdfast::node
