// Locks the names of the files that only one node may write: the RDB file and the AOF. Nodes can share a
// folder if these names differ. Follows links.
//
// An old name stays locked until release_old(), so that a write in progress can finish first.
// Executor thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/fs/name_lock.h"
#include "node/formats/aof/aof_manifest.h"

namespace holdfast::node {

class FileClaims {
 public:
  // `owner` returns this node's description for the error messages of other nodes.
  FileClaims(FileSystem& fs, std::function<std::string()> owner) : fs_(fs), owner_(std::move(owner)) {}

  // Fail if another node has claimed the name; the error names that node. If locks are not available, log that and use
  // the name without one. Paths must be absolute.
  Result<> claim_rdb(const std::string& path) { return claim(rdb_, real(path), path, "dbfilename"); }
  Result<> claim_aof(const std::string& folder, const std::string& filename) {
    return claim(aof_, aof_claim(real(folder), filename), folder, "appenddirname");
  }
  void release_old() { old_.clear(); }

 private:
  struct Claim {
    std::string path;
    std::unique_ptr<NameLock> lock;  // null if locks are not available
  };
  std::string real(const std::string& path) const { return fs_.real_path(path).value_or(path); }
  Result<> claim(Claim& present, const std::string& path, const std::string& what, std::string_view option);

  FileSystem& fs_;
  const std::function<std::string()> owner_;
  Claim rdb_, aof_;
  std::vector<std::unique_ptr<NameLock>> old_;
};

}  // namespace holdfast::node
