#include "common/process/memory_limit.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "tests/support/faulty_file_system.h"

namespace holdfast::process {
namespace {

class MemoryLimitTest : public testing::Test {
 protected:
  static constexpr uint64_t kMegabyte = 1 << 20;
  static constexpr const char* kUnlimitedInV1 = "9223372036854771712\n";

  MemoryLimitTest() { fs.put("/proc/meminfo", "MemTotal:  1048576 kB\nMemFree:  1 kB\nMemAvailable:  524288 kB\n"); }
  void put(const std::string& file, uint64_t megabytes) {
    fs.put("/sys/fs/cgroup/" + file, std::to_string(megabytes * kMegabyte) + "\n");
  }
  std::string limit() {
    const MemoryLimit found = memory_limit(fs);
    return std::to_string(found.bytes / kMegabyte) + (found.of_control_group ? " of the group" : " of the machine");
  }

  test::FaultyFileSystem fs;
};

TEST_F(MemoryLimitTest, WithoutALowerLimitItIsTheMachinesMemory) {
  EXPECT_EQ(limit(), "1024 of the machine");
  fs.put("/proc/self/cgroup", "0::/\n");
  fs.put("/sys/fs/cgroup/memory.max", "max\n");
  EXPECT_EQ(limit(), "1024 of the machine");
  put("memory.max", 2048);
  EXPECT_EQ(limit(), "1024 of the machine");
  fs.put("/proc/self/cgroup", "4:memory:/\n");
  fs.put("/sys/fs/cgroup/memory/memory.limit_in_bytes", kUnlimitedInV1);
  EXPECT_EQ(limit(), "1024 of the machine");
  EXPECT_EQ(available_memory(fs), 512 * kMegabyte);
}

TEST_F(MemoryLimitTest, AContainerOnV2SeesItsGroupAsTheRoot) {
  fs.put("/proc/self/cgroup", "0::/\n");
  put("memory.max", 96);
  put("memory.current", 50);
  fs.put("/sys/fs/cgroup/memory.stat", "anon 1\ninactive_file 10485760\n");
  EXPECT_EQ(limit(), "96 of the group");
  EXPECT_EQ(available_memory(fs), 56 * kMegabyte);
}

TEST_F(MemoryLimitTest, TheLowerOfMemoryHighAndMemoryMaxApplies) {
  fs.put("/proc/self/cgroup", "0::/\n");
  fs.put("/sys/fs/cgroup/memory.max", "max\n");
  put("memory.high", 200);
  EXPECT_EQ(limit(), "200 of the group");
  put("memory.max", 300);
  EXPECT_EQ(limit(), "200 of the group");
  put("memory.max", 100);
  EXPECT_EQ(limit(), "100 of the group");
}

TEST_F(MemoryLimitTest, MemoryHighIsNoHardLimit) {
  fs.put("/proc/self/cgroup", "0::/a.slice/node.service\n");
  put("a.slice/node.service/memory.high", 200);
  EXPECT_EQ(memory_limit(fs).hard_bytes, 1024 * kMegabyte);
  put("a.slice/memory.max", 300);
  EXPECT_EQ(memory_limit(fs).hard_bytes, 300 * kMegabyte);
  EXPECT_EQ(limit(), "200 of the group");
}

TEST_F(MemoryLimitTest, AServiceIsBoundByTheLowestLimitAboveIt) {
  fs.put("/proc/self/cgroup", "0::/a.slice/b:c.slice/node.service\n");
  fs.put("/sys/fs/cgroup/a.slice/b:c.slice/node.service/memory.max", "max\n");
  put("a.slice/b:c.slice/memory.max", 200);
  put("a.slice/memory.max", 300);
  EXPECT_EQ(limit(), "200 of the group");
  put("a.slice/memory.max", 100);
  EXPECT_EQ(limit(), "100 of the group");
}

TEST_F(MemoryLimitTest, AContainerOnV1HasItsGroupMountedAtTheRoot) {
  fs.put("/proc/self/cgroup", "5:cpu,cpuacct:/other\n4:memory:/docker/1f\n0::/docker/1f\n");
  put("memory/memory.limit_in_bytes", 96);
  put("memory/memory.usage_in_bytes", 50);
  fs.put("/sys/fs/cgroup/memory/memory.stat", "inactive_file 1\ntotal_inactive_file 10485760\n");
  EXPECT_EQ(limit(), "96 of the group");
  EXPECT_EQ(available_memory(fs), 56 * kMegabyte);
}

TEST_F(MemoryLimitTest, V1ReportsTheLimitOfAGroupThatTheContainerCannotSee) {
  fs.put("/proc/self/cgroup", "4:memory:/task/container\n");
  fs.put("/sys/fs/cgroup/memory/memory.limit_in_bytes", kUnlimitedInV1);
  fs.put("/sys/fs/cgroup/memory/memory.stat", "cache 0\nhierarchical_memory_limit 134217728\n");
  EXPECT_EQ(limit(), "128 of the group");
}

TEST_F(MemoryLimitTest, V2ChargesSocketsAndWhatElseItCannotReclaim) {
  const std::string file = "/sys/fs/cgroup/a.slice/node.service/memory.stat";
  const std::string fields =
      "anon 9000000\nfile 8000000\nkernel_stack 1\npagetables 20\nsec_pagetables 0\npercpu 300\nsock 50000\n"
      "shmem 600000\nslab_reclaimable 700\nslab_unreclaimable 4000\nslab 4700\n";
  fs.put("/proc/self/cgroup", "0::/a.slice/node.service\n");
  fs.put("/sys/fs/cgroup/a.slice/memory.stat", "sock 99999999\n");
  fs.put(file, fields);
  EXPECT_EQ(memory_limit(fs).statistics_file, "") << "there is no limit";
  put("a.slice/memory.max", 300);
  EXPECT_EQ(memory_limit(fs).statistics_file, file);
  EXPECT_EQ(kernel_memory(fs, file).value().bytes, 654321U);
  EXPECT_EQ(kernel_memory(fs, file).value().socket_bytes, 50000U);
  fs.put(file, fields + "kernel 9700\n");
  EXPECT_EQ(kernel_memory(fs, file).value().bytes, 659000U);
}

TEST_F(MemoryLimitTest, V1DoesNotChargeSockets) {
  fs.put("/proc/self/cgroup", "4:memory:/\n0::/\n");
  fs.put("/sys/fs/cgroup/memory/memory.stat", "cache 0\nshmem 5\nhierarchical_memory_limit 134217728\n");
  EXPECT_EQ(memory_limit(fs).statistics_file, "");
  EXPECT_FALSE(kernel_memory(fs, "/sys/fs/cgroup/missing"));
}

TEST_F(MemoryLimitTest, MalformedOrMissingFilesLeaveTheMachinesMemory) {
  fs.put("/proc/self/cgroup", "\n:\n0::\n4:memory:nowhere\n:/::\n");
  fs.put("/sys/fs/cgroup/memory.max", "");
  EXPECT_EQ(limit(), "1024 of the machine");
  test::FaultyFileSystem hidden;
  EXPECT_GT(memory_limit(hidden).bytes, 0U);
  EXPECT_EQ(available_memory(hidden), UINT64_MAX);
}

}  // namespace
}  // namespace holdfast::process
