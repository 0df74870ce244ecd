// Recognises a dump that somebody has put beside an append-only file.
//
// With `appendonly yes` the log is loaded and not the dump, as in Redis. That disappoints whoever restores a backup, so
// it must not pass in silence, and the next save must not replace the backup.
#pragma once

#include <string>
#include <vector>

#include "common/fs/file_system.h"
#include "node/keyspace/keyspace.h"

namespace holdfast::node {

// Returns whether `dump` exists, came here after the last write to any file of the log, and may hold other data than
// `loaded`, which was loaded from that log. A server's own last dump holds the same: it was begun after the last write,
// and has as many keys. Call it before anything is written to the log.
bool dump_is_a_stranger(FileSystem& fs, const std::string& dump, const std::vector<std::string>& log_files,
                        const Keyspace& loaded);

// Call it after this server has written the dump: makes the log younger than that.
void note_own_dump(const std::string& log_file);

}  // namespace holdfast::node
