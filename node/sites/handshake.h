// Takes each new site link to an exchange of packets, a sync or divergence, and founds the dataset.
#pragma once

#include <algorithm>

#include "node/sites/peer.h"
#include "node/sites/verdict.h"

namespace holdfast::node::sites {

class Handshake {
 public:
  static constexpr Millis kLongestWaitForRoom{15'000};

  // With `must_found`, this site founds a dataset whatever its peers have.
  Handshake(SiteContext& site, Peers& peers, bool must_found) : site_(site), peers_(peers), must_found_(must_found) {}

  // Closes all connections, because their greetings name the old term.
  void take_term();
  // Requires that there is no site state.
  void choose_founder();
  // Does nothing unless the peer has a site link that does not exchange packets yet.
  void negotiate(Peer& peer);
  void receive_status(Peer& peer, const Status& status);
  Result<> join(Peer& peer);
  // Returns whether this site has asked a peer for its data.
  bool syncing() const {
    return std::ranges::any_of(peers_, [](const Peer& peer) { return peer.link && asks_for_data(peer.link->stance); });
  }
  // Returns whether it has done so as a cache that relinks.
  bool relinking() const {
    return std::ranges::any_of(
        peers_, [](const Peer& peer) { return peer.link && asks_for_data(peer.link->stance) && peer.link->relinks; });
  }

 private:
  void choose_stance(Peer& peer);
  Verdict judge(Peer& peer);
  bool would_purge_kept_keys() const;
  std::string_view obstacle_to_sync(const Verdict& verdict) const;
  void send_status(Peer& peer);
  void request_data(Peer& donor, Stance stance);
  Result<> admit(Peer& peer);
  Result<> donate(Peer& peer);
  Result<> found();

  SiteContext& site_;
  Peers& peers_;
  bool must_found_;
};

}  // namespace holdfast::node::sites
