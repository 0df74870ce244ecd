// Lets a process give up files that it can spare when the disk is full, so that the write that found no room succeeds.
//
// PosixFileSystem and its files call the handler after ENOSPC or EDQUOT, and continue where they stopped if it has freed
// something. A disk is shared by all writers of a process, so there is one handler for all of them.
#pragma once

#include <functional>
#include <string>

namespace holdfast {

// Frees some space for writing `path`, and returns false if there is nothing left to free. It is called on the thread
// that writes, by one thread at a time, and must not write itself.
using RoomMaker = std::function<bool(const std::string& path)>;

// Installs the handler, or removes it if `maker` is null.
void set_room_maker(RoomMaker maker);

// Returns whether an operation on `path` that failed with this errno should be retried. Preserves errno.
bool make_room_after(int code, const std::string& path);

}  // namespace holdfast
