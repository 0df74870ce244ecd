#include "sentinel/cli/recommended.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "sentinel/cli/samples.h"

namespace holdfast::sentinel::cli {
namespace {

using testing::HasSubstr;
using testing::Not;

TEST(CliRecommended, TheDefaultsAreTheSamples) {
  EXPECT_EQ(recommended_config(Role::node, default_group_name(), false).text(), kNodeSample);
  EXPECT_EQ(recommended_config(Role::sentinel, default_group_name(), false).text(), kSentinelSample);
  EXPECT_EQ(recommended_config(Role::proxy, default_group_name(), false).text(), kProxySample);
}

TEST(CliRecommended, NoExampleNameOrAddressRemains) {
  for (const Role role : {Role::node, Role::sentinel, Role::proxy}) {
    ConfigText config = recommended_config(role, "shop", false);
    set_members(config, role, {"a", "b", "c"});
    for (const config::Words& words : config.all({})) {
      EXPECT_THAT(config::write_line(words), testing::AllOf(Not(HasSubstr("mymaster")), Not(HasSubstr("10.0.0."))));
    }
    EXPECT_THAT(listed_members(config), testing::ElementsAre("a", "b", "c"));
  }
}

TEST(CliRecommended, ACacheEnablesTheLastLinesOnly) {
  const ConfigText cache = recommended_config(Role::node, "shop", true);
  EXPECT_EQ(cache.value("strict-mode"), "no");
  EXPECT_EQ(cache.value("appendonly"), "no");
  EXPECT_EQ(cache.value("maxmemory-policy"), "allkeys-lru");
  EXPECT_THAT(cache.text(), HasSubstr("\n# For a cache"));
}

// The expected value comes from Python's hashlib.pbkdf2_hmac.
TEST(CliRecommended, DerivedPasswordsNeverChange) {
  EXPECT_EQ(derived_password("secret", "mymaster", "app"), "32c01d5962248693dd1eb7cf05e18a96");
}

TEST(CliRecommended, DevStaysOnLoopbackAndWithinItsPorts) {
  std::set<uint16_t> ports;
  for (const Service& service : dev_services("/d", 7000, false)) {
    EXPECT_THAT(service.config.arguments("bind"), testing::ElementsAre("127.0.0.1"));
    EXPECT_THAT(service.config.arguments("http-bind"), testing::ElementsAre("127.0.0.1"));
    for (const config::Words& words : service.config.all({}))
      EXPECT_THAT(config::write_line(words), Not(HasSubstr("/")));
    for (const uint16_t port : service.listening_ports()) ports.insert(port);
  }
  EXPECT_EQ(ports.size(), kDevPorts);
  EXPECT_EQ(*ports.begin(), 7000);
  EXPECT_EQ(*ports.rbegin(), 7000 + kDevPorts - 1);
}

}  // namespace
}  // namespace holdfast::sentinel::cli
