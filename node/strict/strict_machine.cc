#include "node/strict/strict_machine.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"

namespace holdfast::node {

namespace {

constexpr Seconds kHold{1};   // how long writes wait for the outcome of a failover
constexpr Seconds kDrain{2};  // how long they wait for a planned failover to begin
// A silent voter leaves the record just when writes begin to be refused. The writes that wait are committed as soon as the
// sentinels have saved that change, so their clients get this much longer for each step of it.
constexpr Seconds kRecordChange{1};
constexpr Seconds kMarkPeriod{1};  // how often markers report the committed offset to the replicas
// Once the primary is gone, replicas can show only what they know is committed, so news is sent sooner.
constexpr Millis kNewsPeriod{100};
// While anything waits, the timer runs this often. If it is late by as much, the process has stalled.
constexpr Millis kStandstill{100};
constexpr Millis kProbePause{1500};  // an idle voter probes its disk at every second marker

constexpr std::string_view kLastEpochSection = "strict-epoch";
constexpr std::string_view kRecordPrefix = "record:";

std::string names_of(const std::vector<RunId>& ids) {
  std::string text;
  for (const RunId& id : ids) text += fmt::format("{}{}", text.empty() ? "" : ", ", id.view().substr(0, 8));
  return text;
}

}  // namespace

// --- The mode.

void StrictMachine::configure() {
  flushed_at_.reset();
  if (env_.config.strict != on()) env_.config.strict ? switch_on() : switch_off();
  if (std::exchange(greets_, greeting().has_value()) != greets_ && started_) (void)env_.links.kill_primary_link();
}

void StrictMachine::start_as_new_voter(Role role) {
  promise_.emplace(EpochPromise::Kept{.copy = RunId::random(env_.random)}, role);
  if (!process_) process_ = copy();
  state_file_.replaced();
  traces_.erase();
}

void StrictMachine::activate_stream() {
  if (env_.stream.active()) return;
  env_.stream.activate(RunId::random(env_.random));
  identity_changed_();
}

// No record covers what this process has done so far, so it becomes a new voter.
void StrictMachine::switch_on() {
  start_as_new_voter(env_.stream.is_replica() ? Role::following : Role::starting);
  env_.notice("Strict mode is on. This node's voter ID is {}.", copy().view());
  if (started_) begin(false, DataOrigin::own);  // otherwise clients get -LOADING until begin()
}

void StrictMachine::switch_off() {
  env_.notice("Strict mode is off: writes are acknowledged without waiting for replicas.");
  if (list_) {
    env_.stream.set_still(false);   // a planned failover may have frozen it
    env_.stream.feed_marker(0, 0);  // releases the replicas from their promises
  }
  if (has_record() && !env_.stream.is_replica()) {
    ended_ = promised();
    env_.host.tell_sentinels("strict off");
  }
  leave_epoch();
  (void)state_file_.forget();
  traces_.erase();
  synced_from_.reset();
  if (std::exchange(syncs_, false)) env_.host.sync_each_write(false);
  promise_.reset();
  drained_until_.reset();
  doubted_until_.reset();
  behind_replica_ = false;
  heard_ = 0;
  asked_ = 0;
  poll();
}

void StrictMachine::resume_voter(bool exact, DataOrigin origin) {
  Result<int64_t> offset = env_.stream.offset();
  if (!exact) offset = fail("the data files do not say at which replication offset they end");
  if (origin == DataOrigin::damaged) offset = fail("the data files are missing, were repaired or end too early");
  if (origin == DataOrigin::planted) offset = fail("the data files have been replaced");
  const auto kept = state_file_.take_over(offset);
  if (!kept) {
    return env_.warning("This node starts as a new voter, because {}. It gets its vote back once it has synced.",
                        kept.error().text);
  }
  const RunId fresh_id = copy();
  const auto traced = !*kept && offset ? traces_.take_over(*offset, noted_epoch_, fresh_id) : std::nullopt;
  if (!*kept && !traced) return;
  if (traced) state_file_.resume(*traced);
  const EpochPromise::Kept& promise = traced ? traced->promise : **kept;
  const bool is_new = promise.copy == fresh_id;
  // A primary may have been replaced meanwhile, and waits for the sentinels.
  promise_.emplace(promise, env_.stream.is_replica() ? Role::following : is_new ? Role::starting : Role::fenced);
  if (is_new) {
    env_.warning(
        "This node starts as a new voter at position {}, because its AOF may be missing the last writes before the "
        "crash. It gets its vote back once it has synced, or when the group recovers from its data.",
        text_of(position()));
  } else {
    env_.notice("This node is voter {} again, at position {}.", copy().view(), text_of(position()));
  }
}

void StrictMachine::begin(bool exact, DataOrigin origin) {
  const bool starts = !std::exchange(started_, true);
  if (starts) noted_epoch_ = parse_uint64(trim(env_.member_file.section(kLastEpochSection))).value_or(0);
  if (starts && on()) heard_ = noted_epoch_;
  note_last_epoch();
  if (starts) on() ? resume_voter(exact, origin) : state_file_.discard();
  if (starts) traces_.begin(on() ? std::optional(copy()) : std::nullopt);
  if (!on()) return;
  if (starts && env_.stream.is_replica()) doubted_until_ = Instant::max();
  if (!env_.stream.is_replica()) {
    activate_stream();
    hold_writes(kHold);
    env_.host.tell_sentinels(fmt::format("strict {}", state()));  // so that they confirm it soon
  }
  poll();
}

void StrictMachine::end() {
  if (!on() || traces_.is_behind()) return;
  if (state_file_.keep(promise_->kept(), std::min(env_.stream.written(), env_.stream.offset()))) traces_.erase_memory();
}

void StrictMachine::cancel_end() {
  if (on() && state_file_.kept()) poll();
}

// Sentinels that have lost their files must not take an outdated primary for the start of a new group. So the node
// remembers that it has been in an epoch, even when its voter ID is lost.
void StrictMachine::note_last_epoch() {
  const uint64_t epoch = on() ? std::max(noted_epoch_, promise_->kept().marked) : 0;
  if (std::exchange(noted_epoch_, epoch) == epoch) return;
  env_.member_file.put_section(kLastEpochSection, epoch == 0 ? "" : fmt::format("{}\n", epoch));
}

// --- This node as a voter.

// Puts a promise into force once it is on disk, if it must survive this process.
Result<> StrictMachine::give(const EpochPromise& next) {
  if (auto saved = state_file_.save(next.kept()); !saved) {
    // A full disk must not block a failover. Without its saved state, a voter may promise in memory, because it then loses
    // its ID in a crash. The only voter of a group cannot afford that, except for a record that adds another.
    const auto& last = next.kept().records;
    const bool is_only_voter =
        last && last->published.epoch >= next.kept().marked && last->published.voters.size() == 1;
    const bool optional = !is_only_voter && (!list_ || list_->record().voters.size() == 1);
    if (!optional || !state_file_.forget()) return fail("ERR The promise cannot be saved: {}", saved.error().text);
  }
  promise_ = next;
  leave_traces();
  return {};
}

// A voter that syncs each write has its state file instead, and must never lose an acknowledged write.
void StrictMachine::leave_traces() {
  if (!started_) return;
  const bool votes = !env_.stream.is_replica() || env_.config.may_vote;
  if (!has_record() || !votes || !env_.config.has_log || env_.config.syncs_each_write) return traces_.erase();
  traces_.update(promise_->kept(), state_file_.marks());
}

void StrictMachine::set_disk_stalls(bool stalls) {
  if (!stalls) stall_in_aof_ = false;
  if (std::exchange(disk_stalls_, stalls) && !stalls && on()) poll();
}

void StrictMachine::forget_epochs() {
  if (list_) (void)env_.host.disconnect_waiting();
  leave_epoch();
  (void)state_file_.forget();
  synced_from_.reset();
  start_as_new_voter(env_.stream.is_replica() ? Role::following : Role::starting);
  heard_ = noted_epoch_ = 0;
  env_.member_file.put_section(kLastEpochSection, "");
}

// The primary has left strict mode, so the group no longer has a record.
void StrictMachine::release() {
  env_.notice("Strict mode is off at the primary.");
  forget_epochs();
  doubted_until_.reset();
  introduce_soon();
  update_clients();
}

// Changes the voter ID, because this node can no longer vouch for what it acknowledged under the old one.
void StrictMachine::become_new_copy() {
  (void)state_file_.forget();
  traces_.erase();
  synced_from_.reset();
  if (promised() == 0) return promise_->lose_data(copy());  // no record names it so far
  promise_->lose_data(RunId::random(env_.random));
  state_file_.replaced();
  introduce_soon();
}

// The primary knows a voter by the ID in its greeting, so reconnect. This is deferred because the link may be the caller.
void StrictMachine::introduce_soon() {
  if (!greeting()) return;
  env_.links.start_timer(RoleLinks::Timer::greeting, Nanos(0), [this] { (void)env_.links.kill_primary_link(); });
}

// The state file exists if each write is synced before it is acknowledged, which the only voter of a group must do.
void StrictMachine::maintain_state_file(Instant now) {
  const bool alone = list_ && list_->must_keep_own_copy();
  if (std::exchange(syncs_, alone) != alone) env_.host.sync_each_write(alone);
  const auto synced = env_.host.durable_replication_offset();
  const bool wanted = on() && synced && (alone || env_.config.syncs_each_write);
  // While the AOF cannot be written, for example on a full disk, nothing more is acknowledged. The AOF then holds all that
  // ever was, and a restarted process must still find its voter ID beside it, until a replica can become a voter instead.
  // A fenced voter acknowledges nothing either, and may be the only one: it must survive a second crash.
  const bool is_needed = alone && env_.config.has_log && (wanted || !list_->can_add_voter(now));
  const bool stays = (is_needed || fenced()) && state_file_.kept() && state_file_.in_place();
  if (!wanted && !stays && now >= forget_again_ && !state_file_.forget()) forget_again_ = now + Seconds(1);
  if (!wanted && !state_file_.kept()) synced_from_.reset();
  if ((wanted || state_file_.kept()) && !synced_from_) synced_from_ = env_.stream.offset();
  if (wanted && !state_file_.kept() && *synced >= *synced_from_ && now >= keep_again_ && !disk_stalls_) {
    if (!state_file_.keep(promise_->kept(), env_.host.recorded_replication_offset())) keep_again_ = now + Seconds(1);
  }
  if (wanted && now >= note_synced_at_) {
    note_synced_at_ = now + Seconds(1);
    state_file_.synced(env_.host.recorded_replication_offset());
  }
  if (!list_) return;
  list_->own_log(synced);
  list_->own_copy_kept(state_file_.kept());
  list_->own_copy_to_be_kept(wanted);
}

// A voter whose disk hangs cannot be fenced, and without writes it would stay in the record until a failover needs it.
// The probe uses the state file, because the AOF would grow. If it stalls, a replica's AOF gets one line, which holds back
// the acknowledgements as a write would. A primary probes too, or it would block on a shared disk when it drops that voter.
void StrictMachine::probe_disk(Instant now) {
  if (!env_.config.syncs_each_write || !state_file_.kept()) return;
  if (disk_stalls_) {
    if (!list_ && !std::exchange(stall_in_aof_, true)) env_.host.record_position();
  } else if (now >= next_probe_) {
    next_probe_ = now + kProbePause;
    const int64_t recorded = env_.host.recorded_replication_offset();
    if (std::exchange(recorded_at_probe_, recorded) == recorded) env_.member_file.rewrite();
  }
}

int64_t StrictMachine::countable() const {
  const int64_t executed = traces_.countable();
  return synced_from_ ? std::min(executed, env_.host.durable_replication_offset().value_or(0)) : executed;
}

// A voter that syncs each write must never lose one that it has acknowledged, so it has to apply it first.
bool StrictMachine::acknowledges_ahead(int64_t offset) {
  if (!has_record() || synced_from_ || env_.config.syncs_each_write) return false;
  traces_.acknowledge_ahead(offset);
  return true;
}

void StrictMachine::link_closed() {
  if (traces_.is_behind()) data_lost();
  traces_.forget_ahead();
}

// --- The role.

Result<> StrictMachine::check(const FollowOrder& order) const {
  EpochPromise next = *promise_;
  if (auto entered = next.enter(order.scope.generation); !entered) return entered;
  return next.follow(order.epoch);
}

Result<> StrictMachine::check(const FenceOrder& order) const {
  EpochPromise next = *promise_;
  if (auto entered = next.enter(order.scope.generation); !entered || order.drain) return entered;
  const auto position = next.fence(order.epoch, order.leader, env_.stream.offset());
  return position ? Result<>() : std::unexpected(position.error());
}

Result<> StrictMachine::follow(uint64_t epoch, uint64_t generation) {
  if (!on()) return {};
  EpochPromise next = *promise_;
  if (auto entered = next.enter(generation); !entered) return entered;
  if (auto followed = next.follow(epoch); !followed) return followed;
  // A primary whose disk hangs must still step down. No other node relies on this promise before the handshake with the new
  // primary, and primary_answered() saves it then.
  if (promises_must_wait()) {
    promise_ = next;
  } else if (auto given = give(next); !given) {
    return given;
  }
  if (gated_ && !env_.stream.is_replica()) (void)env_.host.disconnect_waiting();
  asked_ = 0;
  owners_ = {};
  role_changed();
  return {};
}

void StrictMachine::await_confirmation() {
  if (!on()) return;
  promise_ = EpochPromise(promise_->kept(), Role::starting);
  hold_writes(kHold);
  role_changed();
}

void StrictMachine::role_changed() {
  leave_epoch();
  drained_until_.reset();
  poll();
}

void StrictMachine::leave_epoch() {
  restored_at_ = 0;
  if (!list_) return;
  list_.reset();
  env_.links.voters_changed();
  timed_.reset();
  next_marker_ = Instant::max();
}

Result<> StrictMachine::drain(uint64_t epoch) {
  if (epoch < promised()) return fail("STALEEPOCH {} This node has promised to reject lower epochs", promised());
  if (!list_) return fail("ERR This node is not the primary of an epoch");
  env_.host.before_drain();
  drained_until_ = env_.clock.now() + kDrain;
  hold_writes(kDrain);
  poll();
  return {};
}

Result<> StrictMachine::fence(uint64_t epoch, uint64_t generation, const RunId& leader) {
  EpochPromise next = *promise_;
  if (auto entered = next.enter(generation); !entered) return entered;
  const auto position = next.fence(epoch, leader, env_.stream.offset());
  if (!position) return std::unexpected(position.error());
  // Unlike on a full disk, the saved state cannot be removed. After a crash, the same voter would return without the promise.
  if (traces_.is_behind()) return fail("TRYAGAIN This node has yet to apply writes that it has acknowledged");
  if (promises_must_wait()) return fail("TRYAGAIN The promise cannot be saved, because the disk is not responding");
  if (auto given = give(next); !given) return given;
  env_.notice("Fenced in epoch {} by sentinel {}, at position {}.", epoch, leader.view(), text_of(*position));
  traces_.fenced(epoch);
  hold_writes(kHold);
  role_changed();
  return {};
}

Result<> StrictMachine::promote(const PromoteOrder& order) {
  if (!order.record.has_voter(copy()))
    return fail("ERR The membership record does not include this node's voter ID, {}", copy().view());
  EpochPromise next = *promise_;
  if (auto promoted = next.promote(order.epoch, order.leader, order.at, env_.stream.offset()); !promoted)
    return promoted;
  next.remember({order.record, order.record});
  // The marker will be the next in the stream.
  if (auto saved = state_file_.marked(next.kept(), env_.stream.offset() + 1); !saved) return saved;
  promise_ = next;
  traces_.stop_standing_in();
  return {};
}

void StrictMachine::begin_epoch(const GroupRecord& record, const std::vector<RunId>& copies) {
  const Instant now = env_.clock.now();
  update_writes(now);  // the marker is the first that may be appended
  activate_stream();
  begun_at_ = env_.stream.offset();
  env_.stream.feed_marker(record.epoch, 0);
  env_.host.record_position();
  written_ = env_.stream.written();
  end_ = env_.stream.offset();
  next_marker_ = now + kMarkPeriod;
  told_ = 0;
  voters_told_ = false;
  primarys_record_.reset();
  wanted_ = INT64_MAX;
  keep_again_ = publish_again_ = now;  // there is a marker now
  ended_.reset();
  list_.emplace(record, copy(), end_, state_file_.kept(), now);
  for (const RunId& other : copies) list_->attached(other, now);
  env_.notice("This node is the primary of epoch {}, with the voters {}.", record.epoch, names_of(record.voters));
  env_.links.voters_changed();
  poll();
}

Result<> StrictMachine::heard(const RecordNews& news) {
  if (has_record()) heard_ = std::max({heard_, news.epoch, news.promised.value_or(0)});
  if (!list_ || news.epoch != list_->record().epoch) {
    return fail("STALEEPOCH {} This node is not the primary of epoch {}", promised(), news.epoch);
  }
  list_->keeper_heard(news.sentinel, env_.clock.now());
  if (news.forgotten) {
    list_->forget_keeper(*news.forgotten, env_.clock.now());
  } else if (!news.promised) {
    list_->saved(news.version, news.sentinel);
  }
  poll();
  return {};
}

// --- As a replica.

std::optional<CopyGreeting> StrictMachine::greeting() const {
  if (!on() || !may_vote()) return std::nullopt;
  return CopyGreeting{copy(), promised(), process_};
}

void StrictMachine::primary_answered(const Upstream& upstream) {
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

void StrictMachine::voter_id_taken() {
  if (!on()) return;
  (void)state_file_.forget();
  traces_.erase();
  synced_from_.reset();
  const uint64_t marked = kept().marked;
  promise_->lose_data(RunId::random(env_.random));
  promise_->marked(marked);  // A recovery can still compare the data by its position.
  leave_traces();
  env_.warning(
      "The primary knows this node's voter ID from another address or process, so this node has moved or is a copy. "
      "It keeps its data, and votes with the new ID {} once it has synced.",
      copy().view());
}

// The primary of an epoch has every write that was acknowledged in earlier epochs, so its data may replace what this
// voter has acknowledged. Any other data makes this a new voter.
void StrictMachine::full_sync_loaded(const std::optional<Upstream>& from) {
  if (!on()) return;
  const bool whole = from && from->kind == Upstream::Kind::primary && from->epoch > 0;
  if (!whole) become_new_copy();
  promise_->marked(0);
  state_file_.replaced();
  traces_.data_replaced();
  doubt_data();
  stream_resumed(from);
}

// The dataset has been replaced. Waiting replies may show values that are now lost, and offsets belong to another history.
void StrictMachine::doubt_data() {
  if (!known_) return;
  (void)env_.host.disconnect_waiting();
  env_.host.wait_for_copies(false);
  gated_ = false;
  known_.reset();
  update_clients();
}

// The first acknowledgement may commit data after the epoch's marker, so this voter's position must already show it.
void StrictMachine::stream_resumed(const std::optional<Upstream>& upstream) {
  if (!on()) return;
  const bool primary = upstream && upstream->kind == Upstream::Kind::primary;
  if (doubted_until_ && !primary) {  // without a greeting only the stream tells whether there are markers
    doubted_until_ = env_.clock.now() + (upstream ? Seconds(0) : 2 * kMarkPeriod);
    update_clients();
  }
  // The group has left strict mode while this node was down.
  if (!has_record() && (!upstream || upstream->epoch == 0) && noted_epoch_ > 0) {
    heard_ = noted_epoch_ = 0;
    env_.member_file.put_section(kLastEpochSection, "");
  }
  if (!primary || upstream->epoch == 0) return;
  if (env_.stream.offset() < upstream->marker_end) return;  // it comes with the stream
  note_marker(upstream->epoch, std::max(upstream->marker_end, int64_t{1}));
}

// An epoch's first marker commits the writes of earlier epochs, so a voter must not restart before it. The AOF has no
// markers, and records the offset instead.
void StrictMachine::note_marker(uint64_t epoch, int64_t offset) {
  if (epoch != promise_->kept().marked) env_.host.record_position();
  promise_->marked(epoch);
  if (!state_file_.marked(promise_->kept(), offset)) become_new_copy();
  leave_traces();
}

void StrictMachine::data_lost() {
  if (!on()) return;
  become_new_copy();
  doubt_data();
}

void StrictMachine::getack_received(std::string_view argument) {
  if (!on()) return;
  if (argument.starts_with(kRecordPrefix)) {
    primarys_record_ = parse_group_record(argument.substr(kRecordPrefix.size()));
    if (primarys_record_ && primarys_record_->has_voter(copy())) traces_.stop_standing_in();
    return;
  }
  const size_t colon = argument.find(':');
  if (colon == std::string_view::npos) return;
  const auto epoch = parse_uint64(argument.substr(0, colon));
  if (!epoch) return;
  if (*epoch == 0) return release();
  note_marker(*epoch, env_.stream.offset() + 1);
  note_last_epoch();
  probe_disk(env_.clock.now());
  if (!known_) update_clients();
  const auto committed = parse_int64(argument.substr(colon + 1));
  // A marker cannot commit data that comes after it.
  if (!known_ || !committed || *committed > env_.stream.offset() || !known_->committed(*committed, env_.clock.now()))
    return;
  wanted_below_ = false;  // it asks again if this is not enough
  env_.host.copies_have(*committed);
  if (refuses_reads_) update_clients();
}

std::optional<int64_t> StrictMachine::wanted() const {
  if (!known_ || !known_->behind()) return std::nullopt;
  const bool waits = !known_->knows_any() || refuses_reads_ || wanted_below_ || env_.host.clients_wait();
  return waits ? std::optional(known_->end()) : std::nullopt;
}

// --- As a primary.

Result<> StrictMachine::admit(const CopyGreeting& greeting, const Greeter& from) {
  using Verdict = VoterOwners::Verdict;
  const bool is_own = greeting.copy == copy();
  const Verdict verdict = is_own ? Verdict::twin : owners_.judge(greeting, from, env_.clock.now());
  if (verdict == Verdict::owner) {
    owners_.bind(greeting, from, env_.clock.now());
    return {};
  }
  // Replicas of every version retry after LOADING.
  if (verdict == Verdict::undecided) return fail("LOADING An earlier connection with this voter ID is still open");
  if (verdict == Verdict::elsewhere) {
    env_.notice("Replica {} must change its voter ID, which was last used at {}.", from.address,
                owners_.address_of(greeting.copy));
  } else {
    ++twins_refused_;
    env_.warning(
        "Replica {} has the same voter ID as {}, probably because its directory is a copy. "
        "It will continue with a new ID.",
        from.address, is_own ? "this primary" : owners_.address_of(greeting.copy));
  }
  return fail("TWIN Another node has this voter ID");
}

ProtocolReply StrictMachine::greeted(const CopyGreeting& greeting, const Greeter& from) {
  if (greeting.promised > std::max(promised(), heard_)) {
    heard_ = greeting.promised;  // this primary may have been replaced
    if (list_) env_.host.tell_sentinels("strict " + text_of(promise_->kept().records->published));
  }
  if (!on()) return ProtocolReply::status("OK");
  // A replica that has promised a later epoch will not follow this node, and the next primary may need its vote.
  const bool leads =
      list_ ? greeting.promised <= promised() : promise_->role() == Role::starting && greeting.promised == 0;
  if (leads) {
    if (auto admitted = admit(greeting, from); !admitted) return ProtocolReply::error(admitted.error().text);
  }
  switch (promise_->role()) {
    case Role::primary:
      return ProtocolReply::status(fmt::format("VOTER {} {}", list_->record().epoch, list_->marker_end()));
    case Role::starting:
      return ProtocolReply::status("VOTER 0 0");
    case Role::following:
      return ProtocolReply::status(fmt::format("FOLLOWER {}", promise_->kept().marked));
    case Role::fenced:
      break;
  }
  return {};
}

int64_t StrictMachine::ask() {
  confirm();
  if (list_) ask_voters(env_.clock.now());
  return asked_;
}

// Any byte that joins the stream after a request will do, because a fenced voter acknowledges nothing. If no write has
// followed the request, a marker does. A frozen stream takes none, so the request then waits for a later poll().
void StrictMachine::ask_voters(Instant now) {
  if (asked_ <= end_ || frozen_) return;
  if (env_.stream.offset() < asked_) mark(now);
  if (synced_from_) env_.host.sync_log_soon();
  end_ = env_.stream.offset();
  note_standstill(now);
  list_->produced(end_, now);
  arm_timer(now);
}

void StrictMachine::attached(const RunId& copy) {
  if (!list_) return;
  list_->attached(copy, env_.clock.now());
  voters_told_ = false;
  poll();
}

void StrictMachine::acknowledged(const RunId& copy, int64_t offset, int64_t received) {
  const Instant now = env_.clock.now();
  owners_.acknowledged(copy, now);
  if (!list_) return;
  list_->received(copy, received, now);
  list_->acknowledged(copy, offset, now);
  poll();
}

void StrictMachine::detached(const RunId& copy) {
  if (!list_) return;
  list_->detached(copy, env_.clock.now());
  poll();
}

// --- As both.

void StrictMachine::wanted_by_replica(int64_t offset) {
  if (known_) wanted_below_ = true;
  if (!list_ || offset <= told_ || offset >= wanted_) return;
  wanted_ = offset;
  poll();
}

// This commits nothing by itself, so it needs no poll(). The next marker is due before waiting clients time out.
void StrictMachine::end_turn(Nanos took) {
  if (!on()) return;
  traces_.note_flush();
  if (known_ && env_.stream.written() > known_->end()) {
    const Instant now = env_.clock.now();
    note_standstill(now);
    known_->executed(env_.stream.written(), now);
    arm_timer(now);
  }
  if (!list_) return;
  if (env_.stream.written() != written_) {
    written_ = env_.stream.written();
    end_ = env_.stream.offset();
    const Instant now = env_.clock.now();
    if (!timed_) timed_.emplace(end_, now);
    note_standstill(now);
    if (took >= kStandstill) list_->produced_slowly(end_, took, now);
    list_->produced(end_, now);
    arm_timer(now);
  }
  if (asked_ > end_) ask_voters(env_.clock.now());
}

void StrictMachine::data_replaced() {
  if (!list_) return;
  restored_at_ = env_.stream.offset();
  end_turn();
  poll();
}

bool StrictMachine::restore_committed() const {
  return list_ ? list_->committed() >= std::max(restored_at_, list_->marker_end()) : !has_record();
}

// --- Time.

// The host calls this after each turn. One that has only read changes nothing at a primary, whose timer covers the rest.
void StrictMachine::aof_synced() {
  if (!on()) return;
  const std::pair flushed(env_.stream.offset(), env_.host.durable_replication_offset());
  if (std::exchange(flushed_at_, flushed) != flushed || !list_) poll();
}

void StrictMachine::poll() {
  const Instant now = env_.clock.now();
  note_standstill(now);
  // Each write comes here several times. A running primary changes its promises only in give() and note_marker().
  if (list_ && env_.config.has_log && !env_.config.syncs_each_write && traces_.has_marks(state_file_.marks())) {
    traces_.note_flush();
  } else if (on()) {
    leave_traces();
  }
  if (started_) note_last_epoch();
  if (on()) maintain_state_file(now);
  if (list_) advance(now);
  if (list_ && list_->must_keep_own_copy() != syncs_) maintain_state_file(now);
  update_writes(now);
  if (list_) ask_voters(now);
  arm_timer(now);
}

// The part of poll() that decides who waits and who is refused.
void StrictMachine::update_clients() {
  const Instant now = env_.clock.now();
  note_standstill(now);
  update_writes(now);
  arm_timer(now);
}

// While this process is paused or runs a slow command, it can neither send writes nor read acknowledgements. That time
// must not count as the silence of its peers.
void StrictMachine::note_standstill(Instant now) {
  const Instant expected = std::max(armed_, std::exchange(awake_at_, now));
  if (expected > now - kStandstill) return;
  if (list_) list_->stood_still(now - expected, now);
  if (known_) known_->stood_still(now - expected, now);
}

// A timer that fires too early does no harm, so most acknowledgements leave it alone.
void StrictMachine::arm_timer(Instant now) {
  Instant next = list_ ? std::min(list_->deadline(), next_marker_) : Instant::max();
  if (frozen_ && writes_ == Writes::held) next = std::min(next, held_until_);
  if (known_ && !refuses_reads_) next = std::min(next, known_->stalls_at());
  const bool waits =
      list_ ? list_->committed() < end_ && !list_->stalled() : known_ && known_->behind() && !refuses_reads_;
  if (waits) next = std::min(next, now + kStandstill);
  next = std::min({next, give_up_at_, doubted_until_.value_or(Instant::max())});
  if (next >= armed_) return;
  armed_ = next;
  env_.links.start_timer(RoleLinks::Timer::strict, std::max(next - now, Nanos(0)), [this] {
    note_standstill(env_.clock.now());
    armed_ = Instant::max();
    poll();
  });
}

void StrictMachine::advance(Instant now) {
  const uint64_t version = list_->record().version;
  list_->advance(now);
  if (list_->committed() > told_) next_marker_ = std::min(next_marker_, marked_at_ + kNewsPeriod);
  if (now >= next_marker_ || committed_stream() >= wanted_) mark(now);
  env_.host.copies_have(list_->committed());
  if (timed_ && list_->committed() >= timed_->first) commit_times_.observe(now - std::exchange(timed_, {})->second);
  const GroupRecord& record = list_->record();
  const bool record_changes = publish_records(now) || record.version != version;
  if (record_changes && give_up_at_ != Instant::max()) give_up_at_ = now + kRecordChange;
  if (record.version != version) {
    env_.notice("Membership record {}:{} is in force, with the voters {}.", record.epoch, record.version,
                names_of(record.voters));
    env_.links.voters_changed();
    voters_told_ = false;
  }
  tell_voters();
}

// This tells a replica that it is a voter. It must follow the epoch's marker, or it would count as data of the last epoch.
void StrictMachine::tell_voters() {
  if (frozen_ || std::exchange(voters_told_, true)) return;
  env_.stream.feed_voters(fmt::format("{}{}", kRecordPrefix, text_of(list_->record())));
}

// A rebuild would overlook a record that sentinels have seen and this voter has forgotten, so it is saved first.
bool StrictMachine::publish_records(Instant now) {
  const LastRecords& last = *promise_->kept().records;
  const GroupRecord& published = list_->published();
  const bool is_new = published.version != last.published.version;
  if ((!is_new && list_->record().version == last.in_force.version) || now < publish_again_) return false;
  if (promises_must_wait()) return false;
  EpochPromise next = *promise_;
  next.remember({list_->record(), published});
  if (!give(next)) {
    publish_again_ = now + Seconds(1);
    return false;
  }
  if (is_new) {
    env_.notice("Asking the sentinels to save membership record {}:{}. Voters: {}. Member sentinels: {}.",
                published.epoch, published.version, names_of(published.voters), names_of(published.keepers));
    env_.host.tell_sentinels("strict " + text_of(published));
  }
  return is_new;
}

// Markers and pings after the last write count as committed with it. A replica whose full sync ended there waits for that.
int64_t StrictMachine::committed_stream() const {
  const bool all = list_->committed() >= end_ && env_.stream.written() == written_;
  return all ? env_.stream.offset() : list_->committed();
}

void StrictMachine::mark(Instant now) {
  const int64_t committed = committed_stream();
  env_.stream.feed_marker(list_->record().epoch, committed);
  if (!frozen_) told_ = committed;  // a frozen stream drops the marker
  probe_disk(now);
  wanted_ = INT64_MAX;
  marked_at_ = now;
  next_marker_ = now + kMarkPeriod;
}

// Data that came from a client, from the primary or from disk may exist on no other voter, so replies must wait.
void StrictMachine::update_gate(Instant now) {
  if (doubted_until_ && (now >= *doubted_until_ || has_record())) doubted_until_.reset();
  const bool replica = on() && (env_.stream.is_replica() || promise_->role() == Role::following);
  const bool gated =
      replica ? has_record() || doubted_until_ : on() && (promise_->role() != Role::starting || awaits_sentinel());
  if (!gated || !replica) {
    known_.reset();
  } else if (!known_) {
    known_.emplace(std::max(env_.stream.offset(), env_.stream.written()), now);
  }
  if (std::exchange(gated_, gated) != gated) env_.host.wait_for_copies(gated);
}

void StrictMachine::update_writes(Instant now) {
  update_gate(now);
  if (drained_until_ && now >= *drained_until_) drained_until_.reset();
  const bool frozen = on() && (promise_->role() == Role::fenced || awaits_sentinel() || drained_until_);
  Writes writes = list_ && (list_->stalled() || list_->committed() < restored_at_) ? Writes::refused : Writes::taken;
  if (frozen) writes = now < held_until_ ? Writes::held : Writes::refused;
  const bool refused = writes == Writes::refused, was_refused = writes_ == Writes::refused;
  const bool refused_before = has_too_few_voters();
  refuses_reads_ = known_ && now >= known_->stalls_at();
  if (refused && !was_refused && !env_.stream.is_replica()) {
    if (const std::string_view awaited = missing(); !awaited.empty()) {
      env_.warning("Refusing writes, because they cannot be committed (strict_missing:{}).", awaited);
    } else {
      env_.notice("Refusing writes until {}.", frozen ? "the failover has ended" : "the voters have the new dataset");
    }
  }
  if (!refused && !refuses_reads_) {
    give_up_at_ = Instant::max();
  } else if (!refused_before && list_ && !frozen) {
    give_up_at_ = now + kRecordChange;
  } else if (!refused_before || now >= give_up_at_) {
    if (const size_t clients = env_.host.disconnect_waiting(); clients > 0 && !env_.stream.is_replica()) {
      env_.warning("Disconnected {} clients without a reply, because the outcome of their commands is unknown.",
                   clients);
    }
    give_up_at_ = now + kHold;  // some commands begin to wait even so
  }
  if (frozen == frozen_ && writes == writes_) return;
  if (was_refused && writes == Writes::taken && !env_.stream.is_replica()) env_.notice("Accepting writes again.");
  writes_ = writes;
  frozen_ = frozen;
  env_.stream.set_still(frozen);
  env_.host.freeze_data(frozen || refused);  // while writes are refused, each read is checked
}

// --- Reports.

bool StrictMachine::awaits_vote() const {
  if (!on() || list_) return false;
  if (env_.stream.is_replica() && (!may_vote() || behind_replica_)) return false;
  // A rolling update that enables the mode would wait forever, because no node votes until the primary has the option.
  if (env_.stream.is_replica() && !has_record() && !doubted_until_) return false;
  return !primarys_record_ || !primarys_record_->has_voter(copy());
}

WriteStatus StrictMachine::write_status() const {
  return WriteStatus()
      .add(Obstacle::too_few_voters, has_too_few_voters())
      .add(drained_until_ ? Obstacle::draining : Obstacle::fenced, frozen_)
      .add(Obstacle::partitioned, list_ && list_->partitioned());
}

// The time that voters need for a restored dataset or a slow command would be the same under any primary.
PendingWork StrictMachine::awaited_from_voters() const {
  if (!list_ || list_->committed() < restored_at_ || list_->voters_are_busy(env_.clock.now())) return {};
  return {static_cast<uint64_t>(std::max(list_->acknowledged_by_voters(), list_->committed())),
          static_cast<uint64_t>(end_)};
}

std::string_view StrictMachine::state() const {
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
    case VoterList::State::unguarded:
      return "unguarded";
    case VoterList::State::waiting:
      break;
  }
  return "waiting";
}

std::string_view StrictMachine::missing() const {
  if (env_.stream.is_replica() && promises_must_wait()) return "disk";
  if (promise_->role() == Role::starting || promise_->role() == Role::fenced) return "sentinel";
  if (refuses_reads_) return "primary";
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

std::string StrictMachine::info() const {
  // Sentinels take any field that begins with "strict_" to mean that the mode is on.
  std::string ended = ended_ ? fmt::format("final_strict_epoch:{}\r\n", *ended_) : "";
  if (!on()) return ended;
  // A recovery may need the data of a node that was following a replica when the group failed.
  const bool is_chained = behind_replica_ && env_.links.link().state == LinkState::connected;
  const bool votes = !env_.stream.is_replica() || (may_vote() && !is_chained);
  std::string text = fmt::format(
      "strict_state:{}\r\nstrict_missing:{}\r\nstrict_copy:{}\r\nstrict_votes:{}\r\nstrict_promised:{}\r\n"
      "strict_position:{}\r\n",
      state(), missing(), copy().view(), votes ? 1 : 0, std::max(promised(), heard_), text_of(position()));
  const EpochPromise::Kept& kept = promise_->kept();
  text += fmt::format("strict_generation:{}\r\n{}", kept.generation, ended + traces_.info());
  if (kept.records) text += fmt::format("strict_last_records:{}\r\n", text_of(*kept.records));
  if (list_) {
    text += fmt::format("strict_record:{}\r\nstrict_voters:{}\r\nstrict_uncommitted_bytes:{}\r\n",
                        text_of(kept.records->published), list_->record().voters.size(),
                        std::max<int64_t>(end_ - std::max(list_->committed(), begun_at_), 0));
    text += fmt::format("strict_twins_refused:{}\r\n", twins_refused_);
  }
  return text;
}

}  // namespace holdfast::node
