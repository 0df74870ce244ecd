#include "node/strict/voter_owners.h"

#include <algorithm>

namespace holdfast::node {

VoterOwners::Verdict VoterOwners::judge(const CopyGreeting& greeting, const Greeter& from) const {
  const auto found = owners_.find(greeting.copy);
  if (found == owners_.end()) return Verdict::owner;
  const Owner& owner = found->second;
  const bool same_address = owner.from.address == from.address;
  if (owner.closed_as == kOpen) {
    return same_address && owner.process == greeting.process ? Verdict::owner : Verdict::twin;
  }
  // Version 0.4.0 cannot change its ID on request, so it would never replicate again after a move.
  return same_address || !greeting.process ? Verdict::owner : Verdict::elsewhere;
}

void VoterOwners::bind(const CopyGreeting& greeting, const Greeter& from) {
  constexpr size_t kMaxOwners = 1024;
  closed(from.connection);  // a connection has one ID at a time
  if (owners_.size() >= kMaxOwners) {
    const auto oldest = std::ranges::min_element(owners_, {}, [](const auto& each) { return each.second.closed_as; });
    if (oldest->second.closed_as != kOpen) owners_.erase(oldest);
  }
  owners_[greeting.copy] = {from, greeting.process};
}

void VoterOwners::closed(uint64_t connection) {
  for (auto& [voter, owner] : owners_) {
    if (owner.from.connection == connection && owner.closed_as == kOpen) owner.closed_as = closed_++;
  }
}

}  // namespace holdfast::node
