// Writes a data set as an RDB file of version 10, which Redis 7.0 loads. If elements of values expire, which that does not
// support, the version is 12 of Redis or 80 of Valkey. In Redis's dialect, a stream with producer state makes it 13.
//
// RdbWriter takes the entries one by one, as a save that walks the table in slices needs; save_rdb() writes a whole
// DataSource. Call begin(), then select_db() and entry() for each database, then finish(). After an error nothing more
// is written. One thread; no clock: the header provides the time of the aux field.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/base/run_id.h"
#include "common/time/clock.h"
#include "node/formats/primitives/byte_stream.h"
#include "node/formats/primitives/rdb_dialect.h"
#include "node/formats/primitives/rdb_encoder.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/rdb/key_use.h"
#include "node/formats/rdb/saved_parts.h"
#include "node/keyspace/command_dialect.h"
#include "node/keyspace/data_visitor.h"

namespace holdfast::node {

// The position of a data set in the replication stream.
struct ReplicationPosition {
  RunId id;
  int64_t offset = 0;
  int stream_db = 0;  // the database that the stream has selected; -1: none yet
  RunId former_id{};  // the history before this one, and the last offset that both share; zero: not told
  int64_t former_offset = 0;
  bool receipts = false;                            // in an AOF: the receipts of proxy links follow with their writes
  CommandDialect dialect = CommandDialect::common;  // of the stream from this offset on
  bool operator==(const ReplicationPosition&) const = default;
};

struct RdbHeader {
  WallTime created;
  uint64_t used_memory = 0;
  RdbDialect dialect = RdbDialect::redis;
  int version = rdb::kWriteVersion;  // see rdb_version_for(); save_rdb() sets it itself
  bool aof_base = false;             // the file is, or begins, an append-only base
  std::optional<ReplicationPosition> replication;
  SavedParts parts{};
  UseRules uses;  // what background saves tell of each key; save_rdb() asks its caller
};

// Returns the lowest version that has the types which this data set needs in this dialect.
int rdb_version_for(const DataSource& source, RdbDialect dialect);

class RdbWriter {
 public:
  RdbWriter(ByteSink& sink, RdbEncoder::Options options) : out_(sink, options) {}

  void begin(const RdbHeader& header);
  void aux(std::string_view name, std::string_view value);
  void select_db(int db, uint64_t keys, uint64_t expires);
  Result<> entry(std::string_view key, const Value& value, std::optional<WallTime> expires_at, KeyUse use = {});
  Result<> finish();

  RdbEncoder& encoder() { return out_; }  // to write an entry in pieces
  uint64_t bytes_written() const { return out_.bytes_put(); }

 private:
  RdbEncoder out_;
  RdbDialect dialect_ = RdbDialect::redis;
};

struct SaveStats {
  uint64_t keys = 0;
  uint64_t bytes = 0;
};

// `use_of` may be null.
Result<SaveStats> save_rdb(const DataSource& source, ByteSink& sink, const RdbHeader& header,
                           RdbEncoder::Options options, const UseOf& use_of = nullptr);

}  // namespace holdfast::node
