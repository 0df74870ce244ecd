// Decides whether a site relays its peers' writes, and keeps them in causal order while it does not.
//
// A site's mesh is steady once it has had a working site link to every member for three rounds, under one view. While that
// is true at all sites, each sends only its own writes and reports. When it ends, they resend all metadata and relay again.
#pragma once

#include <optional>
#include <vector>

#include "node/sites/messages.h"
#include "node/sites/site_environment.h"

namespace holdfast::node::sites {

class Mesh {
 public:
  // A site link that has carried no packet for this long may have failed.
  static constexpr Millis kLongestSilence = 3 * kHeartbeatInterval;
  // A packet waits at most this long for the writes of other sites that its sender had seen.
  static constexpr Millis kLongestWait{1000};

  // `complete` says that all of at least two other members have a working site link.
  void poll(bool complete, View view, Round round);
  bool is_steady() const { return steady_; }

  void link_opened(WriterId peer);
  void link_closed(WriterId peer);
  void batch_merged(WriterId peer, HybridTime written);
  // A packet may have brought these writes through a third site.
  void relayed(const std::vector<Written>& writes);
  // Returns what has been merged from each linked peer on its own site link.
  const std::vector<Written>& merged() const { return merged_; }
  // Also includes what may have been relayed.
  const std::vector<Written>& seen() const { return seen_; }
  // Returns whether one of these writes has yet to arrive on its site link.
  bool awaits(const std::vector<Written>& writes) const;

  // --- The circle; see pruning.h.
  void joined_circle(WriterId peer) { circle_ += peer; }
  void left_circle(WriterId peer);
  // Returns a number that is the same for all writers with the same circle.
  uint64_t circle_of(WriterId own) const { return circle_ + own; }
  // Some values that this site has may also be outside its circle.
  void expose() { ++exposures_; }
  uint64_t exposures() const { return exposures_; }

 private:
  void note_seen(const Written& written);

  std::vector<Written> merged_, seen_;
  uint64_t circle_ = 0;  // the sum of the peers' IDs
  uint64_t exposures_ = 0;
  View view_ = 0;
  std::optional<Round> complete_since_;
  bool steady_ = false;
};

}  // namespace holdfast::node::sites
