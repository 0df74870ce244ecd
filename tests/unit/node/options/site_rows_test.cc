#include "node/options/site_rows.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/faulty_file_system.h"

namespace holdfast::node {
namespace {

class SiteRows : public ::testing::Test {
 protected:
  SiteRows() { add_site_rows(registry, options.site); }
  config::Option& peers() { return *registry.find("site-peer"); }
  std::string error_of(const std::string& value) {
    const Result<> done = peers().set(value);
    return done ? "" : done.error().text;
  }

  NodeOptions options;
  config::Registry registry;
  test::FaultyFileSystem fs;
};

TEST_F(SiteRows, LinesAddUpAndConfigSetReplacesThem) {
  const std::string_view text =
      "site-peer x h:9\nsite-peer \"\"\nsite-peer a h:1\nsite-peer b [::1]:2\nsite-peer a h:1 h:3";
  ASSERT_TRUE(config::load(text, registry, fs).ok());
  EXPECT_EQ(peers().get(), "a h:1 h:3 b [::1]:2");
  EXPECT_EQ(options.site.peers[1].addresses[0], (Endpoint{"::1", 2}));
  ASSERT_TRUE(peers().set("c h:4 h:5 d h:6"));
  EXPECT_EQ(peers().get(), "c h:4 h:5 d h:6");
  ASSERT_TRUE(peers().set(""));
  EXPECT_TRUE(options.site.peers.empty());
}

TEST_F(SiteRows, OtherNotationsAreRefusedWithTheRightOne) {
  ASSERT_TRUE(peers().set("kept h:1"));
  for (const char* value : {"a", "h:1", "a h", "a h 6379", "a h:1 b", "a h:0", "a h:65536", "a :1", "a h:", "a h:1:2",
                            "a ::1", "a [::1]", "a h:1,h:2", "a h:1, h:2", "a redis://h:1", "a=h:1"}) {
    EXPECT_THAT(error_of(value), ::testing::HasSubstr("host:port")) << value;
  }
  EXPECT_THAT(error_of("a/b h:1"), ::testing::HasSubstr("letters, digits"));
  EXPECT_FALSE(registry.find("site-name")->set("new york"));
  EXPECT_EQ(peers().get(), "kept h:1");
}

TEST_F(SiteRows, SitesAndAddressesAreLimited) {
  EXPECT_EQ(error_of("a h:1 b h:1 c h:1 d h:1 e h:1 f h:1"), "at most 5 sites can share a dataset");
  ASSERT_TRUE(peers().set("a h:1 b h:1 c h:1 d h:1 e h:1"));
  options.site.name = "e";
  EXPECT_TRUE(check_site_options(options).empty());
  options.site.name = "f";
  EXPECT_EQ(check_site_options(options).size(), 1u);
  std::string many = "a";
  for (int port = 1; port <= 16; ++port) many += fmt::format(" h:{}", port);
  EXPECT_EQ(error_of(many), "");
  EXPECT_EQ(error_of(many + " h:17"), "site a has more than 16 addresses");
}

}  // namespace
}  // namespace holdfast::node
