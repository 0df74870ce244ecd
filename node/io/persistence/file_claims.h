// Keeps the nodes that share a directory away from each other's RDB file, AOF and nodes.conf.
//
// A node locks the names that it writes, following links. If the user has not written a name, this class also chooses it
// (node/persistence/file_owners.h), sets the option, and stores the choice in the directory's file `file-owners`.
//
// An old name stays locked until release_old(), so that a write in progress can finish first.
// Executor thread only.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/config/registry.h"
#include "common/fs/file_system.h"
#include "common/fs/name_lock.h"
#include "node/options/node_options.h"
#include "node/persistence/file_owners.h"

namespace holdfast::node {

class FileClaims {
 public:
  // `options` must be loaded from `sources`, and its `dir` must be absolute.
  FileClaims(FileSystem& fs, NodeOptions& options, const config::Registry& registry, const config::Sources& sources,
             const std::string& config_file);

  // Chooses the names, and claims the files that the options enable. Call it at startup, before any of them is read.
  Result<> start();
  // Only chooses the names, for --check-config.
  void preview();
  // Claims a file before it is written. The first claim may still change a default name, if another node has taken it
  // since the start. Fails if a running node has the name; if locks are not available, logs that and continues.
  Result<> claim(FileOwner::File file);
  void release_old() { old_.clear(); }
  // Returns whether this option's value is not the user's, so that CONFIG REWRITE must not save it.
  bool has_chosen(std::string_view option) const;

 private:
  struct Claim {
    std::string_view option;
    std::string& name;                    // the option's value
    const std::string usual;              // its default
    std::string chosen = usual;           // empty if the user has written the name
    std::string path = {};                // empty until the first claim
    std::unique_ptr<NameLock> lock = {};  // null if locks are not available
    bool is_chosen() const { return !chosen.empty() && name == chosen; }
  };
  FileOwners choose_names(std::string_view stored);
  void identify(FileOwners& owners);
  Result<> claim_all(const std::vector<FileOwner::File>& files);
  Result<> begin_beside(const FileOwners& others, FileOwner::File file);
  Result<> lock(FileOwner::File file);
  std::string path_to_lock(FileOwner::File file, const std::string& name) const;

  FileSystem& fs_;
  NodeOptions& options_;
  FileOwner self_;
  bool identified_ = false;
  bool is_new_ = false;  // The directory had no entry for this node when it started.
  std::array<Claim, FileOwner::kFileCount> claims_;
  std::vector<std::unique_ptr<NameLock>> old_;
};

}  // namespace holdfast::node
