// What a voter leaves for its next process if it acknowledges writes before they are synced. No call waits for the disk.
// See "Restarts" in docs/internals/strict-mode.md.
//
// Boot memory holds the voter's promises, and the offset that its AOF must reach to have every acknowledged write. After a
// crash of the process alone, the next process can therefore be the same voter.
//
// The state file holds the voter's ID and the places of its markers. If that is all that the next process finds, as after a
// power failure, it is a new voter that stands in for the former one until a membership record names it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/replication/role_environment.h"
#include "node/strict/kept_copy.h"

namespace holdfast::node {

class VoterTraces {
 public:
  static constexpr std::string_view kSection = "strict-unsynced", kLossSection = "strict-loss";

  explicit VoterTraces(const RoleEnvironment& environment) : env_(environment) {}

  // Reads what the previous process left. Its own data files end at `offset`, and the state file says that the node has
  // been in `last_epoch`. Returns the same voter, or a stand-in with the ID `fresh_id`, or nothing.
  std::optional<KeptCopy> take_over(int64_t offset, uint64_t last_epoch, const RunId& fresh_id);
  // Call this at startup, after take_over() if that applies. It keeps only what was left for `voter`, the ID of this process.
  void begin(const std::optional<RunId>& voter);

  // Brings both places up to date. Call it before another process learns of a promise. The marks describe the dataset in
  // memory, so they are saved only while the AOF has all of it.
  void update(const EpochPromise::Kept& promise, const std::vector<KeptCopy::Mark>& marks);
  // Returns whether only a new promise would give update() anything to save.
  bool has_marks(const std::vector<KeptCopy::Mark>& marks) const;
  // Call this when the AOF has been given the writes of a turn.
  void note_flush();
  // Returns the offset that may be acknowledged. A later process must find out if it is missing any of that.
  int64_t countable() const;
  // The node acknowledges writes that it has not applied. Until its AOF has them, the next process is not the same voter.
  void acknowledge_ahead(int64_t offset);
  bool is_behind() const { return ahead_ > env_.stream.offset(); }
  void forget_ahead() { ahead_ = 0; }  // The stream may now continue from another offset.
  void data_replaced();                // The marks do not apply to the next AOF.
  void erase();
  void erase_memory();

  bool stands_in() const { return !former_ids_.empty(); }
  void stop_standing_in() { former_ids_.clear(); }
  // Only a recovery fences a stand-in, so writes may be lost from this epoch on.
  void fenced(uint64_t epoch);
  std::string info() const;  // These are lines for INFO replication.

 private:
  // Times are in seconds since 1970.
  struct Loss {
    uint64_t epoch = 0;
    int64_t since = 0, time = 0;
  };

  std::optional<KeptCopy> read_section();
  void write_section();
  void read_loss();

  const RoleEnvironment& env_;
  std::optional<KeptCopy> in_section_, in_memory_;
  std::vector<RunId> former_ids_;  // The oldest comes first.
  bool section_has_former_ids_ = false;
  int64_t complete_until_ = 0;  // The former voters' writes before this time are in the data files.
  int64_t flushed_ = 0;         // This is where the stream ended at the last note_flush().
  int64_t ahead_ = 0;
  std::optional<Loss> loss_;
};

}  // namespace holdfast::node
