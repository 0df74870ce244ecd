#include "node/page/cluster_section.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

using ::testing::HasSubstr;
using Health = ClusterFacts::Health;

TEST(ClusterSection, ShowsEachShardAndWhoTakesOver) {
  ClusterFacts cluster;
  cluster.ok = true;
  cluster.shards = {{.primary = {"10.0.0.1", 7000},
                     .slots = "0-5460",
                     .slot_count = 5461,
                     .replicas = {{{"10.0.0.2", 7000}, Health::up, 0, true}, {{"<b>", 7001}, Health::failed}}},
                    {.primary = {"10.0.0.3", 7000}, .health = Health::failed, .slots = "5461", .slot_count = 1}};
  const std::string text = cluster_section(cluster).text();
  EXPECT_THAT(text, HasSubstr("<th scope=\"row\">0-5460</th><td>5461 slots</td><td><b>10.0.0.1:7000</b></td>"));
  EXPECT_THAT(text, HasSubstr("<li><b>10.0.0.2:7000</b> in sync, next to be promoted</li>"));
  EXPECT_THAT(text, HasSubstr("<li><b>&lt;b&gt;:7001</b> is down</li>"));
  EXPECT_THAT(text, HasSubstr("<b>10.0.0.3:7000</b> <span class=\"bad\">is down</span>"));
  EXPECT_THAT(text, HasSubstr("no replica to promote"));
}

TEST(ClusterSection, SaysWhyNothingIsServed) {
  ClusterFacts cluster;
  cluster.unowned_slots = 16384;
  const std::string text = cluster_section(cluster).text();
  EXPECT_THAT(text, HasSubstr("The cluster is down"));
  EXPECT_THAT(text, HasSubstr("No node owns 16384 slots."));
}

}  // namespace
}  // namespace holdfast::node
