// Remembers the requests that took down a primary, so that later primaries reject them from any client for a while. A
// library that times out retries on a new connection, of which the old connection's Blame knows nothing. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "common/base/run_id.h"
#include "common/link/fingerprint.h"
#include "common/link/running_notice.h"
#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

class Fields;

class Quarantine {
 public:
  static constexpr Seconds kDuration{60};

  // Adds the request of a notice from the primary with this replication ID. take_notice() must follow.
  void suspect(const link::RunningNotice& notice, link::Fingerprint request, const RunId& history);
  // `tolerance` is how long the sentinels wait for a busy primary.
  void take_notice(const link::RunningNotice& notice, Millis tolerance, Instant now);
  // Returns what the primary with this replication ID must reject. The time starts with the first call for a successor.
  std::vector<link::Fingerprint> enforce(const RunId& history, Instant now);

  void describe(Fields& field);  // see saved_state.cc

 private:
  struct Entry {
    uint64_t tag = 0, position = 0;
    link::Fingerprint request = 0;
    RunId history;
    Instant until;
    bool enforced = false;
    bool is_cause = false;  // it crashed its primary, or ran for long enough to explain a failover

    void describe(Fields& field);
  };
  std::vector<Entry> entries_;  // the oldest first
};

}  // namespace holdfast::sentinel::proxy
