// The keys that a cache's clients have changed, for as long as a peer may be missing those changes. If the cache has to
// take that peer's data, these keys are outdated in it.
//
// The metadata cannot tell this. It also has the peers' writes, and is pruned, and settles once a peer is forgotten.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "node/sites/key_filter.h"
#include "node/sites/site_state.h"

namespace holdfast::node::sites {

struct SiteOptions;

// This site's report of the next round follows its writes. A member has that report before it begins the round after,
// and this site begins the third round once all members have reported the second.
inline constexpr Round kRoundsUntilDelivered = 3;

class UndeliveredKeys {
 public:
  // Earlier changes are known only as far as the metadata shows them, which it does not for a forgotten peer.
  UndeliveredKeys(const SiteState& state, const SiteOptions& options);

  void add(Key key) { newer_.add(key); }
  // Drops the keys that all members have, except for the forgotten peers.
  void poll(const SiteState& state, const SiteOptions& options, SiteStore& store);

  // Determines outdated(), just before the data is replaced with that of this peer.
  void take_data_of(std::string_view donor, uint64_t incarnation, const SiteState& state, SiteStore& store);
  // Is valid until the next poll. The removals of these keys then count as undelivered changes.
  const KeyFilter& outdated() const { return older_; }
  size_t bytes() const;

 private:
  void add_inherited(const SiteState& state, SiteStore& store);

  size_t filter_bytes_;
  KeyFilter older_{filter_bytes_}, newer_{filter_bytes_};
  std::optional<Round> newer_since_;
  bool inherits_ = true;  // Changes from before this object may be undelivered, and have not been added.
  std::map<std::string, KeyFilter, std::less<>> missed_by_;  // forgotten peers
};

}  // namespace holdfast::node::sites
