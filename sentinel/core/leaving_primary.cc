#include "sentinel/core/leaving_primary.h"

#include <algorithm>

#include "common/hello/resignation.h"

namespace holdfast::sentinel {

// Unlike SENTINEL FAILOVER, this is not an operator's command, so a quorum that cannot be reached forbids it.
void replace_leaving_primary(Step& step, MonitoredPrimary& p, Failovers& failovers, Connections& connections) {
  const bool paused = p.failovers_are_paused();
  const Result<> ordered = paused ? fail("Failovers are paused, because the quorum exceeds the number of sentinels")
                                  : failovers.order(step, p, ElectionCause::ordered, {.coordinated = true});
  step.notify(Event::leaving, p, ordered ? "" : fmt::format(" #{}", ordered.error().text));
  if (ordered || p.failover->before_promotion() || !p.node->command.up()) return;
  const bool reaches_replica =
      std::ranges::any_of(p.replicas, [](const auto& each) { return each.second->command.up(); });
  const auto is_barred = [](const auto& each) { return each.second->info.priority == 0; };
  const bool all_barred = reaches_replica && std::ranges::all_of(p.replicas, is_barred);
  if (!paused && !all_barred && reaches_replica) return;
  connections.send(step, p.node->command,
                   Request{.kind = Request::Kind::publish_hello,
                           .text = format_handover_refusal({step.setup.run_id, paused || all_barred}),
                           .renames = p.settings.renames},
                   p.id);
}

}  // namespace holdfast::sentinel
