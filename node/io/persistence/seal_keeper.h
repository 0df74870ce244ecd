// Keeps the seal (node/persistence/seal.h) in the node's state file up to date, and judges the loaded files by it.
//
// A node that has never replicated has no state file. Its seal stays in memory until the file appears.
// Executor thread only, except for the function that announce_save() returns.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/fs/file_system.h"
#include "node/formats/rdb/rdb_writer.h"
#include "node/options/node_options.h"
#include "node/persistence/append_only_file.h"
#include "node/persistence/seal.h"

namespace holdfast::node {

class SealKeeper {
 public:
  SealKeeper(FileSystem& files, const NodeOptions& options) : files_(files), options_(options) {}

  // --- At startup, in this order.
  void attach(MemberFile& state);  // after it has been loaded
  // One of these four follows the load, before anything is appended to the AOF.
  void loaded_nothing();
  void loaded_rdb(const std::optional<ReplicationPosition>& position);
  void loaded_aof(const AppendOnlyFile& aof, const AofLoad& load);
  void load_failed();
  DataOrigin origin() const { return origin_; }
  // Returns whether the loaded files have replaced sealed ones, rather than being the first that this node sees.
  bool replaced_sealed_files() const { return origin_ == DataOrigin::planted && had_seal_; }
  // Makes the loaded files the node's own. Call it once the role has recorded what follows from their origin, so that a
  // crash in between cannot hide a restore or a repair.
  // `branch` is where the loaded data stands if it has begun a superseding branch.
  void adopt(const AppendOnlyFile& aof, const std::optional<HistoryPosition>& branch);
  // Returns the position that an earlier process gave to the loaded RDB file. It overrides the one in the file.
  std::optional<ReplicationPosition> adopted_position() const;

  // --- The RDB file.
  // Call it before a save begins. The writing thread calls the result before it renames the file.
  std::function<void()> announce_save(const RdbHeader& header);
  void save_ended(bool replaced);
  void announce_payload(const std::string& path);

  // --- The AOF.
  void announce_base(const std::string& path);  // before the manifest names it
  void closed(const AppendOnlyFile& aof);       // at a clean shutdown

  // Forgets the files that announced ones have replaced, so that putting one back counts as a restore. Call it a few
  // times a second.
  void settle(const AppendOnlyFile& aof);

 private:
  std::string rdb_path() const { return join_path(options_.dir, options_.dbfilename); }
  std::string configured_aof() const { return join_path(configured_dir_, options_.appenddirname); }
  std::string base_of(const AppendOnlyFile& aof) const;
  std::vector<std::string> increments_of(const AppendOnlyFile& aof, const std::vector<std::string>& limits) const;
  void judge(LoadedFiles loaded, const std::optional<ReplicationPosition>& position);
  void settle_rdb();
  void store();

  FileSystem& files_;
  const NodeOptions& options_;
  MemberFile* state_ = nullptr;
  // The paths at startup. The next start uses them too, unless the config file has been rewritten.
  std::string configured_rdb_, configured_dir_;
  Seal seal_;
  bool had_seal_ = false;
  bool judged_ = false;
  bool adopted_ = false;
  LoadedFiles loaded_;
  DataOrigin origin_ = DataOrigin::own;
  std::string next_base_;  // the path of Seal::aof_next
};

}  // namespace holdfast::node
