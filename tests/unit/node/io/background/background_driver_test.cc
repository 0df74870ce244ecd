#include "node/io/background/background_driver.h"

#include <gtest/gtest.h>

#include <boost/asio/post.hpp>
#include <vector>

namespace holdfast::node {
namespace {

class BackgroundDriverTest : public ::testing::Test {
 protected:
  boost::asio::io_context io;
  ManualClock clock;
  BackgroundDriver driver{io, clock};
};

TEST_F(BackgroundDriverTest, LoopEndsWhenNoTaskWantsAnything) {
  int slices = 0;
  const auto task = driver.add([&](Instant) { return ++slices < 5; });
  EXPECT_EQ(io.run(), 0u);
  io.restart();
  driver.want(task, 1.0);
  io.run();
  EXPECT_EQ(slices, 5);
  EXPECT_FALSE(driver.wants(task));
}

TEST_F(BackgroundDriverTest, OtherWorkRunsBetweenTwoSlices) {
  std::vector<char> order;
  const auto task = driver.add([&](Instant) {
    order.push_back('s');
    boost::asio::post(io.get_executor(), [&] { order.push_back('r'); });
    return order.size() < 8;
  });
  driver.want(task, 1.0);
  io.run();
  for (size_t i = 1; i < order.size(); ++i) EXPECT_FALSE(order[i] == 's' && order[i - 1] == 's') << i;
}

TEST_F(BackgroundDriverTest, ShareIsKeptOverManySlices) {
  std::vector<Instant> starts;
  const auto task = driver.add([&](Instant until) {
    starts.push_back(clock.now());
    clock.advance(until - clock.now());
    return starts.size() < 25;
  });
  driver.want(task, 0.25);
  while (io.run_one() > 0) clock.advance(BackgroundDriver::kSlice / 2);
  ASSERT_EQ(starts.size(), 25u);
  for (size_t i = 1; i < starts.size(); ++i) EXPECT_EQ(starts[i] - starts[i - 1], 4 * BackgroundDriver::kSlice) << i;
}

TEST_F(BackgroundDriverTest, EarlierTaskDoesNotWaitForALaterOne) {
  int slow_slices = 0, quick_slices = 0;
  const auto slow = driver.add([&](Instant until) {
    clock.advance(until - clock.now());
    ++slow_slices;
    return true;
  });
  const auto quick = driver.add([&](Instant) { return ++quick_slices < 3; });
  driver.want(slow, 1e-7);  // Its second slice is due after half an hour.
  io.poll();
  driver.want(quick, 1.0);
  io.poll();
  EXPECT_EQ(quick_slices, 3);
  EXPECT_EQ(slow_slices, 1);
}

}  // namespace
}  // namespace holdfast::node
