// Which copies of the data count in the epoch of this primary, what they all have, and how their list changes. Pure.
//
// A write is committed once it is with enough voters besides this primary (acks_needed), and with it the marker that
// begins the epoch. While this copy is kept (its data survives the process, and a file beside it says whose copy it is), it
// counts only with what is on its disk. It must be kept where it is the only voter.
//
// The list changes by one voter or one keeper at a time, without an election; by several voters only if nothing can be committed
// otherwise. Once the next voters hold all that was ever committed, and the marker, this primary publishes the next record. From then on it commits only what both lists hold,
// until a majority of the old keepers and of the new ones have saved the record. A published record is never withdrawn.
//
// Offsets are those of the replication stream. One object for each epoch, made when the marker is appended. Call
// advance() at or before deadline(), and after all other events. See docs/internals/strict-mode.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "common/base/run_id.h"
#include "common/quorum/group_record.h"
#include "common/time/clock.h"

namespace holdfast::node {

class VoterList {
 public:
  static constexpr Seconds kArrival{1};     // a voter has so long to follow the primary of a new epoch
  static constexpr Millis kReconnect{100};  // a voter whose link closed has so long to be back
  static constexpr Seconds kStall{1};  // without progress for so long, what waits is given up and writes are refused
  // A silent voter is dropped after kStall if a write waits for it. Otherwise it is dropped after kAbsence, since the crash
  // of another voter could stop the group until then. The last replica gets kSilence, because no other node would gain.
  static constexpr Seconds kAbsence{2}, kSilence{10};
  static constexpr Seconds kStuck{2};      // a voter that is behind and repeats one offset for this long is dropped
  static constexpr Seconds kSettled{1};    // a replica becomes a voter after keeping up for so long
  static constexpr Millis kChatter{1500};  // and if it was heard recently: this primary may have stalled
  static constexpr Seconds kKeeperSilence{10};  // a keeper that has not reported for this long does not count as live
  static constexpr int kSlowerVoter = 3;        // a voter may take this many times as long for a write as the primary
  static constexpr Seconds kLongestWrite{30};
  // Executing and syncing a large write shows no progress from outside, so it gets time as if at this speed (32 MB/s).
  static constexpr int64_t kBytesPerMilli = 32 * 1024;

  // `marker_end`: the offset behind the marker. `kept`: see own_copy_kept().
  VoterList(GroupRecord record, const RunId& self, int64_t marker_end, bool kept, Instant now);

  // --- Events.
  // The stream ends here after a turn that changed data.
  void produced(int64_t offset, Instant now);
  // Precedes produced() if the turn took long. The voters will be as busy with these writes, and silent meanwhile.
  void produced_slowly(int64_t offset, Nanos took, Instant now);
  // This copy's log has the stream up to here on disk; nothing: there is no whole log.
  void own_log(std::optional<int64_t> synced_offset) { own_synced_ = synced_offset; }
  // Whether this copy is kept, from now on. Before it ends to be, the file that names it must be gone.
  void own_copy_kept(bool kept) { kept_ = kept; }
  // Whether this copy will be kept once its log has synced what is there now. It then counts only with what is on its disk too:
  // else it would be kept with less than it has counted for meanwhile.
  void own_copy_to_be_kept(bool soon) { to_be_kept_ = soon; }
  // This process has not run for so long, or has executed one command. That is not the silence of the voters.
  void stood_still(Nanos lost, Instant now);
  // A replica with this copy of the data executes the stream, and then has it up to `offset`.
  void attached(const RunId& copy, Instant now);
  void acknowledged(const RunId& copy, int64_t offset, Instant now);
  // A replica has received the stream up to `offset`. That commits nothing, but it is progress.
  void received(const RunId& copy, int64_t offset, Instant now);
  void detached(const RunId& copy, Instant now);
  // A sentinel has saved the record of this epoch with this version. One that is no keeper offers to be one by that.
  void saved(uint64_t version, const RunId& sentinel);
  // A sentinel has reported on any record, as it does every few seconds.
  void keeper_heard(const RunId& keeper, Instant now);
  // A sentinel has reported that this keeper is gone.
  void forget_keeper(const RunId& keeper, Instant now);

  // Recomputes what is committed, and changes the list if there is reason to.
  void advance(Instant now);
  Instant deadline() const { return deadline_; }  // Instant::max() if nothing is due
  // Whether this copy must be kept, or a change of the list waits until it is.
  bool must_keep_own_copy() const { return must_keep_; }
  // Returns whether this is the only voter, and a replica that has settled has all that was committed.
  bool can_add_voter(Instant now) const;

  // --- State, as of the last advance().
  // What may be answered; 0 before the marker is committed. Never goes back.
  int64_t committed() const { return committed_; }
  // Returns the offset that enough other voters have acknowledged, whatever this node's disk has; -1 if there is none.
  int64_t acknowledged_by_voters() const { return acknowledged_by(record_.voters); }
  bool voters_are_busy(Instant now) const { return committed_ < slow_.end && now < slow_.at; }  // see produced_slowly()
  const GroupRecord& record() const { return record_; }                                         // in force
  int64_t marker_end() const { return marker_end_; }  // data that reaches this has the epoch's marker
  // The newest record that sentinels should have; its version grows with each change.
  const GroupRecord& published() const { return next_ ? *next_ : record_; }

  enum class State : uint8_t { on, alone, waiting, unguarded };  // unguarded: too few keepers are live for a failover
  enum class Missing : uint8_t { nothing, voters, keepers, log };
  State state() const;
  Missing missing() const;  // why writes wait or are refused, or why no failover is possible
  // Nothing was committed for kStall although something waits: its clients are to be disconnected, and writes refused,
  // until all of it is committed.
  bool stalled() const { return stalled_; }
  // Returns whether too few voters have been reachable for kStall, even if no write waits for them.
  bool partitioned() const { return partitioned_; }

 private:
  struct Copy {
    bool attached = false;
    Instant since{};                 // attached or detached
    std::optional<Instant> heard{};  // nothing: never in this epoch
    int64_t acked = -1, received = -1;
    std::optional<Instant> stuck_at{};  // it is behind, and counts as stuck unless it makes progress by then
    bool stuck = false;
  };
  struct Sample {
    int64_t end = 0;
    Instant at{};
  };

  int64_t acknowledged_by(const std::vector<RunId>& voters) const;
  static Millis allowance_for(int64_t bytes);
  int64_t held_by(const std::vector<RunId>& voters) const;
  void wait_for(int64_t end, Instant now);
  void commit(Instant now);
  void propose(const std::vector<RunId>& lost, Instant now);
  bool publish(std::vector<RunId> voters, std::vector<RunId> keepers);
  bool is_saved() const;
  std::vector<RunId> lost_voters(Instant now);
  bool has_settled(const Copy& copy, Instant now) const;
  std::vector<RunId> settled_copies(Instant now) const;
  std::optional<RunId> settled_copy(Instant now);
  bool lacks_log() const;
  void count_keepers();
  void due(Instant when) { deadline_ = std::min(deadline_, when); }

  GroupRecord record_;
  std::optional<GroupRecord> next_;  // published, and not saved by enough sentinels so far
  std::set<RunId> saved_by_;         // of next_
  const RunId self_;
  const int64_t marker_end_;
  const Instant began_;
  Instant arrive_by_;  // for the voters that have not followed this primary yet
  bool kept_;
  bool to_be_kept_ = false;
  bool must_keep_ = false;
  std::optional<int64_t> own_synced_;
  std::map<RunId, Copy> copies_;
  std::set<RunId> offered_;                 // sentinels that would keep the record
  std::set<RunId> leaving_;                 // keepers that are gone for good
  std::set<RunId> returned_;                // keepers that have offered themselves again after that
  std::map<RunId, Instant> live_until_;     // by keeper
  Instant guarded_until_ = Instant::max();  // a majority of the keepers counts as live until then
  bool unguarded_ = false;
  int64_t end_;
  int64_t committed_ = 0;
  Sample newer_, older_;               // where the stream ended a while ago
  std::optional<Sample> waits_since_;  // the first end of the stream that is not committed, and its last progress
  Sample slow_;                        // the end of the last slow writes, and when the voters should have executed them
  bool stalled_ = false, partitioned_ = false;
  std::optional<Instant> short_of_voters_since_;
  Instant slow_since_{};   // slow writes have been uncommitted since then
  Instant awake_since_{};  // the end of the last long standstill
  Instant deadline_ = Instant::max();
};

}  // namespace holdfast::node
