#include "common/time/expected_wait.h"

#include <gtest/gtest.h>

#include <thread>

#include "tests/support/eventually.h"

namespace holdfast {
namespace {

TEST(ExpectedWaits, ForAWriterLastWhileItBeginsFileOperations) {
  using For = ExpectedWait::For;
  const ExpectedWait::Observer observer;
  const ExpectedWait wait(For::writer);
  EXPECT_TRUE(test::eventually([&] {
    std::thread([] { const ExpectedWait operation(For::disk); }).join();
    return observer.current() == For::disk;
  }));
  EXPECT_TRUE(test::eventually([&] { return observer.current() == For::nothing; }));
}

}  // namespace
}  // namespace holdfast
