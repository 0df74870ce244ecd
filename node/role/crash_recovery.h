// Lets a primary that has restarted recover the writes that its files are missing from one of its replicas.
// write_recovery.h chooses the replica.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "node/replication/role_environment.h"
#include "node/role/write_recovery.h"

namespace holdfast::node {

class CrashRecovery {
 public:
  // `ended` gets the replica to follow if that was promoted meanwhile.
  using Ended = std::function<void(const std::optional<Endpoint>& successor)>;
  CrashRecovery(const RoleEnvironment& environment, Ended ended) : env_(environment), ended_(std::move(ended)) {}

  // Begins to wait for the replicas of the previous process. `take_back`: one of them may have more than the files.
  void begin(const MemberState& before, bool take_back);
  // Ends the recovery with the data that is there, because the node has been given a role.
  void call_off(std::string_view why);
  bool active() const { return active_; }
  // A replica without an identity gives up its handshake unless its PING succeeds, and then never says what it has.
  bool needs_pong() const { return active() && foreign_; }
  int64_t highest_offset() const { return highest_; }  // that any replica has reported

  // Answers a replica's PSYNC while active(). `replica` is where it listens, and `identity` may be null.
  ProtocolReply psync(uint64_t connection, const Endpoint& replica, const Identity* identity, std::string_view id,
                      int64_t offset);
  void connection_closed(uint64_t connection) { lent_.erase(connection); }

  std::string info() const;  // lines for INFO replication, each with CRLF

 private:
  bool link_works();
  void poll();
  void arm_timer();
  void finish();
  void stop();

  const RoleEnvironment& env_;
  Ended ended_;
  WriteRecovery recovery_;
  History known_;  // of the previous process, whose last branch has no known end
  size_t expected_ = 0;
  // The last PSYNC can end recovery_ before the timer reports that. A role that arrives in between must stop the timer.
  bool active_ = false;
  bool foreign_ = false;
  std::set<uint64_t> lent_;  // the replicas that were told to continue, so that they serve their data
  int64_t begun_at_ = -1;    // the offset of the loaded data
  int64_t highest_ = 0;
  int64_t taken_back_bytes_ = 0;
  std::optional<Endpoint> follows_;         // the replica that data is recovered from
  std::optional<Instant> handshake_since_;  // of the link to the replica
};

}  // namespace holdfast::node
