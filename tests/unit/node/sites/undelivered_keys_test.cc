// A replica's copy of the keys that a cache has changed, from intact and truncated updates.
#include "node/sites/undelivered_keys.h"

#include <gtest/gtest.h>

#include "node/sites/site_environment.h"
#include "tests/unit/node/sites/test_site.h"

namespace holdfast::node::sites {
namespace {

class UndeliveredKeysCopy : public testing::Test {
 protected:
  void add(int first, int end) {
    for (int key = first; key < end; ++key) keys.add({0, std::to_string(key)});
  }
  void pass_generations(int count) {
    for (int i = 0; i < count; ++i) {
      keys.poll(site.state, options, site.store);
      site.state.round += kRoundsUntilDelivered;
    }
  }
  void forget_peer(bool forgotten = true) { site.state.reports["peer"].standing = {1, forgotten}; }
  std::string outdated(UndeliveredKeys of) {
    EXPECT_TRUE(of.take_data_of("peer", 1, site.state, site.store));
    std::string bytes;
    of.outdated().put(bytes);
    return bytes;
  }

  TestSite site{1};
  SiteOptions options{.peers = {"peer"}, .metadata_limit = 4096};
  UndeliveredKeys keys{site.state, options};
  std::optional<UndeliveredKeys> copy;
};

TEST_F(UndeliveredKeysCopy, ExistsOnlyWhileAPeerIsForgotten) {
  forget_peer(false);
  add(0, 10);
  pass_generations(3);
  EXPECT_FALSE(keys.has_update());
  for (const bool forgotten : {true, false}) {
    forget_peer(forgotten);
    pass_generations(1);
    UndeliveredKeys::apply_update(keys.take_update(), copy);
    EXPECT_EQ(copy.has_value(), forgotten);
  }
  add(0, 10);
  EXPECT_FALSE(keys.has_update());
}

TEST_F(UndeliveredKeysCopy, AlsoExistsWhileAPeerIsUnknown) {
  pass_generations(1);
  UndeliveredKeys::apply_update(keys.take_update(), copy);
  EXPECT_TRUE(copy);
}

TEST_F(UndeliveredKeysCopy, HasTheSameKeysAsAListAndAsABloomFilter) {
  forget_peer();
  for (int first = 0; first < 200; first += 10) {
    add(first, first + 10);
    if (first % 30 == 0) {
      copy.reset();
      keys.share_again();
    }
    pass_generations(1);
    UndeliveredKeys::apply_update(keys.take_update(), copy);
    ASSERT_TRUE(copy);
    EXPECT_EQ(outdated(*copy), outdated(keys));
  }
}

TEST_F(UndeliveredKeysCopy, IsDroppedByAnUpdateThatIsCutOffOrUnknown) {
  forget_peer();
  add(0, 100);
  pass_generations(1);
  const std::string whole = keys.take_update();
  for (size_t size = 1; size <= whole.size(); ++size) {
    UndeliveredKeys::apply_update(whole.substr(0, size), copy);
    ASSERT_EQ(copy.has_value(), size == whole.size());
  }
  UndeliveredKeys::apply_update("\x04", copy);
  EXPECT_FALSE(copy);
}

TEST_F(UndeliveredKeysCopy, HasTheEvictedKeysThatAListingCouldHaveMatched) {
  const std::string long_prefix(100, 'x'), long_key = long_prefix + "1";
  forget_peer();
  pass_generations(1);
  for (const Key key : {Key{0, "view:1"}, Key{1, "view:1"}, Key{0, "viewer"}, Key{0, long_key}, Key{2, "any"}})
    keys.add_eviction(key);
  pass_generations(3);
  keys.add_listing(0, "view:[0-9]*");
  keys.add_listing(0, long_prefix + "*");
  keys.add_listing(2, "*y");
  UndeliveredKeys::apply_update(keys.take_update(), copy);
  ASSERT_TRUE(copy);
  ASSERT_TRUE(copy->take_data_of("peer", 1, site.state, site.store));
  for (const Key key : {Key{0, "view:1"}, Key{0, long_key}, Key{2, "any"}})
    EXPECT_TRUE(copy->outdated().may_contain(key)) << key.name;
  for (const Key key : {Key{0, "view:2"}, Key{1, "view:1"}, Key{0, "viewer"}, Key{2, "many"}})
    EXPECT_FALSE(copy->outdated().may_contain(key)) << key.name;
}

// Replicas of other versions and builds compare these.
TEST(KeyFilter, HashesWithXxh3) { EXPECT_EQ(KeyFilter::hash_of({0, ""}), 0x2d06800538d394c2); }

}  // namespace
}  // namespace holdfast::node::sites
