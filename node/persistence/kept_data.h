// Keeps data that is about to be replaced or removed in the folder `kept-data` beside the node's files, where neither a
// node nor redis-server looks for data to load.
//
// A name is <UTC time>-<kind>.<label>, as in 20261231-235959-replaced.3f2a9c1d-18273.rdb, so names sort by age. After
// each addition, the oldest files beyond the limits are removed, but never the one just added. A file appears under its
// name complete and synced; while it is written it is a temp-<pid>.rdb. Files with other names are left alone.
//
// Kept files never take the room of the node's own files: see give_way().
//
// Executor thread only, except for give_way().
#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/process/job_thread.h"
#include "common/time/clock.h"

namespace holdfast::node {

struct KeptDataOptions {
  int files_max = 10;                // of each kind; 0 keeps nothing
  int days_max = 30;                 // 0: for ever
  uint64_t bytes_max = 10ULL << 30;  // of all files; 0: as the disk has room
  bool without_persistence = false;  // keeps a replaced dataset even if the node has neither an AOF nor save points
};

class KeptData {
 public:
  struct Piece {
    std::string_view kind;  // letters and dashes; each kind has its own count of files
    std::string label;      // the rest of the name, with the extension
    std::string reason;     // for the log: "a full resync replaces it"
    // What precedes the offset in the label. Files of this kind whose labels begin so too, with an offset that is not
    // higher, are earlier states of the same data: they go once this one is kept.
    std::string includes = {};
  };

  // Reads both references at each call, so CONFIG SET needs no event of its own.
  KeptData(FileSystem& fs, const Clock& clock, const std::string& directory, const KeptDataOptions& options)
      : fs_(fs), clock_(clock), directory_(directory), options_(options) {}

  // Counts what is there, and removes what is too old and what an earlier process left unfinished. Call at start, and
  // now and then.
  void refresh();

  // Each of the following returns the path of the kept file, or an empty one if the options say to keep nothing.
  // Failures are logged here: a caller who goes on without the data needs no line of its own.

  // Moves an existing file here, which takes no room unless it is on another file system. Syncs it later, on another
  // thread: it may be large, and whoever wrote it need not have synced it.
  Result<std::string> take(const std::string& file, const Piece& piece);
  // Copies what a file holds from `offset` on.
  Result<std::string> copy_tail(const std::string& file, uint64_t offset, const Piece& piece);

  // For a file that the caller writes: returns a path to rename the complete file to. `bytes` is its expected size.
  // Removes the oldest files if the disk lacks room; fails if that does not suffice. Call added() or failed() then.
  Result<std::string> prepare(const Piece& piece, uint64_t bytes);
  void added(const std::string& path, const Piece& piece);
  void failed(const Error& error, const Piece& piece);

  // Removes the oldest file, because a write to `path` has found no room. Returns false if that cannot help. It may be
  // called on any thread, so it leaves the log and the facts to report_given_way().
  bool give_way(const std::string& path);
  void report_given_way();  // call it a few times a second

  // Returns whether a file of this kind and label is kept already.
  bool holds(const Piece& piece) const;

  std::string folder() const { return join_path(directory_, kFolder); }
  // The names of the kept files, the oldest first.
  std::vector<std::string> names() const;

  struct Facts {
    uint64_t files = 0, bytes = 0;     // present
    uint64_t added = 0, failures = 0;  // since the start
    bool last_ok = true;
    std::string last;  // the name of the last file that was added
  };
  const Facts& facts() const { return facts_; }

 private:
  static constexpr std::string_view kFolder = "kept-data";

  struct Entry {
    std::string name;
    uint64_t bytes = 0;
  };
  std::vector<Entry> entries() const;
  void remove(std::vector<Entry>& entries, size_t index, std::string_view why);
  void remove_earlier_states(std::string_view newest, std::string_view labels);
  void prune(std::string_view newest);
  Result<> make_room(uint64_t bytes);
  Result<> copy(File& from, uint64_t offset, const std::string& path);
  Result<std::string> finish(Result<> done, const std::string& path, const Piece& piece);

  FileSystem& fs_;
  const Clock& clock_;
  const std::string& directory_;
  const KeptDataOptions& options_;
  Facts facts_;
  std::mutex mutex_;                             // guards the next two members
  std::string shared_folder_;                    // folder(), for other threads
  std::vector<std::string> given_way_;           // the removed files that are not reported yet
  process::JobThread finisher_{"finish_files"};  // syncs and closes files, which can take seconds for a large one
};

}  // namespace holdfast::node
