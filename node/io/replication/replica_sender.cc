#include "node/io/replication/replica_sender.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <boost/asio/post.hpp>

#include "common/base/ip_address.h"
#include "common/base/split_args.h"
#include "common/base/text.h"
#include "common/hello/node_notice.h"
#include "common/log/log.h"
#include "common/net/socket.h"
#include "node/replication/psync.h"

namespace holdfast::node {

namespace {

constexpr Seconds kCronPeriod{1};
constexpr Seconds kRefusalWarningPeriod{60};
constexpr size_t kLongestAddress = 255;

ProtocolReply nothing() { return {}; }
ProtocolReply ok() { return {ProtocolReply::Kind::status, "OK"}; }
ProtocolReply error(std::string text) { return {ProtocolReply::Kind::error, std::move(text)}; }
ProtocolReply not_an_integer() { return error("ERR value is not an integer or out of range"); }

std::string host_of(const std::string& address) {
  std::string host = address.substr(0, address.rfind(':'));
  if (host.size() > 2 && host.front() == '[') host = host.substr(1, host.size() - 2);
  return host;
}

}  // namespace

ReplicaSender::ReplicaSender(Environment environment)
    : env_(std::move(environment)),
      full_sync_({env_.io, env_.clock, env_.random, env_.files, env_.config, env_.host, *this}),
      timer_(env_.io) {
  const Instant now = env_.clock.now();
  next_cron_ = now + kCronPeriod;
  last_ping_ = now;
  alone_since_ = now;
  env_.stream.set_wake([this] { schedule_flush(); });
  arm_timer();
}

ReplicaSender::~ReplicaSender() {
  *alive_ = false;
  env_.stream.set_wake({});  // leaves the sessions alone: the server may be destroyed already
  env_.stream.stream().set_store(nullptr);
}

// --- The protocol.

ProtocolReply ReplicaSender::replconf(server::Session& session, std::span<const std::string_view> argv) {
  if (argv.size() % 2 == 0) return error("ERR syntax error");
  if (argv.size() == 5 && iequals(argv[1], "voter") && env_.commits.on()) return greeted(session, argv);
  for (size_t i = 1; i + 1 < argv.size(); i += 2) {
    const std::string_view option = argv[i], value = argv[i + 1];
    if (iequals(option, "ack")) {
      const auto offset = parse_int64(value);
      if (!offset) return nothing();
      AttachedReplica* replica = table_.find(session.id);
      if (!replica || !replica->attached()) return nothing();
      table_.acknowledge(session.id, *offset, env_.clock.now());
      if (argv.size() > i + 3 && iequals(argv[i + 2], "fack")) {
        if (const auto synced = parse_int64(argv[i + 3])) table_.acknowledge_synced(session.id, *synced);
      }
      // The first ACK after a streamed payload: the replica has loaded it and is ready for the stream.
      if (replica->phase == ReplicaPhase::wait_ack) go_online(session.id);
      if (replica->copy && replica->phase == ReplicaPhase::online) {
        const auto received = argv.size() == i + 4 && iequals(argv[i + 2], "got") ? parse_int64(argv[i + 3]) : offset;
        env_.commits.acknowledged(*replica->copy, *offset, received.value_or(*offset));
      }
      if (argv.size() > i + 3 && iequals(argv[argv.size() - 2], "want")) {
        if (const auto wanted = parse_int64(argv.back())) env_.commits.wanted_by_replica(*wanted);
      }
      acknowledged();
      return nothing();
    }
    if (iequals(option, "getack")) return nothing();  // meaningful in a primary's stream only
    if (iequals(option, "listening-port")) {
      const auto port = parse_int64(value);
      if (!port) return not_an_integer();
      table_.enter(session.id, host_of(session.remote_address())).port = static_cast<uint16_t>(*port);
    } else if (iequals(option, "plain-port")) {
      const auto port = parse_int64(value);
      if (!port) return not_an_integer();
      AttachedReplica& replica = table_.enter(session.id, host_of(session.remote_address()));
      replica.plain_port = static_cast<uint16_t>(*port);
      replica.holdfast = true;
    } else if (iequals(option, "ip-address")) {
      if (value.size() > kLongestAddress) {
        return error(
            fmt::format("ERR REPLCONF ip-address provided by replica instance is too long: {} bytes", value.size()));
      }
      table_.enter(session.id, host_of(session.remote_address())).announced_ip =
          is_unspecified_ip(value) ? std::string_view() : value;
    } else if (iequals(option, "capa")) {
      AttachedReplica& replica = table_.enter(session.id, host_of(session.remote_address()));
      if (iequals(value, "eof")) replica.eof = true;
      if (iequals(value, "psync2")) replica.psync2 = true;
      if (iequals(value, kOpenSlotsWord)) replica.open_slots = true;
      if (iequals(value, kModuleTypesWord)) replica.module_types = true;
      if (iequals(value, kSettingsWord)) replica.reads_settings = true;
      // A replica that the node already counts on cannot withdraw.
      if (iequals(value, kObserverWord) && !replica.attached() && !replica.copy) replica.observer = true;
    } else if (iequals(option, "set-cluster-node-id")) {  // Valkey sends it in cluster mode
      table_.enter(session.id, host_of(session.remote_address())).setslot = true;
    } else if (iequals(option, "version")) {
      constexpr int64_t kFirst = 8;  // the first version of Valkey that announces itself
      const auto major = parse_int64(value.substr(0, value.find('.')));
      table_.enter(session.id, host_of(session.remote_address())).valkey = major && *major >= kFirst;
    } else if (iequals(option, "process")) {
      table_.enter(session.id, host_of(session.remote_address())).process = RunId::parse(value);
    } else if (iequals(option, "rdb-only")) {
      const auto flag = parse_int64(value);
      if (!flag) return not_an_integer();
      table_.enter(session.id, host_of(session.remote_address())).payload_only = *flag == 1;
    } else if (iequals(option, "rdb-filter-only")) {
      // Only the named parts of a dump are sent; functions are the only part that can be named.
      const auto wanted = split_args(value);
      if (!wanted) return error("ERR Missing rdb-filter-only values");
      for (const std::string& word : *wanted) {
        if (!iequals(word, "functions")) return error(fmt::format("ERR Unsupported rdb-filter-only option: {}", word));
      }
      AttachedReplica& replica = table_.enter(session.id, host_of(session.remote_address()));
      replica.without_keys = true;
      replica.with_functions = !wanted->empty();
    } else {
      return error(fmt::format("ERR Unrecognized REPLCONF option: {}", option));
    }
  }
  return ok();
}

// REPLCONF voter <copy> epoch <promised>
ProtocolReply ReplicaSender::greeted(server::Session& session, std::span<const std::string_view> argv) {
  const auto copy = RunId::parse(argv[2]);
  const auto promised = iequals(argv[3], "epoch") ? parse_uint64(argv[4]) : std::nullopt;
  if (!copy || !promised) return error("ERR syntax error");
  const AttachedReplica* known = table_.find(session.id);
  if (known && known->attached()) return error("ERR This replica is attached already");
  const CopyGreeting greeting{*copy, *promised, known ? known->process : std::nullopt};
  const ProtocolReply reply = answer_greeting(session, greeting);
  if (reply.kind == ProtocolReply::Kind::none) greetings_[session.id] = {&session, greeting};
  return reply;
}

ProtocolReply ReplicaSender::answer_greeting(server::Session& session, const CopyGreeting& greeting) {
  AttachedReplica& replica = table_.enter(session.id, host_of(session.remote_address()));
  if (replica.observer) return error("ERR An observer cannot be a voter");
  const ProtocolReply reply =
      env_.commits.greeted(greeting, {session.id, fmt::format("{}:{}", replica.peer_ip, replica.port)});
  if (reply.kind != ProtocolReply::Kind::status) return reply;
  replica.copy = greeting.copy;
  for (const uint64_t replaced : voters_.accept(session.id, greeting.copy, env_.commits.promised(), env_.stream)) {
    drop(replaced, "it has connected again");
  }
  return reply;
}

void ReplicaSender::refresh_voters() {
  for (const auto& [id, replica] : table_.all()) {
    table_.find(id)->counts = env_.commits.counts_for_wait(replica.copy);
  }
}

void ReplicaSender::answer_greetings() {
  for (const auto& [id, waiting] : std::exchange(greetings_, {})) {
    if (const AttachedReplica* replica = table_.find(id); !replica || replica->attached()) continue;
    const auto& [session, greeting] = waiting;
    const ProtocolReply reply = answer_greeting(*session, greeting);
    if (reply.kind == ProtocolReply::Kind::none) {
      greetings_[id] = waiting;
      continue;
    }
    reply.kind == ProtocolReply::Kind::error ? session->reply().error(reply.text) : session->reply().simple(reply.text);
    session->output_ready();
  }
}

std::vector<RunId> ReplicaSender::copies() {
  std::vector<RunId> copies;
  std::vector<uint64_t> others;
  for (const auto& [id, attachment] : attachments_) {
    const AttachedReplica& replica = *table_.find(id);
    if (!replica.follows()) continue;
    const bool counts = replica.copy && replica.phase == ReplicaPhase::online;
    counts ? copies.push_back(*replica.copy) : others.push_back(id);
  }
  for (const uint64_t id : others) drop(id, "it must reconnect for strict mode");
  return copies;
}

ProtocolReply ReplicaSender::psync(server::Session& session, std::span<const std::string_view> argv) {
  const AttachedReplica* known = table_.find(session.id);
  if (known && known->attached()) return nothing();
  const bool catches_up = env_.lends_to(session.id);
  if (env_.stream.is_replica() && !env_.link_up() && !catches_up) {
    return error("NOMASTERLINK Can't SYNC while not connected with my master");
  }
  if (auto refused = voters_.psync_refusal(session.id, env_.commits.promised())) return error(std::move(*refused));
  if (known && known->is_outdated()) return refuse_outdated(*known);
  const bool old_sync = iequals(argv[0], "sync");
  PsyncDecision decision;
  if (!old_sync) {
    const auto offset = parse_int64(argv[2]);
    if (!offset) return not_an_integer();
    decision = decide_psync(env_.stream, argv[1], *offset);
    if (!decision.resume && argv[1] != "?") ++env_.stats.sync_partial_err;
  }
  AttachedReplica& replica = table_.enter(session.id, host_of(session.remote_address()));
  const std::string name = replica.name();
  log::notice("Replica {} asks for synchronization", name);
  if (!decision.reason.empty()) log::notice("{}", decision.reason);

  const Instant now = env_.clock.now();
  replica.last_sign = now;
  alone_since_.reset();
  net::set_no_delay(session.file_descriptor(), !env_.config.disable_tcp_nodelay);
  if (decision.resume) {
    ++env_.stats.sync_partial_ok;
    const std::string answer = replica.psync2 ? fmt::format("+CONTINUE {}{}\r\n", env_.stream.id().view(),
                                                            dialects_for(replica, decision.position))
                                              : std::string("+CONTINUE\r\n");
    Attachment& attachment = attach(session, decision.position);
    table_.acknowledge(session.id, decision.position, now);
    log::notice(
        "Partial resynchronization request from {} accepted. Sending {} bytes of backlog starting from offset {}.",
        name, env_.stream.offset() - decision.position, decision.position + 1);
    send(attachment, answer);
    go_online(session.id);
    acknowledged();
    return nothing();
  }
  ++env_.stats.sync_full;
  if (decision.reason.empty()) log::notice("Full resync requested by replica {}", name);
  if (!env_.stream.active()) {
    env_.stream.activate(RunId::random(env_.random));
    log::notice("Replication backlog created, my new replication IDs are '{}' and '{}'", env_.stream.id().view(),
                env_.stream.id2().view());
    env_.identity_changed();
  }
  replica.phase = ReplicaPhase::wait_snapshot_start;
  replica.old_sync = old_sync;
  attach(session, env_.stream.offset());
  if (replica.without_keys) {
    full_sync_.send_without_keys(session.id, replica.with_functions);
  } else {
    full_sync_.add(session.id, replica.eof, replica.valkey);
    if (catches_up) full_sync_.hurry(session.id);
    arm_timer();
  }
  return nothing();
}

// Such a replica would skip records and commands that it does not know, and acknowledge them anyway.
ProtocolReply ReplicaSender::refuse_outdated(const AttachedReplica& replica) {
  constexpr std::string_view kReason =
      "The replica runs a Holdfast release before 0.6.0. Upgrade it to 0.6.0 or later.";
  if (env_.clock.now() >= next_refusal_warning_) {
    next_refusal_warning_ = env_.clock.now() + kRefusalWarningPeriod;
    log::warning("Refusing to synchronize replica {}. {}", replica.name(), kReason);
  }
  return error(fmt::format("ERR {}", kReason));
}

// Returns the last word of the reply to PSYNC with its separator, or nothing for a replica that does not expect it.
std::string ReplicaSender::dialects_for(const AttachedReplica& replica, int64_t position) const {
  return replica.module_types ? " " + env_.stream.dialects().text_from(position) : "";
}

std::vector<uint64_t> ReplicaSender::connections() const {
  std::vector<uint64_t> ids;
  for (const auto& [id, replica] : table_.all()) {
    if (attachments_.contains(id) && replica.follows()) ids.push_back(id);
  }
  return ids;
}

void ReplicaSender::ask_for_acks() {
  getack_wanted_ = true;
  schedule_flush();
}

Endpoint ReplicaSender::address_of(const server::Session& session) {
  const AttachedReplica& replica = table_.enter(session.id, host_of(session.remote_address()));
  return {replica.announced_ip.empty() ? replica.peer_ip : replica.announced_ip, replica.port};
}

bool ReplicaSender::is_attached(const server::Session& session) const { return attachments_.contains(session.id); }

bool ReplicaSender::is_observer(uint64_t id) const {
  const AttachedReplica* replica = table_.find(id);
  return replica && replica->observer;
}

ReplicaSender::Attachment& ReplicaSender::attach(server::Session& session, int64_t position) {
  session.type = server::ClientType::replica;
  const uint64_t id = session.id;
  Attachment& attachment = attachments_[id];
  attachment.session = &session;
  attachment.source = std::make_unique<ReplicaSource>(
      env_.stream.stream(), position,
      ReplicaSource::Events{.progress =
                                [this, id](size_t bytes) {
                                  env_.stats.net_repl_output_bytes += bytes;
                                  AttachedReplica* replica = table_.find(id);
                                  if (replica && replica->phase == ReplicaPhase::sending)
                                    replica->last_sign = env_.clock.now();
                                },
                            .payload_sent = [this, id] { payload_sent(id); },
                            // Posted, as the source that reports this is still in use.
                            .failed =
                                [this, id, alive = alive_](const std::string& reason) {
                                  boost::asio::post(env_.io, [this, id, alive, reason] {
                                    if (*alive) drop(id, reason);
                                  });
                                }});
  session.set_output_source(attachment.source.get());
  return attachment;
}

void ReplicaSender::send(Attachment& attachment, std::string_view text) {
  attachment.session->reply().raw(text);
  attachment.session->output_ready();
}

void ReplicaSender::session_closed(server::Session& session) {
  greetings_.erase(session.id);
  const AttachedReplica* replica = table_.find(session.id);
  if (!replica) return;
  if (replica->attached()) log::notice("Connection with replica {}:{} lost.", replica->peer_ip, replica->port);
  detach(session.id);
  table_.erase(session.id);
  refresh_good();
}

// Stops serving a replica, but leaves its connection open.
void ReplicaSender::detach(uint64_t id) {
  env_.commits.connection_closed(id);
  voters_.closed(id);
  const auto it = attachments_.find(id);
  if (it == attachments_.end()) return;
  it->second.session->set_output_source(nullptr);
  attachments_.erase(it);
  const AttachedReplica* replica = table_.find(id);
  if (replica && replica->copy && replica->phase == ReplicaPhase::online) env_.commits.detached(*replica->copy);
  if (attachments_.empty()) alone_since_ = env_.clock.now();
  full_sync_.remove(id);
}

void ReplicaSender::drop(uint64_t id, std::string_view reason) {
  const auto it = attachments_.find(id);
  if (it == attachments_.end()) return;
  const AttachedReplica* replica = table_.find(id);
  log::warning("Disconnecting replica {}:{}: {}", replica ? replica->peer_ip : "?", replica ? replica->port : 0,
               reason);
  it->second.session->close_now();
  detach(id);
  table_.erase(id);
  refresh_good();
}

void ReplicaSender::disconnect_all(std::string_view reason) {
  while (!attachments_.empty()) drop(attachments_.begin()->first, reason);
}

void ReplicaSender::report_modules() {
  const RequiredFeatures dataset = env_.host.required_features();
  for (const std::string& warning : module_guard::take_warnings(table_, dataset, env_.stream.has_module_write()))
    log::warning("{}", warning);
  // Until their next INFO, up to 10 s later, the sentinels would still promote a replica without the modules.
  const std::string required = module_guard::required_modules(dataset);
  if (std::exchange(reported_modules_, required) != required) env_.host.tell_sentinels(std::string(kReplicaNotice));
}

// --- The stream.

void ReplicaSender::go_online(uint64_t id) {
  AttachedReplica* replica = table_.find(id);
  const auto it = attachments_.find(id);
  if (!replica || it == attachments_.end()) return;
  replica->phase = ReplicaPhase::online;
  if (replica->reads_open_slots()) ++open_slot_arrivals_;
  replica->last_sign = env_.clock.now();
  it->second.source->send_stream();
  it->second.session->output_ready();
  log::notice("Synchronization with replica {}:{} succeeded", replica->peer_ip, replica->port);
  if (replica->observer) return;
  refresh_good();
  refresh_voters();
  env_.replicas_known();
  env_.host.replica_synced();
  if (replica->copy) env_.commits.attached(*replica->copy);
}

void ReplicaSender::schedule_flush() {
  if (std::exchange(flush_scheduled_, true)) return;
  boost::asio::post(env_.io, [this, alive = alive_] {
    if (*alive) flush();
  });
}

void ReplicaSender::feed_getack() {
  if (std::exchange(getack_wanted_, false)) env_.stream.feed_getack(std::exchange(getack_synced_, false));
}

void ReplicaSender::end_turn() {
  feed_getack();
  const int64_t end = env_.stream.offset(), appended = end - std::exchange(last_turns_end_, end);
  if (appended == 0) return;
  for (auto& [id, attachment] : attachments_) {
    const ReplicaSource& source = *attachment.source;
    if (!source.streams()) continue;
    // Clients do not wait while a replica catches up on more than that.
    const int64_t goal = std::min(end, source.position() + appended);
    int64_t before = 0;
    do {
      before = source.position();
      attachment.session->send_ahead();
    } while (source.position() > before && source.position() < goal);
  }
}

// Sends what end_turn() has left, and what was appended outside of a turn.
void ReplicaSender::flush() {
  flush_scheduled_ = false;
  feed_getack();
  full_sync_.poll();
  env_.stream.rearm();
  flush_scheduled_ = false;  // this flush also sends what was just fed
  const Instant now = env_.clock.now();
  std::vector<uint64_t> over_limit;
  for (auto& [id, attachment] : attachments_) {
    if (table_.over_limit(id, attachment.source->counted(), now, env_.config)) {
      over_limit.push_back(id);
    } else if (!attachment.source->streams() || attachment.source->position() < env_.stream.offset()) {
      attachment.session->output_ready();
    }
  }
  for (const uint64_t id : over_limit) drop(id, over_limit_reason());
  full_sync_.read_on();
}

// --- WAIT.

Acknowledgements::WaitToken ReplicaSender::wait(const AckTarget& target, std::optional<Millis> timeout,
                                                std::function<void(std::optional<size_t>)> done) {
  std::optional<Instant> deadline;
  if (timeout) deadline = env_.clock.now() + *timeout;
  AckTarget awaited = target;
  if (asks_again() && !target.synced) awaited.offset = env_.commits.ask();
  const auto token = waits_.add(awaited, deadline);
  wait_callbacks_.emplace(token, std::move(done));
  if (target.replicas > 0) {
    getack_synced_ |= target.synced;
    ask_for_acks();
  }
  arm_timer();
  return token;
}

void ReplicaSender::cancel_wait(WaitToken token) {
  waits_.cancel(token);
  wait_callbacks_.erase(token);
}

void ReplicaSender::finish_waits(const std::vector<AckWaits::Over>& over) {
  for (const auto& [token, count] : over) {
    auto node = wait_callbacks_.extract(token);
    if (node) node.mapped()(count);
  }
}

void ReplicaSender::end_waits() {
  for (const uint64_t token : waits_.drain()) {
    auto node = wait_callbacks_.extract(token);
    if (!node) continue;
    boost::asio::post(env_.io, [done = std::move(node.mapped())] { done(std::nullopt); });
  }
}

void ReplicaSender::acknowledged() {
  refresh_good();
  finish_satisfied_waits();
}

void ReplicaSender::finish_satisfied_waits() {
  if (waits_.empty()) return;
  waits_.set_committed(env_.commits.committed());
  finish_waits(waits_.satisfied(table_, aof_synced_));
}

void ReplicaSender::aof_synced(std::optional<AofOffset> offset) {
  aof_synced_ = offset;
  finish_satisfied_waits();
}

void ReplicaSender::refresh_good() { good_ = table_.good(env_.clock.now(), env_.config.min_replicas_max_lag); }

// --- Time.

void ReplicaSender::settings_changed() {
  if (!spill_) {
    spill_ = make_spill(env_.stream.stream(), "stream");
    env_.stream.stream().set_store(spill_.get());
  }
  spill_->set_directory(env_.config.directory);
  env_.stream.stream().set_spill_limit(env_.config.spill_limit_bytes);
  refresh_good();
  arm_timer();
}

void ReplicaSender::arm_timer() {
  const Instant now = env_.clock.now();
  const Instant next = std::min({next_cron_, waits_.deadline(), full_sync_.deadline()});
  timer_.start(std::max(next - now, Nanos(0)), [this] { on_timer(); });
}

void ReplicaSender::on_timer() {
  const Instant now = env_.clock.now();
  waits_.set_committed(env_.commits.committed());
  finish_waits(waits_.expired(table_, now));
  full_sync_.poll();
  if (now >= next_cron_) {
    next_cron_ = now + kCronPeriod;
    run_cron();
  }
  arm_timer();
}

void ReplicaSender::run_cron() {
  const Instant now = env_.clock.now();
  refresh_good();
  env_.replicas_known();
  for (auto& [id, attachment] : attachments_) {
    const AttachedReplica& replica = *table_.find(id);
    // Newlines show a replica that waits for its snapshot that we are alive. A loading replica sends them to us.
    if (replica.phase == ReplicaPhase::wait_snapshot_start || replica.phase == ReplicaPhase::wait_snapshot_end) {
      send(attachment, "\n");
    }
    if (replica.phase != ReplicaPhase::sending) {
      table_.heard(id, attachment.session->last_heard);
    } else if (attachment.source->starved()) {
      table_.heard(id, now);  // it has taken all that was available
    }
  }
  report_modules();
  full_sync_.each_second();
  for (const uint64_t id : table_.silent(now, env_.config.timeout)) drop(id, "it timed out");
  env_.stream.stream().each_second();
  if (!env_.stream.is_replica() && !attachments_.empty() && now - last_ping_ >= env_.config.ping_period) {
    last_ping_ = now;
    env_.stream.feed_ping();
    env_.host.replicas_pinged();
  }
  if (!attachments_.empty()) schedule_flush();  // soft output limits expire even without appends
  // A proxy's clients can resume only with the backlog, also some time after their links were closed.
  if (alone_since_ && env_.stream.needed()) alone_since_ = now;
  const auto ttl = env_.config.backlog_ttl;
  if (alone_since_ && ttl.count() > 0 && !env_.config.strict && now - *alone_since_ >= ttl && env_.stream.active() &&
      !env_.stream.is_replica()) {
    env_.stream.deactivate(RunId::random(env_.random));
    env_.identity_changed();
    log::notice("Replication backlog freed after {} seconds without connected replicas.", ttl.count());
  }
}

// --- Full resyncs.

Replication::SavedPosition ReplicaSender::cut_stream() {
  Replication::SavedPosition position{env_.stream.id(), env_.stream.offset(), 0, env_.stream.former(),
                                      env_.stream.dialect()};
  if (env_.stream.is_replica()) {
    position.stream_db = env_.host.primary_stream_db();
  } else {
    // Replicas of this snapshot have no database selected yet: sends SELECT before the next command.
    position.stream_db = std::max(0, env_.stream.selected_db());
    env_.stream.select_again();
  }
  return position;
}

bool ReplicaSender::begin_full_sync(uint64_t id, const HistoryPosition& position) {
  const auto it = attachments_.find(id);
  AttachedReplica* replica = table_.find(id);
  if (it == attachments_.end() || !replica) return false;
  server::Session& session = *it->second.session;
  // Attaches it again, at the payload's position instead of that of its PSYNC.
  session.set_output_source(nullptr);
  attach(session, position.offset);
  if (!replica->old_sync) {
    send(it->second, fmt::format("+FULLRESYNC {} {}{}\r\n", position.id.view(), position.offset,
                                 dialects_for(*replica, position.offset)));
  }
  replica->last_sign = env_.clock.now();
  replica->phase = ReplicaPhase::wait_snapshot_end;
  return true;
}

void ReplicaSender::send_payload(uint64_t id, std::string_view payload) {
  const auto it = attachments_.find(id);
  if (it == attachments_.end()) return;
  table_.find(id)->phase = ReplicaPhase::sending;
  it->second.source->send_payload(payload);
  it->second.session->output_ready();
}

void ReplicaSender::send_file(uint64_t id, std::shared_ptr<SnapshotFile> file) {
  const auto it = attachments_.find(id);
  if (it == attachments_.end()) return;
  AttachedReplica& replica = *table_.find(id);
  replica.phase = ReplicaPhase::sending;
  replica.last_sign = env_.clock.now();
  it->second.source->send_file(std::move(file));
  it->second.session->output_ready();
}

void ReplicaSender::send_streamed(uint64_t id, std::shared_ptr<StreamedSnapshot> snapshot) {
  const auto it = attachments_.find(id);
  if (it == attachments_.end()) return;
  table_.find(id)->phase = ReplicaPhase::sending;
  it->second.streamed = true;
  it->second.source->send_streamed(std::move(snapshot));
}

void ReplicaSender::send_more(uint64_t id) {
  const auto it = attachments_.find(id);
  if (it != attachments_.end()) it->second.session->output_ready();
}

std::optional<Nanos> ReplicaSender::stalled_for(uint64_t id, Instant now) const {
  const auto it = attachments_.find(id);
  if (it == attachments_.end()) return Nanos(0);
  if (it->second.source->starved()) return std::nullopt;
  return now - table_.find(id)->last_sign;
}

void ReplicaSender::full_sync_failed(uint64_t id) {
  const auto it = attachments_.find(id);
  if (it == attachments_.end()) return;
  if (table_.find(id)->phase == ReplicaPhase::sending) return drop(id, "the snapshot failed");
  server::Session& session = *it->second.session;
  detach(id);
  table_.erase(id);
  session.reply().error("ERR BGSAVE failed, replication can't continue");
  session.close_after_reply();
}

void ReplicaSender::payload_sent(uint64_t id) {
  AttachedReplica* replica = table_.find(id);
  const auto it = attachments_.find(id);
  if (!replica || it == attachments_.end()) return;
  replica->last_sign = env_.clock.now();
  if (replica->payload_only) {
    it->second.session->close_after_reply();
    return;
  }
  if (it->second.streamed) {
    replica->phase = ReplicaPhase::wait_ack;
  } else {
    go_online(id);
  }
}

// --- The disk behind the stream, and behind a snapshot that is streamed.

std::unique_ptr<StreamSpill> ReplicaSender::make_spill(StreamBacklog& backlog, std::string_view what) {
  const std::string name = fmt::format("temp-repl-{}-{}.spill", what, env_.config.port);
  StreamSpill::remove_leftover(env_.files, env_.config.directory, name);
  auto spill = std::make_unique<StreamSpill>(
      env_.io, env_.files, backlog, name,
      StreamSpill::Events{
          .arrived = [this] { schedule_flush(); },
          .write_failed =
              [this](const std::string& reason) {
                spill_error_ = reason;
                log::warning(
                    "Can't buffer the replication stream for slow replicas on disk: {}. It stays in memory, up to "
                    "client-output-buffer-limit",
                    reason);
                schedule_flush();
              },
          .write_recovered =
              [this] {
                spill_error_.clear();
                log::notice("The replication stream for slow replicas is buffered on disk again");
              },
          // Posted, as dropping its last replica destroys the snapshot that reports this.
          .read_failed =
              [this, alive = alive_](const std::string& reason) {
                boost::asio::post(env_.io, [this, alive, reason] {
                  if (*alive) drop_lost(reason);
                });
              }});
  spill->set_directory(env_.config.directory);
  return spill;
}

// Drops the replicas that need bytes which can no longer be read.
void ReplicaSender::drop_lost(const std::string& reason) {
  std::vector<uint64_t> lost;
  for (const auto& [id, attachment] : attachments_) {
    if (attachment.source->lost()) lost.push_back(id);
  }
  for (const uint64_t id : lost)
    drop(id, fmt::format("its buffered replication stream cannot be read from disk: {}", reason));
}

std::string ReplicaSender::over_limit_reason() const {
  std::string reason = "it was closed for overcoming of output buffer limits";
  if (!spill_error_.empty())
    return fmt::format("{}, because the stream could not be buffered on disk: {}", reason, spill_error_);
  const StreamBacklog& stream = env_.stream.stream();
  if (env_.config.spill_limit_bytes > 0 && !stream.can_spill()) reason += "; repl-spill-limit is used up";
  return reason;
}

}  // namespace holdfast::node
