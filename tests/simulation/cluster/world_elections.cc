// Several shards need a new primary at the same moment, so their elections compete for epochs.
#include <algorithm>

#include "tests/simulation/cluster/world.h"

namespace holdfast::cluster_simulation {

void World::cause_election(size_t shard, Cause cause) {
  using cluster::TakeOver;
  constexpr Millis kNeverAgain{100000000};
  Member& primary = *members_[shard];
  Member& replica = *members_[shape_.shards + shard];
  switch (cause) {
    case Cause::failover:
      if (const auto error = replica.order(TakeOver{})) fail(*error);
      return;
    case Cause::forced_failover:
      crash(primary, true, kNeverAgain);
      if (const auto error = replica.order(TakeOver{TakeOver::How::force})) fail(*error);
      return;
    case Cause::shutdown:
      return static_cast<OurMember&>(primary).leave();
    case Cause::crash:
      return crash(primary, false, kNeverAgain);
    case Cause::long_load:
      primary.load_time = kNeverAgain;
      return crash(primary, false, Millis(100));
    case Cause::lost_files:
      crash(primary, false, Millis(100));
      primary.lose_data();
      replica.lags = true;  // otherwise the primary might copy it instead of handing over
      return;
  }
}

Outcome World::run_elections(const std::vector<Cause>& causes, Micros delay) {
  warm_up();
  slowest_ = 2 * delay;
  network().set_profile({.delay = delay, .jitter = delay});
  run_for(between(0, 500));
  for (size_t shard = 0; shard < causes.size(); ++shard) cause_election(shard, causes[shard]);
  wait_until(Seconds(20), "every shard has a new primary", [&] { return outcome_.takeovers >= causes.size(); });
  if (ours_.longest_candidacy >= Seconds(1)) fail("an election has taken {} ms", count_ms(ours_.longest_candidacy));
  outcome_.healing = ours_.longest_candidacy;
  return finish(outcome_);
}

}  // namespace holdfast::cluster_simulation
