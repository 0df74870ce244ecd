// Detects an RDB file that this node did not write, typically a restored backup, so that the next save does not destroy it.
//
// There are two cases. An operator may replace the RDB file under a running node. Or an operator may put one beside the
// AOF before the start: with `appendonly yes`, the node then loads the AOF and ignores the RDB file, as Redis does.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/fs/file_system.h"
#include "node/keyspace/keyspace.h"

namespace holdfast::node {

class ForeignRdb {
 public:
  // Remembers the file at `path`, or its absence, so that is_at() notices when it is replaced.
  void remember(const std::string& path) { known_ = identify(path); }
  // Stops noticing replacements until the next remember().
  void forget() { known_.reset(); }
  // Call it when the node has written the file at `path`, or has moved a foreign one away.
  void clear(const std::string& path);

  // Checks whether the RDB file arrived after the last write to the AOF, and may hold other data than `loaded`, which was
  // loaded from that AOF. Call it before anything is written to the AOF. Returns beside_aof().
  bool check_beside_aof(FileSystem& files, const std::string& path, const std::vector<std::string>& aof_files,
                        const Keyspace& loaded);
  bool beside_aof() const { return beside_aof_; }
  // Makes the AOF newer than the RDB file that the node has just written, so that the next start does not suspect it.
  static void touch_aof(const std::string& aof_file);

  // Returns whether the file at `path` is foreign, in either of the two ways.
  bool is_at(const std::string& path) const;

 private:
  struct Identity {
    std::string path;
    uint64_t inode = 0;  // 0: there is no file
    int64_t bytes = 0;
    int64_t written_s = 0, written_ns = 0;  // the modification time, which a new link or owner does not change
    bool operator==(const Identity&) const = default;
  };
  static Identity identify(const std::string& path);

  std::optional<Identity> known_;
  bool beside_aof_ = false;
};

}  // namespace holdfast::node
