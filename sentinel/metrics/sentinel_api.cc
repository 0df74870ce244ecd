#include "sentinel/metrics/sentinel_api.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "common/base/version.h"
#include "sentinel/metrics/failover_json.h"

namespace holdfast::sentinel {

namespace {

constexpr int kReconnectMs = 500;  // what clients of the event stream are told to wait

http::Response reply(const Json& body) { return {200, std::string(http::kJson), json_text(body) + "\n"}; }

Json json_of(const metrics::NodeCondition& node) {
  Json json = {
      {"version", node.version},
      {"clients", node.clients},
      {"loading", node.loading},
      {"loading_progress", or_null(node.loading_progress)},
      {"memory", {{"used_bytes", node.used_memory}, {"max_bytes", node.max_memory}, {"full", node.memory_full}}},
      {"disk",
       {{"ok", node.last_save_ok && node.log_ok},
        {"saving", node.saving},
        {"save_progress", or_null(node.save_progress)},
        {"last_save_ok", node.last_save_ok},
        {"last_save_unix", node.last_save_unix},
        {"changes_since_save", node.changes_since_save},
        {"log", node.logs_writes},
        {"log_ok", node.log_ok}}}};
  if (node.site) json["site_summary"] = node.site->summary();
  return json;
}

Json link_of(const metrics::NodeCondition& node) {
  return {{"up", node.link_up}, {"syncing", node.syncing}, {"down_seconds", or_null(node.link_down_seconds)}};
}

void add_trouble_fields(Json& json, const NodeTroubles& troubles) {
  if (const auto& busy = troubles.busy) {
    json["busy"] = {{"for_ms", count_ms(busy->time)}, {"command", busy->command}, {"client", busy->client}};
  }
  if (const auto& sick = troubles.sick) {
    json["sick"] = {{"for_ms", count_ms(sick->time)},
                    {"cause", name_of(sick->sickness.cause)},
                    {"wait_ms", sick->sickness.wait.count()},
                    {"no_handover", sick->sickness.no_handover}};
  }
  for (const auto& [setting, value, primary_value] : troubles.differences) {
    json["differences"].push_back({{"setting", setting}, {"value", value}, {"primary_value", primary_value}});
  }
  for (const std::string& warning : troubles.warnings()) json["warnings"].push_back(warning);
}

Json json_of(const InstanceFacts& instance) {
  Json json = {{"ip", instance.address.host}, {"port", instance.address.port},
               {"runid", instance.run_id},    {"flags", instance.flags},
               {"up", instance.up},           {"connected", instance.connected},
               {"refusal", instance.refusal}};
  json["probe_rtt_ms"] = instance.probe_rtt ? Json(static_cast<double>(instance.probe_rtt->count()) / 1e6) : Json();
  if (instance.kind != InstanceFacts::Kind::sentinel) {
    json["answers"] = instance.answers;
    json["offset"] = instance.offset;
    if (!instance.membership.empty()) json["membership"] = instance.membership;
    add_trouble_fields(json, instance.troubles);
  }
  if (instance.lag_bytes) json["lag_bytes"] = *instance.lag_bytes;
  if (instance.kind == InstanceFacts::Kind::sentinel) {
    json["sees_this"] = or_null(instance.sees_this);
    Json sees = Json::array();
    for (const InstanceFacts::Sight& sight : instance.sees) {
      sees.push_back({{"ip", sight.node.host}, {"port", sight.node.port}, {"reaches", or_null(sight.reaches)}});
    }
    json["sees"] = std::move(sees);
    return json;
  }
  const bool known = instance.condition != nullptr;
  if (instance.kind == InstanceFacts::Kind::replica) json["link"] = known ? link_of(*instance.condition) : Json();
  json["condition"] = known ? json_of(*instance.condition) : Json();
  return json;
}

Json json_of(const AwaitedFacts& awaited) {
  return {{"holder", sentinel::json_of(awaited.holder)},
          {"next", sentinel::json_of(awaited.next)},
          {"since_unix_ms", awaited.since_unix_ms},
          {"until_unix_ms", or_null(awaited.until_unix_ms)},
          {"lacking_bytes", or_null(awaited.bytes)},
          {"lacking_ms", count_ms(awaited.time)},
          {"keys", awaited.keys},
          {"newest_keys", awaited.newest_keys}};
}

Json json_of(const PossibleLoss& loss) {
  if (loss.epoch == 0) return nullptr;
  return {{"epoch", loss.epoch}, {"since_unix_s", loss.since}, {"recovered_unix_s", loss.time}};
}

Json json_of(const StrictView& strict) {
  return {{"state", strict.state},
          {"epoch", strict.epoch},
          {"version", strict.version},
          {"voters", strict.voters},
          {"voters_up", strict.voters_up},
          {"voters_needed", strict.voters_needed},
          {"copies_of_write", strict.copies_of_write},
          {"keepers", strict.keepers},
          {"keepers_up", strict.keepers_up},
          {"missing", strict.missing},
          {"possible_loss", json_of(strict.loss)}};
}

Json json_of(const MonitoredPrimaryFacts& primary) {
  Json node, replicas = Json::array(), sentinels = Json::array();
  for (const InstanceFacts& instance : primary.instances) {
    switch (instance.kind) {
      case InstanceFacts::Kind::primary:
        node = json_of(instance);
        break;
      case InstanceFacts::Kind::replica:
        replicas.push_back(json_of(instance));
        break;
      case InstanceFacts::Kind::sentinel:
        sentinels.push_back(json_of(instance));
        break;
    }
  }
  Json json = {{"name", primary.name},
               {"ip", primary.address.host},
               {"port", primary.address.port},
               {"status", primary.status},
               {"failover_in_progress", primary.failover_in_progress},
               {"service",
                {{"state", primary.service.state},
                 {"reason", primary.service.reason},
                 {"since_unix_ms", primary.service.since_unix_ms},
                 {"failover_unix_ms", or_null(primary.service.failover_unix_ms)}}},
               {"data_wait", primary.awaited ? json_of(*primary.awaited) : Json()},
               {"config_epoch", primary.config_epoch},
               {"quorum",
                {{"quorum", primary.quorum},
                 {"sentinels", primary.sentinels},
                 {"usable_sentinels", primary.ok_sentinels},
                 {"votes_needed", primary.votes_needed},
                 {"spare", static_cast<int64_t>(primary.ok_sentinels) - static_cast<int64_t>(primary.votes_needed)},
                 {"reachable", primary.quorum_reachable},
                 {"message", primary.quorum_message}}},
               {"node", std::move(node)},
               {"replicas", std::move(replicas)},
               {"other_sentinels", std::move(sentinels)}};
  if (primary.strict) json["strict"] = json_of(*primary.strict);
  return json;
}

http::Response topology(const SentinelFacts& facts) {
  std::string groups;
  for (const MonitoredPrimaryFacts& primary : facts.primaries) add_group(groups, primary);
  return {200, std::string(http::kJson), topology_text(facts, groups)};
}

http::Response one_master(const SentinelFacts& facts, const http::Request& request) {
  for (const MonitoredPrimaryFacts& primary : facts.primaries) {
    if (primary.name != request.rest) continue;
    Json json = json_of(primary);
    Json candidates = Json::array(), promoted;
    for (const CandidateVerdict& candidate : primary.candidates) {
      candidates.push_back(sentinel::json_of(candidate));
      if (candidate.verdict == "chosen") promoted = sentinel::json_of(candidate.address);
    }
    json["would_promote"] = std::move(promoted);
    json["candidates"] = std::move(candidates);
    json["failover"] = primary.failover ? sentinel::json_of(*primary.failover) : Json();
    return reply(json);
  }
  return http::error_response(404, "No such master with that name");
}

http::Response history(const SentinelFacts& facts, const http::Request& request) {
  const auto wanted = request.parameter("master");
  Json failovers = Json::array();
  if (facts.history != nullptr) {
    for (const FailoverRecord& record : *facts.history) {
      if (!wanted || record.primary == *wanted) failovers.push_back(sentinel::json_of(record));
    }
  }
  return reply({{"failovers", std::move(failovers)}});
}

http::Response events(const SentinelFacts& facts, const http::Request& request) {
  const uint64_t seen = parse_uint64(request.last_event_id).value_or(0);
  std::string body = fmt::format("retry: {}\n\n", kReconnectMs);
  if (facts.events != nullptr) {
    for (const ToldEvent& event : *facts.events) {
      if (event.id <= seen) continue;
      const Json data = {
          {"event", event.name}, {"payload", event.payload}, {"unix_ms", event.unix_ms}, {"master", event.primary}};
      body += fmt::format("id: {}\ndata: {}\n\n", event.id, json_text(data));
    }
  }
  return {200, "text/event-stream", std::move(body)};
}

}  // namespace

void add_group(std::string& groups, const MonitoredPrimaryFacts& group) {
  if (!groups.empty()) groups += ',';
  groups += json_text(json_of(group));
}

std::string topology_text(const SentinelFacts& facts, std::string_view groups) {
  std::string text = json_text({{"runid", facts.run_id},
                                {"version", holdfast_version()},
                                {"current_epoch", facts.current_epoch},
                                {"tilt", facts.tilt},
                                {"ready", facts.ready},
                                {"now_unix_ms", facts.now_unix_ms}});
  text.pop_back();  // the object goes on
  return text.append(R"(,"masters":[)").append(groups).append("]}\n");
}

void add_api(http::Snapshot& snapshot, const std::shared_ptr<const SentinelFacts>& facts) {
  snapshot.add("/api/v1/topology", [facts](const http::Request&) { return topology(*facts); });
  snapshot.add_prefix("/api/v1/masters/",
                      [facts](const http::Request& request) { return one_master(*facts, request); });
  snapshot.add("/api/v1/history", [facts](const http::Request& request) { return history(*facts, request); });
  snapshot.add("/api/v1/events", [facts](const http::Request& request) { return events(*facts, request); });
}

}  // namespace holdfast::sentinel
