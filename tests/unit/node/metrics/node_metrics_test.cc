#include "node/metrics/node_metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "node/metrics/node_health.h"
#include "tests/support/promtool.h"

namespace holdfast::node {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using Role = NodeHealth::Role;

NodeFacts replica_facts() {
  NodeFacts facts;
  facts.info = "role:slave\r\nredis_version:7.0.15\r\ndb0:keys=1,expires=0,avg_ttl=0\r\n";
  facts.health.role = Role::replica;
  facts.health.started = true;
  facts.health.link_up = true;
  facts.health.lag_bytes = 5000;
  facts.aof_fsync.observe(std::chrono::milliseconds(3));
  facts.snapshot_progress = {{"rdb", 0.5}};
  facts.slowlog_length = 2;
  return facts;
}

unsigned status(HealthCheck check, const NodeHealth& facts, std::string_view target = "/x", int silent_ms = 0) {
  auto request = http::parse_target(target);
  request->snapshot_age = std::chrono::milliseconds(silent_ms);
  return node_health(check, facts, *request).status;
}

TEST(NodeMetrics, AReplicaReportsItsLagProgressAndKeys) {
  const std::string text = node_metrics(replica_facts()).text();
  EXPECT_THAT(text, HasSubstr("holdfast_replica_lag_bytes 5000\n"));
  EXPECT_THAT(text, HasSubstr("holdfast_snapshot_progress_ratio{kind=\"rdb\"} 0.5\n"));
  EXPECT_THAT(text, HasSubstr("holdfast_loading_progress_ratio 1\n"));
  EXPECT_THAT(text, HasSubstr("redis_db_keys{db=\"db15\"} 0\n"));
  EXPECT_THAT(text, HasSubstr("redis_slowlog_length 2\n"));
}

NodeFacts site_facts() {
  NodeFacts facts;
  facts.health.writes.add(Obstacle::site_limit);
  facts.info =
      "site_name:paris\r\nsite_metadata_bytes:70\r\nsite_peer0:name=oslo,state=diverged\r\n"
      "site_peer1:name=tokyo,state=linked,lag_ms=1500,clock_difference_ms=-250,reason=\r\n";
  return facts;
}

TEST(NodeMetrics, OnlyASiteHasSiteMetrics) {
  EXPECT_THAT(node_metrics(NodeFacts()).text(), Not(HasSubstr("site")));
  const std::string text = node_metrics(site_facts()).text();
  EXPECT_THAT(text, HasSubstr("holdfast_writes_refused{reason=\"site_limit\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("holdfast_site_metadata_bytes{site_name=\"paris\"} 70\n"));
  EXPECT_THAT(text, HasSubstr("holdfast_site_link_up{site_name=\"paris\",peer=\"oslo\"} 0\n"));
  EXPECT_THAT(text, HasSubstr("holdfast_site_link_lag_seconds{site_name=\"paris\",peer=\"tokyo\"} 1.5\n"));
  EXPECT_THAT(text, HasSubstr("holdfast_site_clock_difference_seconds{site_name=\"paris\",peer=\"tokyo\"} -0.25\n"));
}

TEST(NodeMetrics, HoldfastNamesPassPromtool) {
  EXPECT_EQ(tests::promtool_complaints(node_metrics(replica_facts()).text(), "holdfast_"), "");
  EXPECT_EQ(tests::promtool_complaints(node_metrics(site_facts()).text(), "holdfast_"), "");
}

TEST(NodeMetrics, OutputBufferLimitsAreThereByClass) {
  NodeFacts facts;
  facts.output_buffer_limits[static_cast<size_t>(config::ClientClass::replica)] = {300, 200, std::chrono::seconds(60)};
  const std::string text = node_metrics(facts).text();
  for (const char* line :
       {"_bytes{class=\"slave\",limit=\"hard\"} 300\n", "_bytes{class=\"slave\",limit=\"soft\"} 200\n",
        "_overcome_seconds{class=\"slave\",limit=\"soft\"} 60\n", "_bytes{class=\"pubsub\",limit=\"hard\"} 0\n"}) {
    EXPECT_THAT(text, HasSubstr(std::string("redis_config_client_output_buffer_limit") + line));
  }
}

TEST(NodeMetrics, TellsWhyAPrimaryRefusesWrites) {
  NodeFacts facts;
  const auto refuses = [&](std::string_view reason, int value) {
    EXPECT_THAT(node_metrics(facts).text(),
                HasSubstr(fmt::format("holdfast_writes_refused{{reason=\"{}\"}} {}\n", reason, value)));
  };
  for (const char* reason : {"disk", "memory", "replicas", "isolation"}) refuses(reason, 0);
  facts.health.writes.add(Obstacle::disk).add(Obstacle::memory).add(Obstacle::min_replicas).add(Obstacle::isolated);
  for (const char* reason : {"disk", "memory", "replicas", "isolation"}) refuses(reason, 1);
  facts.health.role = Role::replica;
  for (const char* reason : {"disk", "memory", "replicas", "isolation"}) refuses(reason, 0);
}

TEST(NodeMetrics, TellsTheStateOfStrictMode) {
  NodeFacts facts;
  EXPECT_THAT(node_metrics(facts).text(), Not(HasSubstr("holdfast_strict")));
  facts.info = "strict_state:alone\r\nstrict_voters:1\r\n";
  facts.strict_commit.observe(std::chrono::microseconds(200));
  const std::string text = node_metrics(facts).text();
  for (const char* line :
       {"_state{state=\"alone\"} 1\n", "_state{state=\"on\"} 0\n", "_voters 1\n", "_commit_seconds_count 1\n"}) {
    EXPECT_THAT(text, HasSubstr(std::string("holdfast_strict") + line));
  }
}

TEST(NodeMetrics, CountsErrorsOfTroubleFromZero) {
  NodeFacts facts;
  facts.info = "errorstat_OOM:count=3\r\nerrorstat_MINE:count=1\r\n";
  const std::string text = node_metrics(facts).text();
  for (const char* line :
       {"{err=\"OOM\"} 3\n", "{err=\"MINE\"} 1\n", "{err=\"MISCONF\"} 0\n", "{err=\"NOREPLICAS\"} 0\n"}) {
    EXPECT_THAT(text, HasSubstr(std::string("redis_errors_total") + line));
  }
}

TEST(NodeMetrics, LagIsAbsentWhereItIsNotKnown) {
  NodeFacts facts = replica_facts();
  facts.health.lag_bytes.reset();
  EXPECT_THAT(node_metrics(facts).text(), Not(HasSubstr("holdfast_replica_lag_bytes")));
}

TEST(NodeHealth, RolesDecidePrimaryAndReplica) {
  NodeHealth facts;
  facts.started = true;
  EXPECT_EQ(status(HealthCheck::primary, facts), 200u);
  EXPECT_EQ(status(HealthCheck::replica, facts), 503u);
  EXPECT_EQ(status(HealthCheck::read_only, facts), 200u);
  facts.role = Role::replica;
  facts.link_up = true;
  EXPECT_EQ(status(HealthCheck::primary, facts), 503u);
  EXPECT_EQ(status(HealthCheck::replica, facts), 200u);
  facts.link_up = false;
  EXPECT_EQ(status(HealthCheck::replica, facts), 503u);
  EXPECT_EQ(status(HealthCheck::read_only, facts), 503u);
  EXPECT_EQ(status(HealthCheck::ready, facts), 503u);
  EXPECT_EQ(status(HealthCheck::health, facts), 200u);
}

TEST(NodeHealth, ABusyPrimaryIsReadyButGetsWritesOnlyWhileItIsExcused) {
  NodeHealth facts;
  facts.started = true;
  const auto passes = [&](HealthCheck check, http::Silence silence, Seconds age = 2 * kSilent) {
    http::Request request;
    request.snapshot_age = age;
    request.silence = silence;
    return node_health(check, facts, request).status == 200;
  };
  EXPECT_FALSE(passes(HealthCheck::joined, {}));
  EXPECT_TRUE(passes(HealthCheck::joined, {.busy = true}));
  EXPECT_FALSE(passes(HealthCheck::primary, {.busy = true}));
  EXPECT_TRUE(passes(HealthCheck::primary, {.excused = true}));
  EXPECT_FALSE(passes(HealthCheck::live, {.busy = true}, 2 * kHung));
  EXPECT_TRUE(passes(HealthCheck::live, {.excused = true}, 2 * kHung));
}

TEST(NodeHealth, LagLimitUsesConfigUnits) {
  NodeHealth facts = replica_facts().health;
  facts.lag_bytes = 10 * 1024 * 1024;
  EXPECT_EQ(status(HealthCheck::replica, facts, "/replica?lag=10mb"), 200u);
  EXPECT_EQ(status(HealthCheck::replica, facts, "/replica?lag=10M"), 503u);  // 10,000,000
  EXPECT_EQ(status(HealthCheck::replica, facts, "/replica?lag=10485760"), 200u);
  for (const char* bad : {"x", "", "-1", "10tb", "99999999999gb"}) {
    EXPECT_EQ(status(HealthCheck::replica, facts, std::string("/replica?lag=") + bad), 400u) << bad;
  }
  facts.lag_bytes.reset();
  EXPECT_EQ(status(HealthCheck::replica, facts, "/replica?lag=10mb"), 503u);
  EXPECT_EQ(status(HealthCheck::replica, facts, "/replica"), 200u);
}

TEST(NodeMetrics, AFullSyncShowsHowFarItIs) {
  NodeFacts facts = replica_facts();
  EXPECT_THAT(node_metrics(facts).text(), Not(HasSubstr("holdfast_replica_sync")));
  facts.health.sync_read_bytes = 250;
  EXPECT_THAT(node_metrics(facts).text(), HasSubstr("holdfast_replica_sync_received_bytes 250\n"));
  EXPECT_THAT(node_metrics(facts).text(), Not(HasSubstr("holdfast_replica_sync_progress_ratio")));
  facts.health.sync_total_bytes = 1000;
  EXPECT_THAT(node_metrics(facts).text(), HasSubstr("holdfast_replica_sync_progress_ratio 0.25\n"));
}

TEST(NodeMetrics, LatenciesAreNamedAsTheExporterNamesThem) {
  NodeFacts facts = replica_facts();
  facts.slowlog_last_seconds = 0.25;
  facts.latency_spikes = {{"command", 1'700'000'000, 20}};
  facts.command_latencies = std::make_shared<std::vector<CommandLatencies>>(
      1, CommandLatencies{.command = "get", .calls = 3, .microseconds = 7, .counts = {1, 2}});
  const std::string text = node_metrics(facts).text();
  for (const char* line : {"redis_last_slow_execution_duration_seconds 0.25\n",
                           "redis_latency_spike_last{event_name=\"command\"} 1700000000\n",
                           "redis_latency_spike_duration_seconds{event_name=\"command\"} 0.02\n",
                           "redis_commands_latencies_usec_bucket{cmd=\"get\",le=\"2\"} 2\n",
                           "redis_commands_latencies_usec_bucket{cmd=\"get\",le=\"+Inf\"} 3\n",
                           "redis_commands_latencies_usec_sum{cmd=\"get\"} 7\n"}) {
    EXPECT_THAT(text, HasSubstr(line));
  }
}

TEST(NodeMetrics, WhatGoesOnTellsHowLongItWillTake) {
  NodeFacts facts = replica_facts();
  EXPECT_THAT(node_metrics(facts).text(), Not(HasSubstr("remaining")));
  facts.info += "loading_eta_seconds:9\r\ncurrent_save_eta_seconds:4\r\nmaster_sync_eta_seconds:-1\r\n";
  const std::string text = node_metrics(facts).text();
  EXPECT_THAT(text, HasSubstr("holdfast_task_remaining_seconds{task=\"load\"} 9\n"));
  EXPECT_THAT(text, HasSubstr("holdfast_task_remaining_seconds{task=\"rdb\"} 4\n"));
  EXPECT_THAT(text, Not(HasSubstr("replica_sync\"}")));
}

TEST(NodeHealth, LivenessPassesWhileLoading) {
  NodeHealth facts;
  facts.writes.add(Obstacle::loading);
  facts.loading_progress = 0.25;
  for (HealthCheck check :
       {HealthCheck::primary, HealthCheck::read_only, HealthCheck::health, HealthCheck::ready, HealthCheck::startup}) {
    EXPECT_EQ(status(check, facts), 503u);
  }
  EXPECT_EQ(status(HealthCheck::live, facts, "/livez", 1'000'000), 200u);
}

TEST(NodeHealth, ASilentLoopServesNobodyButLivesOn) {
  NodeHealth facts;
  facts.started = true;
  EXPECT_EQ(status(HealthCheck::primary, facts, "/x", 4'000), 200u);
  EXPECT_EQ(status(HealthCheck::primary, facts, "/x", 6'000), 503u);
  EXPECT_EQ(status(HealthCheck::live, facts, "/x", 31'000), 200u);  // DEBUG SLEEP 30 is no reason to be killed
  EXPECT_EQ(status(HealthCheck::live, facts, "/x", 121'000), 503u);
}

TEST(NodeHealth, RefusedWritesFailHealthOfAPrimaryOnly) {
  NodeHealth facts;
  facts.writes.add(Obstacle::disk);
  EXPECT_EQ(status(HealthCheck::health, facts), 503u);
  facts.role = Role::replica;
  EXPECT_EQ(status(HealthCheck::health, facts), 200u);
}

TEST(NodeHealth, AnIsolatedPrimaryIsNoneToALoadBalancer) {
  NodeHealth facts;
  facts.started = true;
  facts.writes.add(Obstacle::isolated);
  EXPECT_EQ(status(HealthCheck::primary, facts), 503u);
  EXPECT_EQ(status(HealthCheck::read_only, facts), 200u);
}

// A two-node strict group refuses writes for a moment while it drops a dead voter. A load balancer must keep its primary.
TEST(NodeHealth, AShortStallInStrictModeDoesNotFailThePrimaryCheck) {
  NodeHealth facts;
  facts.started = true;
  facts.writes.add(Obstacle::too_few_voters);
  EXPECT_EQ(status(HealthCheck::health, facts), 503u);
  EXPECT_EQ(status(HealthCheck::primary, facts), 200u);
  facts.writes.add(Obstacle::partitioned);
  EXPECT_EQ(status(HealthCheck::primary, facts), 503u);
}

TEST(NodeSnapshot, HasAllPathsAndSaysWhy) {
  const auto snapshot = node_snapshot(std::make_shared<NodeFacts>(replica_facts()));
  for (const char* path : {"/metrics", "/replica", "/read-only", "/health", "/livez", "/readyz", "/startupz"}) {
    EXPECT_EQ(snapshot->answer(*http::parse_target(path)).status, 200u) << path;
  }
  const auto refused = snapshot->answer(*http::parse_target("/primary"));
  EXPECT_EQ(refused.status, 503u);
  const auto body = nlohmann::json::parse(refused.body);
  EXPECT_EQ(body["reason"], "this is a replica");
  EXPECT_EQ(body["role"], "replica");
  EXPECT_EQ(body["lag_bytes"], 5000);
}

}  // namespace
}  // namespace holdfast::node
