// Lets a node keep its identity when its port changes.
//
// A state file belongs to the data files that it describes. It is named after the port only because several nodes may
// share a directory.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "common/fs/file_system.h"
#include "common/fs/name_lock.h"
#include "node/options/node_options.h"

namespace holdfast::node {

inline constexpr std::string_view kDataFilesSection = "files";

// Makes nodes that start at the same moment take turns in naming their files. Returns null if locks are not available.
std::unique_ptr<NameLock> lock_directory(const std::string& directory);

// Returns the text of that section of the state file. It names the data files that a node with these options locks.
std::string data_files_of(const NodeOptions& options);
// Returns whether such a section names another AOF than the options. The AOF is then missing, but was not removed.
bool has_renamed_aof(std::string_view data_files, const NodeOptions& options);

// If this node's state file is named after another port, renames it and the role file. The data files must be locked
// already, which shows that no running node uses that state file. After a failure, the node starts without its state.
void adopt_state_files(FileSystem& fs, const NodeOptions& options);

}  // namespace holdfast::node
