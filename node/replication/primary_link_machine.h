// Manages a replica's link to its primary: connects, runs the handshake, receives the payload and the stream, and
// reconnects after a loss. Pure.
//
// Each event takes `now` and appends the actions that the driver must perform in order. The driver calls tick() at or
// after deadline(). The first reconnect is immediate; later ones wait 50 ms, doubling up to 1 s. The delay starts
// afresh once a stream has lived for a second. After a failed load the next attempt waits 1 s, doubling up to 4 minutes,
// as each costs the primary a snapshot.
//
// received() consumes the handshake and the payload. Once state() is `connected`, the bytes it left and all that follow
// are the command stream: the driver parses and executes them itself and reports stream_activity(). While a payload is
// loading, received() consumes nothing; the driver keeps the bytes and stops reading.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/endpoint.h"
#include "common/log/notice.h"
#include "common/time/clock.h"
#include "node/replication/config.h"
#include "node/replication/payload_reader.h"
#include "node/replication/replica_handshake.h"
#include "node/replication/replication.h"

namespace holdfast::node::link_action {

struct Connect {
  Endpoint to;
};
struct Close {};  // closes the connection, if any, and discards what is being spooled
struct Send {
  std::string bytes;
};
struct Acknowledge {};  // sends REPLCONF ACK with the current offset
struct BeginSpool {
  std::optional<uint64_t> bytes;  // empty if not known
};
struct Spool {
  std::string held;       // spool this first
  std::string_view data;  // then this: part of the bytes passed to received()
};
struct Load {  // the spool is complete; answer with loaded() or load_failed()
  HistoryPosition position;
};
struct Takeover {  // reports the progress of a FAILOVER
  enum class What : uint8_t {
    asked,     // PSYNC ... FAILOVER was sent
    followed,  // PSYNC, with it or without, was answered by a stream or a payload
    refused,   // PSYNC ... FAILOVER was answered by an error
  };
  What what = What::asked;
  std::string answer;  // refused
};
struct ChangeVoterId {};  // calls CommitListener::voter_id_taken()
struct Resume {           // continue the stream from the current offset, under `new_id` if the id changed
  std::optional<RunId> new_id;
};

}  // namespace holdfast::node::link_action

namespace holdfast::node {

using LinkAction = std::variant<link_action::Connect, link_action::Close, link_action::Send, link_action::Acknowledge,
                                link_action::BeginSpool, link_action::Spool, link_action::Load, link_action::Resume,
                                link_action::Takeover, link_action::ChangeVoterId, Notice>;
using LinkActions = std::vector<LinkAction>;

class PrimaryLinkMachine {
 public:
  // Reads `config` at each event, so CONFIG SET needs no event of its own.
  explicit PrimaryLinkMachine(const ReplicationConfig& config, SourceJudge* judge = nullptr)
      : config_(config), judge_(judge) {}

  // Do not call these while loading(), unless the load was given up: the data set is between two histories.
  void start(Endpoint primary, Instant now, LinkActions& actions);  // also changes the primary
  void stop(LinkActions& actions);                                  // stops following a primary

  // `takeover`: the primary is still a replica, and is asked to become one. `greeting`: see replica_handshake.h.
  void connected(Instant now, const std::optional<HistoryPosition>& resume, LinkActions& actions, bool takeover = false,
                 const std::optional<CopyGreeting>& greeting = std::nullopt);
  void connection_lost(Instant now, std::string_view reason, LinkActions& actions);  // or a failed connect
  size_t received(Instant now, std::string_view bytes, LinkActions& actions);
  void spool_failed(Instant now, std::string_view reason, LinkActions& actions);
  void loaded(Instant now, LinkActions& actions);
  void load_failed(Instant now, std::string_view reason, LinkActions& actions);
  // Ends the long pause after failed loads, because their cause may be gone.
  void retry_load_soon(Instant now);
  void stream_activity(Instant now) { last_io_ = now; }
  void stream_broken(Instant now, std::string_view reason, LinkActions& actions);  // the stream cannot be followed
  // The same, but does not connect again before start().
  void halt(Instant now, std::string_view reason, LinkActions& actions);
  bool halted() const { return phase_ == Phase::waiting && next_attempt_ == Instant::max(); }
  void tick(Instant now, LinkActions& actions);
  Instant deadline() const { return deadline_; }  // Instant::max() if nothing is due

  LinkState state() const;
  bool loading() const { return phase_ == Phase::loading; }
  const Endpoint& primary() const { return primary_; }

  // For INFO.
  struct Progress {
    uint64_t total_bytes = 0;  // 0 if not known
    uint64_t read_bytes = 0;
  };
  std::optional<Progress> transfer() const;   // while a payload is awaited, received or loaded
  std::optional<Instant> last_io() const;     // of the present connection
  std::optional<Instant> down_since() const;  // empty while connected, and until the link was up once
  // Returns whether this primary's data has come since start(), or all that was missing of it.
  bool synced() const { return synced_; }
  // Returns what the present connection leads to, from Takeover::What::followed on; nothing if it was not asked.
  const std::optional<Upstream>& upstream() const { return upstream_; }
  const SourceDialect& source_dialect() const { return source_dialect_; }  // of the last PSYNC that succeeded

 private:
  enum class Phase : uint8_t { idle, waiting, connecting, handshake, payload, loading, streaming };

  void enter(Phase phase, Instant now);
  void lose(Instant now, LinkActions& actions);
  void apply(HandshakeStep step, Instant now, LinkActions& actions);
  void begin_stream(Instant now, LinkActions& actions);
  size_t take_lines(Instant now, std::string_view bytes, LinkActions& actions);
  size_t take_payload(Instant now, std::string_view bytes, LinkActions& actions);
  void set_deadline(Instant now);

  const ReplicationConfig& config_;
  SourceJudge* judge_;
  Phase phase_ = Phase::idle;
  Endpoint primary_;
  std::optional<ReplicaHandshake> handshake_;
  std::string line_;
  std::optional<PayloadReader> payload_;
  bool takeover_ = false;
  std::optional<Upstream> upstream_;
  SourceDialect source_dialect_;
  bool spooling_ = false;
  std::optional<Instant> gone_since_;  // the connection was lost while its payload loads
  bool synced_ = false;
  HistoryPosition payload_position_;
  Instant last_io_{};
  Instant streaming_since_{};
  std::optional<Instant> down_since_;
  Instant next_sign_{};        // ACK or newline, each second
  Instant next_attempt_{};     // phase waiting
  unsigned attempts_ = 0;      // since the last stream that lived
  unsigned failed_loads_ = 0;  // since the last stream
  Instant deadline_ = Instant::max();
};

}  // namespace holdfast::node
