#include "node/commands/server/site_info.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

TEST(SiteInfo, APeerThatIsCatchingUpIsNotUpYet) {
  const SiteFacts facts{.peers = {{.state = "linked"}, {.state = "catching_up"}, {.state = "diverged"}}};
  EXPECT_THAT(site_info(facts), ::testing::HasSubstr("site_links_up:1\r\nsite_links_diverged:1\r\n"));
}

TEST(SiteInfo, AReasonIsShortAndHasNoSeparators) {
  SiteFacts facts{.peers = {{.reason = "no, state=linked\r\nrole\xff"}}};
  EXPECT_THAT(site_info(facts), ::testing::EndsWith(",reason=no state linked  role \r\n"));
  facts.peers.front().reason.assign(100'000, 'x');
  EXPECT_LT(site_info(facts).size(), 1000U);
}

}  // namespace
}  // namespace holdfast::node
