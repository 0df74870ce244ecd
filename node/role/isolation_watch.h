// Applies isolated-primary-timeout: feeds the isolation guard with the times at which sentinels and replicas were last
// heard, and disconnects the clients whose writes can no longer be acknowledged.
#pragma once

#include <string>

#include "node/replication/role_environment.h"
#include "node/role/isolation_guard.h"

namespace holdfast::node {

class IsolationWatch {
 public:
  explicit IsolationWatch(const RoleEnvironment& environment) : env_(environment) {}

  // Call when the options or the role may have changed. `guarded`: this is a primary without a strict-mode record.
  void update(bool guarded);
  // Reports a sentinel's hello. `names_us`: the hello's primary has an address of this node.
  void heard(uint64_t connection, const Hello& hello, bool names_us);

  // Returns whether writes are refused because this primary is isolated and may have been replaced. Checks the links
  // only if the last result may have changed.
  bool refuses(Instant now) { return now >= good_until_ && (guard_.refusing() || look(now)); }
  // Returns whether the reply to a write may be sent now. Reads the clock.
  bool may_acknowledge() { return good_until_ == Instant::max() || !refuses(env_.clock.now()); }

  // Returns lines for INFO, each with CRLF; empty while the guard is off.
  std::string info() const;

 private:
  bool look(Instant now);
  void after(bool refused, Instant now);
  void arm_timer();

  const RoleEnvironment& env_;
  IsolationGuard guard_;
  bool guarded_ = false;
  Instant good_until_ = Instant::max();
};

}  // namespace holdfast::node
