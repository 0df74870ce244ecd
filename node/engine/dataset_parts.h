// Saves, loads and clears the parts of the dataset that are not keys. dataset_parts.cc registers each as a DatasetPart, so
// that no save or load needs to name them. See docs/internals/dataset.md. Executor thread only.
#pragma once

#include <cstdint>

#include "node/formats/rdb/saved_parts.h"

namespace holdfast::node {

class Node;

enum class SaveKind : uint8_t { own_file, full_sync, site_sync };

enum class LoadKind : uint8_t {
  rdb_file,   // startup, DEBUG RELOAD, and kept data after a failed restore
  aof,        // startup and DEBUG LOADAOF
  full_sync,  // in place or with swapdb
  restore,    // DATASET RESTORE
  site_sync,  // another site's snapshot
  merge,      // DEBUG RELOAD MERGE, which overwrites existing keys
  append,     // DEBUG RELOAD NOFLUSH without MERGE
};

SavedParts save_parts(Node& node, SaveKind kind);
// Returns whether such a load takes the file's site state and site tables.
bool loads_site_state(LoadKind kind);
// Call prepare_parts() before the first new key enters the node's keyspace, and load_parts() after a snapshot's last key.
void prepare_parts(Node& node, LoadKind kind);
void load_parts(Node& node, const SavedParts& saved, LoadKind kind);
// Has the same effect as loading an empty RDB file. A running node keeps its replicated settings.
void clear_parts(Node& node);

}  // namespace holdfast::node
