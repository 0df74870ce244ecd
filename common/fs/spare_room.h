// Lets a process give up files that it can spare when the disk is full, so that the write that found no room succeeds.
//
// PosixFileSystem and its files call the handler after ENOSPC or EDQUOT, and continue where they stopped if it has freed
// something. A disk is shared by all writers of a process, so there is one handler for all of them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>

#include "common/fs/file_system.h"

namespace holdfast {

// Returns how much of a disk is left to a node's own data files: a gigabyte, or 5% of a small disk.
inline uint64_t reserved_bytes(const FileSystem::Space& space) {
  return std::min<uint64_t>(1'000'000'000, space.total / 20);
}
// Returns how much may go to all other files.
inline uint64_t spare_bytes(const FileSystem::Space& space) {
  return space.available - std::min(space.available, reserved_bytes(space));
}

// Frees some space for writing `path`, and returns false if there is nothing left to free. It is called on the thread
// that writes, by one thread at a time, and must not write itself.
using RoomMaker = std::function<bool(const std::string& path)>;

// Installs the handler, or removes it if `maker` is null.
void set_room_maker(RoomMaker maker);

// Returns whether an operation on `path` that failed with this errno should be retried. Preserves errno.
bool make_room_after(int code, const std::string& path);

}  // namespace holdfast
