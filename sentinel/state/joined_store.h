// The store of a joined sentinel without state-dir.
//
// Configuration management may replace the config file at any time, and a sentinel that has lost its promises can only
// return as a new member. So every save also goes to a promise file in `dir`, which has the format of `sentinel.state`.
// The config file remains complete, for SENTINEL SET and for a rollback. Both are written at the same time, so a vote
// waits for no more syncs in a row than without the promise file.
//
// A promise file that has missed a vote is worse than none, because the sentinel would break a promise under its old ID.
// A pointer file beside the config file therefore names the promise file that is up to date, and the config file's journal
// has a signature, which a process that does not maintain the promise file drops. The promise file counts only if both
// agree, or if the pointer file is gone, as when the config file's whole directory was replaced.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "sentinel/model/types.h"
#include "sentinel/state/state_store.h"

namespace holdfast::sentinel {

class JoinedStore final : public StateStore {
 public:
  using Task = std::function<void()>;
  struct Options {
    std::string directory;
    std::string group;
    std::function<void(const std::string&)> warn;
    std::function<void(const Task&, const Task&)> run_both;  // returns when both have ended; they use different files
  };

  // `config` must have had sign_journal() and recover().
  JoinedStore(FileSystem& fs, std::unique_ptr<JournaledStore> config, Options options);

  // Returns the state to start with: `configured`, which recover() has returned, and the promises that it is missing.
  // Writes nothing.
  PersistentState open(PersistentState configured);
  // Makes sure that no later start uses the promise file, unless this store saves again.
  Result<> discard();
  const std::string& promise_path() const { return promise_path_; }

  Result<> save(const PersistentState& state) override;
  Result<> settle() override;
  bool settled() const override { return !unsaved_ && config_->settled() && (!promises_ || promises_->settled()); }
  void close() override;
  std::optional<Error> behind() const override { return config_->behind(); }
  std::optional<Error> in_place() const override { return config_->in_place(); }
  void keep_users(UserLines lines) override { config_->keep_users(std::move(lines)); }
  void user_changed(std::string_view name) override { config_->user_changed(name); }
  void restore_groups() override { config_->restore_groups(); }

 private:
  Result<PersistentState> with_promises(const PersistentState& configured);
  Result<> point_to(const std::string& path);

  FileSystem& fs_;
  const std::unique_ptr<JournaledStore> config_;
  const Options options_;
  const std::string promise_path_, pointer_path_;
  std::unique_ptr<JournaledStore> promises_;  // null while the promise file is not up to date
  std::optional<std::string> pointer_;        // the content of the pointer file, if it exists
  std::optional<PersistentState> unsaved_;    // the result of open(), until both files have it
  bool warned_ = false;
};

}  // namespace holdfast::sentinel
