// What an operator expects of one primary, whatever happens to the others:
//   - After a start, it serves only once it has what its reachable peers had, unless a timeout has expired.
//   - It merges nothing from a site that evicts keys which it must keep.
//   - A cache that relinks refuses no write because of a peer, and needs no operator after sites have forgotten each other.
#pragma once

#include <map>
#include <string>

#include "node/sites/site_machine.h"
#include "tests/simulation/sites/oracle.h"

namespace holdfast::simulation::sites {

class Primary;

class Safeguards {
 public:
  // `from_files`: the process knows of no predecessor.
  void started(Primary& primary, bool from_files);
  void check(Primary& primary);
  static void check_after_poll(Primary& primary);
  void check_merge(Primary& primary, const Eviction& sender) const;
  void set_eviction(const Eviction& eviction);
  const Eviction& eviction() const { return eviction_; }

 private:
  struct Debt {
    std::string label;  // of the peer's primary
    Writes writes;
  };
  void check_first_service(Primary& primary);

  std::map<int, Debt> owed_;  // by each peer when this primary started, until it serves
  Instant started_at_;
  Eviction eviction_;
  uint64_t smallest_maxmemory_ = Eviction::kUnlimited;  // After a raise, the peers may still have this.
};

}  // namespace holdfast::simulation::sites
