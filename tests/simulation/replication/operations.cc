// Operational events in a group that has a group ID. Each begins and ends with a group in sync, and checks which data
// remains. World stands in for the sentinels here; their own decisions run in the sentinel simulator.
#include <algorithm>
#include <array>

#include "tests/simulation/replication/world.h"

namespace holdfast::replication_simulation {

namespace {

constexpr Seconds kSettles{20};         // less than a replica holds while it has a sentinel
constexpr Seconds kFailureNoticed{12};  // longer than repl-timeout, primary-recovery-timeout and a sync together

}  // namespace

void World::fail_over(size_t to) {
  primary_ = to;
  ++epoch_;
  members_[to]->promote();
  members_[to]->join(group_, epoch_, members_[to]->log().id());
  for (size_t i = 0; i < count_; ++i) {
    if (i == to) continue;
    members_[i]->follow(to);
    members_[i]->join(group_, epoch_, members_[to]->log().id());
  }
}

void World::expect_everywhere(uint64_t digest, std::string_view when) {
  converge(kSettles, when);
  if (members_[primary_]->data().digest() != digest) fail("the group has the wrong data {}", when);
}

void World::expect_replicas_keep(uint64_t digest, std::string_view when) {
  for (size_t i = 0; i < count_; ++i) {
    if (i != primary_ && members_[i]->data().digest() != digest) fail("member {} has given up its data {}", i, when);
  }
}

// Returns the digest of the data that all members have.
uint64_t World::write_and_settle() {
  members_[primary_]->write_something(5, false, 20);
  converge(kSettles, "after a write");
  run_for(Seconds(1));  // the state files are written in the background
  return members_[primary_]->data().digest();
}

void World::isolate(size_t index, bool cut) {
  for (size_t other = 0; other < count_; ++other) {
    if (other == index) continue;
    network().cut(index, other, cut);
    network().cut(other, index, cut);
  }
}

void World::restart_primary(Disk disk) {
  stop(primary_);
  run_for(kCrashNoticed);
  disk.follows.reset();
  disks_[primary_] = std::move(disk);
  boot(primary_);
}

// The server at the primary's address is not to be followed, and the sentinels promote a replica instead.
void World::expect_hold_and_failover(uint64_t digest, std::string_view when) {
  write_for(kFailureNoticed, Millis(500));
  expect_replicas_keep(digest, when);
  fail_over(other_than_primary());
  expect_everywhere(digest, when);
}

void World::lose_the_primarys_directory() {
  const uint64_t digest = write_and_settle();
  restart_primary({});
  expect_hold_and_failover(digest, "after the primary lost its directory");
}

// A clone of the primary has become another group's primary, and has more data. It takes the primary's address.
void World::reuse_the_primarys_address() {
  const uint64_t digest = write_and_settle();
  run_for(Seconds(2));
  members_[primary_]->save();
  isolate(primary_, true);
  restart_primary({.data = disks_[primary_].data, .position = disks_[primary_].position});
  members_[primary_]->join(RunId::random(random()), epoch_ + 1, members_[primary_]->log().id());
  members_[primary_]->write_something(5, false, 20);
  isolate(primary_, false);
  write_for(kFailureNoticed, Millis(500));
  expect_replicas_keep(digest, "for a node of another group");
  restart_primary({});
  expect_hold_and_failover(digest, "after a stranger had the primary's address");
}

// The primary restarts from an old RDB file during a partition, and goes on without its replicas' writes.
void World::resume_behind_the_replicas() {
  members_[primary_]->save();
  const uint64_t digest = write_and_settle();
  isolate(primary_, true);
  restart_primary(disks_[primary_]);
  if (members_[primary_]->accepts_writes()) fail("a primary that has crashed accepts writes before it is confirmed");
  run_for(Seconds(5));
  isolate(primary_, false);
  expect_hold_and_failover(digest, "after the primary resumed with less data");
}

void World::crash_and_catch_up() {
  members_[primary_]->save();
  const uint64_t digest = write_and_settle();
  restart_primary(disks_[primary_]);
  expect_everywhere(digest, "after the primary crashed");
}

// No sentinel takes part in a restore.
void World::restore_a_backup() {
  members_[primary_]->save();
  Disk backup = disks_[primary_];
  write_and_settle();
  if (chance(0.4)) {
    members_[primary_]->restore(backup.data);
  } else {
    if (chance(0.5)) members_[primary_]->shut_down();
    backup.state = disks_[primary_].state;
    backup.origin = node::DataOrigin::planted;
    if (chance(0.5)) backup.position.reset();
    restart_primary(backup);
  }
  expect_everywhere(backup.data.digest(), "after a restore");
}

// All replicas of a cache miss some writes, which may have deleted keys. Then its primary crashes.
void World::crash_a_cache_with_stale_replicas() {
  // A group is a cache only if no member persists its data.
  const auto set_cache = [this](bool cache) {
    for (size_t i = 0; i < count_; ++i) members_[i]->set_cache(configs_[i].cache = cache);
    run_for(Seconds(3));
  };
  set_cache(true);
  isolate(primary_, true);
  members_[primary_]->write_something(5, false, 20);
  run_for(Seconds(4));
  restart_primary({.state = disks_[primary_].state});
  isolate(primary_, false);
  expect_everywhere(DataSet().digest(), "after a cache with stale replicas crashed");
  set_cache(false);
}

void World::operate() {
  constexpr std::array kEvents{&World::lose_the_primarys_directory,
                               &World::reuse_the_primarys_address,
                               &World::resume_behind_the_replicas,
                               &World::crash_and_catch_up,
                               &World::restore_a_backup,
                               &World::crash_a_cache_with_stale_replicas};
  slow_loader_.reset();
  for (size_t i = 0; i < count_; ++i) {
    members_[i]->load_slowly(Millis(60));
    if (!members_[i]->is_replica()) primary_ = i;
  }
  fail_over(primary_);
  write_and_settle();
  for (int i = 0; i < 3 && !failed(); ++i) {
    ++outcome_.operations;
    (this->*kEvents.at(random().below(kEvents.size())))();
  }
}

}  // namespace holdfast::replication_simulation
