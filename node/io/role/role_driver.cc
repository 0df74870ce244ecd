#include "node/io/role/role_driver.h"

#include "common/base/text.h"
#include "common/log/log.h"
#include "common/net/socket.h"
#include "node/io/role/own_address.h"

namespace holdfast::node {

RoleDriver::RoleDriver(boost::asio::io_context& io, const Clock& clock, RandomSource& random, FileSystem& files,
                       ReplicationHost& host)
    : io_(io),
      clock_(clock),
      random_(random),
      stream_(RunId::random(random), config_.backlog_size_bytes),
      state_writer_(files),
      member_file_(state_writer_, config_),
      role_({clock, random, files, config_, stream_, host, *this, member_file_}),
      sender_({.io = io,
               .clock = clock,
               .random = random,
               .files = files,
               .config = config_,
               .stream = stream_,
               .host = host,
               .stats = stats_,
               .link_up = [this] { return role_.link_up(); },
               .lends_to = [this](uint64_t connection) { return role_.lends_to(connection); },
               .identity_changed = [this] { role_.identity_changed(); },
               .replicas_known = [this] { role_.replicas_changed(); },
               .commits = role_.strict()}),
      link_({.io = io,
             .clock = clock,
             .files = files,
             .config = config_,
             .stream = stream_,
             .host = host,
             .stats = stats_,
             .unapplied = unapplied_,
             .disconnect_replicas = [this](std::string_view reason) { sender_.disconnect_all(reason); },
             .identity_changed = [this] { role_.identity_changed(); },
             .wants_takeover = [this] { return role_.wants_takeover(); },
             .takeover = [this](const link_action::Takeover& news) { role_.takeover_progressed(news); },
             .commits = role_.strict(),
             .judge = role_.source_judge()}),
      step_down_(io, config_) {}

void RoleDriver::configure(const ReplicationConfig& config) {
  config_ = config;
  configured_backlog_bytes_ = config.backlog_size_bytes;
  resize_backlog();
  sender_.settings_changed();
  role_.configure();
}

void RoleDriver::resize_backlog() {
  config_.backlog_size_bytes = backups_.backlog_size(configured_backlog_bytes_, max_memory_bytes_);
  stream_.set_backlog_size(config_.backlog_size_bytes);
}

void RoleDriver::end_turn(Nanos took) {
  role_.strict().end_turn(took);
  sender_.end_turn();
  if (role_.strict().on()) link_.ask_commit();
}

void RoleDriver::aof_synced(std::optional<AofOffset> offset) {
  role_.strict().aof_synced();
  sender_.aof_synced(offset);
  link_.aof_synced();
}

void RoleDriver::command_not_applied(std::string_view name, std::string_view error) {
  if (!unapplied_.add(name, clock_.now())) return;
  log::warning(
      "== CRITICAL == This replica is sending an error to its master: '{}' after processing the command '{}'. "
      "Its data differs from the primary's until the next full resync; {} commands were not applied since the "
      "last one",
      error, unapplied_.last(), unapplied_.count());
}

void RoleDriver::change_id() {
  stream_.change_id(RunId::random(random_));
  role_.identity_changed();
}

void RoleDriver::start_link(const Endpoint& primary) { link_.follow(primary); }

void RoleDriver::stop_link() { link_.stop(); }

// --- Replicas and sentinels.

RoleMachine::Requester RoleDriver::requester_of(const server::Session& session) {
  return {session.id, sender_.address_of(session), sender_.is_attached(session), sender_.is_observer(session.id)};
}

ProtocolReply RoleDriver::replconf(server::Session& session, std::span<const std::string_view> argv) {
  if (argv.size() == 3 && iequals(argv[1], "member")) {
    peers_[session.id] = &session;
    return role_.greeted(requester_of(session), argv[2]);
  }
  if (argv.size() >= 3 && iequals(argv[1], "backup")) {
    const ProtocolReply reply = backups_.report(argv.subspan(2), to_unix_ms(clock_.wall_now()));
    resize_backlog();
    return reply;
  }
  const ProtocolReply reply = sender_.replconf(session, argv);
  role_.replconf_received();
  return reply;
}

ProtocolReply RoleDriver::psync(server::Session& session, std::span<const std::string_view> argv) {
  peers_[session.id] = &session;
  const auto reply = role_.psync(requester_of(session), argv);
  return reply ? *reply : sender_.psync(session, argv);
}

void RoleDriver::heard_hello(server::Session& session, std::string_view message) {
  peers_[session.id] = &session;
  role_.heard_hello(session.id, message);
}

void RoleDriver::session_closed(server::Session& session) {
  sender_.session_closed(session);
  if (peers_.erase(session.id) > 0) role_.connection_closed(session.id);
}

std::optional<Nanos> RoleDriver::silence_of(uint64_t connection) const {
  const auto peer = peers_.find(connection);
  return peer == peers_.end() ? std::nullopt : net::silence_of(peer->second->file_descriptor());
}

void RoleDriver::close_connection(uint64_t connection) {
  if (const auto peer = peers_.find(connection); peer != peers_.end()) peer->second->close_now();
}

bool RoleDriver::is_own_host(std::string_view host) const { return is_own_address(host); }
bool RoleDriver::listens_on(std::string_view host) const { return is_bound_address(host, bind_); }

// --- Reports.

void RoleDriver::report(const Notice& notice) { log::write(notice.level, notice.text); }

std::optional<ReplicaFacts> RoleDriver::replica_facts() const {
  if (!role_.is_replica() || role_.recovering()) return std::nullopt;
  const Instant now = clock_.now();
  const auto seconds_since = [now](Instant then) { return std::chrono::duration_cast<Seconds>(now - then).count(); };
  const PrimaryLinkMachine& machine = link_.machine();
  ReplicaFacts facts{.primary = role_.primary(),
                     .link_up = role_.link_up(),
                     .sync_in_progress = machine.state() == LinkState::sync,
                     .read_offset = link_.read_offset(),
                     .priority = role_.leaving() ? 0 : config_.priority,
                     .unapplied = unapplied_.count(),
                     .last_unapplied = std::string(unapplied_.last())};
  if (facts.link_up && machine.last_io()) facts.last_io_s = seconds_since(*machine.last_io());
  if (const auto received = link_.received()) {
    facts.sync_total_bytes = received->total;
    facts.sync_read_bytes = received->done;
    facts.sync_left = received->remaining();
    if (machine.last_io()) facts.sync_last_io_s = seconds_since(*machine.last_io());
  }
  if (machine.down_since()) facts.down_since_s = seconds_since(*machine.down_since());
  return facts;
}

std::string RoleDriver::info() const {
  return replication_info(stream_, config_, replica_facts(), sender_.rows(), sender_.good(), role_.failover_state()) +
         fmt::format("connected_observers:{}\r\nrepl_required_modules:{}\r\n", sender_.observers(),
                     sender_.required_modules()) +
         role_.info() + backups_.info(to_unix_ms(clock_.wall_now()));
}

ReplicationMemory RoleDriver::memory() const {
  return {.backlog_size = config_.backlog_size_bytes,
          .stream_bytes = stream_.active() ? stream_.stream().memory_bytes() + stream_.stream().overhead_bytes() : 0,
          .attached = sender_.attached() > 0,
          .payload_bytes = sender_.payload_bytes()};
}

}  // namespace holdfast::node
