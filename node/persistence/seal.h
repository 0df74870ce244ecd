// The seal says which data files a node has left on its disk. At the next start, it tells the node's own files from
// damaged ones, and from those that an operator has planted in their place to restore a backup. Pure.
//
// A file is announced in the seal before it gets its name, so a crash at any moment leaves a file that the seal knows.
// See fingerprint.h for fingerprints and stamps; an empty one means that there is no such file.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/quorum/history.h"
#include "node/persistence/repair_mark.h"
#include "node/replication/member_state.h"

namespace holdfast::node {

struct Seal {
  std::string rdb;                   // the fingerprint of the RDB file
  std::string rdb_saving;            // the stamp of a save that is about to replace it
  std::string rdb_received;          // the fingerprint of a full sync's payload that is about to replace it
  std::string aof;                   // the fingerprint of the AOF's base
  std::string aof_next;              // that of a base that the manifest is about to name
  std::vector<std::string> aof_end;  // after a clean shutdown, those of the incremental files
  bool refused = false;              // a start has failed to load the files, so a change to them is a repair
  // The fingerprint of the RDB file under its configured name, while CONFIG SET makes saves go elsewhere.
  std::string rdb_configured;
  // "<fingerprint> <replication ID> <offset>" of an RDB file whose data has begun a branch that the file does not name.
  std::string rdb_position;

  bool operator==(const Seal&) const = default;
  bool knows_rdb(std::string_view fingerprint, std::string_view stamp) const;
  void set_position(std::string_view fingerprint, const HistoryPosition& position);
  std::optional<HistoryPosition> position_of(std::string_view fingerprint) const;
};

std::string text_of(const Seal& seal);
// Skips lines that it does not know. Returns nothing for an empty text.
std::optional<Seal> parse_seal(std::string_view text);

// The files that a starting node has loaded.
struct LoadedFiles {
  enum class Kind : uint8_t { none, rdb, aof };
  Kind kind = Kind::none;
  std::string fingerprint = {};  // of the RDB file, or of the AOF's base
  std::string stamp = {};        // of the RDB file
  // The fingerprints of the incremental files. Each is limited to its size in Seal::aof_end, because an AOF that has
  // only grown is still the node's own.
  std::vector<std::string> increments = {};
  bool torn = false;  // the AOF ended in the middle of a command
  AofRepair repair = AofRepair::none;
  bool has_all_writes = false;  // their position descends from the node's history at its clean shutdown
  bool of_neighbor = false;     // another node in the same directory has sealed them
  bool instead_of_aof = false;  // the RDB file was loaded because the AOF is enabled but missing
};

// `seal` is empty if the previous process left none, and `remembered` says whether it left any state at all.
DataOrigin origin_of(const LoadedFiles& files, const std::optional<Seal>& seal, bool remembered);

}  // namespace holdfast::node
