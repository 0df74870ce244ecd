// Lets a primary that crashed recover the writes that its files are missing (write_recovery.h chooses the replica), and
// maintains the record that this needs: which histories the primary has written, and which replicas it has.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "node/replication/role_environment.h"
#include "node/role/replica_record.h"
#include "node/role/write_recovery.h"

namespace holdfast::node {

// Where the ReplicaRecord survives a crash.
class RecordStore {
 public:
  virtual ~RecordStore() = default;
  virtual std::optional<ReplicaRecord> read(const std::string& path) = 0;        // what the previous process left
  virtual void write(const std::string& path, const ReplicaRecord& record) = 0;  // may finish in the background
  virtual void finish() = 0;  // waits until the last write is on disk, or has failed
  virtual void remove() = 0;  // removes the file that was last read or written
};

class CrashRecovery {
 public:
  // `ended` gets the replica to follow if that was promoted meanwhile. Otherwise this node is the primary again.
  using Ended = std::function<void(const std::optional<Endpoint>& successor)>;
  CrashRecovery(const RoleEnvironment& environment, RecordStore& file, Ended ended)
      : env_(environment), file_(file), ended_(std::move(ended)) {}

  // Looks for the record of a crash, before the node's files are loaded. If there is one, this is active() from now on.
  bool look_for_crash();
  // Call instead if the node starts as a replica or in strict mode.
  void forget_crash();
  // Continues once the files are loaded, or ends the recovery. `own` is the position of the loaded data, if it has one.
  // `position_tells`: that offset, or its absence, shows whether a replica has more.
  void begin(const std::optional<HistoryPosition>& own, bool position_tells);
  // Ends the recovery with the data that is there, because the node has been given a role.
  void call_off(std::string_view why);
  bool active() const { return loading_ || recovery_.phase() != WriteRecovery::Phase::off; }

  // Answers a replica's PSYNC while active(): `replica` is where it listens.
  ProtocolReply psync(uint64_t connection, const Endpoint& replica, std::string_view id, int64_t offset);
  void connection_closed(uint64_t connection) { lent_.erase(connection); }

  // Call when a replica has gone online, when the history has a new id or the role has changed, and each second.
  void note();
  // Call when FLUSHALL is executed: the keys must not be recovered from a replica that missed it.
  void flushed_all();
  // Call before a clean exit.
  void shut_down();

  std::string info() const;  // lines for INFO replication, each with CRLF

 private:
  std::optional<ReplicaRecord> read_record();
  bool link_works();
  void poll();
  void arm_timer();
  void finish();
  void stop();

  const RoleEnvironment& env_;
  RecordStore& file_;
  Ended ended_;
  WriteRecovery recovery_;
  std::string path_;  // of the record: where the next start looks, whatever CONFIG SET does to dir and port
  ReplicaRecord record_;
  bool loading_ = false;               // there was a crash, and the files are being loaded
  std::optional<Instant> crashed_at_;  // when the record of a crash was found
  std::map<Endpoint, Instant> seen_;   // replicas that were online, and when they last were
  std::set<uint64_t> lent_;            // replicas that were told to continue, so that they serve their data
  int64_t begun_at_ = -1;              // the offset of the loaded data
  int64_t taken_back_bytes_ = 0;
  std::optional<Endpoint> follows_;         // the replica that data is recovered from
  std::optional<Instant> handshake_since_;  // of the link to the replica
};

}  // namespace holdfast::node
