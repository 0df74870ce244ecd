// Recognizes a data file without reading all of it, so that the cost does not depend on its size.
//
// Only the content counts, so a file that was copied to another disk is the same file. Both ends suffice: an RDB file
// begins with its creation time and replication position, and ends with the checksum of everything between.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/fs/file_system.h"
#include "common/time/clock.h"

namespace holdfast::node {

// Returns "<size>:<hash of both ends>", or an empty text if the file cannot be read. With `limit`, the file is treated as
// if it ended there.
std::string fingerprint_of(FileSystem& fs, const std::string& path, uint64_t limit = UINT64_MAX);
uint64_t size_in(std::string_view fingerprint);

// A stamp recognizes an RDB file by its header, which is known before the file is written.
std::string stamp_of(WallTime created, uint64_t used_memory);
std::string stamp_of(FileSystem& fs, const std::string& path);  // empty if the file has no such header

}  // namespace holdfast::node
