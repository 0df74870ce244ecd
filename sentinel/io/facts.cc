#include "sentinel/io/facts.h"

#include <algorithm>
#include <optional>
#include <span>

namespace holdfast::sentinel {

namespace {

InstanceFacts::Kind kind_of(const InstanceSummary& instance) {
  if (instance.kind == "master") return InstanceFacts::Kind::primary;
  return instance.kind == "slave" ? InstanceFacts::Kind::replica : InstanceFacts::Kind::sentinel;
}

std::string_view word_of(WriteService::State state) {
  switch (state) {
    case WriteService::State::writable:
      return "writable";
    case WriteService::State::not_writable:
      return "not_writable";
    case WriteService::State::failing_over:
      return "failing_over";
    case WriteService::State::unknown:
      return "unknown";
  }
  return "";
}

MonitoredPrimaryFacts facts_of(const PrimarySummary& primary, const Sentinel& core, Instant now) {
  MonitoredPrimaryFacts facts;
  facts.name = primary.name;
  facts.address = core.primary_address(primary.name).value_or(primary.address);
  facts.status = primary.o_down ? "odown" : primary.s_down ? "sdown" : "ok";
  facts.failover_in_progress = primary.failover_state != "none";
  facts.quorum = primary.quorum;
  facts.replicas = static_cast<unsigned>(primary.replicas);
  facts.ok_replicas = static_cast<unsigned>(primary.usable_replicas);
  facts.sentinels = static_cast<unsigned>(primary.sentinels);
  facts.ok_sentinels = static_cast<unsigned>(primary.usable_sentinels);
  facts.quorum_reachable = primary.quorum_reachable;
  facts.peer_reaches_more = primary.peer_reaches_more;
  const auto verdict = core.check_quorum(primary.name);
  facts.quorum_message = verdict ? *verdict : verdict.error().text;
  facts.config_epoch = primary.config_epoch.value;
  facts.down_after = primary.down_after;
  facts.failover_timeout = primary.failover_timeout;
  facts.parallel_syncs = primary.parallel_syncs;
  facts.since_last_ok_ping = now - primary.last_ok_ping;
  facts.candidates = core.candidates(primary.name, now).value_or(std::vector<CandidateVerdict>());
  facts.failover = core.open_failover(primary.name, now);
  return facts;
}

InstanceFacts facts_of(const InstanceSummary& instance) {
  InstanceFacts facts{.kind = kind_of(instance), .address = instance.address, .up = instance.up};
  facts.probe_rtt = instance.last_probe_rtt;
  facts.connected = instance.connected;
  facts.refusal = instance.refusal;
  facts.offset = instance.replication_offset;
  facts.run_id = instance.run_id.is_zero() ? std::string() : instance.run_id.str();
  facts.flags = instance.flags;
  facts.membership = instance.membership;
  facts.troubles = instance.troubles;
  return facts;
}

AwaitedFacts facts_of(const AwaitedData& awaited, Instant now, WallTime wall) {
  const auto unix_ms = [&](Instant when) { return to_unix_ms(wall) + count_ms(when - now); };
  AwaitedFacts facts{.holder = awaited.holder,
                     .next = awaited.next,
                     .since_unix_ms = unix_ms(awaited.since),
                     .until_unix_ms = {},
                     .bytes = awaited.bytes,
                     .time = awaited.time,
                     .keys = awaited.keys,
                     .newest_keys = awaited.newest_keys};
  if (awaited.until) facts.until_unix_ms = unix_ms(*awaited.until);
  return facts;
}

// Both offsets as the primary had them at one moment; else, if it does not list the replica, each as of its own last INFO.
// Returns nothing if this sentinel has never seen the primary's offset, because every replica would look up to date.
std::optional<uint64_t> lag_of(const InstanceFacts& replica, const Endpoint& as_called, const InstanceFacts& primary) {
  if (primary.condition == nullptr && primary.offset == 0) return std::nullopt;
  if (primary.condition != nullptr && primary.connected) {
    const auto& listed = primary.condition->replicas;
    const auto found = std::ranges::find(listed, as_called, &metrics::NodeCondition::Replica::address);
    if (found != listed.end()) return found->behind_bytes;
  }
  return primary.offset - std::min(primary.offset, replica.offset);
}

void add_sightings(InstanceFacts& sentinel, std::span<const Sighting> sightings) {
  for (const Sighting& sighting : sightings) {
    if (sighting.sentinel.str() != sentinel.run_id) continue;
    if (sighting.instance.host.empty()) {
      sentinel.sees_this = sighting.reaches;
    } else {
      sentinel.sees.push_back({sighting.instance, sighting.reaches});
    }
  }
}

LoadSample sample_of(const MonitoredPrimaryFacts& group, WallTime wall) {
  LoadSample sample{.unix_ms = to_unix_ms(wall)};
  for (const InstanceFacts& node : group.instances) {
    if (node.condition == nullptr || !node.connected) continue;
    if (const auto free = node.condition->disk_free_bytes) {
      const auto bytes = static_cast<double>(*free);
      sample.disk_free_bytes = std::min(sample.disk_free_bytes.value_or(bytes), bytes);
    }
    if (node.kind != InstanceFacts::Kind::primary || !node.answers) continue;
    sample.commands_per_second = static_cast<double>(node.condition->commands_per_second);
    sample.memory_bytes = static_cast<double>(node.condition->used_memory);
    if (node.probe_rtt) sample.latency_seconds = std::chrono::duration<double>(*node.probe_rtt).count();
  }
  return sample;
}

}  // namespace

FactsCollector::Collection FactsCollector::begin(const Sentinel& core) {
  Collection collection{.left = core.primary_names(), .instances = {}, .facts = {}};
  std::ranges::reverse(collection.left);
  return collection;
}

bool FactsCollector::add_next(Collection& collection, const Sentinel& core, const InfoOf& info_of, Instant now,
                              WallTime wall) {
  if (collection.left.empty()) return false;
  const std::string name = std::move(collection.left.back());
  collection.left.pop_back();
  const auto summary = core.summary(name);
  if (!summary) return !collection.left.empty();  // it was removed meanwhile
  MonitoredPrimaryFacts group = facts_of(*summary, core, now);
  const GroupView view = core.view(name, now).value_or(GroupView());
  group.votes_needed = static_cast<unsigned>(view.votes_needed);
  if (view.awaited) group.awaited = facts_of(*view.awaited, now, wall);
  group.strict = view.strict;
  for (const InstanceSummary& instance : core.instance_summaries(name).value_or(std::vector<InstanceSummary>())) {
    InstanceFacts each = facts_of(instance);
    if (each.kind == InstanceFacts::Kind::sentinel) {
      add_sightings(each, view.sightings);
    } else {
      each.condition = condition_of_node(instance.connected_to, info_of(instance.connected_to));
      each.answers = std::ranges::find(view.silent, instance.connected_to) == view.silent.end();
    }
    if (each.kind == InstanceFacts::Kind::replica) {
      each.lag_bytes = lag_of(each, instance.as_called, group.instances.front());
    }
    group.instances.push_back(std::move(each));
    collection.instances.insert(instance.connected_to);
  }
  group.service = service_of(group, view.service, now, wall);
  group.tilt = core.tilt_since(now).has_value();
  group.report = core.report(name, now).value_or(GroupReport());
  for (const Contact& node : group.report.nodes) {
    group.addresses[node.address].condition = condition_of_node(node.address, info_of(node.address));
    collection.instances.insert(node.address);
  }
  for (const Contact& sentinel : group.report.sentinels) {
    group.addresses.try_emplace(sentinel.address);
    collection.instances.insert(sentinel.address);
  }
  group.samples = samples_of(group, now, wall);
  if (complete_) complete_(group);
  collection.facts.primaries.push_back(std::move(group));
  return !collection.left.empty();
}

void FactsCollector::end(Collection& collection, const Sentinel& core, Instant now, WallTime wall) {
  SentinelFacts& facts = collection.facts;
  facts.now_unix_ms = to_unix_ms(wall);
  facts.tilt = core.tilt_since(now).has_value();
  facts.current_epoch = core.current_epoch().value;
  facts.run_id = core.run_id().str();
  if (services_.size() > facts.primaries.size()) {
    std::erase_if(services_, [&](const auto& entry) { return !core.knows(entry.first); });
    std::erase_if(samples_, [&](const auto& entry) { return !core.knows(entry.first); });
  }
}

SentinelFacts FactsCollector::finish(Collection collection, const Sentinel& core, const InfoOf& info_of, Instant now,
                                     WallTime wall) {
  while (add_next(collection, core, info_of, now, wall)) {
  }
  end(collection, core, now, wall);
  return std::move(collection.facts);
}

std::shared_ptr<const metrics::NodeCondition> FactsCollector::condition_of_node(const Endpoint& address,
                                                                                const CachedInfo* info) {
  if (info == nullptr) return nullptr;
  Condition& known = conditions_[address];
  if (known.parsed == nullptr || known.received != info->received) {
    known = {std::make_shared<const metrics::NodeCondition>(metrics::condition_of(info->text)), info->received};
  }
  return known.parsed;
}

// The core judges by the primary's answers; its INFO may know more.
ServiceFacts FactsCollector::service_of(const MonitoredPrimaryFacts& primary, const WriteService& service, Instant now,
                                        WallTime wall) {
  ServiceFacts facts{.state = word_of(service.state), .reason = service.reason};
  const metrics::NodeCondition* condition =
      primary.instances.empty() ? nullptr : primary.instances.front().condition.get();
  if (service.state == WriteService::State::writable && condition != nullptr) {
    facts.reason = condition->refuses_writes();
    if (!facts.reason.empty()) facts.state = word_of(WriteService::State::not_writable);
  }
  const bool writable = service.state == WriteService::State::writable && facts.reason.empty();
  Service& known = services_[primary.name];
  if (known.since_unix_ms == 0 || known.writable != writable || (writable && known.address != primary.address)) {
    known = {writable, primary.address, to_unix_ms(wall) - count_ms(now - service.since.value_or(now))};
  }
  facts.since_unix_ms = known.since_unix_ms;
  if (service.failover_at) facts.failover_unix_ms = to_unix_ms(wall) + count_ms(*service.failover_at - now);
  return facts;
}

std::shared_ptr<const std::vector<LoadSample>> FactsCollector::samples_of(const MonitoredPrimaryFacts& group,
                                                                          Instant now, WallTime wall) {
  constexpr size_t kKept = LoadSample::kKeptFor / LoadSample::kPeriod;
  constexpr size_t kMostGroups = 500;  // The samples of each take about 9 KB.
  if (samples_.size() >= kMostGroups && !samples_.contains(group.name)) return nullptr;
  Samples& known = samples_[group.name];
  if (known.all != nullptr && now - known.taken_at < LoadSample::kPeriod) return known.all;
  std::vector<LoadSample> all;
  if (known.all != nullptr) all.assign(known.all->begin() + (known.all->size() < kKept ? 0 : 1), known.all->end());
  all.push_back(sample_of(group, wall));
  known = {now, std::make_shared<const std::vector<LoadSample>>(std::move(all))};
  return known.all;
}

void FactsCollector::keep_conditions(const std::set<Endpoint>& nodes) {
  std::erase_if(conditions_, [&](const auto& entry) { return !nodes.contains(entry.first); });
}

}  // namespace holdfast::sentinel
