// Finds the dialect of the commands that follow an RDB file, in an AOF or in the replication stream.
#pragma once

#include <string_view>

#include "node/formats/rdb/rdb_reader.h"
#include "node/keyspace/command_dialect.h"

namespace holdfast::node {

// Holdfast writes this field with the dialect of its replication stream, unless both that and its redis-ver are `common`.
inline constexpr std::string_view kAuxReplDialect = "repl-dialect";

CommandDialect dialect_of_redis(std::string_view version);
// Returns the dialect of the commands that the file's writer produces itself.
CommandDialect dialect_of_writer(const RdbLoad& loaded);
// Returns the dialect of the stream at the file's offset, which differs if Holdfast wrote it as another server's replica.
CommandDialect dialect_of_stream(const RdbLoad& loaded);

}  // namespace holdfast::node
