// The events of a GroupWorld in which a node runs a slow command.
#include <fmt/format.h>

#include <algorithm>

#include "tests/simulation/group/group_world.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation {

namespace {

constexpr Millis kBusyTimeout{15000};
constexpr Millis kUntilCalm{2500};  // after an earlier event, until all links are back and have carried a hello

}  // namespace

// Below busy-timeout nothing may happen, even if a minority of the sentinels cannot ask the node.
void GroupWorld::sit_out_slow_command() {
  run_for(kUntilCalm);
  terms_.loses_nothing = true;
  const auto epoch_at = [this](size_t each) { return sentinel_at(each).core().summary(main_.name)->config_epoch; };
  const sentinel::Epoch epoch = epoch_at(main_.sentinels.front());
  const size_t host = chance(0.8) ? primary_ : any_of(replicas());
  const Millis duration = between(500, kBusyTimeout.count() - 200);
  node(host).run_slow_command(duration);
  run_for(duration / 2);
  // For a minute, the isolation guard also counts a sentinel that has been replaced, and then cannot spare another.
  const bool counts_former_sentinel =
      node(host).role().info().contains("known_sentinels:") &&
      !node(host).role().info().contains(fmt::format("known_sentinels:{}\r", main_.sentinels.size()));
  if (chance(0.3) && !(counts_former_sentinel && excuse("guard_counts_a_former_sentinel"))) {
    SentinelProcess& restarted = sentinel_at(any_of(main_.sentinels));
    restarted.crash();
    restart_later(restarted, between(10, 1000));
  }
  run_for(node(host).stalled_until - now());
  // The isolation guard gives up a tenth of down-after before the sentinels do.
  const bool is_excused = duration < kBusyTimeout - shape_.down_after / 10;
  if (host == primary_ && is_excused && !node(host).takes_writes())
    fail("n{} refuses writes after a busy period", host);
  run_for(shape_.down_after);
  if (std::ranges::any_of(main_.sentinels, [&](size_t each) { return epoch_at(each) > epoch; })) {
    fail("a busy period of {} ms has caused a failover", duration.count());
  }
}

// The primary exceeds busy-timeout, or is killed or isolated while it is busy.
void GroupWorld::lose_busy_primary() {
  run_for(kUntilCalm);
  HoldfastNode& primary = node(primary_);
  const uint64_t switches = outcome_.switches;
  const bool overruns = chance(0.4);
  const Millis until_lost = overruns ? kBusyTimeout - shape_.down_after : between(100, 8000);
  const Millis until_down = shape_.down_after * 11 / 10 + kTick;
  const Millis duration = until_lost + until_down + between(0, 3000);
  const Instant end = now() + duration;
  primary.run_slow_command(duration);
  run_for(until_lost);
  if (outcome_.switches != switches) fail("a busy primary was replaced too early");
  if (!overruns && chance(0.5)) {
    note("host {} is isolated", primary_);
    network().isolate(primary_);
  } else if (!overruns) {
    kill(primary_);
  }
  run_for(until_down - Millis(1));
  const auto has_noticed = [&](size_t host) {
    const auto view = sentinel_at(host).core().summary(main_.name);
    return host == primary_ || view->s_down || view->address != primary.address;
  };
  if (!std::ranges::all_of(main_.sentinels, has_noticed)) fail("a sentinel still waits for the busy n{}", primary_);
  run_for(end - now());
  if (shape_.guards_isolation && !shape_.strict && primary.takes_writes()) {
    fail("n{} accepts writes although the sentinels had stopped waiting for it", primary_);
  }
  if (!overruns) expect_successor();
}

}  // namespace holdfast::simulation
