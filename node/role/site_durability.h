// Decides when a site's next primary is sure to have what this one has propagated, so that other sites may rely on it.
// RoleMachine owns this. The functions implement those of sites::SiteEnvironment. Pure.
#pragma once

#include <cstdint>
#include <map>

#include "node/replication/role_environment.h"

namespace holdfast::node {

namespace sites {
enum class Durability : uint8_t;
}  // namespace sites
class Membership;
class StrictMachine;

class SiteDurability {
 public:
  SiteDurability(const RoleEnvironment& environment, const Membership& membership, const StrictMachine& strict)
      : env_(environment), membership_(membership), strict_(strict) {}

  bool replicas_have_site_name() const;
  // Asks for acknowledgements of everything propagated so far, and returns the ticket to pass to check().
  int64_t request();
  sites::Durability check(int64_t ticket) const;

  // --- For RoleMachine.
  void expect_replicas();  // The node has become the primary, and its replicas have yet to connect.
  void note_replicas();    // Call this when a replica has come online, and every second.

 private:
  struct Offsets {
    int64_t stream = 0;
    AofOffset aof{};
  };
  bool may_be_promoted(const ReplicaRow& replica) const;
  bool has_site_name(const ReplicaRow& replica) const;
  sites::Durability check_replicas(int64_t offset) const;

  const RoleEnvironment& env_;
  const Membership& membership_;
  const StrictMachine& strict_;
  std::map<int64_t, Offsets> tickets_;      // the latest ones
  std::map<Endpoint, Instant> successors_;  // the replicas that could continue this site, and when they were last heard
  std::map<Endpoint, Instant> unnamed_;     // the same for promotable replicas without its name
  size_t expected_replicas_ = 0;
  Instant expected_until_;
};

}  // namespace holdfast::node
