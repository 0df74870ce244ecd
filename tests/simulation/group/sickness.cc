// The events of a GroupWorld in which nodes are slow instead of dead. A handover must come in time if it helps, must not
// be repeated if it does not, and must keep every acknowledged write.
#include <algorithm>
#include <utility>

#include "tests/simulation/group/group_world.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation {

namespace {

constexpr Millis kHandoverMargin{1900};  // beyond sick-timeout; with its default, writes pause for less than 5 s

}  // namespace

// An earlier handover makes the sentinels more reluctant, until its successor has been healthy for a minute.
void GroupWorld::begin_sickness() {
  terms_.loses_nothing = true;
  for (const size_t host : main_.nodes) node(host).measure_waits();
  const auto remembers_handover = [this](size_t host) {
    const auto fields = sentinel_at(host).core().primary_fields(main_.name, now());
    return std::ranges::any_of(*fields, [](const auto& field) { return field.first == "sick-min-wait"; });
  };
  if (run_until(Seconds(75), [&] { return std::ranges::none_of(main_.sentinels, remembers_handover); })) return;
  // One that was in vain counts for an hour, which would take too long to simulate.
  excuse("sentinels_forget_a_vain_handover");
  for (const size_t host : main_.sentinels) {
    sentinel_at(host).crash();
    sentinel_at(host).start();
  }
  settle(main_);
}

Millis GroupWorld::sick_timeout() const { return sentinel::Settings{.down_after = shape_.down_after}.sick_limit(); }

// Writes steadily, and keeps primary_ up to date. Returns how often it has changed.
size_t GroupWorld::write_for(Nanos duration, const std::function<void()>& each_round) {
  size_t changes = 0;
  for (const Instant end = now() + duration; now() < end && !failed(); run_for(kTick)) {
    if (const auto host = serving_node(main_)) {
      if (std::exchange(primary_, *host) != *host) ++changes;
      node(*host).write(++last_write_);
    }
    if (each_round) each_round();
  }
  return changes;
}

void GroupWorld::expect_handover(Nanos within, const std::function<void()>& each_round) {
  const size_t sick = primary_;
  const size_t changes = write_for(within, each_round);
  if (changes != 1) return fail("n{} is sick, and the primary has changed {} times instead of once", sick, changes);
  const uint64_t before = outcome_.acknowledged;
  if (write_for(Seconds(2), each_round) > 0) fail("the successor of n{} was replaced too", sick);
  if (outcome_.acknowledged == before) fail("the successor of n{} acknowledges no writes", sick);
}

// Returns when the disk recovers.
Instant GroupWorld::hang_disk(size_t host, Nanos duration) {
  note("the disk of n{} hangs", host);
  return node(host).disk().busy_until = now() + duration;
}

// A sentinel that shares the disk stops at its next write to it. Later, the successor's disk may hang as well.
void GroupWorld::hang_primary_disk() {
  begin_sickness();
  for (int round = 1, rounds = chance(0.3) ? 2 : 1; round <= rounds && !failed(); ++round) {
    const Nanos within = round * (sick_timeout() + kHandoverMargin);
    const Instant recovery = hang_disk(primary_, within + Seconds(3));
    if (SentinelProcess& beside = sentinel_at(primary_); beside.up && main_.sentinels.size() >= 3 && chance(0.5)) {
      beside.after(events(), between(0, sick_timeout().count()),
                   [&beside, recovery] { beside.stalled_until = recovery; });
    }
    expect_handover(within);
    run_for(recovery - now());
    settle(main_);
  }
}

void GroupWorld::slow_down_primary() {
  begin_sickness();
  HoldfastNode& sick = node(primary_);
  if (sick.disk().aof && chance(0.6)) {
    note("the disk of {} is slow", sick.name());
    sick.disk().slow_by = between(600, 1800);
    expect_handover(sick_timeout() + sick.disk().slow_by + kHandoverMargin);
    sick.disk().slow_by = Nanos(0);
    return;
  }
  note("{} gets little CPU time", sick.name());
  expect_handover(sick_timeout() + Seconds(4), [&] {
    if (sick.is_running(now())) sick.stalled_until = now() + Millis(780);
  });
}

// If only the primary's role makes a node slow, the sentinels need one handover to find that out. One of them may then
// restart, and forget it.
void GroupWorld::share_slowness() {
  begin_sickness();
  const Nanos duration = 4 * sick_timeout() + Seconds(3);
  if (chance(0.25)) {
    for (const size_t host : main_.nodes) hang_disk(host, duration);
    if (write_for(duration + Seconds(2)) > 0) fail("the primary was replaced although all disks hung");
    return;
  }
  const bool follows_role = chance(0.6);
  const Millis delay = between(600, 1500);
  note("{} slow", follows_role ? "the disk of any primary is" : "all disks are");
  const auto slow_down = [&] {
    for (const size_t host : main_.nodes)
      node(host).disk().slow_by = !follows_role || host == primary_ ? delay : Millis(0);
  };
  size_t changes = write_for(duration / 2, slow_down);
  if (chance(0.5)) {
    SentinelProcess& forgetful = sentinel_at(any_of(main_.sentinels));
    forgetful.crash();
    forgetful.start();
  }
  changes += write_for(duration / 2, slow_down);
  if (changes > (follows_role ? 1U : 0U)) fail("{} handovers have not helped", changes);
  for (const size_t host : main_.nodes) node(host).disk().slow_by = Nanos(0);
}

void GroupWorld::stall_briefly() {
  begin_sickness();
  for (int i = 0; i < 3; ++i) {
    Millis duration = between(300, sick_timeout().count() - 200);
    if (chance(0.5)) {
      hang_disk(primary_, duration);
    } else {
      note("the replicas apply a slow command");
      duration *= 2;
      for (const size_t host : replicas()) node(host).stalled_until = now() + duration;
    }
    if (write_for(duration + between(1000, 2500)) > 0) fail("a short stall has replaced the primary");
  }
}

// Without an AOF, a strict primary cannot continue alone.
void GroupWorld::block_replication() {
  begin_sickness();
  if (chance(0.7)) {
    note("the replicas cannot reach n{}", primary_);
    sockets().block_servers({primary_});
    // The stream may stop as well, which leaves the primary ahead of its voters.
    if (chance(0.5))
      events().after(between(0, 500), [this, host = primary_] { node(host).disconnect_replicas("a reset"); });
    expect_handover(sick_timeout() + kHandoverMargin);
  } else {
    note("no node can reach another");
    sockets().block_servers({main_.nodes.begin(), main_.nodes.end()});
    if (const size_t changes = write_for(5 * sick_timeout()); changes > 1)
      fail("{} handovers have not helped", changes);
  }
  sockets().block_servers({});
}

// The preferred replica's disk hangs, and the primary dies. That replica may be the only one with the last writes.
void GroupWorld::hang_successor_disk() {
  begin_sickness();
  const size_t former = primary_, hung = any_of(replicas());
  const auto priority = std::exchange(node(hung).config().priority, 1);
  // A voter that saves its promises cannot be fenced, so the primary must have had time to drop it from the record.
  const bool saves_promises = shape_.strict && shape_.persistence == Persistence::aof_always;
  const bool is_noticed = chance(0.7) || (saves_promises && excuse("hung_voter_is_dropped_first"));
  const Nanos within = shape_.down_after + sick_timeout() + Seconds(6);
  if (is_noticed) {
    terms_.clients_idle = saves_promises && chance(0.5);  // then only hellos show that the voter is behind
    run_for(Seconds(1));
    hang_disk(hung, within + Seconds(10));
    terms_.clients_idle ? run_for(Seconds(6)) : void(write_for(Seconds(6)));
  }
  terms_.clients_idle = true;
  run_for(kTick);
  const bool is_ahead = is_noticed && chance(0.5);
  if (is_ahead) {
    for (const size_t host : replicas()) network().cut(former, host, host != hung);
    write_burst();
  }
  kill(former, Crash::power);
  if (is_ahead) network().isolate(former);
  if (!is_noticed) hang_disk(hung, within + Seconds(4));
  const size_t changes = write_for(within);
  if (primary_ == former || primary_ == hung) fail("no healthy node has taken over from n{}", former);
  if (changes > 1 && is_noticed && !(shape_.strict && is_ahead)) fail("n{} was promoted although its disk hung", hung);
  node(hung).config().priority = priority;
  run_for(node(hung).disk().busy_until - now());
}

}  // namespace holdfast::simulation
