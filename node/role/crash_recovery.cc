#include "node/role/crash_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

namespace holdfast::node {

namespace {

constexpr Millis kLinkLook{20};         // how often the link is checked while data is recovered
constexpr Millis kHandshakeLasts{500};  // a handshake that fails does so sooner
constexpr Seconds kSilence{3};          // a replica that prepares a payload sends a sign of life each second

// Returns whether data at this position is a state of that dataset. Data that a restore has replaced is not.
bool is_state_of(const History& history, const RunId& id, int64_t offset) {
  const auto branch = std::ranges::find(history.branches, id, &Branch::id);
  return history.passes_through(id, offset) &&
         std::ranges::none_of(std::next(branch), history.branches.end(), &Branch::supersedes);
}

}  // namespace

void CrashRecovery::begin(const MemberState& before, bool take_back) {
  constexpr int64_t kEndless = std::numeric_limits<int64_t>::max();
  const Millis patience = env_.config.recovery_timeout;
  active_ = true;
  known_ = before.history;
  known_.offset = kEndless;
  std::vector<Endpoint> replicas;
  for (const auto& [address, foreign] : before.replicas) {
    replicas.push_back(address);
    foreign_ |= foreign;
  }
  expected_ = replicas.size();
  env_.warning(
      "This node may be missing writes, or may have been replaced while it was down. It serves requests once "
      "its {} replicas have reported their offsets, or after {} ms at most (primary-recovery-timeout).",
      expected_, patience.count());
  begun_at_ = env_.stream.resume_position() ? env_.stream.offset() : -1;
  recovery_.begin(std::move(replicas), take_back ? std::max(begun_at_, before.stale_up_to) : kEndless, patience,
                  env_.clock.now());
  arm_timer();
}

ProtocolReply CrashRecovery::psync(uint64_t connection, const Endpoint& replica, const Identity* identity,
                                   std::string_view id, int64_t offset) {
  // The previous process may have crashed before its last branch reached the state file.
  if (identity != nullptr && identity->history.has(known_.branch()) && !identity->restore_claim && !follows_) {
    known_.branches = identity->history.branches;
  }
  const auto branch = RunId::parse(id);
  const bool ours = branch && is_state_of(known_, *branch, offset);
  if (ours) highest_ = std::max(highest_, offset);
  env_.notice("Replica {}:{} has {}", replica.host, replica.port,
              ours ? fmt::format("the data up to offset {}", offset) : "no data from this node's replication history");
  const bool follows = recovery_.phase() == WriteRecovery::Phase::taking_back;
  const bool lends =
      recovery_.asked(replica, ours, offset, env_.clock.now(), identity != nullptr) == WriteRecovery::Answer::go_on;
  if (lends) lent_.insert(connection);
  if (lends && !follows) {
    env_.warning("Recovering missing writes from replica {}:{}: offsets {} to {}.", replica.host, replica.port,
                 std::max<int64_t>(begun_at_, 0) + 1, recovery_.target());
    follows_ = replica;
    env_.links.start_link(replica);
  }
  env_.links.start_timer(RoleLinks::Timer::recovery, Nanos(0), [this] { poll(); });  // not from inside the command
  if (lends) return {ProtocolReply::Kind::status, "CONTINUE"};
  return {ProtocolReply::Kind::error, "LOADING Primary is recovering missing writes from its replicas"};
}

void CrashRecovery::poll() {
  // A node that became the primary in the middle of a load would serve a partial dataset.
  if (env_.links.link().loading)
    return env_.links.start_timer(RoleLinks::Timer::recovery, kLinkLook, [this] { poll(); });
  // A replica can hold data at offset 0, so a node without a position must not count as having reached that offset.
  const int64_t offset = env_.stream.resume_position() ? env_.stream.offset() : -1;
  const WriteRecovery::Phase before = recovery_.phase();
  const Endpoint source = recovery_.source();
  recovery_.poll(offset, link_works(), env_.clock.now());
  if (before == WriteRecovery::Phase::waiting && recovery_.missing() > 0 &&
      recovery_.phase() != WriteRecovery::Phase::waiting) {
    env_.warning("{} of {} replicas did not reconnect in time, so any writes that only they have are not recovered.",
                 recovery_.missing(), expected_);
  }
  if (recovery_.missed() && recovery_.source() != source) {
    env_.warning("Replica {}:{} has newer writes, but this node could not fetch them. Check masterauth on this node.",
                 source.host, source.port);
  }
  if (recovery_.phase() == WriteRecovery::Phase::off) return finish();
  arm_timer();
}

// A replica may begin a full sync only after its repl-diskless-sync-delay, or once another save has ended.
bool CrashRecovery::link_works() {
  const LinkState link = env_.links.link().state;
  if (link != LinkState::handshake) {
    handshake_since_.reset();
    return link == LinkState::connected || link == LinkState::sync;
  }
  const Instant now = env_.clock.now();
  if (!handshake_since_) handshake_since_ = now;
  const auto heard = env_.links.link().last_io;
  return now - *handshake_since_ >= kHandshakeLasts && heard && now - *heard < kSilence;
}

void CrashRecovery::arm_timer() {
  Nanos wait = std::max(recovery_.deadline() - env_.clock.now(), Nanos(0));
  if (recovery_.phase() == WriteRecovery::Phase::taking_back) wait = std::min<Nanos>(wait, kLinkLook);
  env_.links.start_timer(RoleLinks::Timer::recovery, wait, [this] { poll(); });
}

void CrashRecovery::finish() {
  const int64_t offset = env_.stream.offset();
  if (recovery_.missed()) {
    env_.warning("Continuing as the primary, although a replica has writes that this node is missing.");
  } else if (offset > begun_at_ && begun_at_ >= 0) {
    env_.warning("This primary has recovered {} bytes of writes from its replicas.", offset - begun_at_);
  } else {
    env_.notice("No replica has reported newer data than this primary has.");
  }
  taken_back_bytes_ = std::max<int64_t>(0, offset - std::max<int64_t>(begun_at_, 0));
  const bool replaced = follows_.has_value() && env_.stream.resume_position() && !known_.has(env_.stream.id());
  const Endpoint source = follows_.value_or(Endpoint{});
  stop();
  if (!replaced) return ended_(std::nullopt);
  env_.warning("Replica {}:{} has been promoted in the meantime, so this node becomes its replica.", source.host,
               source.port);
  ended_(source);
}

void CrashRecovery::call_off(std::string_view why) {
  if (!active()) return;
  env_.notice("This node stops waiting for its replicas: {}.", why);
  stop();
}

void CrashRecovery::stop() {
  env_.links.stop_timer(RoleLinks::Timer::recovery);
  active_ = false;
  recovery_.end();
  follows_.reset();
  // They would wait for a stream that never comes.
  for (const uint64_t connection : std::exchange(lent_, {})) env_.links.close_connection(connection);
}

std::string CrashRecovery::info() const {
  const std::string_view state = recovery_.phase() == WriteRecovery::Phase::off       ? "none"
                                 : recovery_.phase() == WriteRecovery::Phase::waiting ? "waiting_for_replicas"
                                                                                      : "taking_back";
  return fmt::format("primary_recovery:{}\r\nprimary_recovery_bytes:{}\r\n", state, taken_back_bytes_);
}

}  // namespace holdfast::node
