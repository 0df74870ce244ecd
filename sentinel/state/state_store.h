// Where a sentinel keeps what must survive a restart: the `sentinel ...` lines of its configuration file, and beside it
// a journal (`<file>.journal`, see vote_journal.h) of the votes, epochs and promotions that the file does not hold yet.
//
// save() returns when the state is durable, or with an error; a vote is answered only after it returned well. What the
// journal can say costs one append and one sync; the file then lags until settle(). Everything else, a state that was
// saved already (an operator asks for the file), and a state that the journal would not take, is a rewrite of the file:
// temporary file, sync, rename, sync of the folder, the user's comments, other directives and their order kept, after a
// check that the new text reads back to the same state. One thread at a time.
//
// A full disk: the journal has room kept for votes (where it has none, after a start on that disk, the file is overwritten). They go on being saved while the file cannot be written, and with them
// whatever else a vote or an order stands on; what then lags behind (settings, instances) is told by behind().
//
// A file that can only be written in place (it is a mount point, or its folder takes no new file) has no journal, which
// would not be where the file is: each save rewrites the file.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/config/rewriter.h"
#include "common/fs/file_system.h"
#include "sentinel/model/types.h"
#include "sentinel/state/sentinel_lines.h"
#include "sentinel/state/vote_journal.h"

namespace holdfast::sentinel {

class StateStore {
 public:
  virtual ~StateStore() = default;
  // An error: not even the epochs, votes and configurations of this state are durable.
  virtual Result<> save(const PersistentState& state) = 0;
  // Why the last save left the rest of its state behind; nothing if all of it is durable.
  virtual std::optional<Error> behind() const = 0;
  // Brings the file up to date with the last save. An error leaves the state in the journal: try again later.
  virtual Result<> settle() = 0;
  virtual bool settled() const = 0;
  // Why the file is written in place; nothing if it is replaced as a whole.
  virtual std::optional<Error> in_place() const = 0;
  // The end of an orderly run, after settle(): removes the empty journal.
  virtual void close() = 0;
  // The `user` lines that a rewrite of the file brings up to date as well, each with the key config::user_key().
  using UserLines = std::function<std::vector<config::OwnedLine>()>;
  virtual void keep_users(UserLines lines) { (void)lines; }
  // A command has changed this user, which takes precedence over earlier edits of its line.
  virtual void user_changed(std::string_view /*name*/) {}
  // Makes the next rewrite restore the groups that are missing from the file.
  virtual void restore_groups() {}
};

// A file and its journal. A subclass provides the file's text.
class JournaledStore : public StateStore {
 public:
  JournaledStore(FileSystem& fs, std::string path);

  Result<> save(const PersistentState& state) override;
  Result<> settle() override;
  bool settled() const override { return !journal_holds_ && !unsaved_; }
  std::optional<Error> behind() const override { return unsaved_ ? std::optional(unsaved_->reason) : std::nullopt; }
  std::optional<Error> in_place() const override { return in_place_; }
  void close() override;

  // Before the first save: `in_file` is what the file's lines say (read_sentinel_lines); returns that with what the
  // journal adds to it. An error: there is a journal that cannot be read, so votes might be given twice.
  Result<PersistentState> recover(PersistentState in_file);

  static std::string journal_path(const std::string& path) { return path + ".journal"; }
  const std::string& path() const { return path_; }
  const PersistentState& saved() const { return last_; }  // in the file and its journal

  // Begins every journal with a record that changes nothing, and leaves it in place at close(). Any store without this
  // call, and any earlier release, drops that record when it starts. Call it before recover().
  void sign_journal();
  bool found_signature() const { return found_signature_; }  // in recover()

 protected:
  FileSystem& files() const { return fs_; }
  const PersistentState& in_file() const { return file_; }

 private:
  struct Unsaved {
    PersistentState state;
    Error reason;
  };

  virtual Result<std::string> text_with(const PersistentState& state) = 0;  // the file's, brought up to date
  virtual void wrote(const std::string& /*text*/) {}                        // the last result of text_with() is on disk
  Result<> rewrite(const PersistentState& state);
  Result<> overwrite(const PersistentState& state);
  bool save_decisions(const PersistentState& state);
  Result<> append(const JournalRecord& record);
  void take_over_journal(const std::string& path);
  void start_journal();

  FileSystem& fs_;
  const std::string path_;
  std::string signature_;
  bool found_signature_ = false;
  bool known_ = false;              // file_ and last_ are true
  PersistentState file_, last_;     // what the file says; with the journal's records. Normal
  std::unique_ptr<File> journal_;   // null: not started, or it failed; the file is rewritten instead
  bool journal_holds_ = false;      // records, or a rest of unknown worth
  bool inherited_ = false;          // journal_ is that of an earlier run
  std::optional<Unsaved> unsaved_;  // the last save, where only its epochs, votes and configurations are durable
  std::optional<Error> in_place_;
};

// The store of a sentinel without state-dir: its config file, which must exist.
class ConfigFileStore final : public JournaledStore {
 public:
  using JournaledStore::JournaledStore;

  void keep_users(UserLines lines) override { user_lines_ = std::move(lines); }
  // `sentinel` lines that the next start finds elsewhere, in included files and on the command line: the file overrules
  // them where they would say something else than the state.
  void know_lines_elsewhere(std::vector<config::Directive> lines) { elsewhere_ = std::move(lines); }
  // Makes rewrites keep what an operator edits after `sources` were loaded (edited_lines.h). `joined` is group-name.
  void keep_edits(config::Sources sources, const config::Registry& registry, std::string joined);
  void user_changed(std::string_view name) override;
  void restore_groups() override { restores_groups_ = true; }

  // Reads the `sentinel ...` lines of the file (other directives are passed over), then recovers. Errors: "line N: ..."
  // as read_sentinel_lines.
  Result<PersistentState> load();

 private:
  Result<std::string> text_with(const PersistentState& state) override;
  void wrote(const std::string& text) override;

  UserLines user_lines_;  // none: the file's stay as they are
  std::vector<config::Directive> elsewhere_;
  std::optional<config::EditTracker> edits_;
  config::Subjects kept_;  // the edits in the last result of text_with()
  std::string joined_;
  bool restores_groups_ = false;
};

}  // namespace holdfast::sentinel
