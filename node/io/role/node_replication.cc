#include "node/io/role/node_replication.h"

#include <algorithm>
#include <utility>

#include <boost/asio/post.hpp>

#include "common/base/text.h"
#include "common/hello/hello.h"
#include "common/log/log.h"
#include "node/io/role/own_address.h"
#include "node/role/replication_info.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kLoading = "LOADING Redis is loading the dataset in memory";

int64_t whole_seconds(Nanos duration) { return std::chrono::duration_cast<Seconds>(duration).count(); }

}  // namespace

NodeReplication::NodeReplication(boost::asio::io_context& io, const Clock& clock, RandomSource& random,
                                 FileSystem& files, ReplicationHost& host)
    : clock_(clock),
      random_(random),
      host_(host),
      log_(RunId::random(random), config_.backlog_size_bytes),
      strict_({.io = io,
               .clock = clock,
               .random = random,
               .files = files,
               .config = config_,
               .log = log_,
               .host = host,
               .identity_changed = [this] { identity_changed(); },
               .greet_again = [this] { (void)link_.kill(); },
               .voters_changed = [this] { sender_.refresh_voters(); }}),
      sender_({.io = io,
               .clock = clock,
               .random = random,
               .files = files,
               .config = config_,
               .log = log_,
               .host = host,
               .stats = stats_,
               .link_up = [this] { return link_up(); },
               .identity_changed = [this] { identity_changed(); },
               .replicas_known = [this] { recovery_.note(); },
               .strict = strict_}),
      link_({.io = io,
             .clock = clock,
             .files = files,
             .config = config_,
             .log = log_,
             .host = host,
             .stats = stats_,
             .unapplied = unapplied_,
             .disconnect_replicas = [this](std::string_view reason) { sender_.disconnect_all(reason); },
             .identity_changed = [this] { identity_changed(); },
             .wants_takeover = [this] { return failover_.wants_takeover(); },
             .takeover = [this](const link_action::Takeover& news) { on_takeover(news); },
             .strict = strict_}),
      failover_timer_(io),
      step_down_({.io = io,
                  .clock = clock,
                  .config = config_,
                  .log = log_,
                  .replicas = [this] { return sender_.rows(); },
                  .may_follow = [this] { return !log_.is_replica() && !failing_over() && !host_.in_command(); },
                  .follow = [this](const Endpoint& successor) { return replicaof(successor.host, successor.port); }}),
      isolation_({.io = io,
                  .clock = clock,
                  .config = config_,
                  .is_primary = [this] { return !log_.is_replica() && !strict_.has_record(); },
                  .replicas = [this] { return sender_.sessions(); },
                  .ask_replicas = [this] { sender_.ask_for_acks(); },
                  .disown_writes = [this] { return host_.disown_writes(); }}),
      recovery_({.io = io,
                 .clock = clock,
                 .files = files,
                 .config = config_,
                 .log = log_,
                 .replicas = [this] { return sender_.rows(); },
                 .link = [this] { return link_.state(); },
                 .link_heard = [this] { return link_.machine().last_io(); },
                 .take_back = [this](const Endpoint& replica) { link_.follow(replica); },
                 .ended =
                     [this] {
                       (void)change_role(RoleCause::own, std::nullopt);
                       strict_.configure();
                     },
                 .replaced =
                     [this](const Endpoint& successor) {
                       host_.role_changed(true);
                       (void)change_role(RoleCause::own, successor);
                     }}) {}

NodeReplication::~NodeReplication() { *alive_ = false; }

void NodeReplication::configure(const ReplicationConfig& config) {
  config_ = config;
  log_.set_backlog_size(config.backlog_size_bytes);
  sender_.settings_changed();
  const bool fenced = strict_.fenced();
  if (!recovering()) strict_.configure();
  if (fenced && !strict_.on() && primary_) link_.follow(*primary_);
  isolation_.update();
  if (link_.halted() && !config.stop_on_unapplied) link_.follow(*primary_);
  link_.retry_load_soon();  // an option may have been the cause, such as load-foreign-values
}

// --- The role.

Result<> NodeReplication::change_role(RoleCause cause, const std::optional<Endpoint>& target, uint64_t epoch) {
  if (auto permitted = strict_.permit(cause, target.has_value(), epoch); !permitted) return permitted;
  target ? follow(*target) : become_primary();
  return {};
}

void NodeReplication::set_primary(const std::optional<Endpoint>& primary) {
  primary_ = primary;
  host_.primary_changed(primary_);
}

void NodeReplication::become_replica(const Endpoint& primary) {
  (void)strict_.permit(RoleCause::own, true, 0);
  log_.become_replica();
  log_.forget_history();  // nothing was replicated yet: without restore(), request a full resync
  recovery_.forget_crash();
  set_primary(primary);
  host_.role_changed(true);
  isolation_.update();
}

void NodeReplication::restore(const SavedPosition& position) {
  if (log_.is_replica()) {
    log_.restore_as_replica({position.id, position.offset});
    host_.begin_primary_stream(std::max(0, position.stream_db));
  } else {
    log_.restore_as_primary({position.id, position.offset}, RunId::random(random_));
    log::notice("Replication history {} is continued from offset {} as {}", position.id.view(), position.offset,
                log_.id().view());
  }
  identity_changed();
}

void NodeReplication::prepare_recovery() {
  if (strict_.on()) return recovery_.forget_crash();  // the sentinels know who has what this node may lack
  if (!recovery_.look_for_crash()) return;
  // Until the recovery ends, this node follows its replicas.
  log_.become_replica();
  log_.forget_history();
}

void NodeReplication::begin_link(bool position_tells) {
  strict_.begin(position_tells && log_.active());
  if (recovering()) {
    recovery_.begin(log_.resume_position(), position_tells);
    if (!recovering()) (void)change_role(RoleCause::own, std::nullopt);
    return;
  }
  if (!primary_) return;
  link_.follow(*primary_);
  if (log_.resume_position()) link_.history_known();
}

Result<std::string> NodeReplication::replicaof(std::string_view host, uint16_t port) {
  const Endpoint primary{std::string(host), port};
  if (has_own_port(primary, config_) && is_own_address(host)) {
    return fail("ERR REPLICAOF would make this server a replica of itself");
  }
  if (primary_ == primary && !link_.refusing() && !link_.halted()) {
    confirmed_ = true;
    link_.retry_load_soon();  // somebody may have removed what could not be loaded
    log::notice(
        "REPLICAOF would result into synchronization with the master we are already connected with. No operation "
        "performed.");
    return "OK Already connected to specified master";
  }
  if (strict_.has_record()) return fail("{}", kSentinelsDecide);
  if (!link_.abandon_load()) return fail("{}", kLoading);
  if (auto changed = change_role(RoleCause::command, primary); !changed) return std::unexpected(changed.error());
  log::notice("REPLICAOF {}:{} enabled", primary.host, primary.port);
  return "OK";
}

void NodeReplication::follow(const Endpoint& primary) {
  const bool was_primary = !log_.is_replica();
  if (recovering()) {
    recovery_.call_off("it has another primary now");
    host_.role_changed(true);
  }
  set_primary(primary);
  confirmed_ = false;
  step_down_.forget();
  if (was_primary) {
    // Offer the history that this node wrote itself to the new primary, which may have been its replica.
    const int db = std::max(0, log_.selected_db());
    log_.become_replica();
    host_.begin_primary_stream(db);
    sender_.end_waits();
    host_.role_changed(true);
    isolation_.update();
    identity_changed();
    log::notice(
        "Before turning into a replica, using my own master parameters to synthesize a cached master: I may be able "
        "to synchronize with the new master with just a partial transfer.");
  }
  link_.follow(primary);
}

Result<> NodeReplication::replicaof_no_one() {
  if (!log_.is_replica()) return {};
  if (strict_.has_record()) return fail("{}", kSentinelsDecide);
  if (!link_.abandon_load()) return fail("{}", kLoading);
  return change_role(RoleCause::command, std::nullopt);
}

void NodeReplication::become_primary() {
  recovery_.call_off("it was told to go on as the primary");
  link_.stop();
  set_primary(std::nullopt);
  log_.become_primary(RunId::random(random_));
  log::notice("Setting secondary replication ID to {}, valid up to offset: {}. New replication ID is {}",
              log_.id2().view(), log_.second_offset(), log_.id().view());
  // Replicas must learn the new ID. Otherwise they could continue with another node that still writes the old history.
  // They reconnect at once and continue.
  sender_.disconnect_all("the replication ID changed");
  identity_changed();
  host_.role_changed(false);
  isolation_.update();
  end_failover();
  log::notice("MASTER MODE enabled");
}

// --- The orders of sentinels in strict mode.

namespace {

ProtocolReply refusal(const Error& why) { return {ProtocolReply::Kind::error, why.text}; }
ProtocolReply done(std::string text = "OK") { return {ProtocolReply::Kind::status, std::move(text)}; }

}  // namespace

ProtocolReply NodeReplication::obey(std::span<const std::string_view> argv) {
  const auto order = parse_sentinel_order(argv);
  if (!order) return refusal({"ERR syntax error"});
  const ProtocolReply reply = std::visit([this](const auto& sought) { return obey(sought); }, *order);
  isolation_.update();
  sender_.answer_greetings();
  return reply;
}

ProtocolReply NodeReplication::obey(const FenceOrder& order) {
  if (!order.drain && order.epoch >= strict_.promised() && !link_.abandon_load())
    return refusal({std::string(kLoading)});
  const auto position = strict_.fence(order);
  if (!position) return refusal(position.error());
  if (order.drain) return done(fmt::format("DRAINING {}", text_of(*position)));
  link_.stop();
  return done(fmt::format("FENCED {} {}", strict_.copy().view(), text_of(*position)));
}

ProtocolReply NodeReplication::obey(const PromoteOrder& order) {
  if (auto promoted = strict_.promote(order); !promoted) return refusal(promoted.error());
  if (log_.is_replica()) (void)change_role(RoleCause::sentinel, std::nullopt, order.epoch);
  strict_.begin_epoch(order.record, sender_.copies());
  return done();
}

ProtocolReply NodeReplication::obey(const FollowOrder& order) {
  const Endpoint& primary = order.primary;
  if (has_own_port(primary, config_) && is_own_address(primary.host)) {
    return refusal({"ERR SLAVEOF would make this server a replica of itself"});
  }
  if (primary_ != primary || !strict_.follows(order.epoch) || link_.refusing() || link_.halted()) {
    if (order.epoch >= strict_.promised() && !link_.abandon_load()) return refusal({std::string(kLoading)});
    if (auto changed = change_role(RoleCause::sentinel, primary, order.epoch); !changed)
      return refusal(changed.error());
    log::notice("Following {}:{}, the primary of epoch {}.", primary.host, primary.port, order.epoch);
  }
  confirmed_ = true;
  return done();
}

ProtocolReply NodeReplication::obey(const RecordNews& news) {
  const auto heard = strict_.heard(news);
  return heard ? done() : refusal(heard.error());
}

void NodeReplication::command_not_applied(std::string_view name, std::string_view error) {
  if (!unapplied_.add(name, clock_.now())) return;
  log::warning(
      "== CRITICAL == This replica is sending an error to its master: '{}' after processing the command '{}'. Its data "
      "differs from the primary's until the next full resync; {} commands were not applied since the last",
      error, unapplied_.last(), unapplied_.count());
}

void NodeReplication::change_id() {
  log_.change_id(RunId::random(random_));
  identity_changed();
}

void NodeReplication::identity_changed() {
  if (const auto position = saved_position()) host_.identity_changed(*position);
  recovery_.note();
}

std::optional<Replication::SavedPosition> NodeReplication::saved_position() const {
  if (!log_.active()) return std::nullopt;
  if (log_.is_replica()) return SavedPosition{log_.id(), log_.offset(), host_.primary_stream_db()};
  return SavedPosition{log_.id(), log_.offset(), log_.selected_db()};
}

// --- Reports.

RoleReport NodeReplication::role() const {
  RoleReport report;
  report.replica = log_.is_replica() && !recovering();
  report.offset = log_.offset();
  if (report.replica) {
    report.primary = primary();
    report.link = std::max(link_.state(), LinkState::connect);  // before begin_link(), it is still to connect
    if (!link_up()) report.offset = -1;
    return report;
  }
  report.replicas = sender_.rows();
  return report;
}

std::string NodeReplication::info() const {
  std::optional<ReplicaFacts> facts;
  if (log_.is_replica() && !recovering()) {
    const Instant now = clock_.now();
    const PrimaryLinkMachine& machine = link_.machine();
    facts.emplace();
    facts->primary = primary();
    facts->link_up = link_up();
    if (facts->link_up && machine.last_io()) facts->last_io_s = whole_seconds(now - *machine.last_io());
    facts->sync_in_progress = machine.state() == LinkState::sync;
    if (const auto received = link_.received()) {
      facts->sync_total_bytes = received->total;
      facts->sync_read_bytes = received->done;
      facts->sync_left = received->remaining();
      if (machine.last_io()) facts->sync_last_io_s = whole_seconds(now - *machine.last_io());
    }
    if (machine.down_since()) facts->down_since_s = whole_seconds(now - *machine.down_since());
    facts->read_offset = link_.read_offset();
    facts->priority = leaving_ ? 0 : config_.priority;
    facts->unapplied = unapplied_.count();
    facts->last_unapplied = unapplied_.last();
  }
  return replication_info(log_, config_, facts, sender_.rows(), sender_.good(), failover_.state()) + isolation_.info() +
         recovery_.info() + strict_.info();
}

ReplicationMemory NodeReplication::memory() const {
  return {.backlog_size = config_.backlog_size_bytes,
          .stream_bytes = log_.active() ? log_.stream().memory_bytes() + log_.stream().overhead_bytes() : 0,
          .attached = sender_.attached() > 0,
          .payload_bytes = sender_.payload_bytes()};
}

// --- The primary's side.

void NodeReplication::heard_hello(const server::Session& session, std::string_view message) {
  const std::optional<Hello> hello = parse_hello(message);
  if (!hello) return;
  const bool names_us = is_this_node(hello->primary, config_);
  isolation_.heard(session, *hello, names_us);
  sentinels_.heard(session.id, *hello);
  if (!strict_.has_record()) step_down_.heard(*hello, names_us);
}

std::vector<RunId> NodeReplication::watching_sentinels() const {
  auto sentinels = sentinels_.all();
  // One on this machine may be ending as well.
  std::ranges::stable_partition(sentinels, [](const auto& sentinel) { return !is_own_address(sentinel.address.host); });
  std::vector<RunId> ids;
  for (const auto& sentinel : sentinels) ids.push_back(sentinel.id);
  return ids;
}

Replication::WaitToken NodeReplication::wait(const AckTarget& target, std::optional<Millis> timeout,
                                             std::function<void(std::optional<size_t>)> done) {
  if (!asks_anew() || target.synced) return sender_.wait(target, timeout, std::move(done));
  AckTarget anew = target;
  anew.offset = strict_.ask();
  return sender_.wait(anew, timeout, std::move(done));
}

ProtocolReply NodeReplication::replconf(server::Session& session, std::span<const std::string_view> argv) {
  const ProtocolReply reply = sender_.replconf(session, argv);
  if (failover_.state() == FailoverState::waiting_for_sync) poll_failover();
  return reply;
}

ProtocolReply NodeReplication::psync(server::Session& session, std::span<const std::string_view> argv) {
  if (recovering()) {
    if (argv.size() != 3) return {ProtocolReply::Kind::error, "LOADING This primary is not ready"};
    return recovery_.psync(session, sender_.address_of(session), argv[1], parse_int64(argv[2]).value_or(0) - 1);
  }
  if (withheld_ && withheld_()) return {ProtocolReply::Kind::error, std::string(kLoading)};
  if (argv.size() > 3 && iequals(argv[3], "failover")) {
    if (auto refused = take_over(session, argv)) return *refused;
  }
  return sender_.psync(session, argv);
}

// --- FAILOVER: drives the state machine of node/role/failover.h, as the primary that hands over and as the
// replica that takes over.

Result<> NodeReplication::failover(std::span<const std::string_view> arguments) {
  const auto request = parse_failover(arguments);
  if (!request) return std::unexpected(request.error());
  if (strict_.has_record()) return fail("{}", kSentinelsDecide);
  if (request->abort) {
    // What this node would take as the primary again would end with it, and the target might not have it.
    if (leaving_ && failover_.takeover_requested()) {
      return fail("ERR The target may have taken over, and this server is shutting down.");
    }
    auto step = failover_.abort();
    if (!step) return std::unexpected(step.error());
    perform(*step);
    return {};
  }
  if (auto started = failover_.start(*request, log_.is_replica(), sender_.rows(), clock_.now()); !started)
    return started;
  log::notice("FAILOVER requested{}.",
              request->target ? fmt::format(" to {}:{}", request->target->host, request->target->port) : "");
  host_.pause_writes(true);
  log_.set_quiet(true);
  poll_failover();
  return {};
}

// Runs from the event loop, because an acknowledgement may be one of several requests, and the role must not change
// between them.
void NodeReplication::poll_failover() {
  failover_timer_.expires_after(Nanos(0));
  failover_timer_.async_wait([this, alive = alive_](boost::system::error_code failed) {
    if (failed || !*alive) return;
    const auto patience = std::chrono::duration_cast<Millis>(config_.timeout);
    perform(failover_.poll(clock_.now(), patience, log_.offset(), sender_.rows()));
    const Instant deadline = failover_.deadline();
    if (deadline == Instant::max()) return;
    failover_timer_.expires_after(std::max(deadline - clock_.now(), Nanos(0)));
    failover_timer_.async_wait([this, alive](boost::system::error_code stopped) {
      if (!stopped && *alive) poll_failover();
    });
  });
}

void NodeReplication::perform(const Failover::Step& step) {
  switch (step.act) {
    case Failover::Step::Act::none:
      return;
    case Failover::Step::Act::ask: {
      log_.feed_getack(false);
      const int64_t first = log_.offset();
      log_.feed_getack(false);
      failover_.asked(first, log_.offset());
      return;
    }
    case Failover::Step::Act::hand_over:
      log::notice("Failing over to {}:{}: {}.", step.target.host, step.target.port, step.reason);
      log_.set_quiet(false);
      if (auto changed = change_role(RoleCause::command, step.target); !changed) {
        log::warning("{}", changed.error().text);
        end_failover();
      }
      return;
    case Failover::Step::Act::give_up:
      log::notice("Failover given up: {}.", step.reason);
      if (!step.demoted || !change_role(RoleCause::command, std::nullopt)) end_failover();
      return;
  }
}

void NodeReplication::end_failover() {
  failover_.end();
  failover_timer_.cancel();
  log_.set_quiet(false);
  host_.pause_writes(false);
}

void NodeReplication::on_takeover(const link_action::Takeover& news) {
  if (failover_.state() != FailoverState::in_progress) return;
  if (news.what == link_action::Takeover::What::asked) {
    failover_.takeover_asked();
    return;
  }
  // Post this, because it may stop the link that is calling, or let clients continue.
  boost::asio::post(failover_timer_.get_executor(), [this, alive = alive_, news] {
    if (!*alive || failover_.state() != FailoverState::in_progress) return;
    if (news.what == link_action::Takeover::What::refused) {
      perform(failover_.refused(news.answer));
    } else {
      log::notice("The failover target is the primary now.");
      end_failover();
    }
  });
}

// Handles PSYNC ... FAILOVER: this replica's primary asks it to become the primary, before its PSYNC is answered.
std::optional<ProtocolReply> NodeReplication::take_over(const server::Session& session,
                                                        std::span<const std::string_view> argv) {
  if (sender_.is_attached(session)) return std::nullopt;
  const auto refuse = [](std::string text) { return ProtocolReply{ProtocolReply::Kind::error, std::move(text)}; };
  log::notice("Failover request received for replid {}.", argv[1].substr(0, RunId::kLength));
  if (!log_.is_replica()) return refuse("ERR PSYNC FAILOVER can't be sent to a master.");
  if (leaving_) return refuse("ERR PSYNC FAILOVER can't be sent to a server that shuts down.");
  if (link_.loading() || !iequals(argv[1], log_.id().view()))
    return refuse("ERR PSYNC FAILOVER replid must match my replid.");
  if (auto changed = change_role(RoleCause::command, std::nullopt); !changed) return refuse(changed.error().text);
  log::notice("Failover request was successful, promoting this server.");
  return std::nullopt;
}

}  // namespace holdfast::node
