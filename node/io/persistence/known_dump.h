// Notices that somebody else has replaced the dump: a backup that is restored under a running node. The node's next save
// would overwrite it, at the latest the one at its end.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace holdfast::node {

class KnownDump {
 public:
  // Takes the file that is at `path` now, or its absence, as the node's own.
  void note(const std::string& path);
  // Until the next note(), takes whatever is there as the node's own.
  void forget() { file_.reset(); }
  // Returns whether another file is at `path` now than note() found there.
  bool replaced(const std::string& path) const;

 private:
  struct File {
    std::string path;
    uint64_t inode = 0;  // 0: there is none
    int64_t bytes = 0;
    int64_t written_s = 0, written_ns = 0;  // in the file's own time, which links and other owners do not change
    bool operator==(const File&) const = default;
  };
  static File find(const std::string& path);

  std::optional<File> file_;
};

}  // namespace holdfast::node
