#include "common/process/cpu_limit.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include "tests/support/faulty_file_system.h"

namespace holdfast::process {
namespace {

TEST(CpuLimit, IsTheLowestQuotaOfTheGroupsInWholeCpus) {
  test::FaultyFileSystem fs;
  EXPECT_EQ(usable_cpus(fs, 16), 16U);
  fs.put("/proc/self/cgroup", "0::/pod/container\n");
  fs.put("/sys/fs/cgroup/pod/container/cpu.max", "max 100000\n");
  EXPECT_EQ(usable_cpus(fs, 16), 16U);
  fs.put("/sys/fs/cgroup/pod/cpu.max", "450000 100000\n");
  EXPECT_EQ(usable_cpus(fs, 16), 4U);
  EXPECT_EQ(usable_cpus(fs, 2), 2U);
  fs.put("/sys/fs/cgroup/pod/container/cpu.max", "10000 100000\n");
  EXPECT_EQ(usable_cpus(fs, 16), 1U);
}

TEST(CpuLimit, ReadsControlGroupsOfVersion1) {
  test::FaultyFileSystem fs;
  fs.put("/proc/self/cgroup", "3:cpu,cpuacct:/\n");
  fs.put("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "50000\n");
  fs.put("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
  EXPECT_EQ(usable_cpus(fs, 16), 16U);
  fs.put("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "300000\n");
  EXPECT_EQ(usable_cpus(fs, 16), 6U);
}

TEST(CpuLimit, CountsOnlyTheCpusOfAListThatTheProcessCanUse) {
  const unsigned before = allowed_cpus("");
  EXPECT_EQ(allowed_cpus(std::to_string(::sched_getcpu())), 1U);
  EXPECT_GE(allowed_cpus("0-1023"), before);
  EXPECT_LE(allowed_cpus("0-1023"), ::sysconf(_SC_NPROCESSORS_CONF));
  EXPECT_EQ(allowed_cpus(""), before);
  EXPECT_EQ(allowed_cpus("no list"), allowed_cpus(""));
}

}  // namespace
}  // namespace holdfast::process
