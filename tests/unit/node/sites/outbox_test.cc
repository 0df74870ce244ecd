#include <gtest/gtest.h>

#include "tests/unit/node/sites/test_site.h"

namespace holdfast::node::sites {
namespace {

TEST(SiteOutbox, KeepsOneNameForEachKeyAndCell) {
  TestSite site(1), peer(2);
  const auto write_all = [&](std::string_view value) {
    for (int number = 0; number < 2000; ++number) {
      const std::string name = std::to_string(number / 2);
      site.set(kStringCell, value, {number % 2, name});
      site.set({CellType::hash, name}, value);
    }
    return site.outbox.memory();
  };
  write_all("scanned");
  site.send_to(peer, 100);
  const size_t once = write_all("first");
  EXPECT_GT(once, 0);
  EXPECT_EQ(write_all("second"), once);
  site.send_to(peer, 100);
  EXPECT_EQ(site.outbox.memory(), 0);
  EXPECT_TRUE(peer.store.values == site.store.values);
}

TEST(SiteOutbox, DividesALargeNewKey) {
  TestSite site(1), peer(2);
  for (int field = 0; field < 1000; ++field) site.set({CellType::hash, std::to_string(field)}, "value");
  while (!site.outbox.empty()) {
    const std::string keys = site.take(1000);
    EXPECT_LT(keys.size(), 2100);
    peer.merge(keys);
  }
  EXPECT_EQ(site.outbox.memory(), 0);
  EXPECT_TRUE(peer.store.values == site.store.values);
}

TEST(SiteOutbox, AboveItsLimitItStopsGrowingAndScansAgain) {
  TestSite site(1), peer(2);
  site.take();
  for (int number = 0; number < 1000; ++number) {
    site.set(kStringCell, "value", {0, std::to_string(number)});
    if (number == 10) peer.merge(site.take(1));
    site.outbox.limit(5000);
  }
  EXPECT_LT(site.outbox.memory(), 6000);
  site.send_to(peer, 100);
  EXPECT_EQ(site.outbox.memory(), 0);
  EXPECT_TRUE(peer.store.values == site.store.values);
}

TEST(SiteOutbox, ItsLimitCoversTheCellsOfOneKey) {
  TestSite site(1), peer(2);
  site.set({CellType::set, "first"}, "");
  site.send_to(peer);
  for (int member = 0; member < 3000; ++member) {
    site.set({CellType::set, std::to_string(member)}, "");
    site.outbox.limit(5000);
  }
  EXPECT_LT(site.outbox.memory(), 6000);
  peer.merge(site.take(100));
  EXPECT_LT(site.outbox.memory(), 3000 * 16);
  site.send_to(peer);
  EXPECT_TRUE(peer.store.values == site.store.values);
}

TEST(SiteOutbox, ABatchEndsThoughItsKeyGrowsFasterThanItIsSent) {
  TestSite site(1);
  int fields = 0;
  const auto add_two = [&] {
    for (int i = 0; i < 2; ++i) site.set({CellType::hash, std::to_string(++fields)}, "value");
  };
  add_two();
  site.take();
  for (int packets = 0; packets < 2; ++packets) {
    add_two();
    site.take(1);
  }
  EXPECT_FALSE(site.outbox.within_batch());
  EXPECT_FALSE(site.outbox.empty());
}

}  // namespace
}  // namespace holdfast::node::sites
