// The decisions of a site's primary: its site links, what it sends and merges, and when clients may write.
//
// A machine exists while the node is a confirmed primary with one dataset and one site name. The SiteState and the store
// belong to the dataset, and outlive it. See docs/internals/sites.md.
//
// site_machine.cc has the interface to clients and operators, site_handshake.cc takes a peer from its first greeting to
// a link or a sync, and site_exchange.cc sends and merges packets.
#pragma once

#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/sites/key_editor.h"
#include "node/sites/pairing.h"
#include "node/sites/rounds.h"
#include "node/sites/verdict.h"

namespace holdfast::node::sites {

enum class Takeover : uint8_t {
  complete,    // The node has every write that its site has sent.
  incomplete,  // Other sites may have writes of this site that the node is missing.
  detached,    // An operator has restored data that is to found a new dataset.
};

enum class DataAccess : uint8_t { allowed, wait, loading };
enum class WriteAccess : uint8_t { allowed, wait, refused };
enum class PeerState : uint8_t { connecting, comparing, diverged, syncing, donating, catching_up, linked };

struct PeerInfo {
  std::string name;
  PeerState state = PeerState::connecting;
  std::string reason;        // why the site link is not working
  Millis silence{0};         // since the last packet or new report
  Millis clock_ahead_by{0};  // in the last packet, less its time in transit
};

class SiteMachine {
 public:
  static constexpr Millis kForgetAfter{60'000};

  // Drops a site state that was saved under another name. The names must be valid and distinct.
  SiteMachine(SiteOptions options, SiteEnvironment& env, SiteStore& store, SiteState& state, Takeover takeover);
  SiteMachine(const SiteMachine&) = delete;
  SiteMachine& operator=(const SiteMachine&) = delete;

  // Changes any option but the name. Removing a peer closes its site link, but does not end its membership.
  void configure(SiteOptions options);
  // Closes all connections for good. This must precede a change of the node's role or dataset.
  void stop();

  // --- Events, which must not occur within a transaction.
  // Runs the timers and sends at most one packet to each peer. Call it at the end of each turn, and at least every 100 ms.
  // Returns whether there is more to send immediately.
  bool poll();
  // A client has sent SITE HELLO with this argument. The machine now owns the connection.
  void accept(ConnectionId connection, std::string_view greeting);
  // A message has arrived on a dialed connection. If this returns false, the driver stops reading from the connection,
  // and offers the message again within 100 ms.
  [[nodiscard]] bool receive(ConnectionId connection, std::string_view message);
  void disconnected(ConnectionId connection, std::string_view reason);

  // --- Clients.
  DataAccess data_access() const;
  // Applies the metadata limit to a client's write. The error for a refusal should name laggard().
  WriteAccess write_access() const;
  // Returns whether a proxy may resend requests that it sent to the previous primary. If the takeover was incomplete,
  // such a write could run again and also return from another site.
  bool may_resume_requests() const;
  // Returns the time that decides whether keys are expired.
  WallTime now() const { return to_wall(state_.clock.now(env_.wall_now())); }
  // Returns whether there is a site state. Without one, the next three functions must not be called.
  bool tracks_writes() const { return state_.exists(); }
  KeyEditor edit(Key key);
  // Returns whether no site can extend this expired key any more. Removing it needs no editor.
  bool may_remove_expired(Key key, WallTime expiry);
  // Propagates the state record with which every transaction that changes data must end.
  void end_transaction() { env_.propagate(record_.finish(state_)); }

  // --- Operators.
  // Begins to replace this site's data with the peer's. The attempt ends if the site link fails.
  Result<> join(std::string_view name);
  Result<> forget(std::string_view name);
  // Returns the round at which all members have this site's earlier writes, for SITE WAIT.
  Result<Round> begin_wait();
  bool has_reached(Round round) const { return state_.round >= round; }
  bool rounds_stalled() const { return rounds_.stalled(); }
  std::string_view laggard() const { return rounds_.laggard(); }
  std::vector<PeerInfo> peers() const;
  const Term& term() const { return rounds_.term(); }

  Result<> check_invariants() const;

 private:
  // The state of a site link on which both sides have agreed to exchange packets.
  struct Exchange {
    Outbox outbox;
    Round batch_round = 0;  // in which the last batch began
    Reports batch_reports;
    uint64_t reports_version = 0;
    bool caught_up = false;
  };
  struct Donation {
    uint64_t incarnation = 0;
    std::optional<int64_t> awaited_offset;  // of the membership, until the snapshot has begun
  };
  struct SiteLink {
    ConnectionPair pair;
    Instant paired_at;
    Instant heard_at;
    Instant heartbeat_at;
    Stance stance = Stance::wait;
    std::optional<Status> sent;
    std::optional<Status> theirs;
    std::optional<Exchange> exchange;
    std::optional<Donation> donation;
  };
  struct Peer {
    std::string name;
    Pairing pairing;
    std::optional<SiteLink> link;
    std::string reason;
    std::string logged_reason;
    Instant next_log_at;
    Millis clock_ahead_by{0};

    const ConnectionPair* pair() const { return link ? &link->pair : nullptr; }
    PeerState state() const;
  };

  static bool asks_for_data(Stance stance) { return stance == Stance::sync || stance == Stance::join; }

  // --- site_machine.cc
  Peer* find_peer(std::string_view name);
  bool syncing() const;
  bool at_limit() const { return store_.metadata_bytes() >= options_.metadata_limit; }
  void take_term();
  void set_unshared();
  void enforce_limit();
  void log_reason(Peer& peer);
  void close_link(Peer& peer, std::string_view reason);
  void close_connections(std::string_view reason);
  bool is_outdated(const Peer& peer) const;
  void close_outdated_links();
  void send(ConnectionId connection, const Message& message);

  // --- site_handshake.cc
  Greeting greeting() const;
  Result<> check_greeting(const Greeting& theirs) const;
  void receive_greeting(Peer& peer, ConnectionId connection, const Message& message);
  void pair_connections(Peer& peer);
  void receive_status(Peer& peer, const Status& status);
  void receive_snapshot(Peer& peer, const SnapshotPiece& piece);
  void negotiate(Peer& peer);
  void choose_stance(Peer& peer);
  void send_status(Peer& peer);
  void request_data(Peer& donor, Stance stance);
  Result<> donate(Peer& peer);
  void choose_founder();
  Result<> found();

  // --- site_exchange.cc
  void begin_exchange(Peer& peer);
  bool send_packet(SiteLink& link);
  bool receive_packet(Peer& peer, const Packet& packet);
  Result<> check_packet(const Peer& peer, const Packet& packet) const;
  void merge_packet(Peer& peer, const Packet& packet);

  SiteOptions options_;
  SiteEnvironment& env_;
  SiteStore& store_;
  SiteState& state_;
  StateRecordWriter record_;
  Rounds rounds_;
  EditContext edits_;
  std::list<Peer> peers_;
  std::optional<Instant> comparing_since_;  // while data commands wait after an incomplete takeover
  const Takeover takeover_;
  bool must_found_;
  bool accepted_writes_ = false;
  bool stopped_ = false;
};

}  // namespace holdfast::node::sites
