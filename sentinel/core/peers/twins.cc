#include "sentinel/core/peers/twins.h"

#include <fmt/format.h>

#include <algorithm>

#include "sentinel/core/links/pacing.h"

namespace holdfast::sentinel {

namespace {

constexpr std::string_view kTwinRemedy =
    "remove the line 'sentinel myid' from its config file or from sentinel.state in its state-dir, and start it again";

}  // namespace

void hear_twin(Step& step, MonitoredPrimary& p, const Endpoint& address) {
  if (!p.twin) p.twin.emplace();
  p.twin->address = address;
  p.twin->heard_at = step.now;
  step.touch(p);
}

// Each peer is judged as of its last hello, so that a partition or a crash does not change the result.
void judge_twin(Step& step, MonitoredPrimary& p) {
  if (!p.twin) return;
  Twin& twin = *p.twin;
  const Millis window = (2 * kQuietHellos + 1) * step.timings.publish_period;
  size_t heard = 0, ours = 0;
  for (const auto& [id, view] : p.peers) {
    if (view.heard.empty()) continue;
    ++heard;
    const auto direct = view.heard.find(Endpoint());
    if (direct != view.heard.end() && view.last_hello - direct->second < window) ++ours;
  }
  if (heard > 0) twin.prevails = 2 * ours <= heard;
  if (ours > 0) {
    twin.silent_from.reset();
  } else if (twin.prevails && !twin.silent_from) {
    twin.silent_from = step.now + Nanos(1);
    p.node->hello_sent = kLongAgo;  // a last hello lets the original report the twin too
  }
  // A twin that stays silent has been stopped, as after a move. But if both the primary and a peer are out of reach, it is
  // more likely on their side of a partition.
  const bool misses_peer = std::ranges::any_of(p.peers, [](const auto& entry) { return entry.second.s_down; });
  if (twin.prevails && misses_peer && p.node->s_down) twin.heard_at = step.now;
  if (step.due(twin.heard_at + window)) p.twin.reset();
}

void report_twin(Step& step, const MonitoredPrimary& p, const Endpoint& address) {
  const Endpoint primary = step.shown(p.node->address);
  step.notify_bare(Event::duplicate_myid,
                   fmt::format("sentinel {} {} {} @ {} {} {} #it has this sentinel's id: stop the copy, {}",
                               step.setup.run_id.view(), address.host, address.port, p.name, primary.host, primary.port,
                               kTwinRemedy),
                   &p);
}

std::string twin_text(const Endpoint& address) {
  return fmt::format("the sentinel {} has the same ID; to run both, stop this one, {}", address_text(address),
                     kTwinRemedy);
}

Result<> check_participation(const MonitoredPrimary& p) {
  if (!p.abstains()) return {};
  return fail("NOQUORUM This sentinel takes no part in failovers, because {}",
              p.twin && p.twin->prevails ? twin_text(p.twin->address) : p.joined->exclusion);
}

}  // namespace holdfast::sentinel
