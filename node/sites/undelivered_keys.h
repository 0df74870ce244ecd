// The keys that a cache's clients have changed, for as long as a peer may be missing those changes. If the cache has to
// take that peer's data, these keys are outdated in it.
//
// A deletion by pattern does not find the keys that the cache has evicted, and names none of them. So an evicted or expired key is
// outdated too if a client has listed keys with a pattern that can match it. The other evictions must not count, because they
// would take the keys that are in use at the peer.
//
// The metadata cannot tell this. It also has the peers' writes, and is pruned, and settles once a peer is forgotten.
// From then on, and while there is no site state, a successor could not even estimate the keys, so the primary shares them
// with its replicas.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/sites/key_filter.h"
#include "node/sites/site_state.h"
#include "node/sites/site_store.h"

namespace holdfast::node::sites {

struct SiteOptions;

// This site's report of the next round follows its writes. A member has that report before it begins the round after,
// and this site begins the third round once all members have reported the second.
inline constexpr Round kRoundsUntilDelivered = 3;

class UndeliveredKeys {
 public:
  // Earlier changes are known only as far as the metadata shows them, which it does not for a forgotten peer.
  UndeliveredKeys(const SiteState& state, const SiteOptions& options);

  void add(Key key) { add_hash(KeyFilter::hash_of(key)); }
  void add_database(int db);
  void add_eviction(Key key);
  void add_listing(int db, std::string_view pattern);
  // Drops the keys that all members have, except for the peers that are not members.
  void poll(const SiteState& state, const SiteOptions& options, SiteStore& store);

  // Determines outdated(), just before the data is replaced with that of this peer. Returns false if some may be missing.
  bool take_data_of(std::string_view donor, uint64_t incarnation, const SiteState& state, SiteStore& store);
  // Is valid until the next poll. The removals of these keys then count as undelivered changes.
  const KeyFilter& outdated() const { return older_; }
  // Returns false if some keys that a forgotten peer has missed are unknown, as after a restart.
  bool is_complete() const;
  size_t bytes() const;

  // --- The replicas' copies. See docs/formats/site-state.md for the updates.
  bool is_shared() const { return shared_; }
  // Makes the next poll share everything again, because a replica may have no copy.
  void share_again() { copies_are_whole_ = false; }
  void stop_sharing();
  bool has_update() const { return !update_.empty(); }
  std::string take_update() { return std::exchange(update_, {}); }
  // Creates, changes or drops a replica's copy. An update that is malformed drops it.
  static void apply_update(std::string_view update, std::optional<UndeliveredKeys>& copy);

 private:
  struct Missed {
    KeyFilter keys;
    bool is_complete = true;
  };

  explicit UndeliveredKeys(Decoder& from);
  void add_hash(uint64_t hash);
  void share_all();
  void add_inherited(const SiteState& state, SiteStore& store);
  void end_generation(size_t filter_bytes, const std::vector<std::string>& forgotten);

  size_t filter_bytes_;
  KeyFilter older_{filter_bytes_}, newer_{filter_bytes_};
  std::optional<Round> newer_since_;
  bool inherits_ = true;  // Changes from before this object may be undelivered, and have not been added.
  std::map<std::string, Missed, std::less<>> missed_by_;  // the peers that are not members
  bool shared_ = false, copies_are_whole_ = false;
  std::string update_;
};

}  // namespace holdfast::node::sites
