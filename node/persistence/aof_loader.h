// Loads the files of an append-only log in the manifest's order: a base (RDB, or commands, or an RDB followed by
// commands) and the increments.
//
// MULTI ... EXEC runs as a whole or not at all: the commands are held back until EXEC, and the executor gets neither
// MULTI nor EXEC. (aof_transactions.h: transactions without EXEC in the middle of a log.) Only the last file may have a
// torn tail, which is cut off (the file is truncated and synced) if aof-load-truncated allows it. Any other fault is an
// Error in Redis's words that names the place, and changes nothing on disk. Log lines are Redis's. Executor thread, at
// startup.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/time/clock.h"
#include "node/formats/aof/aof_manifest.h"
#include "node/formats/rdb/rdb_reader.h"
#include "node/keyspace/data_visitor.h"
#include "node/persistence/kept_data.h"

namespace holdfast::node {

// Executes one command of the AOF, SELECT included. An error (unknown command, wrong arity) ends the load. `number` is
// the command's position in the batch that AofLoadOptions::prefetch has received. Commands in a transaction have none,
// nor has a command that spans two blocks of the file.
using AofExecutor = std::function<Result<>(std::span<const std::string_view> argv, std::optional<size_t> number)>;

struct AofLoadOptions {
  // Receives each batch of commands before they are executed with the same views.
  std::function<void(std::span<const std::span<const std::string_view>> commands)> prefetch;
  bool beside_rdb = false;     // a dump is there: it is loaded rather than a base that no manifest names
  bool load_truncated = true;  // aof-load-truncated
  // Also truncates the complete commands of a last turn that was written in part, so that the replication offset is known.
  bool whole_turns = false;
  KeptData* kept = nullptr;  // takes what is cut off, unless that is only the first bytes of a command
  std::function<void(const SavedParts&)> on_parts;  // those of an RDB base, after its keys
  std::function<void(bool begins)> on_transaction;  // called before and after the commands of a transaction
  std::function<void()> on_no_receipts;             // the writer of the commands that follow kept no receipts
  std::function<void(int64_t offset)> on_receipts;  // the commands from this offset on have their receipts
  std::function<void(CommandDialect)> on_dialect;   // of the commands that follow; it is `common` at first
  std::function<void(uint64_t)> on_size;            // called with the size of all files before the first is read
  RdbLoadOptions rdb;                               // for bases; its on_progress gets the bytes of all files so far
};

struct AofLoad {
  uint64_t commands = 0;
  uint64_t keys = 0;          // from RDB bases
  uint64_t keys_foreign = 0;  // left out of these
  uint64_t total_bytes = 0;   // base and increments, after a torn tail was cut off
  uint64_t truncated_bytes = 0;
  uint64_t torn_transactions = 0;  // in the middle of the log. Redis would drop what follows them
  // The last replication position in the log, from an RDB base or a `#REPL:` line. It is exact only if no command
  // follows it: otherwise the data set is at an unknown later offset.
  std::optional<ReplicationPosition> replication;
  bool replication_exact = false;
  CommandDialect dialect = CommandDialect::common;  // at the end of the last file
};

Result<AofLoad> load_aof(FileSystem& fs, const Clock& clock, const std::string& directory, const AofManifest& manifest,
                         DataLoader& loader, const AofExecutor& execute, const AofLoadOptions& options);

}  // namespace holdfast::node
