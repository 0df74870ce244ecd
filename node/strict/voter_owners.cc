#include "node/strict/voter_owners.h"

#include <algorithm>

namespace holdfast::node {

Instant VoterOwners::note_rival(Owner& owner, const std::optional<RunId>& process, Instant proof_after) {
  constexpr size_t kMaxRivals = 64;
  if (owner.rivals.size() >= kMaxRivals) owner.rivals.clear();
  return owner.rivals.try_emplace(process, proof_after).first->second;
}

VoterOwners::Verdict VoterOwners::judge(const CopyGreeting& greeting, const Greeter& from, Instant now) {
  const auto found = owners_.find(greeting.copy);
  if (found == owners_.end()) return Verdict::owner;
  Owner& owner = found->second;
  const bool same_address = owner.from.address == from.address;
  if (owner.closed_as != kOpen) return same_address ? Verdict::owner : Verdict::elsewhere;
  if (!same_address) return Verdict::twin;
  if (owner.process == greeting.process) return Verdict::owner;

  // A host that loses power leaves its connection half open, so only a sign of life shows that there are two processes.
  // A replica acknowledges every second, and the last acknowledgement of a dead one may still be on its way.
  constexpr Seconds kInFlight{1}, kSilence{3};
  if (owner.heard_at >= note_rival(owner, greeting.process, now + kInFlight)) return Verdict::twin;
  return now - owner.heard_at >= kSilence ? Verdict::owner : Verdict::undecided;
}

void VoterOwners::bind(const CopyGreeting& greeting, const Greeter& from, Instant now) {
  constexpr size_t kMaxOwners = 1024;
  closed(from.connection);  // a connection has one ID at a time
  if (owners_.size() >= kMaxOwners) {
    const auto oldest = std::ranges::min_element(owners_, {}, [](const auto& each) { return each.second.closed_as; });
    if (oldest->second.closed_as != kOpen) owners_.erase(oldest);
  }
  const auto [entry, is_new] = owners_.try_emplace(greeting.copy);
  Owner& owner = entry->second;
  // If the replaced process returns, it is a twin. Otherwise two of them could interrupt each other's full syncs forever.
  if (!is_new && owner.process != greeting.process) note_rival(owner, owner.process, now);
  owner.from = from;
  owner.process = greeting.process;
  owner.closed_as = kOpen;
  owner.heard_at = now;
}

void VoterOwners::acknowledged(const RunId& voter, Instant now) {
  if (const auto found = owners_.find(voter); found != owners_.end()) found->second.heard_at = now;
}

void VoterOwners::closed(uint64_t connection) {
  for (auto& [voter, owner] : owners_) {
    if (owner.from.connection == connection && owner.closed_as == kOpen) owner.closed_as = closed_++;
  }
}

}  // namespace holdfast::node
