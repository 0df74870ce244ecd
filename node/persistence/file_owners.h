// Decides which of the nodes in one directory uses a default file name, such as dump.rdb. Pure.
//
// The first node to use such a name keeps it, even while it is stopped, and the others get names with their port in them. A
// node is recognized by its port and its config file, either of which may change between two starts.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace holdfast::node {

struct FileOwner {
  enum File : uint8_t { rdb, aof, nodes, kFileCount };

  uint16_t port = 0;
  std::string config_file;                         // empty if the node has none
  std::string directory;                           // in which it started; the files may have been moved or copied since
  std::array<std::string, kFileCount> names = {};  // empty if the node has not used that file under a default name
  uint16_t primary_port = 0;                       // of its `replicaof` at its last start, or 0
  bool found_files = false;                        // At its last start, it took files that no node with its port owned.
  // These two are observed at startup, and not stored.
  bool running = false;
  bool config_file_exists = false;
};
using FileOwners = std::vector<FileOwner>;

// Returns the index of the entry that an earlier process of the `starting` node has left, or nothing for a new node.
// `local_primary` is the port of its primary, if that is on this host.
std::optional<size_t> find_own_entry(const FileOwners& owners, const FileOwner& starting,
                                     std::optional<uint16_t> local_primary);

// Returns the name that `self` uses for a file whose default name is `usual`.
std::string own_file_name(const FileOwner& self, const FileOwners& others, FileOwner::File file,
                          const std::string& usual);

// Returns whether a new node has to start with a copy of the file `usual`. Its replica, or a node that is still to become that,
// may have started first and taken the file, and a primary that began empty would empty that replica too.
bool needs_copy(const FileOwner& self, const FileOwners& others, FileOwner::File file, const std::string& usual);

}  // namespace holdfast::node
