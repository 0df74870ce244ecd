#include "node/role/role_machine.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/text.h"
#include "common/base/version.h"
#include "node/replication/replica_handshake.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kLoading = "LOADING Redis is loading the dataset in memory";
constexpr std::string_view kNotReady = "LOADING This primary is not ready";
constexpr std::string_view kSentinelsDecide =
    "ERR In strict mode the sentinels decide about this node's role: use SENTINEL FAILOVER";
constexpr Seconds kReconnecting{3};  // after a promotion, replicas and sentinels need a moment to connect

// Returns whether this replica's last handshake has shown that its group runs without strict mode.
bool has_plain_source(const Membership& membership) {
  const std::optional<Upstream>& upstream = membership.source().upstream;
  return membership.supervised() && upstream && upstream->kind == Upstream::Kind::other;
}

}  // namespace

std::string_view name_of(RoleState state) {
  constexpr std::array<std::string_view, 6> kNames{"loading",      "unconfirmed", "primary",
                                                   "handing_over", "fenced",      "replica"};
  return kNames.at(static_cast<size_t>(state));
}

RoleMachine::RoleMachine(const RoleEnvironment& environment)
    : env_(environment),
      strict_(env_, unconfirmed_, [this] { identity_changed(); }),
      recovery_(env_, [this](const auto& successor) { recovery_ended(successor); }),
      isolation_(env_),
      membership_(env_, sentinels_) {}

// --- The states and the transitions between them.

// The state is derived from the part that holds each fact, so there is no second copy that could disagree.
RoleState RoleMachine::state() const {
  if (!loaded_) return RoleState::loading;
  if (strict_.fenced()) return RoleState::fenced;
  if (failing_over()) return RoleState::handing_over;
  if (unconfirmed_) return RoleState::unconfirmed;
  return is_replica() ? RoleState::replica : RoleState::primary;
}

// Sentinels would try to confirm a node that reports `unconfirmed` without an election. In strict mode, it therefore
// reports `primary`, with `strict_state:starting`.
RoleState RoleMachine::reported_state() const {
  return state() == RoleState::unconfirmed && strict_.on() ? RoleState::primary : state();
}

Result<> RoleMachine::transition(const Change& change) {
  const bool ordered = change.cause == RoleCause::sentinel;
  if (!ordered && strict_.has_record()) return fail("{}", kSentinelsDecide);
  // A full sync that has begun to replace the dataset must finish first, but a promotion has already been promised.
  const bool promised = ordered && change.to == RoleState::primary;
  const bool was_loading = env_.links.link().loading;
  if (!promised && !env_.links.abandon_load()) return fail("{}", kLoading);
  // A handover that is aborted before the demotion leaves the site links open.
  const bool led_site = site_.leads();
  if (change.to != RoleState::handing_over) site_.stop();
  // If the promise cannot be saved, the link must not go on waiting for the load that was just abandoned.
  const auto refuse = [&](const Result<>& error) {
    if (was_loading && primary_) env_.links.start_link(*primary_);
    if (led_site) site_.start(true);
    return error;
  };

  switch (change.to) {
    case RoleState::loading:
      break;
    case RoleState::unconfirmed:
      unconfirmed_ = true;
      if (strict_.on()) break;  // it recovers nothing, because the sentinels promote the voter with the newest data
      membership_.await_confirmation();
      env_.stream.become_replica();  // it may have to follow one of its replicas, and must not expire keys
      if (!loaded_) env_.stream.forget_history();
      break;
    case RoleState::primary:
      // Only the sentinels' promotion begins an epoch, and the first one needs all of them. The successor of a plain
      // primary serves until then as that primary did, or the loss of one host would stop the group.
      if (strict_.on()) unconfirmed_ = !ordered && !(is_replica() && has_plain_source(membership_));
      if (!ordered) strict_.await_confirmation();
      // After a restart or an aborted handover, what the node knows of its own last branch still applies.
      if (!ordered && !recovering() && change.cause != RoleCause::handover) site_.end_branch(false);
      if (is_replica()) become_primary();
      if (!ordered) start_site(change.complete);  // An epoch's marker must come first.
      break;
    case RoleState::handing_over:
      pause_writes(Instant::max());
      poll_handover();
      break;
    case RoleState::fenced:
      if (auto fenced = strict_.fence(change.epoch, change.generation, change.leader); !fenced) return refuse(fenced);
      site_.fenced();
      env_.links.stop_link();
      break;
    case RoleState::replica:
      if (auto followed = strict_.follow(change.epoch, change.generation); !followed) return refuse(followed);
      site_.end_branch(change.cause == RoleCause::handover);
      become_replica(change.cause, change.primary);
      break;
  }
  return {};
}

void RoleMachine::start_site(bool complete) {
  if (site_.leads() || !loaded_ || is_replica() || unconfirmed_ || strict_.fenced()) return;
  site_durability_.expect_replicas();
  site_.start(complete);
}

void RoleMachine::become_replica(RoleCause cause, const Endpoint& primary) {
  // To its clients, a recovering node was a primary, although its stream was already a replica's.
  const bool was_recovering = recovering(), was_primary = !is_replica();
  unconfirmed_ = false;
  const int db = std::max(0, env_.stream.selected_db());
  recovery_.call_off("it has another primary now");
  awaits_supervisor_ = false;
  membership_.follow(
      primary,
      {.permit = permit_for(cause, primary), .handing_over = leaving_, .catching_up = cause == RoleCause::catch_up});
  set_primary(primary);
  confirmed_ = false;
  env_.links.cancel_question();
  step_down_.forget();
  if (was_primary) {
    env_.stream.become_replica();
    env_.links.end_waits();
  }
  if (was_primary || was_recovering) env_.host.role_changed(true);
  update_isolation();
  // Nothing has been replicated yet, so without restore() this node asks for a full sync. loaded() starts the link.
  if (cause == RoleCause::startup) return env_.stream.forget_history();
  if (was_primary && has_unused_branch()) {
    env_.links.disconnect_replicas("this node returns to its previous replication ID");  // There can be observers.
    const History history = env_.stream.history();
    env_.stream.restore_as_replica({restored_->id, restored_->offset}, restored_->dialect);
    env_.stream.inherit(history);
    env_.stream.rewind_last_write(history.written);
    env_.host.begin_primary_stream(std::max(0, restored_->stream_db));
    identity_changed();
  } else if (was_primary) {
    // Offer the history that this node wrote itself to the new primary, which may have been its replica.
    env_.host.begin_primary_stream(db);
    identity_changed();
    env_.notice(
        "Before turning into a replica, using my own master parameters to synthesize a cached master: I may be able "
        "to synchronize with the new master with just a partial transfer.");
  }
  if (was_recovering) strict_.configure();  // configure() left this out meanwhile
  membership_.save();
  env_.links.start_link(primary);
}

// In strict mode, a node without `replicaof` starts as a primary under a new replication ID, whatever it was before.
// Until it writes or has a replica, no other node knows that ID, so offering it would cost a full sync.
bool RoleMachine::has_unused_branch() const {
  return strict_.on() && restored_ && restored_->id == env_.stream.id2() && restored_->offset == env_.stream.offset() &&
         env_.links.replicas().empty();
}

// An operator's address permits any source, and so does an address that somebody has put into the config file.
Permit RoleMachine::permit_for(RoleCause cause, const Endpoint& primary) const {
  if (cause == RoleCause::command || cause == RoleCause::cluster) return Permit::anyone;
  if (cause == RoleCause::step_down) return Permit::anyone;  // it has just shown that it was promoted from this node
  if (cause != RoleCause::startup) return Permit::member;
  const bool edited = env_.member_file.found() && !membership_.has_followed(primary);
  return edited && !membership_.joined() && !membership_.describe().node ? Permit::anyone : Permit::none;
}

void RoleMachine::become_primary() {
  recovery_.call_off("it was told to continue as the primary");
  env_.links.stop_link();
  set_primary(std::nullopt);
  ReplicationLog& stream = env_.stream;
  const bool restarted = recovering();
  if (restarted) unconfirmed_ = false;
  awaits_supervisor_ = false;
  // A cache that has taken nothing back starts afresh, as on Redis. Its replicas must not bring old keys back later.
  const bool afresh = membership_.is_stale() || (membership_.is_cache() && !stream.resume_position());
  if (restarted && membership_.before().primary && afresh) membership_.supersede(recovery_.highest_offset());
  membership_.lead();
  stream.become_primary(RunId::random(env_.random));
  env_.notice("Setting secondary replication ID to {}, valid up to offset: {}. New replication ID is {}",
              stream.id2().view(), stream.second_offset(), stream.id().view());
  // A replica that kept the old ID could continue with another node that still writes the old history. Disconnected
  // replicas reconnect immediately, learn the new ID and continue.
  env_.links.disconnect_replicas("the replication ID changed");
  identity_changed();
  env_.host.role_changed(false);
  update_isolation();
  // A restarted cluster node may have paused writes for a manual failover, which its confirmation does not end.
  if (!restarted) end_handover();
  env_.notice("MASTER MODE enabled");
  if (!restarted) {
    promoted_at_ = env_.clock.now();
    return;
  }
  membership_.save(true);  // unlike a failover, a restart can afford to wait for the new branch to be on disk
  strict_.configure();     // configure() left this out meanwhile
}

void RoleMachine::set_primary(const std::optional<Endpoint>& primary) {
  primary_ = primary;
  env_.host.primary_changed(primary_);
}

// --- REPLICAOF and cluster mode.

Result<std::string> RoleMachine::follow(RoleCause cause, const Endpoint& primary, const std::optional<RunId>& node) {
  if (listens_at(primary)) return fail("ERR REPLICAOF would make this server a replica of itself");
  SourceGuard& guard = membership_.guard();
  const bool same_node = node && guard.expected_node() == node;
  const bool undecided = hold() != Hold::none || env_.links.link().halted || (node && !same_node);
  if (primary_ == primary && !undecided) {
    confirmed_ = true;
    env_.links.retry_load_soon();  // an operator may have removed what could not be loaded
    env_.notice(
        "REPLICAOF would result into synchronization with the master we are already connected with. No operation "
        "performed.");
    return "OK Already connected to specified master";
  }
  // No acknowledged write depends on a follower's promises, and the sentinels may have lost track of it.
  if (strict_.has_record() && membership_.is_unlisted() && !env_.links.link().loading) strict_.forget_epochs();
  const Permit permitted = guard.permitted();
  if (auto done = transition({RoleState::replica, cause, primary}); !done) return std::unexpected(done.error());
  guard.expect_node(node);
  // The cluster has named another primary. Whether a backup yields to that is a decision of its own.
  const Permit named = membership_.describe().restore_claim ? Permit::none : Permit::anyone;
  if (node) guard.permit(same_node ? permitted : named);
  env_.notice("REPLICAOF {}:{} enabled", primary.host, primary.port);
  return "OK";
}

Result<> RoleMachine::promote(RoleCause cause) {
  return is_replica() ? transition({RoleState::primary, cause}) : Result<>();
}

// A node that an operator detaches, for example to become a staging copy, no longer belongs to its group.
Result<> RoleMachine::replicaof_no_one() {
  const bool detaches = is_replica() && !recovering();
  if (auto promoted = promote(RoleCause::command); !promoted || !detaches) return promoted;
  membership_.leave_group();
  membership_.save();
  return {};
}

void RoleMachine::permit_sync() {
  membership_.guard().permit(Permit::anyone);
  retry_if_holding();
}

void RoleMachine::retry_if_holding() {
  const RoleLinks::Link link = env_.links.link();
  if (hold() != Hold::none && primary_ && link.state == LinkState::connect) env_.links.start_link(*primary_);
}

bool RoleMachine::listens_at(const Endpoint& address) const {
  const bool own_port = address.port == env_.config.port || address.port == env_.config.other_port;
  return address.port != 0 && own_port && env_.links.listens_on(address.host);
}

// Unlike listens_at(), this also recognizes the address that the node announces.
bool RoleMachine::is_this_node(const Endpoint& address) const {
  const ReplicationConfig& config = env_.config;
  if (address.port != (config.announce_port != 0 ? config.announce_port : config.port)) return listens_at(address);
  const bool announced = !config.announce_ip.empty() && address == Endpoint{config.announce_ip, address.port};
  return announced || env_.links.listens_on(address.host);
}

// --- The sentinels' orders.

bool RoleMachine::takes_order(std::span<const std::string_view> argv) const {
  return is_group_order(argv) || is_catch_up_order(argv) || (strict_.on() && may_be_sentinel_order(argv.size()));
}

Result<std::string> RoleMachine::obey(const GroupOrder& order) {
  if (recovering() && env_.links.link().loading) return fail("{}", kLoading);
  const bool offered_vote = strict_.greeting().has_value();
  const auto former_epoch = membership_.group_epoch();
  if (auto obeyed = membership_.obey(order); !obeyed) return std::unexpected(obeyed.error());
  // The leader may learn of a takeover before this node does. FAILOVER then refuses the REPLICAOF that would confirm it.
  if (is_replica() && membership_.group_epoch() > former_epoch) confirmed_ = true;
  if (strict_.greeting().has_value() != offered_vote) (void)env_.links.kill_primary_link();  // to repeat the handshake
  // A sentinel cannot compare this node with replicas that have no identity, and they would not hold against it.
  if (recovering() && !recovery_.needs_pong()) (void)transition({RoleState::primary, RoleCause::recovery});
  membership_.save();
  retry_if_holding();
  return "OK";
}

Result<std::string> RoleMachine::obey(const CatchUpOrder& order) {
  if (!is_replica() || failing_over()) return fail("ERR Only a replica or an unconfirmed node can catch up");
  if (primary_ == order.source && membership_.describe().catching_up) return "OK";
  if (listens_at(order.source)) return fail("ERR SLAVEOF would make this server a replica of itself");
  const auto done = transition({RoleState::replica, RoleCause::catch_up, order.source});
  if (!done) return std::unexpected(done.error());
  env_.notice("Catching up with {}:{}, which has newer data, in order to be promoted.", order.source.host,
              order.source.port);
  return "OK";
}

ProtocolReply RoleMachine::obey(std::span<const std::string_view> argv) {
  const auto reply_to = [this](const auto& order) {
    const Result<std::string> status = order ? obey(*order) : fail("ERR syntax error");
    return status ? ProtocolReply::status(*status) : ProtocolReply::error(status.error().text);
  };
  if (is_group_order(argv)) return reply_to(parse_group_order(argv));
  if (is_catch_up_order(argv)) return reply_to(parse_catch_up_order(argv));
  const auto order = parse_sentinel_order(argv);
  if (!order) return ProtocolReply::error("ERR syntax error");
  const auto group = std::visit([](const auto& each) { return each.scope.group; }, *order);
  if (const auto checked = membership_.check_group(group); !checked) return ProtocolReply::error(checked.error().text);
  const Result<std::string> status = std::visit([this](const auto& each) { return obey(each); }, *order);
  update_isolation();
  env_.links.answer_greetings();
  return status ? ProtocolReply::status(*status) : ProtocolReply::error(status.error().text);
}

Result<std::string> RoleMachine::obey(const FenceOrder& order) {
  // A stale order must not disturb a full sync.
  if (auto current = strict_.check(order); !current) return std::unexpected(current.error());
  const Change change{.to = RoleState::fenced,
                      .cause = RoleCause::sentinel,
                      .epoch = order.epoch,
                      .generation = order.scope.generation,
                      .leader = order.leader};
  if (auto done = order.drain ? strict_.drain(order.epoch) : transition(change); !done) {
    return std::unexpected(done.error());
  }
  if (order.recovery) site_.recovers(order.epoch);
  const std::string position = text_of(strict_.position());
  return order.drain ? "DRAINING " + position : fmt::format("FENCED {} {}", strict_.copy().view(), position);
}

Result<std::string> RoleMachine::obey(const PromoteOrder& order) {
  if (auto promoted = strict_.promote(order); !promoted) return std::unexpected(promoted.error());
  (void)transition({.to = RoleState::primary, .cause = RoleCause::sentinel, .epoch = order.epoch});
  strict_.begin_epoch(order.record, env_.links.online_voters());
  start_site(site_.elected(order));
  return "OK";
}

Result<std::string> RoleMachine::obey(const FollowOrder& order) {
  const Endpoint& primary = order.primary;
  if (listens_at(primary)) return fail("ERR SLAVEOF would make this server a replica of itself");
  const RoleLinks::Link link = env_.links.link();
  // A joined node adopts the ID of the group that has its name now. The epochs of its former group mean nothing there.
  if (const auto own = membership_.describe().group; own && order.scope.group && own != order.scope.group) {
    if (link.loading) return fail("{}", kLoading);
    env_.notice("Leaving the group with the ID {}, because the sentinels have another one.", own->view());
    membership_.leave_group();
    strict_.forget_epochs();
  }
  if (auto current = strict_.check(order); !current) return std::unexpected(current.error());
  if (primary_ != primary || !strict_.follows(order.epoch) || hold() != Hold::none || link.halted) {
    const auto done =
        transition({RoleState::replica, RoleCause::sentinel, primary, order.epoch, order.scope.generation});
    if (!done) return std::unexpected(done.error());
    env_.notice("Following {}:{}, the primary of epoch {}.", primary.host, primary.port, order.epoch);
  }
  confirmed_ = true;
  return "OK";
}

Result<std::string> RoleMachine::obey(const RecordNews& news) {
  if (auto heard = strict_.heard(news); !heard) return std::unexpected(heard.error());
  return "OK";
}

// --- FAILOVER, as the primary that hands over and as the replica that takes over.

Result<> RoleMachine::failover(std::span<const std::string_view> arguments) {
  const auto request = parse_failover(arguments);
  if (!request) return std::unexpected(request.error());
  if (strict_.has_record()) return fail("{}", kSentinelsDecide);
  if (request->abort) {
    // Writes that this node accepted as the primary again would exit with it, and the target might never get them.
    if (leaving_ && handover_.takeover_requested()) {
      return fail("ERR The target may have taken over, and this server is shutting down.");
    }
    const auto step = handover_.abort();
    if (!step) return std::unexpected(step.error());
    perform(*step);
    return {};
  }
  if (auto begun = handover_.start(*request, is_replica(), env_.links.replicas(), env_.clock.now()); !begun)
    return begun;
  env_.notice("FAILOVER requested{}.",
              request->target ? fmt::format(" to {}:{}", request->target->host, request->target->port) : "");
  return transition({RoleState::handing_over, RoleCause::handover});
}

void RoleMachine::pause_writes(std::optional<Instant> until) {
  env_.stream.set_quiet(until.has_value());
  env_.host.pause_writes(until);
}

void RoleMachine::replconf_received() {
  if (handover_.state() == FailoverState::waiting_for_sync) poll_handover();
}

// An acknowledgement may be one of several pipelined requests, and the role must not change between them. So the
// handover advances from the event loop.
void RoleMachine::poll_handover() {
  env_.links.start_timer(RoleLinks::Timer::handover, Nanos(0), [this] {
    const auto patience = std::chrono::duration_cast<Millis>(env_.config.timeout);
    perform(handover_.poll(env_.clock.now(), patience, env_.stream.offset(), env_.links.replicas()));
    if (handover_.deadline() == Instant::max()) return;
    const Nanos left = std::max(handover_.deadline() - env_.clock.now(), Nanos(0));
    env_.links.start_timer(RoleLinks::Timer::handover, left, [this] { poll_handover(); });
  });
}

void RoleMachine::perform(const Handover::Step& step) {
  switch (step.act) {
    case Handover::Step::Act::none:
      return;
    case Handover::Step::Act::ask: {
      env_.stream.feed_getack(false);
      const int64_t first = env_.stream.offset();
      env_.stream.feed_getack(false);
      return handover_.asked(first, env_.stream.offset());
    }
    case Handover::Step::Act::hand_over:
      env_.notice("Failing over to {}:{}: {}.", step.target.host, step.target.port, step.reason);
      env_.stream.set_quiet(false);
      if (auto done = transition({RoleState::replica, RoleCause::handover, step.target}); !done) {
        env_.warning("{}", done.error().text);
        end_handover();
      }
      return;
    case Handover::Step::Act::give_up:
      env_.notice("Failover aborted: {}.", step.reason);
      if (!step.demoted || !transition({RoleState::primary, RoleCause::handover})) end_handover();
      return;
  }
}

void RoleMachine::end_handover() {
  handover_.end();
  env_.links.stop_timer(RoleLinks::Timer::handover);
  pause_writes(std::nullopt);
}

void RoleMachine::takeover_progressed(const link_action::Takeover& news) {
  using What = link_action::Takeover::What;
  if (handover_.state() != FailoverState::in_progress) return;
  if (news.what == What::asked) return handover_.takeover_asked();
  // What follows may stop the link that is calling, or let clients continue.
  env_.links.start_timer(RoleLinks::Timer::takeover, Nanos(0), [this, news] {
    if (handover_.state() != FailoverState::in_progress) return;
    if (news.what == What::refused) return perform(handover_.refused(news.answer));
    env_.notice("The failover target is the primary now.");
    end_handover();
  });
}

// PSYNC ... FAILOVER: this replica's primary asks it to become the primary before it serves the PSYNC.
Result<> RoleMachine::take_over(std::string_view replication_id, std::string_view next_offset) {
  env_.notice("Failover request received for replid {}.", replication_id.substr(0, RunId::kLength));
  if (!is_replica()) return fail("ERR PSYNC FAILOVER can't be sent to a master.");
  if (leaving_) return fail("ERR PSYNC FAILOVER can't be sent to a server that shuts down.");
  // A failed full sync may have emptied this node since it last acknowledged the primary's offset.
  const std::optional<HistoryPosition> position = env_.stream.resume_position();
  if (env_.links.link().loading || !position || !iequals(replication_id, position->id.view())) {
    return fail("ERR PSYNC FAILOVER replid must match my replid.");
  }
  // FAILOVER FORCE hands over to a replica that has not caught up.
  const bool complete = parse_int64(next_offset) == position->offset + 1;
  site_.end_branch(complete);
  const Change change{.to = RoleState::primary, .cause = RoleCause::handover, .complete = complete};
  if (auto done = transition(change); !done) return done;
  env_.notice("Failover request was successful, promoting this server.");
  return {};
}

// --- Replicas and sentinels that connect to this node.

std::optional<ProtocolReply> RoleMachine::psync(const Requester& replica, std::span<const std::string_view> argv) {
  // An observer has no writes to return, and must not archive a dataset that the group may be about to discard.
  if (replica.observer && (recovering() || unconfirmed_)) return ProtocolReply::error(std::string(kNotReady));
  if (recovering()) {
    if (!recovery_.active() && lends_to(replica.connection)) return std::nullopt;
    if (!recovery_.active() || argv.size() != 3) return ProtocolReply::error(std::string(kNotReady));
    return recovery_.psync(replica.connection, replica.address, membership_.peer(replica.connection), argv[1],
                           parse_int64(argv[2]).value_or(0) - 1);
  }
  // A node that has lost its files would otherwise give `redis-cli --rdb` a valid but empty backup. That tool sends
  // SYNC. Replicas send PSYNC, which must work before the data has returned.
  const bool may_get_data = unconfirmed_ || env_.host.awaits_site_sync();
  if ((argv.size() == 1 || replica.observer) && may_get_data && !env_.host.has_data()) {
    return ProtocolReply::error(std::string("LOADING This node has no data, and ") +
                                (unconfirmed_ ? "the sentinels have not confirmed it as the primary"
                                              : "its site has not synced with its peers yet"));
  }
  if (argv.size() > 3 && iequals(argv[3], "failover") && !replica.attached && !replica.observer) {
    if (auto taken = take_over(argv[1], argv[2]); !taken) return ProtocolReply::error(taken.error().text);
  }
  return std::nullopt;
}

ProtocolReply RoleMachine::greeted(const Requester& replica, std::string_view identity) {
  auto parsed = parse_identity(identity);
  if (!parsed) return ProtocolReply::error("ERR syntax error");
  // The history would be out of date by the time of the PSYNC.
  if (!loaded_ || env_.links.link().loading) return ProtocolReply::error(std::string(kLoading));
  // A voter does not follow a strict-mode primary that has restarted, and the election may need it at its new address.
  if (strict_.on() && unconfirmed_ && !membership_.joined() && parsed->group) parsed->holding = true;
  if (!replica.observer) membership_.greeted(replica.connection, replica.address, std::move(*parsed));
  return ProtocolReply::status(
      fmt::format("MEMBER {}{}{}", text_of(membership_.identity()), kReleaseField, holdfast_version()));
}

void RoleMachine::heard_hello(uint64_t connection, std::string_view message) {
  const std::optional<Hello> hello = parse_hello(message);
  if (!hello) return;
  const bool names_us = is_this_node(hello->primary);
  isolation_.heard(connection, *hello, names_us);
  sentinels_.heard(connection, *hello);
  membership_.monitored_as(hello->primary_name, names_us);
  if (env_.config.step_down_on_hello && !strict_.has_record() && may_step_down()) consider_step_down(*hello, names_us);
}

void RoleMachine::consider_step_down(const Hello& hello, bool names_us) {
  std::vector<Endpoint> replicas;
  for (ReplicaRow& row : env_.links.replicas()) replicas.push_back({std::move(row.ip), row.port});
  const auto successor = step_down_.heard(hello, names_us, replicas, env_.clock.now());
  if (!successor) return;
  const std::string announcement =
      fmt::format("sentinel {}:{} announces {}:{} as the primary of {} in config epoch {}", hello.sentinel.host,
                  hello.sentinel.port, successor->host, successor->port, hello.primary_name, hello.config_epoch);
  env_.links.ask_role(*successor, [this, successor, announcement](const Result<std::span<const resp::Reply>>& answers) {
    const Result<> confirmed = !answers ? std::unexpected(answers.error())
                               : !may_step_down()
                                   ? fail("another change of role is under way")
                                   : StepDown::confirm(*answers, {env_.stream.id(), env_.stream.offset()});
    if (!confirmed) {
      env_.notice("Not stepping down: {}, but: {}.", announcement, confirmed.error().text);
      return step_down_.failed(env_.clock.now());
    }
    env_.warning("Stepping down: {}, and that node confirms that it was promoted from this node's data.", announcement);
    step_down_.forget();
    if (auto done = follow(RoleCause::step_down, *successor); !done)
      return env_.warning("Not stepping down: {}", done.error().text);
    // The sentinels now find a replica and send it no CONFIG REWRITE, so it would restart as a second primary.
    env_.host.save_role();
  });
}

void RoleMachine::replicas_changed() {
  site_durability_.note_replicas();  // This comes first, because Membership may disconnect replicas.
  membership_.note_replicas();
  env_.member_file.retry();
  announce_site();
}

// A handshake or a full sync is left to finish, and a later call then repeats the handshake.
void RoleMachine::announce_site() {
  if (state() == RoleState::replica && link_up() && membership_.has_news_for_source())
    (void)env_.links.kill_primary_link();
}

void RoleMachine::connection_closed(uint64_t connection) {
  sentinels_.closed(connection);
  recovery_.connection_closed(connection);
  membership_.closed(connection);
}

void RoleMachine::identity_changed() {
  if (const auto position = saved_position()) env_.host.identity_changed(*position);
  membership_.save();
}

// --- Reports.

WriteStatus RoleMachine::write_status(Instant now) {
  WriteStatus status = strict_.on() ? strict_.write_status() : WriteStatus();
  if (is_replica()) return status.add(Obstacle::recovering, recovering());
  return status.add(Obstacle::min_replicas, env_.config.min_replicas_to_write > 0 && !env_.links.enough_good_replicas())
      .add(Obstacle::isolated, isolation_.refuses(now));
}

std::string RoleMachine::info() const {
  const bool holds = state() == RoleState::replica && hold() != Hold::none;
  return isolation_.info() + recovery_.info() + strict_.info() +
         fmt::format("role_state:{}\r\n", holds ? "holding" : name_of(reported_state())) + membership_.info();
}

RoleReport RoleMachine::report() const {
  if (!is_replica() || recovering()) return {.offset = env_.stream.offset(), .replicas = env_.links.replicas()};
  return {.replica = true,
          .offset = link_up() ? env_.stream.offset() : -1,
          .primary = primary(),
          .link = std::max(env_.links.link().state, LinkState::connect)};  // before loaded(), it has yet to connect
}

std::optional<Replication::SavedPosition> RoleMachine::saved_position() const {
  const ReplicationLog& stream = env_.stream;
  if (!stream.active()) return std::nullopt;
  return {{.id = stream.id(),
           .offset = stream.offset(),
           .stream_db = is_replica() ? env_.host.primary_stream_db() : stream.selected_db(),
           .dialect = stream.dialect()}};
}

size_t RoleMachine::agreeing_sentinels() const {
  const uint64_t epoch = membership_.describe().epoch;
  return static_cast<size_t>(std::ranges::count_if(sentinels_.all(), [&](const auto& sentinel) {
    const Nanos silence = env_.links.silence_of(sentinel.connection).value_or(Nanos(0));
    return sentinel.config_epoch <= epoch && silence < WatchingSentinels::kSilence;
  }));
}

// Only Holdfast sentinels give a node a group ID, and Redis sentinels would ignore the request.
bool RoleMachine::handover_may_succeed() const {
  if (!membership_.supervised()) return false;
  if (promoted_at_ && env_.clock.now() - *promoted_at_ < kReconnecting) return true;
  const auto is_online = [](const ReplicaRow& row) { return row.state == "online"; };
  return !sentinels_.all().empty() && (is_replica() || std::ranges::any_of(env_.links.replicas(), is_online));
}

std::vector<RunId> RoleMachine::watching_sentinels() const {
  auto sentinels = sentinels_.all();
  // A sentinel on this machine may be shutting down as well.
  std::ranges::stable_partition(sentinels,
                                [this](const auto& each) { return !env_.links.is_own_host(each.address.host); });
  std::vector<RunId> ids;
  for (const auto& sentinel : sentinels) ids.push_back(sentinel.id);
  return ids;
}

}  // namespace holdfast::node
