#include "node/io/replication/strict_driver.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/log/log.h"

namespace holdfast::node {

namespace {

constexpr Seconds kHold{1};        // writes wait so long for the outcome of a failover
constexpr Seconds kDrain{2};       // and so long for a planned one to begin
constexpr Seconds kMarkPeriod{1};  // replicas learn what is committed

// They learn it sooner if it is more than they know: it is all that they can show once the primary is gone.
constexpr Millis kNewsPeriod{100};
constexpr Millis kStandstill{100};  // while anything waits: a timer that comes later than this tells of a standstill

std::string names_of(const std::vector<RunId>& ids) {
  std::string text;
  for (const RunId& id : ids) text += fmt::format("{}{}", text.empty() ? "" : ", ", id.view().substr(0, 8));
  return text;
}

}  // namespace

// --- The mode.

void StrictDriver::configure() {
  if (env_.config.strict != on()) env_.config.strict ? switch_on() : switch_off();
  if (std::exchange(greets_, greeting().has_value()) != greets_ && started_) env_.greet_again();
}

// What this process has done before is not known to any record: it is a new copy.
void StrictDriver::switch_on() {
  const Role role = env_.stream.is_replica() ? Role::following : Role::starting;
  EpochPromise::Kept nothing;
  nothing.copy = RunId::random(env_.random);
  promise_.emplace(nothing, role);
  // A node that starts with the option takes no write before it is confirmed: it may have lost its data.
  plain_until_confirmed_ = started_ && role == Role::starting;
  log::notice("Strict mode is on. This copy of the data is {}.", copy().view());
  if (started_) begin(false);  // else clients get -LOADING until then
}

void StrictDriver::switch_off() {
  log::notice("Strict mode is off: writes are answered at once.");
  if (list_) env_.stream.feed_marker(0, 0);  // the replicas are free to follow a server without it
  leave_epoch();
  (void)state_file_.forget();
  synced_from_.reset();
  if (std::exchange(syncs_, false)) env_.host.sync_each_write(false);
  promise_.reset();
  drained_until_.reset();
  doubted_until_.reset();
  behind_replica_ = false;
  heard_ = 0;
  poll();
}

void StrictDriver::begin(bool exact) {
  const bool starts = !std::exchange(started_, true);
  if (starts && !on()) state_file_.discard();
  if (starts && on()) {
    const auto kept = state_file_.take_over(exact ? std::optional(env_.stream.offset()) : std::nullopt);
    // A primary may have been replaced meanwhile, and waits for the sentinels.
    if (kept) promise_.emplace(*kept, env_.stream.is_replica() ? Role::following : Role::fenced);
    if (kept) log::notice("This is copy {} of the data again, at {}.", copy().view(), text_of(position()));
  }
  if (!on()) return;
  if (starts && env_.stream.is_replica()) doubted_until_ = Instant::max();
  if (!env_.stream.is_replica()) {
    if (!env_.stream.active()) {
      env_.stream.activate(RunId::random(env_.random));
      env_.identity_changed();
    }
    hold_writes(kHold);
    env_.host.tell_sentinels(fmt::format("strict {}", state()));  // it waits for them
  }
  poll();
}

void StrictDriver::end() {
  if (on()) (void)state_file_.keep(promise_->kept());
}

// --- The copy.

// Puts a promise into force once it is on disk, if it must survive this process.
Result<> StrictDriver::give(const EpochPromise& next) {
  if (auto saved = state_file_.save(next.kept()); !saved) {
    return fail("ERR The promise cannot be saved: {}", saved.error().text);
  }
  promise_ = next;
  return {};
}

// The group has no record any longer.
void StrictDriver::release() {
  log::notice("Strict mode is off at the primary.");
  (void)state_file_.forget();
  synced_from_.reset();
  EpochPromise::Kept nothing;
  nothing.copy = RunId::random(env_.random);
  promise_.emplace(nothing, Role::following);
  doubted_until_.reset();
  introduce_soon();
  update_clients();
}

// What is on disk may be found again as the old copy, but that has not acknowledged what follows.
void StrictDriver::become_new_copy() {
  (void)state_file_.forget();
  synced_from_.reset();
  if (promised() == 0) return promise_->lose_data(copy());  // no record names it so far
  promise_->lose_data(RunId::random(env_.random));
  introduce_soon();
}

// The primary counts this copy by the name that it was greeted with. Not at once, because the link may be the caller.
void StrictDriver::introduce_soon() {
  if (greeting()) greeting_timer_.start(Nanos(0), env_.greet_again);
}

// Keeps this copy if each write is synced before it counts, or if it is the only one.
void StrictDriver::look_after_file(Instant now) {
  const bool alone = list_ && list_->must_keep_own_copy();
  if (std::exchange(syncs_, alone) != alone) env_.host.sync_each_write(alone);
  const auto synced = env_.host.durable_replication_offset();
  const bool wanted = on() && synced && (alone || env_.config.syncs_each_write);
  // Nothing counts while the log takes no more, because the disk is full, say. What it has is all that ever counted, and the
  // next process must find its name with it.
  const bool stays = alone && env_.config.has_log && state_file_.kept() && state_file_.in_place();
  if (!wanted && stays) {
    // nothing to do
  } else if (!wanted) {
    if (state_file_.forget()) synced_from_.reset();
  } else if (!synced_from_) {
    synced_from_ = env_.stream.offset();
  }
  if (wanted && !state_file_.kept() && *synced >= *synced_from_ && now >= keep_again_) {
    if (!state_file_.keep(promise_->kept())) keep_again_ = now + Seconds(1);
  }
  if (!list_) return;
  list_->own_log(synced);
  list_->own_copy_kept(state_file_.kept());
  list_->own_copy_to_be_kept(wanted);
}

int64_t StrictDriver::countable() const {
  const int64_t executed = env_.stream.offset();
  return synced_from_ ? std::min(executed, env_.host.durable_replication_offset().value_or(0)) : executed;
}

// --- The role.

Result<> StrictDriver::permit(RoleCause cause, bool to_replica, uint64_t epoch) {
  if (!on()) return {};
  if (cause != RoleCause::sentinel && has_record()) return fail("{}", kSentinelsDecide);
  if (cause == RoleCause::sentinel && !to_replica) return {};  // promote() has decided
  if (to_replica) {
    EpochPromise next = *promise_;
    if (auto followed = next.follow(epoch); !followed) return followed;
    if (auto given = give(next); !given) return given;
    if (gated_ && !env_.stream.is_replica()) (void)env_.host.disconnect_waiting();
  } else {
    promise_.emplace(promise_->kept(), Role::starting);
    plain_until_confirmed_ = false;
    hold_writes(kHold);
  }
  leave_epoch();
  drained_until_.reset();
  poll();
  return {};
}

void StrictDriver::leave_epoch() {
  if (!list_) return;
  list_.reset();
  env_.voters_changed();
  timed_.reset();
  next_marker_ = Instant::max();
}

Result<DataPosition> StrictDriver::fence(const FenceOrder& order) {
  if (order.drain) {
    if (order.epoch < promised()) {
      return fail("STALEEPOCH {} This node has promised to obey no lower epoch", promised());
    }
    if (!list_) return fail("ERR This node is not the primary of an epoch");
    drained_until_ = env_.clock.now() + kDrain;
    hold_writes(kDrain);
    poll();
    return position();
  }
  EpochPromise next = *promise_;
  const auto position = next.fence(order.epoch, order.leader, env_.stream.offset());
  if (!position) return position;
  if (auto given = give(next); !given) return std::unexpected(given.error());
  log::notice("Fenced in epoch {} by sentinel {}, at position {}.", order.epoch, order.leader.view(),
              text_of(*position));
  leave_epoch();
  drained_until_.reset();
  hold_writes(kHold);
  poll();
  return position;
}

Result<> StrictDriver::promote(const PromoteOrder& order) {
  if (!order.record.has_voter(copy()))
    return fail("ERR The record does not name this copy of the data, {}", copy().view());
  EpochPromise next = *promise_;
  if (auto promoted = next.promote(order.epoch, order.leader, order.at, env_.stream.offset()); !promoted)
    return promoted;
  // The marker will be the next in the stream.
  if (auto saved = state_file_.marked(next.kept(), env_.stream.offset() + 1); !saved) return saved;
  promise_ = next;
  return {};
}

void StrictDriver::begin_epoch(const GroupRecord& record, const std::vector<RunId>& copies) {
  const Instant now = env_.clock.now();
  plain_until_confirmed_ = false;
  update_writes(now);  // the marker is the first that may be appended
  if (!env_.stream.active()) {
    env_.stream.activate(RunId::random(env_.random));
    env_.identity_changed();
  }
  begun_at_ = env_.stream.offset();
  env_.stream.feed_marker(record.epoch, 0);
  written_ = env_.stream.written();
  end_ = marker_end_ = env_.stream.offset();
  next_marker_ = now + kMarkPeriod;
  told_ = 0;
  wanted_ = INT64_MAX;
  keep_again_ = now;  // there is a marker now
  published_ = record.version;
  list_.emplace(record, copy(), end_, state_file_.kept(), now);
  for (const RunId& other : copies) list_->attached(other, now);
  log::notice("The primary of epoch {}, with the copies {}.", record.epoch, names_of(record.voters));
  env_.voters_changed();
  poll();
}

Result<> StrictDriver::heard(const RecordNews& news) {
  heard_ = std::max({heard_, news.epoch, news.promised.value_or(0)});
  if (!list_ || news.epoch != list_->record().epoch) {
    return fail("STALEEPOCH {} This node is not the primary of epoch {}", promised(), news.epoch);
  }
  if (news.forgotten) {
    list_->forget_keeper(*news.forgotten);
  } else if (!news.promised) {
    list_->saved(news.version, news.sentinel);
  }
  poll();
  return {};
}

// --- As a replica.

std::optional<CopyGreeting> StrictDriver::greeting() const {
  if (!on() || !env_.config.may_vote) return std::nullopt;
  return CopyGreeting{copy(), promised()};
}

void StrictDriver::follows(const Upstream& upstream) {
  if (!on()) return;
  EpochPromise next = *promise_;
  (void)next.accept_primary(upstream.epoch);  // the handshake ends if it is too low
  if (!give(next)) {
    become_new_copy();
    promise_->accept_primary(upstream.epoch);
  }
  behind_replica_ = upstream.kind == Upstream::Kind::replica;
  update_clients();
}

// The primary of an epoch has all that was ever answered in lower ones, so its data may take the place of what this copy has
// acknowledged. Other data may not.
void StrictDriver::copied(const std::optional<Upstream>& from) {
  if (!on()) return;
  const bool whole = from && from->kind == Upstream::Kind::primary && from->epoch > 0;
  if (!whole) become_new_copy();
  promise_->marked(0);
  state_file_.replaced();
  doubt_data();
  resumes(from);
}

// The data is replaced. What clients were to be told of the old data may be lost, and the offsets are those of another history.
void StrictDriver::doubt_data() {
  if (!known_) return;
  (void)env_.host.disconnect_waiting();
  env_.host.wait_for_copies(false);
  gated_ = false;
  known_.reset();
  update_clients();
}

// What is behind the marker may count from the first acknowledgement on, so this copy's position must tell of it.
void StrictDriver::resumes(const std::optional<Upstream>& upstream) {
  if (!on()) return;
  const bool primary = upstream && upstream->kind == Upstream::Kind::primary;
  if (doubted_until_ && !primary) {  // without a greeting only the stream tells whether there are markers
    doubted_until_ = env_.clock.now() + (upstream ? Seconds(0) : 2 * kMarkPeriod);
    update_clients();
  }
  if (!primary || upstream->epoch == 0) return;
  if (env_.stream.offset() < upstream->marker_end) return;  // it comes with the stream
  promise_->marked(upstream->epoch);
  if (!state_file_.marked(promise_->kept(), std::max(upstream->marker_end, int64_t{1}))) become_new_copy();
}

void StrictDriver::lost_data() {
  if (!on()) return;
  become_new_copy();
  doubt_data();
}

void StrictDriver::asked(std::string_view word) {
  if (!on()) return;
  const size_t colon = word.find(':');
  if (colon == std::string_view::npos) return;
  const auto epoch = parse_uint64(word.substr(0, colon));
  if (!epoch) return;
  if (*epoch == 0) return release();
  promise_->marked(*epoch);
  if (!state_file_.marked(promise_->kept(), env_.stream.offset() + 1)) become_new_copy();
  if (!known_) update_clients();
  const auto committed = parse_int64(word.substr(colon + 1));
  // No marker speaks of more than is before it.
  if (!known_ || !committed || *committed > env_.stream.offset() || !known_->committed(*committed, env_.clock.now()))
    return;
  wanted_below_ = false;  // it asks again if this is not enough
  env_.host.copies_have(*committed);
  if (unconfirmed_reads_) update_clients();
}

std::optional<int64_t> StrictDriver::wanted() const {
  if (!known_ || !known_->behind()) return std::nullopt;
  const bool waits = !known_->knows_any() || unconfirmed_reads_ || wanted_below_ || env_.host.clients_wait();
  return waits ? std::optional(known_->end()) : std::nullopt;
}

// --- As a primary.

ProtocolReply StrictDriver::greeted(const CopyGreeting& greeting) {
  if (greeting.promised > std::max(promised(), heard_)) {
    heard_ = greeting.promised;  // this primary may have been replaced
    if (list_) env_.host.tell_sentinels("strict " + text_of(list_->published()));
  }
  const auto answer = [](std::string text) { return ProtocolReply{ProtocolReply::Kind::status, std::move(text)}; };
  if (!on()) return answer("OK");
  switch (promise_->role()) {
    case Role::primary:
      return answer(fmt::format("VOTER {} {}", list_->record().epoch, marker_end_));
    case Role::starting:
      return answer("VOTER 0 0");
    case Role::following:
      return answer(fmt::format("FOLLOWER {}", promise_->kept().marked));
    case Role::fenced:
      break;
  }
  return {};
}

int64_t StrictDriver::ask() {
  if (!list_ || frozen_) return env_.stream.offset() + 1;  // the next marker asks, if this stays the primary
  mark(env_.clock.now());
  return env_.stream.offset();
}

void StrictDriver::attached(const RunId& copy) {
  if (!list_) return;
  list_->attached(copy, env_.clock.now());
  poll();
}

void StrictDriver::acknowledged(const RunId& copy, int64_t offset) {
  if (!list_) return;
  list_->acknowledged(copy, offset, env_.clock.now());
  poll();
}

void StrictDriver::detached(const RunId& copy) {
  if (!list_) return;
  list_->detached(copy, env_.clock.now());
  poll();
}

// --- As both.

void StrictDriver::wanted_by_replica(int64_t offset) {
  if (known_) wanted_below_ = true;
  if (!list_ || offset <= told_ || offset >= wanted_) return;
  wanted_ = offset;
  poll();
}

// Nothing is committed by this alone, and the next marker comes before its clients are given up.
void StrictDriver::end_turn() {
  if (known_ && env_.stream.written() > known_->end()) {
    const Instant now = env_.clock.now();
    note_standstill(now);
    known_->executed(env_.stream.written(), now);
    arm_timer(now);
  }
  if (!list_ || env_.stream.written() == written_) return;
  written_ = env_.stream.written();
  end_ = env_.stream.offset();
  const Instant now = env_.clock.now();
  if (!timed_) timed_.emplace(end_, now);
  note_standstill(now);
  list_->produced(end_, now);
  arm_timer(now);
}

// --- Time.

void StrictDriver::hold_writes(Nanos patience) { held_until_ = env_.clock.now() + patience; }

void StrictDriver::poll() {
  const Instant now = env_.clock.now();
  note_standstill(now);
  if (on()) look_after_file(now);
  if (list_) advance(now);
  if (list_ && list_->must_keep_own_copy() != syncs_) look_after_file(now);
  update_writes(now);
  arm_timer(now);
}

// The part of poll() that decides who waits and who is refused.
void StrictDriver::update_clients() {
  const Instant now = env_.clock.now();
  note_standstill(now);
  update_writes(now);
  arm_timer(now);
}

// During a slow command or a pause of this process, what it waits for cannot be sent, and the answer cannot be read.
void StrictDriver::note_standstill(Instant now) {
  const Instant expected = std::max(armed_, std::exchange(awake_at_, now));
  if (expected > now - kStandstill) return;
  if (list_) list_->stood_still(now - expected, now);
  if (known_) known_->stood_still(now - expected, now);
}

// A timer that is due too early does no harm, and most acknowledgements need no other one.
void StrictDriver::arm_timer(Instant now) {
  Instant next = list_ ? std::min(list_->deadline(), next_marker_) : Instant::max();
  if (frozen_ && writes_ == Writes::held) next = std::min(next, held_until_);
  if (known_ && !unconfirmed_reads_) next = std::min(next, known_->stalls_at());
  const bool waits =
      list_ ? list_->committed() < end_ && !list_->stalled() : known_ && known_->behind() && !unconfirmed_reads_;
  if (waits) next = std::min(next, now + kStandstill);
  next = std::min({next, give_up_at_, doubted_until_.value_or(Instant::max())});
  if (next >= armed_) return;
  armed_ = next;
  timer_.start(std::max(next - now, Nanos(0)), [this] {
    note_standstill(env_.clock.now());
    armed_ = Instant::max();
    poll();
  });
}

void StrictDriver::advance(Instant now) {
  const uint64_t version = list_->record().version;
  list_->advance(now);
  if (list_->committed() > told_) next_marker_ = std::min(next_marker_, marked_at_ + kNewsPeriod);
  if (now >= next_marker_ || committed_stream() >= wanted_) mark(now);
  env_.host.copies_have(list_->committed());
  if (timed_ && list_->committed() >= timed_->first) commit_times_.observe(now - std::exchange(timed_, {})->second);
  const GroupRecord& record = list_->record();
  if (record.version != version) {
    log::notice("Record {}:{} is in force, with the copies {}.", record.epoch, record.version, names_of(record.voters));
    env_.voters_changed();
  }
  if (const GroupRecord& next = list_->published(); next.version != published_) {
    published_ = next.version;
    log::notice("Record {}:{} is for the sentinels to save. Its copies: {}. Its sentinels: {}.", next.epoch,
                next.version, names_of(next.voters), names_of(next.keepers));
    env_.host.tell_sentinels("strict " + text_of(next));
  }
}

// Markers and pings behind the last write are as good as committed with it. A replica whose copy was cut there needs to know.
int64_t StrictDriver::committed_stream() const {
  const bool all = list_->committed() >= end_ && env_.stream.written() == written_;
  return all ? env_.stream.offset() : list_->committed();
}

void StrictDriver::mark(Instant now) {
  const int64_t committed = committed_stream();
  env_.stream.feed_marker(list_->record().epoch, committed);
  if (!frozen_) told_ = committed;  // else the stream stands still
  wanted_ = INT64_MAX;
  marked_at_ = now;
  next_marker_ = now + kMarkPeriod;
}

// What this node was told by a client or by its primary, or has read from disk, may be in no other copy.
void StrictDriver::update_gate(Instant now) {
  if (doubted_until_ && (now >= *doubted_until_ || has_record())) doubted_until_.reset();
  const bool replica = on() && (env_.stream.is_replica() || promise_->role() == Role::following);
  const bool gated =
      replica ? has_record() || doubted_until_ : on() && (promise_->role() != Role::starting || unconfirmed());
  if (!gated || !replica) {
    known_.reset();
  } else if (!known_) {
    known_.emplace(std::max(env_.stream.offset(), env_.stream.written()), now);
  }
  if (std::exchange(gated_, gated) != gated) env_.host.wait_for_copies(gated);
}

void StrictDriver::update_writes(Instant now) {
  update_gate(now);
  if (drained_until_ && now >= *drained_until_) drained_until_.reset();
  const bool frozen = on() && (promise_->role() == Role::fenced || unconfirmed() || drained_until_);
  Writes writes = list_ && list_->stalled() ? Writes::refused : Writes::taken;
  if (frozen) writes = now < held_until_ ? Writes::held : Writes::refused;
  const bool refused = writes == Writes::refused, was_refused = writes_ == Writes::refused;
  const bool refused_before = refuses_unconfirmed();
  unconfirmed_reads_ = known_ && now >= known_->stalls_at();
  const bool gives_up = refused || unconfirmed_reads_;
  if (gives_up && (!refused_before || now >= give_up_at_)) {
    const size_t clients = env_.host.disconnect_waiting();
    if (refused && !was_refused && !env_.stream.is_replica()) {
      log::warning("Refusing writes, for want of this: {}. {} clients that waited are disconnected.", missing(),
                   clients);
    }
    give_up_at_ = now + kHold;  // some commands begin to wait even so
  } else if (!gives_up) {
    give_up_at_ = Instant::max();
  }
  if (frozen == frozen_ && writes == writes_) return;
  if (was_refused && writes == Writes::taken && !env_.stream.is_replica()) log::notice("Taking writes again.");
  writes_ = writes;
  frozen_ = frozen;
  env_.stream.set_still(frozen);
  env_.host.freeze_data(frozen || refused);  // while writes are refused, each read is looked at
}

// --- Reports.

WriteStatus StrictDriver::write_status() const {
  if (refuses_unconfirmed()) return WriteStatus().add(Obstacle::unconfirmed);
  if (writes_ == Writes::held) return WriteStatus().add(drained_until_ ? Obstacle::draining : Obstacle::fenced);
  return WriteStatus().add(Obstacle::partitioned, list_ && list_->partitioned());
}

std::string_view StrictDriver::state() const {
  switch (promise_->role()) {
    case Role::starting:
      return "starting";
    case Role::following:
      return "following";
    case Role::fenced:
      return "fenced";
    case Role::primary:
      break;
  }
  switch (list_->state()) {
    case VoterList::State::on:
      return "on";
    case VoterList::State::alone:
      return "alone";
    case VoterList::State::waiting:
      break;
  }
  return "waiting";
}

std::string_view StrictDriver::missing() const {
  if (promise_->role() == Role::starting || promise_->role() == Role::fenced) return "sentinel";
  if (unconfirmed_reads_) return "primary";
  switch (list_ ? list_->missing() : VoterList::Missing::nothing) {
    case VoterList::Missing::nothing:
      return "";
    case VoterList::Missing::voters:
      return "voters";
    case VoterList::Missing::keepers:
      return "keepers";
    case VoterList::Missing::log:
      break;
  }
  return "log";
}

std::string StrictDriver::info() const {
  if (!on()) return {};
  const bool votes = !env_.stream.is_replica() || (env_.config.may_vote && !behind_replica_);
  std::string text = fmt::format(
      "strict_state:{}\r\nstrict_missing:{}\r\nstrict_copy:{}\r\nstrict_votes:{}\r\nstrict_promised:{}\r\n"
      "strict_position:{}\r\n",
      state(), missing(), copy().view(), votes ? 1 : 0, std::max(promised(), heard_), text_of(position()));
  if (list_) {
    text += fmt::format("strict_record:{}\r\nstrict_voters:{}\r\nstrict_uncommitted_bytes:{}\r\n",
                        text_of(list_->published()), list_->record().voters.size(),
                        std::max<int64_t>(end_ - std::max(list_->committed(), begun_at_), 0));
  }
  return text;
}

}  // namespace holdfast::node
