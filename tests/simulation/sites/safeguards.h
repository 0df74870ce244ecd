// What an operator expects of one primary, whatever happens to the others:
//   - After a start, it serves only once it has what its reachable peers had, unless a timeout has expired.
//   - It merges nothing from a site that evicts keys which it must keep.
//   - No other site's eviction takes a key that its clients are reading.
//   - Once all members have reported a current release, its flush adds no metadata for a key that had none.
//   - A cache that relinks refuses no write because of a peer, and needs no operator after sites have forgotten each other.
//   - If a cache syncs by itself after a start, no key that its clients have written or deleted since gets the peer's value.
#pragma once

#include <map>
#include <set>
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
  static bool needs_compact_flush(const Primary& primary);
  void check_merge(Primary& primary, const Eviction& sender) const;
  void client_changed(Key key) { changed_.emplace(key); }
  // The site has founded a dataset or begun a round, so its data is no longer from before its start.
  void forget_changes() { changed_.clear(); }
  void synced(bool by_itself);
  // A client has read kPopularKey.
  void client_read() { is_read_ = true; }
  void begin_merge(Primary& primary);
  void set_eviction(const Eviction& eviction);
  const Eviction& eviction() const { return eviction_; }

 private:
  struct Debt {
    std::string label;  // of the peer's primary
    Writes writes;
  };
  void check_first_service(Primary& primary);

  std::map<int, Debt> owed_;     // by each peer when this primary started, until it serves
  std::set<OwnedKey> changed_;   // by clients, since the start or the last sync
  std::set<OwnedKey> outdated_;  // in the data from a sync, until it has been purged
  bool is_read_ = false, must_keep_read_key_ = false;
  Instant started_at_;
  Eviction eviction_;
  uint64_t smallest_maxmemory_ = Eviction::kUnlimited;  // After a raise, the peers may still have this.
};

}  // namespace holdfast::simulation::sites
