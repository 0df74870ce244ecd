// Decides whether a primary with slow writes should hand over, and to which replica. Pure.
//
// Every sentinel keeps one of these for each group, and feeds it the same facts, including the attempts and handovers
// that other sentinels lead. See "A sick primary" in docs/internals/sentinel.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "sentinel/core/rules/info_parser.h"
#include "sentinel/model/sickness.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

class SickWatch {
 public:
  static constexpr Millis kPollPeriod{200};  // of all nodes, while the primary is slow

  struct Replica {
    Endpoint address;
    const NodeInfo* info = nullptr;
    Instant asked_at;         // `info` is from after this moment
    bool promotable = false;  // it follows the primary, and a failover could choose it
  };
  struct Group {
    Instant now;
    Millis limit{0};  // sick-timeout
    const NodeInfo* primary = nullptr;
    std::vector<Replica> replicas{};
    size_t fences_needed = 0;  // in strict mode
    Millis peers_min_wait{0};  // the highest min_wait() of the other sentinels
  };
  struct Verdict {
    std::optional<Endpoint> successor{};
    std::string_view obstacle{};  // for operators; empty if there is a successor, or if it is too early for one
  };

  // Takes the primary's last INFO, which arrived at `at`. The same one may be passed again.
  void observe(const NodeInfo& primary, Instant at, Millis limit);
  // Takes the epoch of this sentinel's last vote. An election while the primary is slow counts as an attempt to replace it.
  void note_vote(Epoch epoch, Instant now);
  // The last attempt has failed because this sentinel may not run FAILOVER on the primary.
  void note_forbidden_handover() { was_forbidden_ = true; }
  // Another node has become the primary.
  void switched(Instant now, Millis limit);
  // Call this whenever something has changed while the primary is slow, because it also tracks the replicas' health.
  Verdict judge(const Group& group);

  bool is_slow() const { return episode_.has_value(); }
  // Returns the primary's sickness, if its writes have been slow for `limit`.
  std::optional<Sickness> sickness(Millis limit) const;
  // Returns the sickness that would explain a change of the primary at this moment.
  std::optional<Sickness> recent_sickness(Instant now) const;
  // Returns how long a write must wait to justify another handover, or 0 if no earlier handover speaks against one.
  Millis min_wait() const { return last_handover_ ? last_handover_->min_wait : Millis(0); }

 private:
  // An unbroken period of slow writes, either on the primary's own host or at its voters.
  struct Episode {
    Sickness sickness;
    Millis slow_for{0};  // as the node reported it
    Instant seen_at;
    // A replica is in sync if it has reached the older of these two samples of the primary's offset.
    uint64_t older_offset = 0, newer_offset = 0;
    Instant sampled_at;
    std::map<Endpoint, Instant> healthier_since{};
    bool has_changed_cause = false;

    Nanos duration() const;
  };
  struct PastHandover {
    Millis min_wait{0};
    Instant forget_at;
    bool was_in_vain = false;
  };

  void review_last_handover(Instant at, Millis limit);
  static void track_health(Episode& episode, const Group& group);
  static Verdict choose(const Episode& episode, const Group& group, bool is_repeat);

  std::optional<Episode> episode_;
  std::optional<Sickness> recent_;
  Instant recent_at_;
  std::optional<PastHandover> last_handover_;
  Epoch voted_in_;
  int attempts_ = 0;  // that have left this primary in place
  Instant attempted_at_;
  bool was_forbidden_ = false;
};

}  // namespace holdfast::sentinel
