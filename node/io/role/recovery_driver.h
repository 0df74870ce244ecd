// Carries out what node/role/write_recovery.h decides, and notes on disk what a crash must not forget: which
// histories this primary has written, and how many replicas have copies (node/role/replica_record.h).
// Executor thread only; never blocks but for the small file at start and at the end.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/fs/file_system.h"
#include "common/net/timer.h"
#include "common/session/session.h"
#include "common/time/clock.h"
#include "node/io/role/replica_record_file.h"
#include "node/replication/config.h"
#include "node/replication/replication.h"
#include "node/replication/replication_log.h"
#include "node/role/write_recovery.h"

namespace holdfast::node {

class RecoveryDriver {
 public:
  struct Environment {
    boost::asio::io_context& io;
    const Clock& clock;
    FileSystem& files;
    const ReplicationConfig& config;
    const ReplicationLog& stream;
    std::function<std::vector<ReplicaRow>()> replicas;
    std::function<LinkState()> link;                     // to the replica that take_back() named
    std::function<std::optional<Instant>()> link_heard;  // when something came from it last
    std::function<void(const Endpoint&)> take_back;      // follow this replica
    std::function<void()> ended;                         // be the primary
    std::function<void(const Endpoint&)> replaced;       // be a replica of this node, which was promoted meanwhile
  };

  explicit RecoveryDriver(Environment environment) : env_(std::move(environment)), file_(env_.files), timer_(env_.io) {}

  // Looks for the record of a crash, before the node's files are loaded. If there is one, this is active() from now on.
  bool look_for_crash();
  // Call instead if the node starts as a replica: what it was before counts no more.
  void forget_crash();
  // Goes on once they are loaded, or ends the recovery. `own`: the position of the loaded data, if it has one.
  // `position_tells`: its offset, or the lack of one, says whether a replica has more.
  void begin(const std::optional<HistoryPosition>& own, bool position_tells);
  // Goes on with the data that is there, because somebody gives this node another role, or orders it to be a primary.
  void call_off(std::string_view why);
  bool active() const { return loading_ || recovery_.phase() != WriteRecovery::Phase::off; }

  // Answers a replica's PSYNC while active(): `replica` is where it listens.
  ProtocolReply psync(server::Session& session, const Endpoint& replica, std::string_view id, int64_t offset);
  void session_closed(const server::Session& session) { lent_.erase(session.id); }

  // Call when a replica has gone online, when the history has a new id or the role has changed, and each second.
  void note();
  // Call when FLUSHALL is executed: a replica that has missed it has nothing to give.
  void flushed_all();
  // Call before the process ends in order.
  void shut_down();

  std::string info() const;  // lines for INFO replication, each with CRLF

 private:
  std::optional<ReplicaRecord> read_record();
  bool link_works();
  void poll();
  void arm_timer();
  void finish();
  void stop();

  Environment env_;
  WriteRecovery recovery_;
  ReplicaRecordFile file_;
  std::string path_;  // of the record: where the next start looks, whatever CONFIG SET does to dir and port
  ReplicaRecord record_;
  bool loading_ = false;                       // there was a crash, and the files are being loaded
  std::optional<Instant> crashed_at_;          // when the record of a crash was found
  std::map<Endpoint, Instant> seen_;           // replicas that were online, and when they last were
  std::map<uint64_t, server::Session*> lent_;  // replicas that were told to continue, so that they serve their data
  int64_t begun_at_ = -1;                      // the offset of the loaded data
  int64_t taken_back_bytes_ = 0;
  std::optional<Endpoint> follows_;         // the replica that data is taken back from
  std::optional<Instant> handshake_since_;  // of the link to the replica
  net::Timer timer_;
};

}  // namespace holdfast::node
