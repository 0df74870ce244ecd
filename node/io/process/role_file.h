// Keeps the role of a node with state-dir in `node-<port>.role`, in place of the `replicaof` line of its config file.
//
// The file also records the configured `replicaof`, so that the next start can tell an edit, which applies, from a line
// that is merely out of date. A cluster node has its role in nodes.conf, and a node that has joined a group by name gets it
// from the sentinels, so neither has this file. Executor thread only.
#pragma once

#include <optional>
#include <string>

#include "common/base/endpoint.h"
#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/process/state_file.h"
#include "node/options/node_options.h"

namespace holdfast::node {

class RoleFile {
 public:
  // `options.replicaof` must still be the configured value.
  RoleFile(FileSystem& fs, const NodeOptions& options);

  struct Recalled {
    std::optional<Endpoint> primary;  // none: the node starts as a primary
    std::string warning;              // why a file that exists does not apply
  };
  // Returns the role to start with. Writes nothing.
  Recalled recall();
  // Writes the file in the background, unless the next start would have this role anyway.
  void remember(const std::optional<Endpoint>& primary);
  // Returns once the last role is on disk.
  Result<> sync();
  bool in_use() const { return file_.has_value(); }

 private:
  FileSystem& fs_;
  const std::optional<Endpoint> configured_;
  std::string text_;                        // of the file; without one, of the configured role
  std::optional<process::StateFile> file_;  // none: this node keeps no role here
};

}  // namespace holdfast::node
