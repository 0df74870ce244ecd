// Maintains the `strict` section of the node's state file (node/strict/kept_copy.h), by which a restarted node is the same
// voter. The section exists only while every write that this voter has acknowledged is durable, and it holds each promise
// before that is given. Calls wait for the disk, about once an epoch, unless they say otherwise.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "node/replication/config.h"
#include "node/replication/member_state.h"
#include "node/strict/kept_copy.h"

namespace holdfast::node {

struct VoterState {
  static constexpr std::string_view kSection = "strict";

  KeptCopy copy;
  int64_t synced = 0;  // the data files once reached this offset, so files that end before it have lost writes
};
std::string text_of(const VoterState& state);
std::optional<VoterState> parse_voter_state(std::string_view text);

class VoterStateFile {
 public:
  VoterStateFile(MemberFile& member_file, FileSystem& files, const ReplicationConfig& config)
      : member_file_(member_file), files_(files), config_(config) {}

  // Returns the previous process's promises if the loaded data, which ends at `offset`, is still that voter's. kept() is
  // then true. An error says why it is not, and an empty result means that no voter state was saved.
  Result<std::optional<EpochPromise::Kept>> take_over(const Result<int64_t>& offset);
  // Removes the previous process's state, because this one runs without strict mode.
  void discard() { (void)take_over(fail("strict mode is off")); }

  // Notes that data which reaches `offset` has the marker of this epoch. Fails like save().
  Result<> marked(const EpochPromise::Kept& promise, int64_t offset);
  const std::vector<KeptCopy::Mark>& marks() const { return state_.copy.marks; }
  // Takes the markers that the previous process has left elsewhere.
  void resume(const KeptCopy& copy) { state_ = {.copy = copy}; }
  // Forgets the markers, because the data was replaced.
  void replaced() { state_ = {}; }
  // Notes that a restart would find the data up to this offset. Does not wait for the disk.
  void synced(int64_t offset);

  bool kept() const { return kept_; }
  // Returns whether the file is where the next process will look for it.
  bool in_place() const { return member_file_.in_place(); }
  // Writes the section. Everything that the voter has acknowledged must be on disk, and so must the offset `synced`.
  Result<> keep(const EpochPromise::Kept& promise, int64_t synced = 0);
  // Puts this promise on disk if the voter is kept. Call it before any other process learns of the promise.
  Result<> save(const EpochPromise::Kept& promise) { return kept_ ? keep(promise) : Result<>(); }
  // Removes the section. Returns false if it is still there; the voter may then acknowledge only what is on disk.
  bool forget();

 private:
  Result<EpochPromise::Kept> check(const std::optional<VoterState>& found, const Result<int64_t>& offset);
  Result<> remove_old_file();

  MemberFile& member_file_;
  FileSystem& files_;
  const ReplicationConfig& config_;
  VoterState state_;
  std::string old_path_;  // of a file from version 0.3, until it has been imported
  bool kept_ = false;
};

}  // namespace holdfast::node
