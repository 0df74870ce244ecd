// The kinds and settings of the groups that a GroupWorld draws.
#include <fstream>
#include <string>

#include "common/base/assert.h"
#include "common/base/text.h"
#include "tests/simulation/group/group_world.h"

namespace holdfast::simulation {

namespace {

// Returns the rest of the line that begins with `option` in a file of configs/recommended, or "" if there is none.
std::string recommended_value(const std::string& file, const std::string& option) {
  std::ifstream lines(HOLDFAST_SOURCE_DIR "/configs/recommended/" + file);
  HOLDFAST_ASSERT(lines.is_open());
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(option + " ")) return line.substr(option.size() + 1);
  }
  return "";
}

}  // namespace

GroupWorld::Shape GroupWorld::read_recommended_shape() {
  const auto node_has = [](const std::string& option) { return recommended_value("node.conf", option); };
  const auto sentinel_has = [&](const std::string& option) {
    return recommended_value("sentinel.conf", "sentinel " + option + " " + node_has("group-name"));
  };
  const size_t size = parse_uint64(node_has("group-size")).value();
  const Persistence aof = node_has("appendfsync") == "always" ? Persistence::aof_always : Persistence::aof;
  return {.kind = "recommended",
          .recommended = true,
          .strict = node_has("strict-mode") == "yes",
          .joined = !node_has("group-name").empty(),
          .nodes = size,
          .sentinels = size,
          .persistence = node_has("appendonly") == "yes" ? aof : Persistence::none,
          .down_after = Millis(parse_int64(sentinel_has("down-after-milliseconds")).value()),
          .newest_data_timeout = sentinel::Settings().waits_for_data(),
          .full_sync_delay = node::ReplicationOptions().diskless_delay,
          .full_sync_replicas = static_cast<int>(parse_int64(node_has("repl-diskless-sync-max-replicas")).value()),
          .fast_down = sentinel_has("fast-down") == "yes",
          .nodes_list_members = !node_has("group-members").empty()};
}

GroupWorld::Shape GroupWorld::draw_shape(uint64_t seed) {
  static const Shape kRecommended = read_recommended_shape();
  Shape shape = seed % 2 == 0 ? kRecommended : draw_other_shape(seed / 2 % 5);
  if (shape.joined) {
    shape.keeps_addresses = chance(0.4);
    shape.dns_ttl = chance(0.3) ? between(1000, 15000) : Millis(0);
  }
  shape.stormy = shape.strict && (options_.event.empty() ? chance(0.3) : options_.event.starts_with("strict_storm"));
  shape.hasty = shape.stormy && chance(0.5);
  if (!shape.stormy || shape.recommended) return shape;

  constexpr size_t kNodes[] = {2, 3, 3, 3, 4, 5};
  shape.sentinels = chance(0.8) ? 3 : 5;
  shape.nodes = shape.joined ? shape.sentinels : kNodes[random().below(std::size(kNodes))];
  shape.shares_hosts = shape.joined || chance(0.6);
  shape.down_after = shape.hasty ? between(200, 500) : between(500, 2000);
  shape.fixed_ids = !shape.joined && chance(0.5);
  return shape;
}

GroupWorld::Shape GroupWorld::draw_other_shape(size_t kind) {
  using enum Persistence;
  constexpr std::string_view kKinds[] = {"plain", "strict", "joined", "joined strict", "unsupervised"};
  constexpr Persistence kChoices[] = {none, rdb, rdb, aof, aof, aof_always, aof_always};
  Shape shape{.kind = kKinds[kind]};
  if (shape.kind == "unsupervised") {
    shape.nodes = 2 + random().below(4);
    shape.sentinels = 0;
    shape.persistence = chance(0.7) ? rdb : aof;
    return shape;
  }
  shape.strict = shape.kind.contains("strict");
  shape.joined = shape.kind.contains("joined");
  shape.nodes = !shape.joined && chance(0.2) ? 4 : 3;
  shape.persistence = options_.persistence.value_or(kChoices[random().below(std::size(kChoices))]);
  shape.down_after = chance(0.7) ? Millis(5000) : between(1000, 4000);  // most of a history's cost is its pings
  shape.full_sync_delay = Seconds(chance(0.3) ? 2 : 0);
  shape.fast_down = chance(0.2);
  shape.guards_isolation = chance(0.2);
  shape.keeps_configs = !shape.joined || chance(0.5);
  shape.nodes_list_members = !shape.joined || chance(0.67);
  return shape;
}

}  // namespace holdfast::simulation
