// Decides which node may be fenced as a voter if several report its ID. Pure. See docs/internals/strict-mode.md.
//
// A copy of a voter's directory has its ID, but not the writes that it acknowledges. Fencing the copy would neither stop
// the original nor find those writes. So an ID belongs to the address at which it was last seen in use.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "common/base/endpoint.h"
#include "common/base/run_id.h"
#include "common/time/clock.h"

namespace holdfast::sentinel {

class VoterClaims {
 public:
  enum class Presence : uint8_t { reachable, unreachable, removed };  // removed: the address has left the group
  using PresenceOf = std::function<Presence(const Endpoint&)>;

  // The process at this address has reported a voter ID.
  void claimed(const Endpoint& address, const RunId& voter, const RunId& process, Instant now);
  // That process has used its ID at `since` or later. Any other that had reported the ID by then is a copy, or has ended.
  void used(const Endpoint& address, Instant since);
  void forget(const Endpoint& address) { claims_.erase(address); }
  void forget_removed(const PresenceOf& presence_of);

  // Returns the address of another node that owns, or may own, the voter ID which this one has reported.
  std::optional<Endpoint> rival_of(const Endpoint& address, const PresenceOf& presence_of) const;
  // Returns whether some address of the group has reported this voter ID, and nothing else since.
  bool is_claimed(const RunId& voter, const PresenceOf& presence_of) const;
  // Returns true once for each process and ID. Requires a claim at this address.
  bool is_news(const Endpoint& address);

 private:
  struct Claim {
    RunId voter, process;
    Instant since{};
    std::optional<Endpoint> owner{};  // where the ID was seen in use
    bool reported = false;
  };
  std::map<Endpoint, Claim> claims_;
};

}  // namespace holdfast::sentinel
