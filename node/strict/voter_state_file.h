// Maintains the voter state file (node/strict/kept_copy.h). The file exists only while every write that this voter has
// acknowledged is durable, and it holds each promise before that is given. Calls wait for the disk, about once an epoch.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "node/replication/config.h"
#include "node/strict/kept_copy.h"

namespace holdfast::node {

class VoterStateFile {
 public:
  VoterStateFile(FileSystem& files, const ReplicationConfig& config) : files_(files), config_(config) {}

  // Returns what the last process has left, if the loaded data ends at `offset` and is that copy; nothing: it is a new one.
  // After the first, kept() is true.
  std::optional<EpochPromise::Kept> take_over(std::optional<int64_t> offset);

  // Removes what another run has left, because the data goes on without strict mode.
  void discard() {
    path_ = path();
    (void)forget();
  }

  // Notes that data which reaches `offset` has the marker of this epoch. Fails like save().
  Result<> marked(const EpochPromise::Kept& promise, int64_t offset);
  // Forgets the markers, because the data was replaced.
  void replaced() { copy_.marks.clear(); }

  bool kept() const { return kept_; }
  // Returns whether the file is where the next process will look for it.
  bool in_place() const { return path_ == path(); }
  // Writes the file. All that the copy has counted for must be on disk.
  Result<> keep(const EpochPromise::Kept& promise);
  // Has this promise on disk when it returns, if the copy is kept. Must be called before anybody is told of the promise.
  Result<> save(const EpochPromise::Kept& promise) { return kept_ ? keep(promise) : Result<>(); }
  // Removes the file. Returns false if it is still there: then nothing may count that is not on disk.
  bool forget();

 private:
  std::string path() const;

  FileSystem& files_;
  const ReplicationConfig& config_;
  KeptCopy copy_;
  KeptCopy written_;  // what the file says, if there is one
  std::string path_;  // of the file, if there is one
  bool kept_ = false;
};

}  // namespace holdfast::node
