// What a sentinel knows about the group as a whole, and about the process at the primary's address. Plain data;
// sentinel/core/observation and sentinel/core/detection write it.
#pragma once

#include <map>
#include <optional>

#include "common/base/run_id.h"
#include "common/time/clock.h"
#include "sentinel/core/monitored/link.h"
#include "sentinel/core/rules/primary_choice.h"

namespace holdfast::sentinel {

struct GroupIdentity {
  // A sentinel without state waits this long for hellos and holding replicas before it founds or re-elects anything.
  static constexpr Millis kListening{3000};

  std::optional<RunId> id;     // empty until a Holdfast node has been the primary under these sentinels
  bool is_cache = false;       // no member has an AOF or save points
  bool joined = false;         // the group is configured with group-name
  bool knows_members = false;  // it has had state, or has read the members from a node
  Instant watched_since;
  std::optional<Instant> primary_reached_at;  // when a node at the primary's address first reported that it had loaded

  // The nodes that were known by hearsay, and did not prove to be members.
  struct Rejection {
    bool has_group = false;  // otherwise it may be a rebuilt member
    int count = 0;
    Instant ask_at = kNever;
  };
  std::map<Endpoint, Rejection> rejected;

  Instant listens_until() const { return watched_since + kListening; }
};

struct Tenure {
  // After a primary has served for this long, data that turns up elsewhere may be very old.
  static constexpr Millis kProbation{60000};
  // Replicas reconnect within a second, and a classic primary waits for them for three.
  static constexpr Millis kRecoveryBegins{2000};

  std::optional<RunId> process;  // empty if none has been judged in this configuration
  std::optional<RunId> elected;  // the process that was known at the address when the configuration named it
  Standing standing = Standing::trusted;
  Instant since = kLongAgo;              // when the process was judged, unless it was trusted
  std::optional<Instant> serving_since;  // empty while it is unconfirmed, or emptied and without a write
  std::optional<Instant> served_before;  // when the previous process was last seen to serve
  std::optional<Instant> behind_since;   // since when a member has seemed to have more data
  bool failed = false;                   // it is down for a reason other than its data
  bool yielded = false;                  // it has counted as down because a member has more data
  // The newest branch of a primary that was elected or found to have the newest data. Only this is named to replicas.
  RunId branch;
  // When it reported its last write at a clean shutdown, unless it has replied since. The data marks are then complete.
  std::optional<Instant> stopped_at{};

  bool is_established(Instant now) const { return serving_since && now >= *serving_since + kProbation; }
  bool has_group_data() const { return standing == Standing::trusted || standing == Standing::restarted; }
};

}  // namespace holdfast::sentinel
