// The store of a sentinel with state-dir: `sentinel.state` and its journal, which hold no settings and so no passwords.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "sentinel/model/types.h"
#include "sentinel/state/state_store.h"

namespace holdfast::sentinel {

class StateDirStore final : public JournaledStore {
 public:
  using Warn = std::function<void(const std::string&)>;
  StateDirStore(FileSystem& fs, const std::string& directory, Warn warn)
      : JournaledStore(fs, join_path(directory, "sentinel.state")), warn_(std::move(warn)) {}

  // Returns the state to start with: `configured`, and what earlier processes have learned. Writes nothing. A damaged
  // file counts as lost. One that cannot be read is an error, because the sentinel might vote twice in an epoch.
  Result<PersistentState> open(PersistentState configured);
  bool found() const { return found_; }  // whether open() has found an intact file

  // Saves the learned part, and warns if the settings have changed.
  Result<> save(const PersistentState& state) override;

 private:
  Result<std::string> text_with(const PersistentState& state) override;

  Warn warn_;
  PersistentState settings_;  // of the last save
  bool found_ = false;
};

}  // namespace holdfast::sentinel
