// Serves the replicas attached to this node, which is a primary or itself a replica: PSYNC and REPLCONF, the command
// stream, acknowledgements, WAIT, pings and timeouts. FullSync makes the payloads of full resyncs, which this sends.
//
// A thin driver: node/replication decides which replicas may continue, and which are silent or good. Executor thread
// only. The server owns the connections; this keeps pointers to their sessions until session_closed(). At exit either may
// be destroyed first, as no handler runs in between.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/random.h"
#include "common/fs/file_system.h"
#include "common/net/timer.h"
#include "common/session/session.h"
#include "common/time/clock.h"
#include "node/io/replication/full_sync.h"
#include "node/io/replication/full_sync_replicas.h"
#include "node/io/replication/replica_source.h"
#include "node/io/replication/stream_spill.h"
#include "node/replication/ack_waits.h"
#include "node/replication/commit_listener.h"
#include "node/replication/config.h"
#include "node/replication/host.h"
#include "node/replication/module_guard.h"
#include "node/replication/replica_table.h"
#include "node/replication/replication.h"
#include "node/replication/replication_log.h"
#include "node/replication/voter_connections.h"

namespace holdfast::node {

class ReplicaSender final : public Acknowledgements, private FullSyncReplicas {
 public:
  struct Environment {
    boost::asio::io_context& io;
    const Clock& clock;
    RandomSource& random;
    FileSystem& files;
    const ReplicationConfig& config;
    ReplicationLog& stream;
    ReplicationHost& host;
    ReplicationStats& stats;
    std::function<bool()> link_up;                      // on a replica: whether the link to its primary is up
    std::function<bool(uint64_t connection)> lends_to;  // see RoleMachine
    std::function<void()> identity_changed;
    std::function<void()> replicas_known;  // called when a replica goes online, and each second
    CommitListener& commits;
  };

  explicit ReplicaSender(Environment environment);
  ~ReplicaSender() override;

  ProtocolReply replconf(server::Session& session, std::span<const std::string_view> argv);
  ProtocolReply psync(server::Session& session, std::span<const std::string_view> argv);
  // Returns where the replica behind this connection listens, as its REPLCONF said.
  Endpoint address_of(const server::Session& session);
  bool is_attached(const server::Session& session) const;
  bool is_observer(uint64_t id) const override;
  void session_closed(server::Session& session);

  // Sends what this turn has appended, as far as the sockets take it. To be called before the turn's replies leave: then
  // a process that dies has answered no write that it has not passed on.
  void end_turn();

  // Disconnects all replicas after the history changed or ended. They reconnect, and can usually continue.
  void disconnect_all(std::string_view reason);
  std::string required_modules() const { return module_guard::required_modules(env_.host.required_features()); }

  size_t acked(int64_t offset) const override { return table_.acked(offset); }
  size_t acked_synced(int64_t offset) const override { return table_.acked_synced(offset); }
  bool asks_again() const override { return env_.commits.asks_again(); }
  WaitToken wait(const AckTarget& target, std::optional<Millis> timeout,
                 std::function<void(std::optional<size_t>)> done) override;
  void cancel_wait(WaitToken token) override;
  void aof_synced(std::optional<AofOffset> offset);
  void end_waits();  // call when this node becomes a replica

  size_t attached() const { return table_.attached(); }
  size_t observers() const { return table_.observers(); }
  OpenSlotReaders open_slot_readers() const { return table_.open_slot_readers(); }
  uint64_t open_slot_arrivals() const { return open_slot_arrivals_; }  // how often such a reader has come online
  size_t good() const { return good_; }
  bool enough_good() const {
    return env_.config.min_replicas_to_write <= 0 || env_.config.min_replicas_max_lag.count() == 0 ||
           good_ >= static_cast<size_t>(env_.config.min_replicas_to_write);
  }
  std::vector<ReplicaRow> rows() const { return table_.rows(env_.clock.now(), env_.stream.has_module_write()); }
  std::vector<uint64_t> connections() const;  // the client IDs of the replicas that apply the stream
  void ask_for_acks();
  // Strict mode. Returns the copies of the data that are online. Disconnects the replicas that are not, or that have not
  // said what copy they have: they come back and say so.
  std::vector<RunId> copies();
  void refresh_voters();  // after a change of the record or of the role
  // Strict mode. Answers the replicas that have greeted this node while it was fenced, if it no longer is.
  void answer_greetings();
  void settings_changed();
  // Returns the memory used by the part of a streamed full resync that its replicas have not taken yet.
  size_t payload_bytes() const { return full_sync_.memory_bytes(); }

 private:
  struct Attachment {
    server::Session* session = nullptr;
    std::unique_ptr<ReplicaSource> source;
    bool streamed = false;  // its payload has an end mark: the stream starts after the replica's first ACK
  };

  // --- FullSyncReplicas
  Replication::SavedPosition cut_stream() override;
  bool begin_full_sync(uint64_t id, const HistoryPosition& position) override;
  void send_payload(uint64_t id, std::string_view payload) override;
  void send_file(uint64_t id, std::shared_ptr<SnapshotFile> file) override;
  void send_streamed(uint64_t id, std::shared_ptr<StreamedSnapshot> snapshot) override;
  void send_more(uint64_t id) override;
  std::optional<Nanos> stalled_for(uint64_t id, Instant now) const override;
  void full_sync_failed(uint64_t id) override;
  void drop(uint64_t id, std::string_view reason) override;
  std::unique_ptr<StreamSpill> make_spill(StreamBacklog& backlog, std::string_view what) override;
  void schedule_flush() override;

  ProtocolReply refuse_outdated(const AttachedReplica& replica);
  std::string dialects_for(const AttachedReplica& replica, int64_t position) const;
  void report_modules();
  void feed_getack();
  void flush();
  void run_cron();
  void arm_timer();
  void on_timer();
  void drop_lost(const std::string& reason);
  std::string over_limit_reason() const;
  void payload_sent(uint64_t id);
  void go_online(uint64_t id);
  void acknowledged();
  void refresh_good();
  void finish_waits(const std::vector<AckWaits::Over>& over);
  void finish_satisfied_waits();
  void detach(uint64_t id);
  ProtocolReply answer_greeting(server::Session& session, const CopyGreeting& greeting);
  ProtocolReply greeted(server::Session& session, std::span<const std::string_view> argv);
  Attachment& attach(server::Session& session, int64_t position);
  void send(Attachment& attachment, std::string_view text);

  Environment env_;
  uint64_t open_slot_arrivals_ = 0;
  std::unique_ptr<StreamSpill> spill_;  // of the stream; created by settings_changed()
  std::string spill_error_;             // empty while spilling works
  FullSync full_sync_;                  // declared before attachments_, which hold its payloads
  ReplicaTable table_;
  VoterConnections voters_;
  std::map<uint64_t, Attachment> attachments_;
  std::map<uint64_t, std::pair<server::Session*, CopyGreeting>> greetings_;  // unanswered
  AckWaits waits_;
  std::map<WaitToken, std::function<void(std::optional<size_t>)>> wait_callbacks_;
  std::optional<AofOffset> aof_synced_;  // offset in the append-only file; nullopt while it is off
  bool getack_wanted_ = false;
  bool getack_synced_ = false;  // for a WAITAOF
  bool flush_scheduled_ = false;
  int64_t last_turns_end_ = 0;  // in the stream
  size_t good_ = 0;
  net::Timer timer_;
  Instant next_cron_;
  Instant last_ping_;
  Instant next_refusal_warning_{};
  std::string reported_modules_;
  std::optional<Instant> alone_since_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // pending handlers check it
};

}  // namespace holdfast::node
