// One configured peer: the greetings on its connections, its site link, and what an operator is told about it.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "node/sites/exchange.h"
#include "node/sites/pairing.h"
#include "node/sites/peer_info.h"

namespace holdfast::node::sites {

inline bool asks_for_data(Stance stance) { return stance == Stance::sync || stance == Stance::join; }

struct Donation {
  uint64_t incarnation = 0;
  std::optional<int64_t> awaited_offset;  // of the membership, until the snapshot has begun
};

struct SiteLink {
  SiteLink(const ConnectionPair& pair, Instant now) : pair(pair), paired_at(now), heard_at(now) {}

  ConnectionPair pair;
  Instant paired_at;
  Instant heard_at;
  Instant next_status_at;
  Stance stance = Stance::wait;
  std::optional<Status> sent;
  std::optional<Status> theirs;
  std::optional<Instant> asked_for_data_at;  // by the peer
  std::optional<Donation> donation;
  std::optional<Exchange> exchange;
};

class Peer {
 public:
  Peer(SiteContext& site, std::string name);

  // --- Connections. A site link begins once both have been greeted.
  // Closes connections that have timed out, and dials if necessary.
  void poll_connections();
  // Takes a call from a process with this peer's name, or returns why it is refused.
  Result<> accept(ConnectionId connection, const Greeting& theirs);
  bool is_unpaired_input(ConnectionId connection) const { return pairing_.is_dialed(connection); }
  bool is_link_input(ConnectionId connection) const { return link && link->pair.input == connection; }
  Result<> receive_greeting(ConnectionId connection, const Message& message);
  // Ignores a connection that is not this peer's.
  void disconnected(ConnectionId connection, std::string_view why);
  void close_link(std::string_view why);
  void close_connections(std::string_view why);

  // --- The site link.
  void begin_exchange();
  // Returns false if the packet must be offered again.
  bool receive_packet(const Packet& packet);
  // Returns whether the site link leads to a primary that has been replaced or forgotten.
  bool is_outdated() const;
  // Returns whether the sites have compared their states and, if they exchange writes, their clocks.
  bool has_answered() const;

  // --- Operators.
  PeerState state() const;
  PeerInfo info() const;
  void log_reason();

  const std::string name;
  std::optional<SiteLink> link;
  std::string reason;

 private:
  static constexpr Millis kLongestSilenceTimeout = 16 * kSilenceTimeout;

  const ConnectionPair* pair() const { return link ? &link->pair : nullptr; }
  Greeting greeting() const;
  // Returns the protocol version that both sides will speak.
  Result<uint64_t> check_greeting(const Greeting& theirs) const;
  void pair_connections();

  SiteContext& site_;
  Pairing pairing_;
  LagMeter lag_;
  Millis silence_timeout_ = kSilenceTimeout;
  Millis clock_ahead_by_{0};
  std::string logged_reason_;
  std::map<std::string, Instant> logged_at_;  // recent reasons, since the sites were last linked
  Instant next_log_at_;
};

using Peers = std::list<Peer>;

}  // namespace holdfast::node::sites
