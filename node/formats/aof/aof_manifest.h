// The manifest of a multi-part append-only file: the files that make up the log, in order. Pure model.
//
//   file appendonly.aof.2.base.rdb seq 2 type b     at most one base: the data set when the rewrite began
//   file appendonly.aof.1.incr.aof seq 1 type h     history: no longer needed, to be removed
//   file appendonly.aof.4.incr.aof seq 4 type i     increments in order; the last one is being written
//
// An increment's line may go on with `after <bytes> kernel <id>`: see AofFile::follows. Redis takes no notice of it.
//
// Invariants: increments have strictly growing sequence numbers; names are plain file names. A transition changes only
// the model: the driver first creates the files, then replaces the manifest atomically, then removes the history.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace holdfast::node {

struct AofFile {
  enum class Type : char { base = 'b', history = 'h', incremental = 'i' };
  std::string name;
  int64_t sequence = 0;
  Type type = Type::incremental;
  // Of an increment that was begun before the file in front of it was synced: that file's size then, and the kernel's id
  // (FileSystem::kernel()). If the power fails, that file may lack its end though this one holds commands.
  struct Predecessor {
    uint64_t bytes = 0;
    std::string kernel;
    bool operator==(const Predecessor&) const = default;
  };
  std::optional<Predecessor> follows;
  bool operator==(const AofFile&) const = default;
};

// File names from the `appendfilename` option.
struct AofNames {
  std::string filename = "appendonly.aof";

  std::string manifest() const { return filename + ".manifest"; }
  std::string base(int64_t sequence, bool rdb) const;
  std::string incremental(int64_t sequence) const;
  // Returns the sequence number in a base's or an increment's name; nothing for other names.
  std::optional<int64_t> sequence_of(std::string_view name) const;
  std::string journal() const { return filename + ".journal"; }  // aof_journal.h
  std::string temporary_incremental() const { return "temp-" + filename + ".incr"; }
};

// Returns the `appendfilename` from which the name of a log's file or manifest derives. The single file of an old
// version has that name itself.
std::string aof_filename_of(std::string_view name);

// Returns what NameLock must lock for the files of `filename` in `folder`: a name beside the folder, which need not
// exist yet.
std::string aof_claim(const std::string& folder, const std::string& filename);

class AofManifest {
 public:
  // Fails with Redis's text for the faulty line.
  static Result<AofManifest> parse(std::string_view text);
  // Returns the manifest of a log that consists of one file: an old version's, or a first base.
  static AofManifest of_base(const std::string& name);
  std::string format() const;

  bool empty() const { return !base_ && incrementals_.empty(); }
  const std::optional<AofFile>& base() const { return base_; }
  const std::vector<AofFile>& incrementals() const { return incrementals_; }
  const std::vector<AofFile>& history() const { return history_; }
  // Returns the base and the increments in the order in which they are loaded.
  std::vector<AofFile> load_order() const;
  // Returns whether any entry of the manifest has this name.
  bool mentions(std::string_view name) const;

  // Returns the history without files that are also in use (possible if another program wrote the manifest).
  std::vector<AofFile> removable() const;

  // Adds an increment, which becomes the one being written, and returns its name. New names differ from all names in
  // the manifest. That includes the history, because its files are removed after the new name is in use.
  std::string add_incremental(const AofNames& names);
  // Notes that the increment that was added last is begun before its predecessor is synced.
  void begin_before_sync(AofFile::Predecessor predecessor) { incrementals_.back().follows = std::move(predecessor); }
  // Call it once all files are synced. Returns whether that changes the manifest.
  bool forget_predecessors();
  // Drops the last `count` increments, whose names are not used again.
  void drop_incrementals(size_t count) { incrementals_.resize(incrementals_.size() - count); }
  // Adds a base for everything before the last `keep` increments, and returns its name. The old base and the increments
  // before those become history.
  std::string replace_base(const AofNames& names, bool rdb, size_t keep);
  // Skips the names that `attempted` has given out, because it may have reached the disk.
  void skip_names_of(const AofManifest& attempted);
  // Call it once the history files are removed.
  void forget_history() { history_.clear(); }

  bool operator==(const AofManifest&) const = default;

 private:
  Result<> add(AofFile file);

  std::optional<AofFile> base_;
  std::vector<AofFile> incrementals_;
  std::vector<AofFile> history_;
  int64_t base_sequence_ = 0;
  int64_t incremental_sequence_ = 0;
};

}  // namespace holdfast::node
