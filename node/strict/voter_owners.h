// Binds each voter ID that a primary has met to one replica. Pure.
//
// A copy of a voter's directory has its ID. If the primary committed writes with one of the two while the sentinels
// fenced the other, those writes would be lost. A primary cannot tell a replica that has moved from a copy whose original
// is unreachable, so an ID stays with its address. See docs/internals/strict-mode.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "common/time/clock.h"
#include "node/replication/commit_listener.h"

namespace holdfast::node {

class VoterOwners {
 public:
  enum class Verdict : uint8_t {
    owner,
    elsewhere,  // the ID was last used at another address
    twin,       // another process is connected with this ID
    undecided,  // the connection with this ID may be left from the replica's own former process
  };
  Verdict judge(const CopyGreeting& greeting, const Greeter& from, Instant now);
  // Returns where the owner is. Requires an ID that has been bound.
  const std::string& address_of(const RunId& voter) const { return owners_.at(voter).from.address; }

  void bind(const CopyGreeting& greeting, const Greeter& from, Instant now);
  void acknowledged(const RunId& voter, Instant now);
  void closed(uint64_t connection);

 private:
  struct Owner {
    Greeter from;
    std::optional<RunId> process;
    uint64_t closed_as = kOpen;  // how many connections had been closed before this one
    Instant heard_at;
    // Other processes at the same address, and the time after which a sign of the owner proves that both are running.
    std::map<std::optional<RunId>, Instant> rivals;
  };
  static constexpr uint64_t kOpen = UINT64_MAX;
  static Instant note_rival(Owner& owner, const std::optional<RunId>& process, Instant proof_after);

  std::map<RunId, Owner> owners_;
  uint64_t closed_ = 0;
};

}  // namespace holdfast::node
