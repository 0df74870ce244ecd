// A node's decisions in strict mode (docs/internals/strict-mode.md): what it promises to sentinels, which offset it may
// acknowledge, when a reply may leave, and when writes are held or refused.
//
// RoleMachine passes it the sentinels' orders and the changes of role, and the links report to it as a CommitListener.
// It acts only through its RoleEnvironment, so the simulator runs this same code. It does nothing while strict mode is off.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/metrics/latency_histogram.h"
#include "node/replication/commit_listener.h"
#include "node/replication/pending_work.h"
#include "node/replication/role_environment.h"
#include "node/replication/write_status.h"
#include "node/strict/epoch_promise.h"
#include "node/strict/known_commit.h"
#include "node/strict/sentinel_order.h"
#include "node/strict/voter_list.h"
#include "node/strict/voter_owners.h"
#include "node/strict/voter_state_file.h"
#include "node/strict/voter_traces.h"

namespace holdfast::node {

class StrictMachine final : public CommitListener {
 public:
  using Role = EpochPromise::Role;

  // `identity_changed` is called when this machine has started the stream under a new replication ID.
  // `unconfirmed` belongs to RoleMachine, and is true while the node must not act as the primary.
  StrictMachine(const RoleEnvironment& environment, const bool& unconfirmed, std::function<void()> identity_changed)
      : env_(environment),
        unconfirmed_(unconfirmed),
        identity_changed_(std::move(identity_changed)),
        state_file_(env_.member_file, env_.files, env_.config),
        traces_(env_) {}

  // --- The process.
  void configure();  // the options may have changed
  // The dataset is loaded. `exact`: its replication offset is known, so this may be the same voter as before the restart.
  void begin(bool exact, DataOrigin origin);
  // Saves the vote for the next process. Call it before an exit, once the whole dataset is on disk.
  void end();
  // The node keeps running after all, so a saved vote must not outlive writes that are acknowledged from memory.
  void cancel_end();
  // Call at the end of each turn of the event loop, with the time that its commands took.
  void end_turn(Nanos took = Nanos(0));
  // A client's reply must wait for proof that this node is still the primary. This raises changes_end() accordingly.
  void confirm() { asked_ = env_.stream.offset() + 1; }
  // Call when more of the AOF is on disk, or when the AOF has been turned on or off.
  void aof_synced();
  void set_disk_stalls(bool stalls);  // see WriteWaits::disk_stalls

  // DATASET RESTORE has begun a branch. Writes are refused until it is committed, which takes a full sync.
  void data_replaced();
  bool restore_committed() const;

  // --- Changes of role. If one of these fails, the role must stay as it is.
  // Return the error that follow() or fence() would give for a stale order, and change nothing.
  Result<> check(const FollowOrder& order) const;
  Result<> check(const FenceOrder& order) const;
  Result<> follow(uint64_t epoch, uint64_t generation);  // both are 0 unless a sentinel has named them
  void await_confirmation();                             // the node becomes a primary without a sentinel's order
  Result<> drain(uint64_t epoch);                        // holds new writes before a planned failover
  Result<> fence(uint64_t epoch, uint64_t generation, const RunId& leader);
  // After promote(), the caller makes the node a primary and calls begin_epoch() with its online replicas' voter IDs.
  Result<> promote(const PromoteOrder& order);
  void begin_epoch(const GroupRecord& record, const std::vector<RunId>& copies);
  Result<> heard(const RecordNews& news);
  void forget_epochs();  // makes this a new voter without promises, because the record that it knew no longer applies

  // --- CommitListener.
  std::optional<CopyGreeting> greeting() const override;
  void primary_answered(const Upstream& upstream) override;
  void voter_id_taken() override;
  void stream_resumed(const std::optional<Upstream>& upstream) override;
  void full_sync_loaded(const std::optional<Upstream>& from) override;
  void data_lost() override;
  void getack_received(std::string_view argument) override;
  int64_t countable() const override;
  bool acknowledges_ahead(int64_t offset) override;
  void link_closed() override;
  std::optional<int64_t> wanted() const override;
  bool on() const override { return promise_.has_value(); }
  uint64_t promised() const override { return on() ? promise_->promised() : 0; }
  ProtocolReply greeted(const CopyGreeting& greeting, const Greeter& from) override;
  void connection_closed(uint64_t connection) override { owners_.closed(connection); }
  void attached(const RunId& copy) override;
  void acknowledged(const RunId& copy, int64_t offset, int64_t received) override;
  void detached(const RunId& copy) override;
  void wanted_by_replica(int64_t offset) override;
  bool counts_for_wait(const std::optional<RunId>& copy) const override {
    return !list_ || (copy && list_->record().has_voter(*copy));
  }
  bool asks_again() const override { return list_ || fenced(); }
  int64_t ask() override;
  int64_t committed() const override { return list_ ? list_->committed() : INT64_MAX; }

  // --- The state.
  Result<> check_invariants() const;  // part of RoleMachine::check_invariants()
  bool fenced() const { return on() && promise_->role() == Role::fenced; }
  // Returns whether this node's group has a membership record. From then on, only the sentinels change its role.
  bool has_record() const { return promised() > 0; }
  bool follows(uint64_t epoch) const { return promise_->role() == Role::following && promised() == epoch; }
  const RunId& copy() const { return promise_->copy(); }  // this node's voter ID
  const EpochPromise::Kept& kept() const { return promise_->kept(); }
  DataPosition position() const { return promise_->position(env_.stream.offset()); }
  const std::optional<VoterList>& voters() const { return list_; }  // empty unless this is the primary of an epoch
  // As a replica, this node does not offer its vote while the condition holds.
  void abstain_while(std::function<bool()> condition) { abstains_ = std::move(condition); }
  // Returns whether this node of a joined group could be a voter, and does not know that it is one.
  bool awaits_vote() const;
  WriteStatus write_status() const;
  PendingWork awaited_from_voters() const;
  // Returns whether saving a promise would block the executor now. A replica's handshake saves one, and should wait.
  bool promises_must_wait() const { return disk_stalls_ && state_file_.kept(); }
  // Returns the replication offset that the voters must have before the replies of this turn may leave.
  int64_t changes_end() const {
    if (!on()) return env_.stream.offset();
    return known_ ? env_.stream.written() : std::max(asked_, list_ ? end_ : env_.stream.offset());
  }
  const metrics::LatencyHistogram& commit_times() const { return commit_times_; }  // a sample
  std::string info() const;                                                        // lines for INFO replication

 private:
  bool may_vote() const { return env_.config.may_vote && !(abstains_ && abstains_()); }
  enum class Writes : uint8_t { taken, held, refused };

  void switch_on();
  void switch_off();
  void start_as_new_voter(Role role);
  void resume_voter(bool exact, DataOrigin origin);
  void leave_traces();
  void activate_stream();
  Result<> give(const EpochPromise& next);
  void release();
  bool publish_records(Instant now);  // returns whether there was a new one
  void note_last_epoch();
  void become_new_copy();
  void introduce_soon();
  Result<> admit(const CopyGreeting& greeting, const Greeter& from);
  void maintain_state_file(Instant now);
  void probe_disk(Instant now);
  void leave_epoch();
  void role_changed();
  void doubt_data();
  // A running primary that is switched to strict mode is `starting` too, but it continues to serve.
  bool awaits_sentinel() const { return promise_->role() == Role::starting && unconfirmed_; }
  bool has_too_few_voters() const { return writes_ == Writes::refused || refuses_reads_; }
  void hold_writes(Nanos patience) { held_until_ = env_.clock.now() + patience; }
  void poll();
  void update_clients();
  void note_standstill(Instant now);
  void arm_timer(Instant now);
  void advance(Instant now);
  int64_t committed_stream() const;
  void mark(Instant now);
  void tell_voters();
  void ask_voters(Instant now);
  void note_marker(uint64_t epoch, int64_t offset);
  void update_gate(Instant now);
  void update_writes(Instant now);
  std::string_view state() const;
  std::string_view missing() const;

  const RoleEnvironment& env_;
  const bool& unconfirmed_;
  std::function<void()> identity_changed_;
  std::optional<EpochPromise> promise_;  // empty while the mode is off
  bool started_ = false;                 // begin() has been called
  bool greets_ = false;                  // greeting() returned one at the last configure()
  std::optional<uint64_t> ended_;  // this primary was switched off in that epoch, which voids the records up to it
  uint64_t noted_epoch_ = 0;       // in the state file
  uint64_t heard_ = 0;             // the highest epoch that a sentinel or a replica has mentioned

  // Twins.
  std::optional<RunId> process_;  // the first voter ID that this process drew, which no copy of its files can draw
  VoterOwners owners_;            // as a primary, across its epochs
  uint64_t twins_refused_ = 0;

  // The voter state file. It may be written once the AOF is on disk up to synced_from_; from that offset on, only
  // synced data is acknowledged.
  VoterStateFile state_file_;
  VoterTraces traces_;  // of a voter that does not sync each write
  std::optional<int64_t> synced_from_;
  Instant keep_again_{}, forget_again_{}, publish_again_{};  // when to retry after a failure
  Instant note_synced_at_{};                                 // when to save the synced offset again
  bool syncs_ = false;                                       // the host was asked to sync each write
  bool disk_stalls_ = false;
  bool stall_in_aof_ = false;  // the AOF has been given something to sync since the disk began to stall
  Instant next_probe_{};
  int64_t recorded_at_probe_ = 0;

  // The clients.
  Writes writes_ = Writes::taken;
  bool gated_ = false;                    // replies wait for the voters
  bool frozen_ = false;                   // the dataset must not change
  Instant held_until_{};                  // while frozen, writes wait until then and are refused afterwards
  Instant give_up_at_ = Instant::max();   // while writes are refused: when to disconnect waiting clients
  std::optional<Instant> drained_until_;  // a sentinel is preparing a planned failover

  // As the primary of an epoch. Offsets are those of the replication stream.
  std::optional<VoterList> list_;
  int64_t begun_at_ = 0;           // where the epoch begins
  int64_t written_ = 0, end_ = 0;  // the end of the last write, and of its turn
  int64_t asked_ = 0;              // a reply waits for this offset, which the stream may not have reached yet
  int64_t restored_at_ = 0;        // where the last restore in this epoch ends
  int64_t told_ = 0;               // the committed offset in the last marker
  int64_t wanted_ = INT64_MAX;     // a marker is due once this offset is committed
  Instant marked_at_{}, next_marker_ = Instant::max();
  std::optional<std::pair<int64_t, Instant>> timed_;  // a write whose commit is being timed
  metrics::LatencyHistogram commit_times_;
  // The end of the stream and of its synced part at the last aof_synced(), unless the options have changed since.
  std::optional<std::pair<int64_t, std::optional<int64_t>>> flushed_at_;
  bool voters_told_ = false;  // the attached replicas have been sent the record in force

  // As a replica.
  std::optional<KnownCommit> known_;            // set while replies wait for the primary's markers
  std::optional<GroupRecord> primarys_record_;  // the last one in the stream
  bool refuses_reads_ = false;                  // the markers have stalled
  bool wanted_below_ = false;                   // a replica of this replica is waiting for a marker
  bool behind_replica_ = false;                 // this is a replica of a replica, which the primary does not count
  std::function<bool()> abstains_;
  // A replica that starts in strict mode waits for markers too, until this time or until it knows that none will come.
  std::optional<Instant> doubted_until_;

  Instant armed_ = Instant::max();  // when the timer is due
  Instant awake_at_{};              // stalls of this process have been accounted for up to here
};

}  // namespace holdfast::node
