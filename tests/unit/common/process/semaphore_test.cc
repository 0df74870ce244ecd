#include "common/process/semaphore.h"

#include <gtest/gtest.h>

#include <thread>

namespace holdfast::process {
namespace {

TEST(Semaphore, EachPostEndsOneWait) {
  Semaphore semaphore;
  for (int posts = 0; posts < 3; ++posts) semaphore.post();
  semaphore.wait();
  EXPECT_TRUE(semaphore.wait_for(Nanos(0)));
  EXPECT_TRUE(semaphore.wait_for(Millis(1)));
  EXPECT_FALSE(semaphore.wait_for(Nanos(0)));
  EXPECT_FALSE(semaphore.wait_for(Millis(1)));
}

TEST(Semaphore, APostFromAnotherThreadEndsALongWait) {
  Semaphore semaphore;
  const std::jthread poster([&] { semaphore.post(); });
  EXPECT_TRUE(semaphore.wait_for(Seconds(600)));
}

}  // namespace
}  // namespace holdfast::process
