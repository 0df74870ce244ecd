// What a primary tells its peers in its greeting, so that a mistake at one site cannot damage another, and so that caches
// that have forgotten each other agree on which one keeps its data.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "node/sites/encoding.h"

namespace holdfast::node::sites {

// An eviction removes its key at all sites, so the site with the harshest settings decides for all.
struct Eviction {
  enum class Scope : uint8_t { no_keys, expiring_keys, all_keys };
  static constexpr uint64_t kUnlimited = UINT64_MAX;

  Scope scope = Scope::no_keys;
  uint64_t maxmemory = kUnlimited;

  // Returns whether these settings can evict keys that the other ones keep.
  bool is_harsher_than(const Eviction& other) const {
    return scope != Scope::no_keys && maxmemory != kUnlimited && (scope > other.scope || maxmemory < other.maxmemory);
  }
  bool may_evict_any_key() const { return is_harsher_than({Scope::expiring_keys, 0}); }
  // Returns the harshest settings that a site with these accepts at a peer.
  Eviction tolerance() const { return {scope, maxmemory == kUnlimited ? kUnlimited : maxmemory / 2}; }
  bool operator==(const Eviction&) const = default;
};

// The members of a dataset, as one of them sees it.
struct Side {
  uint64_t members = 0;
  std::string first_member;  // by name

  bool outweighs(const Side& other) const {
    return members != other.members ? members > other.members : first_member < other.first_member;
  }
  bool operator==(const Side&) const = default;
};

struct Traits {
  Eviction eviction;
  Eviction tolerance;    // for the receiver's eviction
  bool relinks = false;  // The sender gives up its data if it is on the losing side.
  Side side;
  bool keeps_keys = false;             // The sender is persistent, and has keys that it never evicts.
  bool third_site_keeps_keys = false;  // The sender has reached such a site, which the receiver may be unable to reach.
  bool operator==(const Traits&) const = default;
};

// Fails with the reason for an operator if either site would evict keys that the other must keep.
Result<> check_eviction(std::string_view site, const Traits& own, std::string_view peer, const Traits& theirs);

void put_eviction(std::string& to, const Eviction& eviction);
Eviction read_eviction(Decoder& from);
void put_traits(std::string& to, const Traits& traits);
// Ignores what follows the known fields. Returns the defaults if those are missing, so that a peer which is too old to send
// them is refused for its version.
Traits parse_traits(std::string_view bytes);

}  // namespace holdfast::node::sites
