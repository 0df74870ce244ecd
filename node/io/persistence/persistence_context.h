// The state that PersistenceDriver, AofDriver and RdbSaver share. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <optional>

#include "common/fs/file_system.h"
#include "common/time/clock.h"
#include "node/engine/dataset_parts.h"
#include "node/engine/node.h"
#include "node/io/persistence/file_claims.h"
#include "node/io/persistence/seal_keeper.h"
#include "node/io/persistence/snapshot_runner.h"
#include "node/options/node_options.h"
#include "node/persistence/kept_data.h"

namespace holdfast::node {

struct PersistenceContext {
  // Returns the dataset's position in the replication stream, if it has one.
  std::optional<ReplicationPosition> current_position() const;
  bool keeps_receipts() const;  // of proxy links
  // Returns the header for an RDB file or an AOF base of the current dataset.
  RdbHeader snapshot_header(std::optional<ReplicationPosition> position, SaveKind kind = SaveKind::own_file) const;
  // Creates a hard link to a file in the kept data, so that its content survives a replacement, unless it already has one.
  void keep_link(const std::string& file, const KeptData::Piece& piece);

  boost::asio::io_context& io;
  FileSystem& files;
  const Clock& clock;
  const NodeOptions& options;
  FileClaims& claims;
  KeptData kept_data;
  SealKeeper seal;
  // Null until PersistenceDriver::attach().
  Node* node = nullptr;
  SnapshotRunner* snapshots = nullptr;
  uint64_t failures = 0;  // failed saves, rewrites and AOF writes since the start
};

}  // namespace holdfast::node
