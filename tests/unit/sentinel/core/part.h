// One primary and what a step needs, for tests of a single part of the core.
#pragma once

#include <gtest/gtest.h>

#include <string>

#include "sentinel/core/failover/failovers.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel::test {

struct Part : testing::Test {
  static RunId id(char digit) { return *RunId::parse(std::string(40, digit)); }

  Part() {
    p.node = new_node({"10.0.0.1", 6379}, now);
    p.settings = {.quorum = 2, .down_after = Millis(1000)};
    Failovers::begin(Step(shared, now), p, {.config_epoch = Epoch{3}, .leader_epoch = Epoch{3}});
  }

  Instant now{std::chrono::hours(1)};
  SharedState shared{.setup = {.run_id = id('a'), .listen_port = 26379}, .random = SeededRandom(1)};
  MonitoredPrimary& p = shared.primaries.add("mymaster", now);
};

}  // namespace holdfast::sentinel::test
