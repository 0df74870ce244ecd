// This node in strict mode (docs/internals/strict-mode.md): passes what sentinels order, what replicas acknowledge and what
// time it is to node/strict, and carries out what follows for the stream, the clients and the sentinels.
//
// RoleDriver owns the role and the links. It asks permit() before each change of the role, and has the orders of
// sentinels decided here. Does nothing while `strict-mode` is off. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "common/fs/file_system.h"
#include "common/metrics/latency_histogram.h"
#include "common/net/timer.h"
#include "common/time/clock.h"
#include "node/replication/config.h"
#include "node/replication/host.h"
#include "node/replication/replica_handshake.h"
#include "node/replication/replication.h"
#include "node/replication/replication_log.h"
#include "node/strict/epoch_promise.h"
#include "node/strict/known_commit.h"
#include "node/strict/sentinel_order.h"
#include "node/strict/voter_list.h"
#include "node/strict/voter_state_file.h"

namespace holdfast::node {

// Who wants this node to have another role.
enum class RoleCause : uint8_t {
  sentinel,  // by an order that names its epoch
  command,   // REPLICAOF, FAILOVER: a person, or a sentinel that knows no epochs
  own,       // this node, after a crash or because it was replaced
};

// The answer to commands that would change the role of a node that belongs to a record.
inline constexpr std::string_view kSentinelsDecide =
    "ERR In strict mode the sentinels decide about this node's role: use SENTINEL FAILOVER";

class StrictDriver {
 public:
  using Role = EpochPromise::Role;

  struct Environment {
    boost::asio::io_context& io;
    const Clock& clock;
    RandomSource& random;
    FileSystem& files;
    const ReplicationConfig& config;
    ReplicationLog& stream;
    ReplicationHost& host;
    std::function<void()> identity_changed;
    std::function<void()> greet_again;     // as a replica: the link was made without the present greeting()
    std::function<void()> voters_changed;  // is_voter() may say something else
  };

  explicit StrictDriver(Environment environment)
      : env_(std::move(environment)), state_file_(env_.files, env_.config), timer_(env_.io), greeting_timer_(env_.io) {}

  // To be called when the options may have changed.
  void configure();
  // The data is loaded, and this node is about to take part in replication. `exact`: it is known where in the stream the data
  // ends, so it may be the copy that it was.
  void begin(bool exact);
  // To be called before an orderly end, once all of the data is on disk.
  void end();
  // To be called when more of the append-only file is on disk, or the file has been switched on or off.
  void aof_synced() {
    if (on()) poll();
  }

  bool on() const { return promise_.has_value(); }
  bool fenced() const { return on() && promise_->role() == Role::fenced; }
  // Returns whether this copy belongs to a group that has a record: only sentinels change its role from then on.
  bool has_record() const { return on() && promise_->promised() > 0; }
  WriteStatus write_status() const;
  // Returns whether this node follows the primary of this epoch, or is about to.
  bool follows(uint64_t epoch) const { return promise_->role() == Role::following && promised() == epoch; }

  // --- The role.
  // To be called before a change of the role: to that of a replica, or of a primary. Fails if this node must not have it.
  Result<> permit(RoleCause cause, bool to_replica, uint64_t epoch);
  // The orders of sentinels. After fence(), the caller must end the link to a primary. After promote() it must make this
  // node the primary, if it is a replica, and call begin_epoch().
  Result<DataPosition> fence(const FenceOrder& order);
  Result<> promote(const PromoteOrder& order);
  // `copies`: those of the attached replicas.
  void begin_epoch(const GroupRecord& record, const std::vector<RunId>& copies);
  Result<> heard(const RecordNews& news);
  const RunId& copy() const { return promise_->copy(); }
  DataPosition position() const { return promise_->position(env_.stream.offset()); }
  uint64_t promised() const { return on() ? promise_->promised() : 0; }

  // --- As a replica.
  std::optional<CopyGreeting> greeting() const;
  void follows(const Upstream& upstream);  // what greeting() has led to
  // The stream goes on where this copy's data ends. Nothing: the server there was not greeted.
  void resumes(const std::optional<Upstream>& upstream);
  // Returns up to where this copy may acknowledge the stream.
  int64_t countable() const;
  // A full sync has replaced the data set; or it has failed, and the data is gone.
  void copied(const std::optional<Upstream>& from);
  void lost_data();
  // Processes the last word of the primary's GETACK, which may be a marker.
  void asked(std::string_view word);
  // Returns the offset whose commit the primary is to report at once, if somebody waits for that.
  std::optional<int64_t> wanted() const;
  // Returns whether replies that would have to wait for a commit are refused.
  bool refuses_unconfirmed() const { return writes_ == Writes::refused || unconfirmed_reads_; }

  // --- As a primary.
  // Answers the greeting of a replica; not yet, if this node waits for the outcome of a failover.
  ProtocolReply greeted(const CopyGreeting& greeting);
  bool leads() const { return list_.has_value(); }  // the primary of an epoch
  bool is_voter(const RunId& other) const { return list_ && list_->record().has_voter(other); }
  // Asks the replicas how far they are. Those that acknowledge the offset that is returned have been asked after this call.
  int64_t ask();
  void attached(const RunId& copy);
  void acknowledged(const RunId& copy, int64_t offset);
  void detached(const RunId& copy);

  // --- As both.
  void wanted_by_replica(int64_t offset);  // see wanted()
  // Returns where the last turn ended that wrote.
  int64_t changes_end() const { return list_ ? end_ : known_ ? env_.stream.written() : env_.stream.offset(); }
  void end_turn();  // at the end of each turn of the event loop

  // Returns how long writes took to be committed: a sample.
  const metrics::LatencyHistogram& commit_times() const { return commit_times_; }
  std::string info() const;  // lines for INFO replication; empty while the mode is off

 private:
  enum class Writes : uint8_t { taken, held, refused };

  Result<> give(const EpochPromise& next);
  void become_new_copy();
  void introduce_soon();
  void release();
  void look_after_file(Instant now);
  void switch_on();
  void switch_off();
  bool unconfirmed() const { return promise_->role() == Role::starting && !plain_until_confirmed_; }
  void hold_writes(Nanos patience);
  void leave_epoch();
  void poll();
  void update_clients();
  void note_standstill(Instant now);
  void arm_timer(Instant now);
  void advance(Instant now);
  void update_gate(Instant now);
  void doubt_data();
  void update_writes(Instant now);
  int64_t committed_stream() const;
  void mark(Instant now);
  std::string_view state() const;
  std::string_view missing() const;

  Environment env_;
  std::optional<EpochPromise> promise_;  // nothing: the mode is off
  VoterStateFile state_file_;
  // Only what is on disk counts from now on, so that this copy can be kept once it has the stream up to here there.
  std::optional<int64_t> synced_from_;
  Instant keep_again_{};                // after a failure
  bool syncs_ = false;                  // the host was asked to sync each write
  std::optional<VoterList> list_;       // in the epoch of this primary
  bool plain_until_confirmed_ = false;  // a running primary was switched to strict mode, and no sentinel has come yet
  bool gated_ = false;                  // replies wait for the voters
  bool frozen_ = false;                 // the data stays as it is
  Writes writes_ = Writes::taken;
  Instant give_up_at_ = Instant::max();               // while writes are refused: when to disconnect clients that wait
  Instant held_until_{};                              // while frozen: writes wait, then they are refused
  std::optional<Instant> drained_until_;              // a sentinel prepares a planned failover
  uint64_t heard_ = 0;                                // the highest epoch that a sentinel has spoken of
  int64_t marker_end_ = 0;                            // in the stream, of the epoch of this primary
  int64_t begun_at_ = 0;                              // where the epoch begins in the stream
  int64_t written_ = 0, end_ = 0;                     // the last write in it, and the end of its turn
  std::optional<std::pair<int64_t, Instant>> timed_;  // a write whose commit is awaited
  metrics::LatencyHistogram commit_times_;
  uint64_t published_ = 0;       // the version that sentinels were told of
  bool greets_ = false;          // as the options are
  bool behind_replica_ = false;  // this is a replica of a replica, which the primary does not count
  bool started_ = false;         // see begin()
  Instant next_marker_ = Instant::max();
  Instant marked_at_{};
  int64_t told_ = 0;            // what the last marker has called committed
  int64_t wanted_ = INT64_MAX;  // a marker is due once this is committed

  std::optional<KnownCommit> known_;  // of a replica whose replies wait for the primary's markers
  bool unconfirmed_reads_ = false;    // it has stalled
  bool wanted_below_ = false;         // a replica of this replica waits for a marker
  // A replica that starts with the option waits for markers, too: until then, or until it knows that none will come.
  std::optional<Instant> doubted_until_;

  Instant armed_ = Instant::max();  // when the timer is due
  Instant awake_at_{};              // standstills up to here have been noted
  net::Timer timer_;
  net::Timer greeting_timer_;
};

}  // namespace holdfast::node
