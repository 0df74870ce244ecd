#include "common/process/job_thread.h"

#include <gtest/gtest.h>

#include <latch>
#include <memory>
#include <vector>

namespace holdfast::process {
namespace {

TEST(JobThread, RunsJobsInOrderAndStartsAgainAfterItWasIdle) {
  std::vector<int> order;
  {
    JobThread jobs("job-test");
    for (int i = 0; i < 3; ++i) jobs.add([&order, i] { order.push_back(i); });
    jobs.finish();
    EXPECT_EQ(order, (std::vector{0, 1, 2}));
    jobs.add([&order] { order.push_back(3); });
  }
  EXPECT_EQ(order, (std::vector{0, 1, 2, 3}));
}

TEST(JobThread, DestroysAJobInTheBackgroundWithoutBlockingTheCaller) {
  std::latch destroying(1);
  std::latch resume(1);
  std::thread::id destroyed_on;
  const auto destroy_slowly = [&](std::thread::id* id) {
    *id = std::this_thread::get_id();
    destroying.count_down();
    resume.wait();
  };
  bool next_ran = false;
  JobThread jobs("job-test");
  jobs.add([owned = std::unique_ptr<std::thread::id, decltype(destroy_slowly)>(&destroyed_on, destroy_slowly)] {});
  destroying.wait();
  jobs.add([&] { next_ran = true; });
  resume.count_down();
  jobs.finish();
  EXPECT_NE(destroyed_on, std::this_thread::get_id());
  EXPECT_TRUE(next_ran);
}

}  // namespace
}  // namespace holdfast::process
