#include "sentinel/core/monitored/step.h"

#include <fmt/format.h>

#include <algorithm>

namespace holdfast::sentinel {

std::vector<CandidateVerdict> SharedState::shown(std::vector<CandidateVerdict> candidates) const {
  for (CandidateVerdict& candidate : candidates) candidate.address = shown(candidate.address);
  return candidates;
}

FailoverRecord SharedState::shown(FailoverRecord record) const {
  record.from = shown(record.from);
  if (record.to) record.to = shown(*record.to);
  record.candidates = shown(std::move(record.candidates));
  return record;
}

bool Step::due(Instant when) {
  if (when <= now) return true;
  next_due_ = std::min(next_due_, when);
  return false;
}

Instant Step::epoch_raised_for_another(const MonitoredPrimary& primary) const {
  return shared_.epoch_raised_for == primary.id ? kLongAgo : shared_.epoch_raised_at;
}

void Step::hear_epoch(Epoch seen, const MonitoredPrimary& heard_with) {
  if (seen <= shared_.current_epoch || seen > kMaxEpoch) return;
  shared_.current_epoch = seen;
  shared_.epoch_raised_for = heard_with.id;
  shared_.epoch_raised_at = now;
  save();
  notify_bare(Event::new_epoch, fmt::format("{}", seen.value), &heard_with);
}

void Step::notify(Event event, const MonitoredPrimary& primary, std::string text) {
  const Endpoint at = shown(primary.node->address);
  tell(event, primary, fmt::format("master {} {} {}{}", primary.name, at.host, at.port, text));
}

void Step::notify(Event event, const MonitoredPrimary& primary, const Node& node, std::string text) {
  if (&node == primary.node.get()) return notify(event, primary, std::move(text));
  const Endpoint own = shown(node.address);
  const Endpoint at = shown(primary.node->address);
  tell(event, primary,
       fmt::format("slave {} {} {} @ {} {} {}{}", address_text(own), own.host, own.port, primary.name, at.host, at.port,
                   text));
}

void Step::notify(Event event, const MonitoredPrimary& primary, const Peer& peer, std::string text) {
  const Endpoint own = shown(peer.address);
  const Endpoint at = shown(primary.node->address);
  tell(event, primary,
       fmt::format("sentinel {} {} {} @ {} {} {}{}", peer.id.view(), own.host, own.port, primary.name, at.host, at.port,
                   text));
}

void Step::tell(Event event, const MonitoredPrimary& primary, std::string payload) {
  if (auto done = shared_.recorder.observe(event, primary, now, timings)) {
    actions.records.push_back(shared_.shown(std::move(*done)));
  }
  actions.notices.push_back({.event = event,
                             .payload = std::move(payload),
                             .primary = primary.name,
                             .epoch = primary.failover->epoch.value,
                             .notification_script = primary.settings.notification_script});
}

void Step::notify_bare(Event event, std::string payload, const MonitoredPrimary* primary) {
  actions.notices.push_back({.event = event, .payload = std::move(payload)});
  if (primary == nullptr) return;
  actions.notices.back().primary = primary->name;
  actions.notices.back().notification_script = primary->settings.notification_script;
}

void Step::keep_data(const MonitoredPrimary& primary) {
  KnownData known{
      .primary = primary.name, .marks = primary.data.marks(), .in_step = {}, .writes = primary.data.writes()};
  known.group_id = primary.group.id;
  if (known.group_id) known.group_primary = shown(primary.node->address);
  known.is_cache = primary.group.is_cache;
  for (const auto& [address, replica] : primary.replicas) {
    if (const auto until = primary.in_step_until(*replica, now, timings)) {
      known.in_step.push_back({shown(address), *until});
    }
  }
  // The primary itself has an entry only after a clean shutdown.
  if (const auto& stopped = primary.tenure.stopped_at)
    known.in_step.push_back({shown(primary.node->address), *stopped});
  std::erase_if(actions.data, [&](const KnownData& before) { return before.primary == primary.name; });
  actions.data.push_back(std::move(known));
}

void Step::record_switch(const MonitoredPrimary& primary, const Endpoint& to, bool by_us) {
  if (auto done = shared_.recorder.switched(primary, to, by_us, now)) {
    actions.records.push_back(shared_.shown(std::move(*done)));
  }
}

}  // namespace holdfast::sentinel
