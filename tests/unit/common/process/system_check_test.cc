#include "common/process/system_check.h"

#include <gmock/gmock.h>

#include "tests/support/faulty_file_system.h"

namespace holdfast::process {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

const SystemNeeds kNode{.directory = "/data",
                        .tcp_backlog = 511,
                        .max_clients = 10000,
                        .disk_bytes = 8ULL << 30,
                        .keeps_data = true,
                        .maxmemory = 8ULL << 30};

SystemFacts good_machine() {
  return {.overcommit_memory = 1,
          .somaxconn = 4096,
          .syncookies = 1,
          .swappiness = 60,
          .huge_pages = "always",
          .can_disable_huge_pages = true,
          .open_files = 65536,
          .memory = {.bytes = 16ULL << 30},
          .swap_bytes = 0,
          .clock_source = "tsc",
          .has_tsc = true,
          .clock_time = Nanos(20),
          .disk = FileSystem::Space{.available = 20ULL << 30, .total = 40ULL << 30},
          .sync_time = Millis(1)};
}

std::string report(const SystemFacts& facts, const SystemNeeds& needs = kNode) {
  return system_report(check_system(facts, needs));
}

TEST(SystemCheck, SaysThatNothingIsLacking) {
  const std::string text = report(good_machine());
  EXPECT_THAT(text, AllOf(HasSubstr("No problems found"), Not(HasSubstr("LACKING")), Not(HasSubstr("unknown"))));
}

TEST(SystemCheck, AsksForNothingThatANodeCanDoWithout) {
  SystemFacts facts = good_machine();
  facts.overcommit_memory = 0;  // the kernel's default
  EXPECT_THAT(report(facts), HasSubstr("No problems found"));
}

TEST(SystemCheck, NamesWhatIsLackingAndTheCommandThatMendsIt) {
  SystemFacts facts = good_machine();
  facts.overcommit_memory = 2;
  facts.somaxconn = 128;
  facts.syncookies = 0;
  facts.swap_bytes = 1 << 30;
  facts.can_disable_huge_pages = false;
  facts.open_files = 1024;
  facts.memory.bytes = 9ULL << 30;
  facts.clock_source = "acpi_pm";
  facts.clock_time = Nanos(900);
  facts.disk->available = 1ULL << 30;
  facts.sync_time = Millis(45);
  const std::string text = report(facts);
  for (const char* remedy :
       {"sysctl -w vm.overcommit_memory=1", "sysctl -w net.core.somaxconn=511", "sysctl -w net.ipv4.tcp_syncookies=1",
        "sysctl -w vm.swappiness=1", "echo madvise > /sys/kernel/mm/transparent_hugepage/enabled", "ulimit -n 10032",
        "maxmemory 75%", "echo tsc > ", "# make room for 8.0 GB", "# use a faster disk for /data"}) {
    EXPECT_THAT(text, HasSubstr(remedy));
  }
  EXPECT_THAT(text, Not(HasSubstr("ok ")));
}

TEST(SystemCheck, WhatTheSystemDoesNotTellIsUnknownAndNotLacking) {
  SystemFacts facts = good_machine();
  facts.overcommit_memory = facts.somaxconn = facts.syncookies = facts.swap_bytes = std::nullopt;
  facts.huge_pages = facts.clock_source = "";
  facts.disk = fail("/data: Permission denied");
  facts.sync_time = fail("/data: Permission denied");
  const std::string text = report(facts);
  EXPECT_THAT(text, AllOf(HasSubstr("unknown"), HasSubstr("Permission denied"), Not(HasSubstr("LACKING"))));
}

TEST(SystemCheck, AContainerWithALimitNeedsMaxmemory) {
  SystemFacts facts = good_machine();
  SystemNeeds needs = kNode;
  needs.maxmemory = 0;
  EXPECT_THAT(report(facts, needs), HasSubstr("No problems found"));
  facts.memory = {.bytes = 96 << 20, .of_control_group = true};
  EXPECT_THAT(report(facts, needs),
              AllOf(HasSubstr("96 MB (cgroup limit), no maxmemory is set"), HasSubstr("maxmemory 75%")));
  needs.maxmemory = 72 << 20;
  EXPECT_THAT(report(facts, needs), HasSubstr("No problems found"));
}

TEST(SystemCheck, WarnsAtStartupIfTheLimitComesBeforeMaxmemory) {
  const MemoryLimit container{.bytes = 96 << 20, .of_control_group = true};
  EXPECT_THAT(memory_warning(container, 0).value_or(""), HasSubstr("of 96 MB, but maxmemory is not set"));
  EXPECT_THAT(memory_warning(container, 1 << 30).value_or(""), HasSubstr("of 96 MB, but maxmemory is 1.0 GB"));
  EXPECT_EQ(memory_warning(container, 80 << 20), std::nullopt);
  EXPECT_EQ(memory_warning({.bytes = 96 << 20}, 0), std::nullopt);
}

TEST(SystemCheck, ASentinelNeedsNothingForData) {
  SystemFacts facts = good_machine();
  facts.overcommit_memory = 2;
  facts.can_disable_huge_pages = false;
  EXPECT_THAT(report(facts, {.directory = "/etc/holdfast", .tcp_backlog = 511, .max_clients = 10000}),
              Not(HasSubstr("LACKING")));
}

TEST(SystemFacts, AreReadFromTheKernelsFiles) {
  test::FaultyFileSystem fs;
  fs.put("/proc/sys/vm/overcommit_memory", "0\n");
  fs.put("/proc/sys/net/core/somaxconn", "4096\n");
  fs.put("/proc/meminfo", "MemTotal:       16384 kB\nMemFree:  1 kB\nSwapTotal:     2048 kB\n");
  fs.put("/sys/fs/cgroup/memory.max", "8388608\n");
  fs.put("/sys/kernel/mm/transparent_hugepage/enabled", "always [madvise] never\n");
  fs.put("/sys/devices/system/clocksource/clocksource0/current_clocksource", "hpet\n");
  fs.put("/sys/devices/system/clocksource/clocksource0/available_clocksource", "hpet tsc acpi_pm \n");
  const auto before = fs.paths();
  const SystemFacts facts = read_system_facts(fs, SystemClock(), "/data", 16);
  EXPECT_EQ(facts.overcommit_memory, 0);
  EXPECT_EQ(facts.somaxconn, 4096);
  EXPECT_EQ(facts.syncookies, std::nullopt);
  EXPECT_EQ(facts.memory.bytes, 8 << 20);
  EXPECT_EQ(facts.swap_bytes, 2 << 20);
  EXPECT_EQ(facts.huge_pages, "madvise");
  EXPECT_EQ(facts.clock_source, "hpet");
  EXPECT_TRUE(facts.has_tsc);
  EXPECT_EQ(facts.open_files, 16);
  EXPECT_TRUE(facts.sync_time);
  EXPECT_EQ(fs.paths(), before) << "it leaves no file behind";
}

}  // namespace
}  // namespace holdfast::process
