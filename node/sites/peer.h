// One configured peer: the greetings on its connections, its site link, and what an operator is told about it.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "node/sites/catch_up.h"
#include "node/sites/exchange.h"
#include "node/sites/pairing.h"
#include "node/sites/peer_info.h"
#include "node/sites/start_wait.h"

namespace holdfast::node::sites {

inline bool asks_for_data(Stance stance) { return stance == Stance::sync || stance == Stance::join; }

struct Donation {
  uint64_t incarnation = 0;
  std::optional<int64_t> awaited_offset;  // of the membership, until the snapshot has begun
};

struct SiteLink {
  SiteLink(const ConnectionPair& pair, Instant now) : pair(pair), expects_news_since(now), heard_at(now) {}

  ConnectionPair pair;
  Instant expects_news_since;  // of the peer's membership
  Instant heard_at;
  Instant next_status_at;
  Stance stance = Stance::wait;
  std::optional<Status> sent;
  std::optional<Status> theirs;
  std::optional<Instant> asked_for_data_at;  // by the peer
  std::optional<Donation> donation;
  std::optional<Exchange> exchange;
  Traits traits;         // the peer's
  Side offered_side;     // in this primary's greeting
  bool relinks = false;  // This cache is to take the peer's data without an operator.
  CatchUp catch_up;
  bool relays = false;  // This site is catching up with a third one.
  RelayedBacklog relayed;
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
  // A part of a message has arrived on the site link.
  void receiving();

  // --- Catching up.
  // Tells the peer whether this site is catching up with a third one, whose writes it may get only from here.
  void set_relaying(bool relays);
  bool is_sending_backlog() const { return link && link->exchange && link->catch_up.behind(site_.env.now()); }
  void add_to(StartWait::Finding& finding, const StartWait& wait);
  // Returns whether the peer is reachable, and has many writes that this site is missing.
  bool is_ahead() const;
  bool is_silent() const;

  // --- Eviction.
  Traits own_traits() const;
  // Returns whether these settings would evict keys that the peer must keep, as far as its last greeting shows.
  bool objects_to(const Eviction& eviction) const;
  bool keeps_keys() const;
  // Returns whether the peer must keep its keys, or knows a third site that must.
  bool side_keeps_keys() const;
  bool has_greeted() const { return reached_traits_.has_value(); }
  // Returns whether this site's settings were at least as harsh when the sites last linked.
  bool has_agreed_to(const Eviction& eviction) const { return agreed_ && !eviction.is_harsher_than(*agreed_); }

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
  bool has_answered(StartWait::Goal goal) const;

  SiteContext& site_;
  Pairing pairing_;
  LagMeter lag_;
  Millis silence_timeout_ = kSilenceTimeout;
  Millis clock_ahead_by_{0};
  std::optional<Traits> reached_traits_;  // in the last greeting from the peer's address
  Side offered_side_;                     // to the last caller
  std::optional<Eviction> agreed_;
  uint64_t matched_maxmemory_ = Eviction::kUnlimited;  // this site's, when it last tolerated the peer's on its own
  int exchanges_ = 0;
  bool has_caught_up_ = false;  // on any site link of this primary
  bool advanced_ = false;       // since the start wait last asked
  std::string logged_reason_;
  std::map<std::string, Instant> logged_at_;  // recent reasons, since the sites were last linked
  Instant next_log_at_;
};

using Peers = std::list<Peer>;

}  // namespace holdfast::node::sites
