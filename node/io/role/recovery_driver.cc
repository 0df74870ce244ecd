#include "node/io/role/recovery_driver.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/log/log.h"

namespace holdfast::node {

namespace {

constexpr Millis kLinkLook{20};         // while data is taken back
constexpr Millis kHandshakeLasts{500};  // one that fails does so sooner
constexpr Seconds kSilence{3};          // a replica that prepares a payload sends a sign of life each second

}  // namespace

std::optional<ReplicaRecord> RecoveryDriver::read_record() {
  path_ = join_path(env_.config.directory, fmt::format("replicas-{}.record", env_.config.port));
  return file_.read(path_);
}

void RecoveryDriver::forget_crash() {
  (void)read_record();
  file_.remove();
}

bool RecoveryDriver::look_for_crash() {
  const auto crashed = read_record();
  if (!crashed) return false;
  record_ = *crashed;
  loading_ = env_.config.recovery_timeout.count() > 0;
  if (loading_) crashed_at_ = env_.clock.now();
  return loading_;
}

void RecoveryDriver::begin(const std::optional<HistoryPosition>& own, bool position_tells) {
  loading_ = false;
  if (!position_tells) {
    log::warning("The append-only file does not say up to where its data goes: nothing is taken back from replicas.");
    return;
  }
  const Millis patience = env_.config.recovery_timeout;
  if (own && !record_.knows(own->id)) {
    log::notice("The files hold other data than this node had when it crashed: nothing is taken back from replicas.");
    return;
  }
  log::warning(
      "This primary had {} replicas when it crashed: it answers requests once they have said what they have, in {} ms at "
      "most (primary-recovery-timeout).",
      record_.replicas.size(), patience.count());
  begun_at_ = own ? own->offset : -1;
  recovery_.begin(record_.replicas, std::max(begun_at_, record_.emptied_at), patience, env_.clock.now());
  arm_timer();
}

ProtocolReply RecoveryDriver::psync(server::Session& session, const Endpoint& replica, std::string_view id,
                                    int64_t offset) {
  const auto history = RunId::parse(id);
  const bool ours = history && record_.covers(*history, offset);
  log::notice("Replica {}:{} has {}", replica.host, replica.port,
              ours ? fmt::format("the data up to offset {}", offset) : "no data of this history");
  const bool follows = recovery_.phase() == WriteRecovery::Phase::taking_back;
  const bool lends = recovery_.asked(replica, ours, offset, env_.clock.now()) == WriteRecovery::Answer::go_on;
  if (lends) lent_[session.id] = &session;
  if (lends && !follows) {
    log::warning("Taking back from replica {}:{} what this node lacks: offsets {} to {}.", replica.host, replica.port,
                 std::max<int64_t>(begun_at_, 0) + 1, recovery_.target());
    follows_ = replica;
    env_.take_back(replica);
  }
  timer_.start(Nanos(0), [this] { poll(); });  // not from inside the command
  if (lends) return {ProtocolReply::Kind::status, "CONTINUE"};
  return {ProtocolReply::Kind::error, "LOADING This primary takes back what it lacks after a crash"};
}

void RecoveryDriver::poll() {
  const WriteRecovery::Phase before = recovery_.phase();
  const Endpoint source = recovery_.source();
  recovery_.poll(env_.stream.offset(), link_works(), env_.clock.now());
  if (before == WriteRecovery::Phase::waiting && recovery_.missing() > 0 &&
      recovery_.phase() != WriteRecovery::Phase::waiting) {
    log::warning("{} of {} replicas have not come in time.", recovery_.missing(), record_.replicas.size());
  }
  if (recovery_.missed() && recovery_.source() != source) {
    log::warning("Replica {}:{} has more, and does not hand it over (masterauth?).", source.host, source.port);
  }
  if (!active()) return finish();
  arm_timer();
}

// A replica that makes a payload begins to send it after its repl-diskless-sync-delay, or once another save has ended.
bool RecoveryDriver::link_works() {
  const LinkState link = env_.link();
  if (link != LinkState::handshake) {
    handshake_since_.reset();
    return link == LinkState::connected || link == LinkState::sync;
  }
  const Instant now = env_.clock.now();
  if (!handshake_since_) handshake_since_ = now;
  const auto heard = env_.link_heard();
  return now - *handshake_since_ >= kHandshakeLasts && heard && now - *heard < kSilence;
}

void RecoveryDriver::arm_timer() {
  Nanos wait = std::max(recovery_.deadline() - env_.clock.now(), Nanos(0));
  if (recovery_.phase() == WriteRecovery::Phase::taking_back) wait = std::min<Nanos>(wait, kLinkLook);
  timer_.start(wait, [this] { poll(); });
}

void RecoveryDriver::finish() {
  const int64_t offset = env_.stream.offset();
  if (recovery_.missed()) {
    log::warning("Going on as the primary, although a replica has writes that this node lacks.");
  } else if (offset > begun_at_ && begun_at_ >= 0) {
    log::warning("This primary has taken back {} bytes of writes.", offset - begun_at_);
  } else {
    log::notice("No replica has more than this primary.");
  }
  taken_back_bytes_ = std::max<int64_t>(0, offset - std::max<int64_t>(begun_at_, 0));
  const bool replaced = follows_.has_value() && env_.stream.resume_position() && !record_.knows(env_.stream.id());
  const Endpoint source = follows_.value_or(Endpoint{});
  stop();
  if (!replaced) return env_.ended();
  log::warning("Replica {}:{} has been promoted meanwhile: it is followed.", source.host, source.port);
  env_.replaced(source);
}

void RecoveryDriver::call_off(std::string_view why) {
  if (!active()) return;
  log::warning("What this primary lacks after its crash is not taken back: {}.", why);
  stop();
}

void RecoveryDriver::stop() {
  timer_.stop();
  loading_ = false;
  recovery_.end();
  follows_.reset();
  // They would wait for a stream that never comes.
  for (const auto& [id, session] : std::exchange(lent_, {})) session->close_now();
}

void RecoveryDriver::note() {
  if (active()) return;
  if (env_.stream.is_replica()) {
    seen_.clear();
    record_ = {};
    return file_.remove();
  }
  const RunId& former = env_.stream.id2();
  record_.go_on_as(env_.stream.id(), former, former.is_zero() ? -1 : env_.stream.second_offset() - 1);
  const Instant now = env_.clock.now();
  for (const ReplicaRow& row : env_.replicas()) {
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

void RecoveryDriver::flushed_all() {
  if (env_.stream.is_replica()) return;
  record_.emptied_at = env_.stream.offset() + 1;  // the command itself comes behind that
  note();
  file_.finish();  // else a crash after the reply would bring back all keys from a replica that has missed it
}

void RecoveryDriver::shut_down() {
  if (!active()) file_.remove();
}

std::string RecoveryDriver::info() const {
  const std::string_view state = recovery_.phase() == WriteRecovery::Phase::off       ? "none"
                                 : recovery_.phase() == WriteRecovery::Phase::waiting ? "waiting_for_replicas"
                                                                                      : "taking_back";
  return fmt::format("primary_recovery:{}\r\nprimary_recovery_bytes:{}\r\n", state, taken_back_bytes_);
}

}  // namespace holdfast::node
