// Writes a data set as commands: the base of an append-only file when aof-use-rdb-preamble is off.
#pragma once

#include "common/base/result.h"
#include "node/formats/primitives/byte_stream.h"
#include "node/formats/primitives/command_output.h"
#include "node/formats/rdb/rdb_writer.h"
#include "node/keyspace/data_visitor.h"

namespace holdfast::node {

// Writes what a base begins with: its position in the replication stream, and the function libraries.
void put_command_header(CommandOutput& out, const RdbHeader& header);
// Writes the records of slot migrations, and repeats the position, because the base's commands do not advance the offset.
void put_command_trailer(CommandOutput& out, const RdbHeader& header);
Result<SaveStats> save_commands(const DataSource& source, ByteSink& sink, const RdbHeader& header);

}  // namespace holdfast::node
