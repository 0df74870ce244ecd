#include "node/role/crash_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/fs/file_system.h"

namespace holdfast::node {

namespace {

constexpr Millis kLinkLook{20};         // how often the link is checked while data is recovered
constexpr Millis kHandshakeLasts{500};  // a handshake that fails does so sooner
constexpr Seconds kSilence{3};          // a replica that prepares a payload sends a sign of life each second

}  // namespace

std::optional<ReplicaRecord> CrashRecovery::read_record() {
  path_ = join_path(env_.config.directory, fmt::format("replicas-{}.record", env_.config.port));
  return file_.read(path_);
}

void CrashRecovery::forget_crash() {
  (void)read_record();
  file_.remove();
}

bool CrashRecovery::look_for_crash() {
  const auto crashed = read_record();
  if (!crashed) return false;
  record_ = *crashed;
  loading_ = env_.config.recovery_timeout.count() > 0;
  if (loading_) crashed_at_ = env_.clock.now();
  return loading_;
}

void CrashRecovery::begin(const std::optional<HistoryPosition>& own, bool position_tells) {
  loading_ = false;
  if (!position_tells) {
    env_.warning("The append-only file does not say up to where its data goes: nothing is taken back from replicas.");
    return;
  }
  const Millis patience = env_.config.recovery_timeout;
  if (own && !record_.knows(own->id)) {
    env_.notice("The files hold other data than this node had when it crashed: nothing is taken back from replicas.");
    return;
  }
  env_.warning(
      "This primary had {} replicas when it crashed: it answers requests once they have said what they have, in {} ms at "
      "most (primary-recovery-timeout).",
      record_.replicas.size(), patience.count());
  begun_at_ = own ? own->offset : -1;
  recovery_.begin(record_.replicas, std::max(begun_at_, record_.emptied_at), patience, env_.clock.now());
  arm_timer();
}

ProtocolReply CrashRecovery::psync(uint64_t connection, const Endpoint& replica, std::string_view id, int64_t offset) {
  const auto history = RunId::parse(id);
  const bool ours = history && record_.covers(*history, offset);
  env_.notice("Replica {}:{} has {}", replica.host, replica.port,
              ours ? fmt::format("the data up to offset {}", offset) : "no data of this history");
  const bool follows = recovery_.phase() == WriteRecovery::Phase::taking_back;
  const bool lends = recovery_.asked(replica, ours, offset, env_.clock.now()) == WriteRecovery::Answer::go_on;
  if (lends) lent_.insert(connection);
  if (lends && !follows) {
    env_.warning("Taking back from replica {}:{} what this node lacks: offsets {} to {}.", replica.host, replica.port,
                 std::max<int64_t>(begun_at_, 0) + 1, recovery_.target());
    follows_ = replica;
    env_.links.start_link(replica);
  }
  env_.links.start_timer(RoleLinks::Timer::recovery, Nanos(0), [this] { poll(); });  // not from inside the command
  if (lends) return {ProtocolReply::Kind::status, "CONTINUE"};
  return {ProtocolReply::Kind::error, "LOADING This primary takes back what it lacks after a crash"};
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
    env_.warning("{} of {} replicas have not come in time.", recovery_.missing(), record_.replicas.size());
  }
  if (recovery_.missed() && recovery_.source() != source) {
    env_.warning("Replica {}:{} has more, and does not hand it over (masterauth?).", source.host, source.port);
  }
  if (!active()) return finish();
  arm_timer();
}

// A replica that makes a payload begins to send it after its repl-diskless-sync-delay, or once another save has ended.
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
    env_.warning("Going on as the primary, although a replica has writes that this node lacks.");
  } else if (offset > begun_at_ && begun_at_ >= 0) {
    env_.warning("This primary has taken back {} bytes of writes.", offset - begun_at_);
  } else {
    env_.notice("No replica has more than this primary.");
  }
  taken_back_bytes_ = std::max<int64_t>(0, offset - std::max<int64_t>(begun_at_, 0));
  const bool replaced = follows_.has_value() && env_.stream.resume_position() && !record_.knows(env_.stream.id());
  const Endpoint source = follows_.value_or(Endpoint{});
  stop();
  if (!replaced) return ended_(std::nullopt);
  env_.warning("Replica {}:{} has been promoted meanwhile: it is followed.", source.host, source.port);
  ended_(source);
}

void CrashRecovery::call_off(std::string_view why) {
  if (!active()) return;
  env_.warning("What this primary lacks after its crash is not taken back: {}.", why);
  stop();
}

void CrashRecovery::stop() {
  env_.links.stop_timer(RoleLinks::Timer::recovery);
  loading_ = false;
  recovery_.end();
  follows_.reset();
  // They would wait for a stream that never comes.
  for (const uint64_t connection : std::exchange(lent_, {})) env_.links.close_connection(connection);
}

void CrashRecovery::note() {
  if (active()) return;
  if (env_.stream.is_replica()) {
    seen_.clear();
    record_ = {};
    return file_.remove();
  }
  const RunId& former = env_.stream.id2();
  record_.go_on_as(env_.stream.id(), former, former.is_zero() ? -1 : env_.stream.second_offset() - 1);
  const Instant now = env_.clock.now();
  for (const ReplicaRow& row : env_.links.replicas()) {
    if (row.state == "online") seen_[{row.ip, row.port}] = now;
  }
  // Later, the history has a new id (repl-backlog-ttl).
  const Seconds kept = env_.config.backlog_ttl;
  const auto forgotten = [&](Instant last) { return kept.count() > 0 && now - last > kept; };
  std::erase_if(seen_, [&](const auto& entry) { return forgotten(entry.second); });
  if (!seen_.empty()) {
    record_.replicas.clear();
    for (const auto& [replica, last] : seen_) record_.replicas.push_back(replica);
  } else if (!crashed_at_ || forgotten(*crashed_at_)) {  // else the replicas are about to come back
    return file_.remove();
  }
  file_.write(path_, record_);
}

void CrashRecovery::flushed_all() {
  if (env_.stream.is_replica()) return;
  record_.emptied_at = env_.stream.offset() + 1;  // the command itself comes after this offset
  note();
  file_.finish();  // else a crash after the reply would bring back all keys from a replica that has missed it
}

void CrashRecovery::shut_down() {
  if (!active()) file_.remove();
}

std::string CrashRecovery::info() const {
  const std::string_view state = recovery_.phase() == WriteRecovery::Phase::off       ? "none"
                                 : recovery_.phase() == WriteRecovery::Phase::waiting ? "waiting_for_replicas"
                                                                                      : "taking_back";
  return fmt::format("primary_recovery:{}\r\nprimary_recovery_bytes:{}\r\n", state, taken_back_bytes_);
}

}  // namespace holdfast::node
