// This node as a replica: the connection to the primary, driven by PrimaryLinkMachine.
//
// Connects, performs the handshake, spools the payload and has it loaded, then executes the command stream and appends
// its bytes unchanged to this node's replication log. The offset advances by whole commands, and by whole transactions
// once their EXEC has run, so a link that breaks inside one resumes before its MULTI. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/endpoint.h"
#include "common/fs/file_system.h"
#include "common/net/resolver.h"
#include "common/net/timer.h"
#include "common/resp/request_parser.h"
#include "common/time/clock.h"
#include "common/time/progress.h"
#include "node/io/persistence/progress_report.h"
#include "node/io/replication/payload_spool.h"
#include "node/replication/commit_listener.h"
#include "node/replication/config.h"
#include "node/replication/host.h"
#include "node/replication/primary_link_machine.h"
#include "node/replication/replication_log.h"
#include "node/replication/stream_forwarder.h"
#include "node/replication/unapplied_commands.h"

namespace holdfast::net {
class Transport;
}

namespace holdfast::node {

class PrimaryLink {
 public:
  struct Environment {
    boost::asio::io_context& io;
    const Clock& clock;
    FileSystem& files;
    const ReplicationConfig& config;
    ReplicationLog& stream;
    ReplicationHost& host;
    ReplicationStats& stats;
    UnappliedCommands& unapplied;  // forgotten with the old data set
    std::function<void(std::string_view reason)> disconnect_replicas;
    std::function<void()> identity_changed;
    std::function<bool()> wants_takeover;  // whether to send PSYNC ... FAILOVER, which promotes the peer
    std::function<void(const link_action::Takeover&)> takeover;
    CommitListener& commits;
    SourceJudge& judge;
  };

  explicit PrimaryLink(Environment environment);
  ~PrimaryLink();

  void follow(const Endpoint& primary);  // not while loading()
  void stop();                           // not while loading()
  void retry_load_soon();                // the cause of a failed load may be gone
  // Gives up a payload that has not begun to replace the data set; follow() or stop() must be next. Returns false if it
  // is too late: loading() goes on.
  bool abandon_load();
  bool kill();  // drops the connection; the link reconnects
  // Call this only while a command of the primary executes.
  void request_full_sync(std::string_view reason) { full_sync_reason_ = reason; }

  // Returns true if a command of the primary could not be applied, and the link waits for follow() since
  // (replica-stop-on-unapplied).
  bool halted() const { return machine_.halted(); }

  void ask_commit();                 // strict mode: call when somebody may have begun to wait for a marker
  void aof_synced();                 // call when more of the append-only file is on disk
  void wait_for_memory(bool waits);  // Meanwhile, the stream is not read.
  void pause_ended();                // processes what arrived while ReplicationHost::stream_paused()

  // The phases in which the link leaves its input in the socket, because processing it needs the disk.
  struct DiskWaits {
    bool handshake = false, full_sync = false, stream = false;
  };
  void wait_for_disk(const DiskWaits& waits);

  // --- During a slow read (stream_deputy.h).
  bool is_of_voter() const { return env_.commits.promised() > 0 && env_.config.may_vote; }
  // Another thread may call these two while the executor runs a read. The first takes what has arrived, acknowledges it
  // if strict mode allows that, and returns the socket to wait for, or -1.
  int receive_ahead();
  bool expects_failover() const;
  // The executor calls this before it uses the link again. It returns whether pause_ended() has anything to process.
  bool take_received_ahead();

  LinkState state() const { return machine_.state(); }
  bool loading() const { return loading_; }
  const PrimaryLinkMachine& machine() const { return machine_; }
  // Returns how many bytes of a full sync have come; nothing if none is being received.
  std::optional<Progress> received() const;
  int64_t read_offset() const;  // bytes received of the stream, executed or not

 private:
  struct Connection;

  template <class Event>
  void run(Event event);
  void perform(LinkActions& actions);
  void perform(link_action::Connect& action);
  void perform(link_action::Close& action);
  void perform(link_action::Send& action);
  void perform(link_action::Acknowledge& action);
  void perform(link_action::BeginSpool& action);
  void perform(link_action::Spool& action);
  void perform(link_action::Load& action);
  void perform(link_action::Resume& action);
  void perform(link_action::Takeover& action);
  void perform(link_action::ChangeVoterId&) { env_.commits.voter_id_taken(); }
  void perform(Notice& action);

  void connect_to(std::shared_ptr<Connection> connection, const boost::asio::ip::tcp::endpoint& to);
  void connected(const std::shared_ptr<Connection>& connection, std::unique_ptr<net::Transport> transport);
  void lost(const std::shared_ptr<Connection>& connection, const std::string& reason);
  void read(const std::shared_ptr<Connection>& connection);
  void process(std::shared_ptr<Connection> connection);
  bool execute_stream(const std::shared_ptr<Connection>& connection);
  void execute(std::string_view raw, std::span<const std::string_view> argv);
  void forward(std::string_view raw, std::span<const std::string_view> argv);
  void halt();
  void resync(const std::string& reason);
  bool waits_for_disk() const;
  bool has_strict_primary() const;
  void report_progress();
  void acknowledge_request(std::span<const std::string_view> argv);
  void acknowledge_batch();
  void acknowledge_ahead(Connection& connection);
  void send(std::string bytes);
  void write(const std::shared_ptr<Connection>& connection);
  void payload_loaded(const HistoryPosition& position,
                      const std::expected<ReplicationHost::LoadedPayload, ReplicationHost::LoadError>& loaded);
  void fail_spool(const std::string& reason);
  void arm_timer();

  Environment env_;
  PrimaryLinkMachine machine_;
  std::shared_ptr<Connection> connection_;
  resp::RequestParser parser_;
  StreamForwarder forwarder_;
  StreamClassifier classifier_;
  int64_t acknowledged_ = -1;            // on this connection
  int64_t reported_ = 0;                 // strict mode: the read offset in the last report of progress
  bool asked_commit_ = false;            // strict mode: by the last acknowledgement
  std::optional<RunId> greeted_as_;      // strict mode: the copy of the data that the primary takes this for
  std::optional<int64_t> sync_awaited_;  // acknowledge again once the log is on disk up to this offset
  Instant heard_at_;                     // the last bytes of the stream
  bool waits_for_memory_ = false;
  DiskWaits disk_waits_;
  PayloadSpool spool_;
  std::string spool_error_;
  std::optional<std::string> full_sync_reason_;
  Instant payload_begun_;
  ProgressReport report_;       // of the payload
  size_t failed_connects_ = 0;  // selects the next address of a host name that has several
  bool loading_ = false;
  uint64_t load_number_ = 0;  // tells the end of the present load from that of an abandoned one
  net::Resolver resolver_;
  net::Timer timer_, connect_timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // pending handlers check it
};

}  // namespace holdfast::node
