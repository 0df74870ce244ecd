// Another sentinel that publishes hellos for a group under this sentinel's ID. Plain data, which peers/twins.h writes.
#pragma once

#include <optional>

#include "common/base/endpoint.h"
#include "common/time/clock.h"

namespace holdfast::sentinel {

struct Twin {
  Endpoint address;
  Instant heard_at;
  bool prevails = false;                 // this sentinel is not the one that most peers know by that ID
  std::optional<Instant> silent_from{};  // no peer knows this sentinel, so it stops publishing hellos
};

}  // namespace holdfast::sentinel
