#include "sentinel/core/rules/voter_claims.h"

#include <algorithm>
#include <utility>

namespace holdfast::sentinel {

void VoterClaims::claimed(const Endpoint& address, const RunId& voter, const RunId& process, Instant now) {
  Claim& claim = claims_[address];
  if (claim.voter == voter && claim.process == process) return;
  const bool owner_has_restarted = claim.voter == voter && claim.owner == address;
  claim = {.voter = voter, .process = process, .since = now};
  if (owner_has_restarted) claim.owner = address;
}

void VoterClaims::used(const Endpoint& address, Instant since) {
  const auto found = claims_.find(address);
  if (found == claims_.end()) return;
  for (auto& [at, claim] : claims_) {
    if (claim.voter != found->second.voter) continue;
    if (claim.process == found->second.process) {
      claim.owner = at;  // a node may be known at two addresses
    } else if (claim.since <= since) {
      claim.owner = address;
    }
  }
}

void VoterClaims::forget_removed(const PresenceOf& presence_of) {
  std::erase_if(claims_, [&](const auto& entry) { return presence_of(entry.first) == Presence::removed; });
}

// If neither of two nodes has been seen to use the ID, a failover fences both, and counts them as one voter.
std::optional<Endpoint> VoterClaims::rival_of(const Endpoint& address, const PresenceOf& presence_of) const {
  const auto found = claims_.find(address);
  if (found == claims_.end() || found->second.owner == address) return std::nullopt;
  const Claim& own = found->second;
  if (own.owner) return own.owner;
  for (const auto& [at, claim] : claims_) {
    if (claim.voter != own.voter || claim.process == own.process) continue;
    const Presence presence = presence_of(at);
    if (claim.owner ? claim.owner == at && presence != Presence::removed : presence == Presence::unreachable) return at;
  }
  return std::nullopt;
}

bool VoterClaims::is_claimed(const RunId& voter, const PresenceOf& presence_of) const {
  return std::ranges::any_of(claims_, [&](const auto& entry) {
    return entry.second.voter == voter && presence_of(entry.first) != Presence::removed;
  });
}

bool VoterClaims::is_news(const Endpoint& address) { return !std::exchange(claims_.at(address).reported, true); }

}  // namespace holdfast::sentinel
