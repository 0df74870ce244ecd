// The value of INFO's `write_obstacle`, from which sentinels and the status page learn the node's WriteStatus.
#pragma once

#include <string_view>
#include <utility>

#include "node/replication/write_status.h"

namespace holdfast::node {

// Returns the obstacle that an operator should look at first, or "none".
inline std::string_view obstacle_name(WriteStatus status) {
  static constexpr std::pair<Obstacle, std::string_view> kNames[] = {
      {Obstacle::loading, "loading"},
      {Obstacle::recovering, "unconfirmed"},
      {Obstacle::read_only, "read_only"},
      {Obstacle::hung_disk, "hung_disk"},
      {Obstacle::fenced, "fenced"},
      {Obstacle::too_few_voters, "too_few_voters"},
      {Obstacle::partitioned, "partitioned"},
      {Obstacle::min_replicas, "min_replicas"},
      {Obstacle::disk, "disk"},
      {Obstacle::isolated, "isolated"},
      {Obstacle::memory, "memory"},
      {Obstacle::site_limit, "site_limit"},
      {Obstacle::site_name, "site_name"},
      {Obstacle::cluster_down, "cluster_down"},
      {Obstacle::busy, "busy"},
  };
  for (const auto& [obstacle, name] : kNames) {
    if (status.has(obstacle)) return name;
  }
  return status.accepted() ? "none" : "paused";
}

}  // namespace holdfast::node
