// Keeps one read from stalling or crashing one node after another. Pure.
//
// The client of a slow read stays with its node. If the client or the node does not last until the reply, a retry is likely,
// and the other nodes must reject it. Unlike the Quarantine of the primary's clients, this does not wait for a failover.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/link/fingerprint.h"
#include "common/link/running_notice.h"
#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

class Fields;

class SlowReads {
 public:
  static constexpr Seconds kDuration{60};  // of a quarantine, from the last notice

  // Adds the request of a notice. take_notice() must follow.
  void add(const link::RunningNotice& notice, link::Fingerprint request);
  // `tolerance` is how long the sentinels wait for a busy primary.
  void take_notice(const link::RunningNotice& notice, Millis tolerance, Instant now);
  void abandoned(uint64_t tag);  // that link's client has left, or its node has failed

  // Returns the last notice about the link, unless it came before `since`.
  std::optional<link::RunningNotice> notice_about(uint64_t tag, Instant since) const;
  std::vector<link::Fingerprint> quarantined(Millis down_after, Instant now) const;

  void describe(Fields& field);  // see saved_state.cc

 private:
  struct Entry {
    link::RunningNotice notice;
    link::Fingerprint request = 0;
    Instant noticed = {};
    bool harmful = false;

    void describe(Fields& field);
  };
  std::vector<Entry> entries_;
};

}  // namespace holdfast::sentinel::proxy
