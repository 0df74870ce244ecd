// Reads RDB files of Redis (versions 1 to 17) and Valkey (80 and 81) into a DataLoader.
//
// load_rdb() reads from a ByteSource and stops right after the file's last byte, so that what follows it (the commands
// of an append-only file with an RDB preamble, the `$EOF:` mark of a diskless sync) is still there at RdbLoad::bytes.
// The input may be hostile: every fault is an Error in Redis's words, and entries read before it stay in the loader.
// Values of types that this server does not have, as those of modules, are refused by name or left out. Executor thread
// (or any one thread); no clock. A loader that takes keys by the batch gets batches.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/time/clock.h"
#include "node/collections/limits.h"
#include "node/formats/primitives/byte_stream.h"
#include "node/formats/rdb/rdb_writer.h"
#include "node/keyspace/data_visitor.h"
#include "node/settings/setting_table.h"

namespace holdfast::node {

// Called with the bytes loaded so far, so that the owner can run its event loop meanwhile. An error ends the load.
using LoadProgress = std::function<Result<>(uint64_t bytes)>;

struct RdbLoadOptions {
  bool verify_checksum = true;
  int databases = 16;
  // Skips keys that have expired by this time (a primary loading its own file). Empty: keeps all keys, as is required
  // for a file at a position of a replication history. Replicas that continue it have these keys, and are told of each
  // deletion.
  std::optional<WallTime> drop_expired_at;
  bool is_site =
      false;  // Ignores drop_expired_at for a file with a site state, because other sites may extend its keys.
  bool load_site_tables = true;  // They are validated in any case.
  // The time, if what the file says of the keys' uses is wanted (see key_use.h), and the loader takes batches.
  std::optional<WallTime> uses_until;
  bool leave_out_foreign = false;  // keys with values that this server does not have; else they end the load
  EncodingLimits limits;           // decides the encodings of values
  // Returns the limits as the file's replicated settings change them. It may be called on the decoding thread.
  std::function<EncodingLimits(const EncodingLimits&, const settings::Table&)> limits_with = {};
  LoadProgress on_progress;  // on the calling thread, in the middle of long values too
  // Decodes on a separate thread while the calling one inserts, if there are processors for both and the loader takes
  // keys by the batch. That thread then reads the file.
  bool decode_aside = false;
  // Receives the file's used-mem field as soon as it is read.
  std::atomic<uint64_t>* used_memory = nullptr;
  // The size of the source, if known. It limits how far the number of keys that the file states is believed.
  uint64_t source_bytes = 0;
  uint64_t progress_interval_bytes = 2 * 1024 * 1024;
  std::optional<int> answers_as = {};  // for version_advice()
  // For a check: the loader gets only a rest of each value that needs more memory than this (0: no limit), and
  // `on_dropped` learns the size of what is missing. See RdbDecoder::keep_at_most().
  uint64_t max_value_bytes = 0;
  std::function<void(std::string_view key, uint64_t bytes, std::optional<WallTime> expires_at)> on_dropped = {};
};

struct RdbLoad {
  int version = 0;
  std::map<std::string, std::string> aux;
  std::optional<ReplicationPosition> replication;  // from repl-id, repl-offset and repl-stream-db, if all are valid
  bool aof_base = false;
  uint64_t keys_loaded = 0;
  uint64_t keys_expired = 0;          // by drop_expired_at, skipped or not
  uint64_t keys_empty = 0;            // skipped: collections without elements, which old versions could write
  uint64_t keys_foreign = 0;          // left out
  uint64_t bytes = 0;                 // of the source, up to the end of the RDB
  SavedParts parts;                   // also those that Redis and Valkey store in their own forms
  std::vector<std::string> warnings;  // for the log
};

Result<RdbLoad> load_rdb(ByteSource& source, DataLoader& loader, const RdbLoadOptions& options);
Result<RdbLoad> load_rdb_file(FileSystem& fs, const std::string& path, DataLoader& loader,
                              const RdbLoadOptions& options);

// Writes to the log how a load went, in the words that tools look for.
void log_rdb_load(const RdbLoad& loaded, const RdbLoadOptions& options);

// Returns whether a file with these first bytes, at least kRdbMarkBytes, is or begins with an RDB.
inline constexpr size_t kRdbMarkBytes = 6;
bool begins_as_rdb(std::string_view first_bytes);

// Returns the version in a header of kHeaderBytes. Fails if this reader does not support it.
Result<int> rdb_version(std::string_view header);

}  // namespace holdfast::node
