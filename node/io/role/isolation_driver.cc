#include "node/io/role/isolation_driver.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/log/log.h"
#include "common/net/socket.h"

namespace holdfast::node {

namespace {

// Returns the time to wait before refusing writes. Sentinels measure from the node's last reply and ping it ten times
// in `timeout`, so refusing must begin a tenth of that earlier.
Nanos patience(Millis timeout) { return Nanos(timeout) / 10 * 9; }

constexpr Millis kReplicasSpeak{1000};  // how often a replica sends acknowledgements without being asked

std::string_view name_of(IsolationGuard::Cause cause) {
  return cause == IsolationGuard::Cause::standstill ? "standstill" : "silence";
}

// Adds when a peer was last heard. A peer that does not accept our data may not hear us, so it counts as silent.
void add_sign(std::vector<IsolationGuard::Sign>& signs, const server::Session& session, Instant now) {
  const auto silence = net::silence_of(session.file_descriptor());
  if (silence) signs.push_back({session.id, now - *silence});
}

}  // namespace

void IsolationDriver::update() {
  const Instant now = env_.clock.now();
  const bool refused = guard_.refusing(), watched = guard_.watching();
  guard_.watch(env_.is_primary() ? patience(env_.config.isolation_timeout) : Nanos(0), now);
  after(refused, now);
  if (guard_.watching() == watched) return;
  timer_.cancel();
  if (guard_.watching()) arm_timer();
}

void IsolationDriver::arm_timer() {
  const Nanos period = patience(env_.config.isolation_timeout) / 20;
  timer_.expires_after(std::clamp<Nanos>(period, Millis(10), Millis(250)));
  timer_.async_wait([this](boost::system::error_code cancelled) {
    if (cancelled || !guard_.watching()) return;
    look(env_.clock.now());
    arm_timer();
  });
}

void IsolationDriver::heard(const server::Session& session, const Hello& hello, bool names_us) {
  const Instant now = env_.clock.now();
  if (guard_.watching()) look(now);  // notice a standstill of this node before trusting messages that piled up in it
  sentinels_[session.id] = &session;
  const auto silence = net::silence_of(session.file_descriptor());
  const bool refused = guard_.refusing();
  guard_.hello(hello, {session.id, now - silence.value_or(Nanos(0))}, names_us, now);
  after(refused, now);
}

// Updates the guard with the links' latest signs of life. Returns whether writes are refused.
bool IsolationDriver::look(Instant now) {
  const bool refused = guard_.refusing();
  std::vector<IsolationGuard::Sign> sentinels, replicas;
  for (const uint64_t link : guard_.sentinel_links()) {
    if (const auto found = sentinels_.find(link); found != sentinels_.end()) add_sign(sentinels, *found->second, now);
  }
  for (const server::Session* replica : env_.replicas()) add_sign(replicas, *replica, now);
  guard_.look(sentinels, replicas, now);
  after(refused, now);
  // Replicas that only speak each second would count as silent again between two signs, and could never vouch.
  const bool refuses = guard_.refusing();
  const bool short_period = patience(env_.config.isolation_timeout) < 2 * kReplicasSpeak;
  const bool soon_silent = refuses || good_until_ - now < kReplicasSpeak / 2;
  if (short_period && soon_silent && !replicas.empty()) env_.ask_replicas();
  return refuses;
}

void IsolationDriver::after(bool refused, Instant now) {
  good_until_ = guard_.good_until();
  if (guard_.refusing() == refused) return;
  const IsolationGuard::Report report = guard_.report(now);
  if (!refused) {
    const bool stood_still = report.cause == IsolationGuard::Cause::standstill;
    const size_t disowned = env_.disown_writes();
    log::warning(
        "Refusing writes: {}, so this primary may have been replaced. Heard within {} ms: {} of {} sentinels. {} "
        "clients are disconnected because their writes were executed and not yet answered.",
        stood_still ? "this process stood still" : "cut off from all replicas and a majority of the sentinels",
        count_ms(patience(env_.config.isolation_timeout)), report.heard, report.sentinels, disowned);
  } else if (guard_.watching()) {
    log::warning("Taking writes again: this node is still the primary. They were refused for {} ms in all.",
                 count_ms(report.total));
  } else {
    log::notice("Writes are no longer refused for being cut off: {}.",
                env_.is_primary() ? "isolated-primary-timeout is 0" : "this node is a replica now");
  }
}

std::string IsolationDriver::info() const {
  if (!guard_.watching()) return {};
  const IsolationGuard::Report report = guard_.report(env_.clock.now());
  return fmt::format(
      "isolated_primary_timeout:{}\r\nisolated_primary:{}\r\nisolated_primary_cause:{}\r\nisolated_primary_ms:{}\r\n"
      "isolated_primary_times:{}\r\nisolated_primary_total_ms:{}\r\nknown_sentinels:{}\r\nheard_sentinels:{}\r\n",
      env_.config.isolation_timeout.count(), report.refusing ? 1 : 0, report.refusing ? name_of(report.cause) : "none",
      count_ms(report.lasted), report.times, count_ms(report.total), report.sentinels, report.heard);
}

}  // namespace holdfast::node
