#include "node/io/role/role_driver.h"

#include <algorithm>
#include <utility>

#include <boost/asio/post.hpp>

#include "common/base/text.h"
#include "common/hello/hello.h"
#include "common/log/log.h"
#include "node/io/role/own_address.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kLoading = "LOADING Redis is loading the dataset in memory";

int64_t whole_seconds(Nanos duration) { return std::chrono::duration_cast<Seconds>(duration).count(); }

}  // namespace

RoleDriver::RoleDriver(boost::asio::io_context& io, const Clock& clock, RandomSource& random, FileSystem& files,
                       ReplicationHost& host)
    : clock_(clock),
      random_(random),
      host_(host),
      stream_(RunId::random(random), config_.backlog_size_bytes),
      strict_({.io = io,
               .clock = clock,
               .random = random,
               .files = files,
               .config = config_,
               .stream = stream_,
               .host = host,
               .identity_changed = [this] { identity_changed(); },
               .greet_again = [this] { (void)link_.kill(); },
               .voters_changed = [this] { sender_.refresh_voters(); }}),
      sender_({.io = io,
               .clock = clock,
               .random = random,
               .files = files,
               .config = config_,
               .stream = stream_,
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
             .stream = stream_,
             .host = host,
             .stats = stats_,
             .unapplied = unapplied_,
             .disconnect_replicas = [this](std::string_view reason) { sender_.disconnect_all(reason); },
             .identity_changed = [this] { identity_changed(); },
             .wants_takeover = [this] { return handover_.wants_takeover(); },
             .takeover = [this](const link_action::Takeover& news) { on_takeover(news); },
             .strict = strict_}),
      failover_timer_(io),
      step_down_({.io = io,
                  .clock = clock,
                  .config = config_,
                  .stream = stream_,
                  .replicas = [this] { return sender_.rows(); },
                  .may_follow = [this] { return !stream_.is_replica() && !failing_over() && !host_.in_command(); },
                  .follow = [this](const Endpoint& successor) { return replicaof(successor.host, successor.port); }}),
      isolation_({.io = io,
                  .clock = clock,
                  .config = config_,
                  .is_primary = [this] { return !stream_.is_replica() && !strict_.has_record(); },
                  .replicas = [this] { return sender_.sessions(); },
                  .ask_replicas = [this] { sender_.ask_for_acks(); },
                  .disown_writes = [this] { return host_.disown_writes(); }}),
      recovery_({.io = io,
                 .clock = clock,
                 .files = files,
                 .config = config_,
                 .stream = stream_,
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

RoleDriver::~RoleDriver() { *alive_ = false; }

void RoleDriver::configure(const ReplicationConfig& config) {
  config_ = config;
  stream_.set_backlog_size(config.backlog_size_bytes);
  sender_.settings_changed();
  const bool fenced = strict_.fenced();
  if (!recovering()) strict_.configure();
  if (fenced && !strict_.on() && primary_) link_.follow(*primary_);
  isolation_.update();
  if (link_.halted() && !config.stop_on_unapplied) link_.follow(*primary_);
  link_.retry_load_soon();  // an option may have been the cause, such as load-foreign-values
}

// --- The role.

Result<> RoleDriver::change_role(RoleCause cause, const std::optional<Endpoint>& target, uint64_t epoch) {
  if (auto permitted = strict_.permit(cause, target.has_value(), epoch); !permitted) return permitted;
  target ? follow(*target) : become_primary();
  return {};
}

void RoleDriver::set_primary(const std::optional<Endpoint>& primary) {
  primary_ = primary;
  host_.primary_changed(primary_);
}

void RoleDriver::become_replica(const Endpoint& primary) {
  (void)strict_.permit(RoleCause::own, true, 0);
  stream_.become_replica();
  stream_.forget_history();  // nothing was replicated yet: without restore(), request a full resync
  recovery_.forget_crash();
  set_primary(primary);
  host_.role_changed(true);
  isolation_.update();
}

void RoleDriver::restore(const SavedPosition& position) {
  if (stream_.is_replica()) {
    stream_.restore_as_replica({position.id, position.offset});
    host_.begin_primary_stream(std::max(0, position.stream_db));
  } else {
    stream_.restore_as_primary({position.id, position.offset}, RunId::random(random_));
    log::notice("Replication history {} is continued from offset {} as {}", position.id.view(), position.offset,
                stream_.id().view());
  }
  identity_changed();
}

void RoleDriver::prepare_recovery() {
  if (strict_.on()) return recovery_.forget_crash();  // the sentinels know who has what this node may lack
  if (!recovery_.look_for_crash()) return;
  // Until the recovery ends, this node follows its replicas.
  stream_.become_replica();
  stream_.forget_history();
}

void RoleDriver::begin_link(bool position_tells) {
  strict_.begin(position_tells && stream_.active());
  if (recovering()) {
    recovery_.begin(stream_.resume_position(), position_tells);
    if (!recovering()) (void)change_role(RoleCause::own, std::nullopt);
    return;
  }
  if (!primary_) return;
  link_.follow(*primary_);
  if (stream_.resume_position()) link_.history_known();
}

Result<std::string> RoleDriver::replicaof(std::string_view host, uint16_t port) {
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

void RoleDriver::follow(const Endpoint& primary) {
  const bool was_primary = !stream_.is_replica();
  if (recovering()) {
    recovery_.call_off("it has another primary now");
    host_.role_changed(true);
  }
  set_primary(primary);
  confirmed_ = false;
  step_down_.forget();
  if (was_primary) {
    // Offer the history that this node wrote itself to the new primary, which may have been its replica.
    const int db = std::max(0, stream_.selected_db());
    stream_.become_replica();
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

Result<> RoleDriver::replicaof_no_one() {
  if (!stream_.is_replica()) return {};
  if (strict_.has_record()) return fail("{}", kSentinelsDecide);
  if (!link_.abandon_load()) return fail("{}", kLoading);
  return change_role(RoleCause::command, std::nullopt);
}

void RoleDriver::become_primary() {
  recovery_.call_off("it was told to go on as the primary");
  link_.stop();
  set_primary(std::nullopt);
  stream_.become_primary(RunId::random(random_));
  log::notice("Setting secondary replication ID to {}, valid up to offset: {}. New replication ID is {}",
              stream_.id2().view(), stream_.second_offset(), stream_.id().view());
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

ProtocolReply RoleDriver::obey(std::span<const std::string_view> argv) {
  const auto order = parse_sentinel_order(argv);
  if (!order) return refusal({"ERR syntax error"});
  const ProtocolReply reply = std::visit([this](const auto& sought) { return obey(sought); }, *order);
  isolation_.update();
  sender_.answer_greetings();
  return reply;
}

ProtocolReply RoleDriver::obey(const FenceOrder& order) {
  if (!order.drain && order.epoch >= strict_.promised() && !link_.abandon_load())
    return refusal({std::string(kLoading)});
  const auto position = strict_.fence(order);
  if (!position) return refusal(position.error());
  if (order.drain) return done(fmt::format("DRAINING {}", text_of(*position)));
  link_.stop();
  return done(fmt::format("FENCED {} {}", strict_.copy().view(), text_of(*position)));
}

ProtocolReply RoleDriver::obey(const PromoteOrder& order) {
  if (auto promoted = strict_.promote(order); !promoted) return refusal(promoted.error());
  if (stream_.is_replica()) (void)change_role(RoleCause::sentinel, std::nullopt, order.epoch);
  strict_.begin_epoch(order.record, sender_.copies());
  return done();
}

ProtocolReply RoleDriver::obey(const FollowOrder& order) {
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

ProtocolReply RoleDriver::obey(const RecordNews& news) {
  const auto heard = strict_.heard(news);
  return heard ? done() : refusal(heard.error());
}

void RoleDriver::command_not_applied(std::string_view name, std::string_view error) {
  if (!unapplied_.add(name, clock_.now())) return;
  log::warning(
      "== CRITICAL == This replica is sending an error to its master: '{}' after processing the command '{}'. Its data "
      "differs from the primary's until the next full resync; {} commands were not applied since the last",
      error, unapplied_.last(), unapplied_.count());
}

void RoleDriver::change_id() {
  stream_.change_id(RunId::random(random_));
  identity_changed();
}

void RoleDriver::identity_changed() {
  if (const auto position = saved_position()) host_.identity_changed(*position);
  recovery_.note();
}

std::optional<Replication::SavedPosition> RoleDriver::saved_position() const {
  if (!stream_.active()) return std::nullopt;
  if (stream_.is_replica()) return SavedPosition{stream_.id(), stream_.offset(), host_.primary_stream_db()};
  return SavedPosition{stream_.id(), stream_.offset(), stream_.selected_db()};
}

// --- Reports.

WriteStatus RoleDriver::write_status(Instant now) {
  WriteStatus status = strict_.write_status();
  if (stream_.is_replica()) return status.add(Obstacle::recovering, recovering());
  return status.add(Obstacle::min_replicas, !sender_.enough_good()).add(Obstacle::isolated, isolation_.refuses(now));
}

RoleReport RoleDriver::role() const {
  RoleReport report;
  report.replica = stream_.is_replica() && !recovering();
  report.offset = stream_.offset();
  if (report.replica) {
    report.primary = primary();
    report.link = std::max(link_.state(), LinkState::connect);  // before begin_link(), it is still to connect
    if (!link_up()) report.offset = -1;
    return report;
  }
  report.replicas = sender_.rows();
  return report;
}

std::optional<ReplicaFacts> RoleDriver::replica_facts() const {
  std::optional<ReplicaFacts> facts;
  if (stream_.is_replica() && !recovering()) {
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
  return facts;
}

std::string RoleDriver::info() const {
  return replication_info(stream_, config_, replica_facts(), sender_.rows(), sender_.good(), handover_.state()) +
         isolation_.info() + recovery_.info() + strict_.info();
}

ReplicationMemory RoleDriver::memory() const {
  return {.backlog_size = config_.backlog_size_bytes,
          .stream_bytes = stream_.active() ? stream_.stream().memory_bytes() + stream_.stream().overhead_bytes() : 0,
          .attached = sender_.attached() > 0,
          .payload_bytes = sender_.payload_bytes()};
}

// --- The primary's side.

void RoleDriver::heard_hello(const server::Session& session, std::string_view message) {
  const std::optional<Hello> hello = parse_hello(message);
  if (!hello) return;
  const bool names_us = is_this_node(hello->primary, config_);
  isolation_.heard(session, *hello, names_us);
  sentinels_.heard(session.id, *hello);
  if (!strict_.has_record()) step_down_.heard(*hello, names_us);
}

std::vector<RunId> RoleDriver::watching_sentinels() const {
  auto sentinels = sentinels_.all();
  // One on this machine may be ending as well.
  std::ranges::stable_partition(sentinels, [](const auto& sentinel) { return !is_own_address(sentinel.address.host); });
  std::vector<RunId> ids;
  for (const auto& sentinel : sentinels) ids.push_back(sentinel.id);
  return ids;
}

Replication::WaitToken RoleDriver::wait(const AckTarget& target, std::optional<Millis> timeout,
                                        std::function<void(std::optional<size_t>)> done) {
  if (!asks_anew() || target.synced) return sender_.wait(target, timeout, std::move(done));
  AckTarget anew = target;
  anew.offset = strict_.ask();
  return sender_.wait(anew, timeout, std::move(done));
}

ProtocolReply RoleDriver::replconf(server::Session& session, std::span<const std::string_view> argv) {
  const ProtocolReply reply = sender_.replconf(session, argv);
  if (handover_.state() == FailoverState::waiting_for_sync) poll_failover();
  return reply;
}

ProtocolReply RoleDriver::psync(server::Session& session, std::span<const std::string_view> argv) {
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

// --- FAILOVER: drives the state machine of node/role/handover.h, as the primary that hands over and as the
// replica that takes over.

Result<> RoleDriver::failover(std::span<const std::string_view> arguments) {
  const auto request = parse_failover(arguments);
  if (!request) return std::unexpected(request.error());
  if (strict_.has_record()) return fail("{}", kSentinelsDecide);
  if (request->abort) {
    // What this node would take as the primary again would end with it, and the target might not have it.
    if (leaving_ && handover_.takeover_requested()) {
      return fail("ERR The target may have taken over, and this server is shutting down.");
    }
    auto step = handover_.abort();
    if (!step) return std::unexpected(step.error());
    perform(*step);
    return {};
  }
  if (auto started = handover_.start(*request, stream_.is_replica(), sender_.rows(), clock_.now()); !started)
    return started;
  log::notice("FAILOVER requested{}.",
              request->target ? fmt::format(" to {}:{}", request->target->host, request->target->port) : "");
  host_.pause_writes(true);
  stream_.set_quiet(true);
  poll_failover();
  return {};
}

// Runs from the event loop, because an acknowledgement may be one of several requests, and the role must not change
// between them.
void RoleDriver::poll_failover() {
  failover_timer_.expires_after(Nanos(0));
  failover_timer_.async_wait([this, alive = alive_](boost::system::error_code failed) {
    if (failed || !*alive) return;
    const auto patience = std::chrono::duration_cast<Millis>(config_.timeout);
    perform(handover_.poll(clock_.now(), patience, stream_.offset(), sender_.rows()));
    const Instant deadline = handover_.deadline();
    if (deadline == Instant::max()) return;
    failover_timer_.expires_after(std::max(deadline - clock_.now(), Nanos(0)));
    failover_timer_.async_wait([this, alive](boost::system::error_code stopped) {
      if (!stopped && *alive) poll_failover();
    });
  });
}

void RoleDriver::perform(const Handover::Step& step) {
  switch (step.act) {
    case Handover::Step::Act::none:
      return;
    case Handover::Step::Act::ask: {
      stream_.feed_getack(false);
      const int64_t first = stream_.offset();
      stream_.feed_getack(false);
      handover_.asked(first, stream_.offset());
      return;
    }
    case Handover::Step::Act::hand_over:
      log::notice("Failing over to {}:{}: {}.", step.target.host, step.target.port, step.reason);
      stream_.set_quiet(false);
      if (auto changed = change_role(RoleCause::command, step.target); !changed) {
        log::warning("{}", changed.error().text);
        end_failover();
      }
      return;
    case Handover::Step::Act::give_up:
      log::notice("Failover given up: {}.", step.reason);
      if (!step.demoted || !change_role(RoleCause::command, std::nullopt)) end_failover();
      return;
  }
}

void RoleDriver::end_failover() {
  handover_.end();
  failover_timer_.cancel();
  stream_.set_quiet(false);
  host_.pause_writes(false);
}

void RoleDriver::on_takeover(const link_action::Takeover& news) {
  if (handover_.state() != FailoverState::in_progress) return;
  if (news.what == link_action::Takeover::What::asked) {
    handover_.takeover_asked();
    return;
  }
  // Post this, because it may stop the link that is calling, or let clients continue.
  boost::asio::post(failover_timer_.get_executor(), [this, alive = alive_, news] {
    if (!*alive || handover_.state() != FailoverState::in_progress) return;
    if (news.what == link_action::Takeover::What::refused) {
      perform(handover_.refused(news.answer));
    } else {
      log::notice("The failover target is the primary now.");
      end_failover();
    }
  });
}

// Handles PSYNC ... FAILOVER: this replica's primary asks it to become the primary, before its PSYNC is answered.
std::optional<ProtocolReply> RoleDriver::take_over(const server::Session& session,
                                                   std::span<const std::string_view> argv) {
  if (sender_.is_attached(session)) return std::nullopt;
  const auto refuse = [](std::string text) { return ProtocolReply{ProtocolReply::Kind::error, std::move(text)}; };
  log::notice("Failover request received for replid {}.", argv[1].substr(0, RunId::kLength));
  if (!stream_.is_replica()) return refuse("ERR PSYNC FAILOVER can't be sent to a master.");
  if (leaving_) return refuse("ERR PSYNC FAILOVER can't be sent to a server that shuts down.");
  if (link_.loading() || !iequals(argv[1], stream_.id().view()))
    return refuse("ERR PSYNC FAILOVER replid must match my replid.");
  if (auto changed = change_role(RoleCause::command, std::nullopt); !changed) return refuse(changed.error().text);
  log::notice("Failover request was successful, promoting this server.");
  return std::nullopt;
}

}  // namespace holdfast::node
