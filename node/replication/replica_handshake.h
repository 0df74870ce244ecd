// Runs the replica's side of the replication handshake: takes reply lines, returns bytes to send and a verdict. Pure.
//
//   PING -> [AUTH] REPLCONF listening-port [REPLCONF ip-address] REPLCONF capa, REPLCONF version [REPLCONF member]
//           [REPLCONF voter] (sent together)
//        -> [REPLCONF backup] [CLUSTER MYID] [REPLCONF rdb-channel] -> PSYNC -> verdict
//
// REPLCONF version tells the primary which RDB format this replica reads. Redis refuses the option.
// A partial resync brings no RDB file that names its writer, so "rdb-channel 0" then tells Redis 8 from older versions.
// Holdfast before 0.6.0 is refused. Later releases than 0.6.0 name themselves in the reply to REPLCONF member, and 0.6.0
// differs from earlier ones only in that it knows REPLCONF backup.
// Only PING, AUTH and PSYNC must succeed: an old primary may refuse the options. The primary sends empty lines as a
// sign of life while it prepares an answer. Each connection needs its own object.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/access/login.h"
#include "common/base/run_id.h"
#include "common/log/notice.h"
#include "node/replication/replication_log.h"
#include "node/replication/source_judge.h"

namespace holdfast::node {

// Follows the identity in the reply to REPLCONF member, and precedes the primary's version.
inline constexpr std::string_view kReleaseField = ";release=";

// Strict mode (docs/internals/strict-mode.md): what a replica says of its data.
struct CopyGreeting {
  RunId copy;
  uint64_t promised = 0;           // follow no primary of a lower epoch
  std::optional<RunId> process{};  // differs for each process
};

struct HandshakeSettings {
  access::Login login{};
  uint16_t listening_port = 0;
  uint16_t plain_port = 0;                // 0: none besides listening_port
  std::string announce_ip;                // empty or 0.0.0.0: the primary uses the address it sees
  std::optional<HistoryPosition> resume;  // empty: request a full resync
  bool takeover = false;                  // ask the peer to become the primary first (FAILOVER)
  std::optional<CopyGreeting> greeting;   // in strict mode, if this copy may count
  SourceJudge* judge = nullptr;           // null: tell no identity, and accept any source
  bool observer = false;                  // This is the archiver, which must not count as a copy of the data.
  bool payload_only = false;              // The stream after the payload is not wanted.
};

struct HandshakeStep {
  enum class Verdict : uint8_t { going_on, full_resync, resumed, retry_later, failed };
  Verdict verdict = Verdict::going_on;
  std::string send;
  HistoryPosition position;     // full_resync: the position of the payload
  std::optional<RunId> new_id;  // resumed: the primary's history id, if it sent one
  bool psync_sent = false;
  bool psync_refused = false;  // failed: PSYNC was refused with `answer`
  std::string answer;
  bool voter_id_taken = false;       // retry_later: the primary knows another node by the ID in the greeting
  std::optional<Upstream> upstream;  // full_resync, resumed: the answer to `greeting`
  SourceDialect dialect;             // full_resync, resumed
  std::vector<Notice> notices;
};

class ReplicaHandshake {
 public:
  explicit ReplicaHandshake(HandshakeSettings settings) : settings_(std::move(settings)) {}

  HandshakeStep start();                      // call once connected; sends PING
  HandshakeStep line(std::string_view line);  // takes one reply without its line end; not after a final verdict

 private:
  enum class Expect : uint8_t {
    pong,
    auth,
    port,
    ip,
    capa,
    version,
    member,
    backup,
    voter,
    node_id,
    rdb_channel,
    psync
  };

  void send_options(HandshakeStep& step);
  void options_answered(HandshakeStep& step);
  void send_psync(HandshakeStep& step);
  void on_pong(std::string_view line, HandshakeStep& step);
  void offer_vote(const CopyGreeting& own, HandshakeStep& step);
  void on_voter_reply(std::string_view line, HandshakeStep& step);
  void on_psync_reply(std::string_view line, HandshakeStep& step);

  HandshakeSettings settings_;
  std::deque<Expect> expected_;
  Source source_;
  SourceDialect dialect_;
  bool asks_for_backup_option_ = false;
  bool asks_redis_version_ = false;
  bool offered_vote_ = false;
  bool asked_node_id_ = false;
};

}  // namespace holdfast::node
