#include "node/role/isolation_watch.h"

#include <fmt/format.h>

#include <algorithm>

namespace holdfast::node {

namespace {

// Returns the time to wait before refusing writes. Sentinels measure from the node's last reply and ping it ten times
// in `timeout`, so refusing must begin a tenth of that earlier.
Nanos patience(Millis timeout) { return Nanos(timeout) / 10 * 9; }

constexpr Millis kReplicasSpeak{1000};  // how often a replica sends acknowledgements without being asked

std::string_view name_of(IsolationGuard::Cause cause) {
  return cause == IsolationGuard::Cause::standstill ? "standstill" : "silence";
}

// Returns when these peers were last heard. A peer that does not accept our data may not hear us, so it counts as silent.
std::vector<IsolationGuard::Sign> signs_of(const RoleLinks& links, const std::vector<uint64_t>& peers, Instant now) {
  std::vector<IsolationGuard::Sign> signs;
  for (const uint64_t connection : peers) {
    if (const auto silence = links.silence_of(connection)) signs.push_back({connection, now - *silence});
  }
  return signs;
}

}  // namespace

void IsolationWatch::update(bool guarded) {
  guarded_ = guarded;
  const Instant now = env_.clock.now();
  const bool refused = guard_.refusing(), watched = guard_.watching();
  guard_.watch(guarded_ ? patience(env_.config.isolation_timeout) : Nanos(0), now);
  after(refused, now);
  if (guard_.watching() == watched) return;
  env_.links.stop_timer(RoleLinks::Timer::isolation);
  if (guard_.watching()) arm_timer();
}

void IsolationWatch::arm_timer() {
  const Nanos period = patience(env_.config.isolation_timeout) / 20;
  env_.links.start_timer(RoleLinks::Timer::isolation, std::clamp<Nanos>(period, Millis(10), Millis(250)), [this] {
    look(env_.clock.now());
    arm_timer();
  });
}

void IsolationWatch::heard(uint64_t connection, const Hello& hello, bool names_us) {
  const Instant now = env_.clock.now();
  if (guard_.watching()) look(now);  // notice a standstill of this node before trusting messages that piled up in it
  const auto silence = env_.links.silence_of(connection);
  const bool refused = guard_.refusing();
  guard_.hello(hello, {connection, now - silence.value_or(Nanos(0))}, names_us, now);
  after(refused, now);
}

// Updates the guard with the links' latest signs of life. Returns whether writes are refused.
bool IsolationWatch::look(Instant now) {
  const bool refused = guard_.refusing();
  const auto replicas = signs_of(env_.links, env_.links.replica_connections(), now);
  // `now` may be the start of the current command, and thus older than a valid stamp.
  for (const PulseRequest& request : env_.host.pulse_requests()) guard_.excuse(request, env_.clock.now());
  guard_.look(signs_of(env_.links, guard_.sentinel_links(), now), replicas, now, !env_.host.replies_busy());
  after(refused, now);
  // Replicas that only speak each second would count as silent again between two signs, and could never vouch.
  const bool refuses = guard_.refusing();
  const bool short_period = patience(env_.config.isolation_timeout) < 2 * kReplicasSpeak;
  const bool soon_silent = refuses || good_until_ - now < kReplicasSpeak / 2;
  if (short_period && soon_silent && !replicas.empty()) env_.links.ask_for_acks();
  return refuses;
}

void IsolationWatch::after(bool refused, Instant now) {
  good_until_ = guard_.good_until();
  if (guard_.refusing() == refused) return;
  const IsolationGuard::Report report = guard_.report(now);
  if (!refused) {
    const bool stood_still = report.cause == IsolationGuard::Cause::standstill;
    const size_t disowned = env_.host.disown_writes();
    env_.warning(
        "Refusing writes: {}, so this primary may have been replaced. In the last {} ms it heard from {} of {} "
        "sentinels. Disconnected {} clients whose writes were executed but not yet acknowledged.",
        stood_still ? "this process was stalled" : "all replicas and a majority of the sentinels are unreachable",
        count_ms(patience(env_.config.isolation_timeout)), report.heard, report.sentinels, disowned);
  } else if (guard_.watching()) {
    env_.warning("Accepting writes again: this node is still the primary. Writes were refused for {} ms in total.",
                 count_ms(report.total));
  } else {
    env_.notice("Writes are no longer refused because of isolation: {}.",
                guarded_ ? "isolated-primary-timeout is 0" : "this node is a replica now");
  }
}

std::string IsolationWatch::info() const {
  if (!guard_.watching()) return {};
  const IsolationGuard::Report report = guard_.report(env_.clock.now());
  return fmt::format(
      "isolated_primary_timeout:{}\r\nisolated_primary:{}\r\nisolated_primary_cause:{}\r\nisolated_primary_ms:{}\r\n"
      "isolated_primary_times:{}\r\nisolated_primary_total_ms:{}\r\nknown_sentinels:{}\r\nheard_sentinels:{}\r\n",
      env_.config.isolation_timeout.count(), report.refusing ? 1 : 0, report.refusing ? name_of(report.cause) : "none",
      count_ms(report.lasted), report.times, count_ms(report.total), report.sentinels, report.heard);
}

}  // namespace holdfast::node
