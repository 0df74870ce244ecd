#include "node/links/proxy_links.h"

#include <algorithm>
#include <utility>

#include "common/base/random.h"
#include "common/base/text.h"
#include "common/link/certified_users.h"
#include "common/link/client_id.h"
#include "common/link/trunk_end.h"
#include "common/log/log.h"
#include "common/server/certificate_logins.h"
#include "common/server/connection.h"
#include "node/engine/admission.h"
#include "node/engine/commit_gate.h"
#include "node/engine/debug_switches.h"
#include "node/engine/execution_unit.h"
#include "node/engine/libraries.h"
#include "node/engine/node.h"
#include "node/links/linked_client.h"
#include "node/replication/replication.h"

namespace holdfast::node {

namespace {

constexpr size_t kMaxOrigin = 128;
constexpr Seconds kSilentPrimary{15};  // longer than between its pings
constexpr size_t kMaxEnded = 100'000;
constexpr std::string_view kNotFirst =
    "ERR PROXY must be the first command of a connection, and nothing may follow it before its reply";
constexpr std::string_view kUntrustedProxy =
    "DENIED The node does not accept logins by certificate from this proxy. The proxy must connect to it with TLS, and with a "
    "certificate that has one of the node's tls-proxy-names.";
constexpr std::string_view kInCluster = "NOPROTO A node in cluster mode accepts no proxy links";

bool is_printable(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= '!' && c <= '~'; });
}

bool is_first_command(const Call& call) {
  const auto connection = call.server.connections().find(call.session.id);
  return connection != call.server.connections().end() && server::Link::may_open(*connection->second);
}

LinkedClient& client_of(server::Session& session) { return static_cast<LinkedClient&>(*session.link); }

// Returns a hash of each function's library, by the function's name in lower case.
std::unordered_map<std::string, size_t> function_hashes(Node& node) {
  std::unordered_map<std::string, size_t> hashes;
  for (const auto& [name, library] : node.libraries().set().libraries()) {
    const size_t hash = std::hash<std::string>()(library->code);
    for (const scripting::Function& function : library->functions) hashes[to_lower(function.name)] = hash;
  }
  return hashes;
}

}  // namespace

ProxyLinks::ProxyLinks(Node& node, ReplicationLog& stream, Hooks hooks)
    : node_(node), stream_(stream), hooks_(std::move(hooks)), moved_at_(node.clock().now()) {
  receipts_.reset(0, node.clock().now());
}

Instant ProxyLinks::age_clock() const { return node_.server().now() - stalled_; }

// --- Opening and closing.

struct ProxyLinks::Greeting {
  std::string_view origin;
  bool local;
  Millis hold_time;
  std::optional<link::Claim> claim;
  std::vector<std::string> certified_users;
};

// PROXY OPEN|RESUME|READ version origin LOCAL|REMOTE hold-time-ms [claim] [CERTIFIED users]
std::optional<ProxyLinks::Greeting> ProxyLinks::read_greeting(Call& call) const {
  const auto refuse = [&](std::string_view error) { return call.reply.error(error), std::nullopt; };
  if (!is_first_command(call)) return refuse(kNotFirst);
  // The proxy's own certificate may have logged this connection in. Its client must not inherit that, even if it is relayed.
  call.server.log_out(call.session);
  if (call.args[2] != link::kVersion)
    return refuse("NOPROTO This node does not know that version of the link protocol");
  if (node_.cluster() != nullptr) return refuse(kInCluster);
  const std::string_view origin = call.args[3];
  const bool local = iequals(call.args[4], "local");
  const auto hold_time = parse_int64(call.args[5]);
  const bool certified = call.argc() >= 8 && iequals(call.args[call.argc() - 2], link::kCertified);
  const size_t argc = call.argc() - (certified ? 2 : 0);
  const auto claim = argc == 7 ? link::parse_claim(call.args[6]) : std::nullopt;
  auto users = certified ? link::parse_users(call.args.back()) : std::vector<std::string>();
  if (origin.size() > kMaxOrigin || !is_printable(origin) || !hold_time || *hold_time < 0 || (argc > 6 && !claim) ||
      !users) {
    return refuse("ERR syntax error");
  }
  if (certified && !server::is_trusted_proxy(call.server, call.session)) {
    server::log_refused_certificate(call.server, call.session, users->back());
    return refuse(kUntrustedProxy);
  }
  return Greeting{origin, local, std::min(Millis(*hold_time), HeldRequests::kMaxHoldTime), claim, *std::move(users)};
}

void ProxyLinks::open(Call& call, bool resume) {
  const auto greeting = read_greeting(call);
  if (!greeting) return;
  if (resume != greeting->claim.has_value()) return call.reply.error("ERR syntax error");
  if (const auto refused = refusal_to_open(resume)) return call.reply.error(*refused);
  if (!greeting->local && call.server.protects()) return call.reply.raw(server::Server::kProtectedModeReply);

  begin_use(false);
  if (!stream_.active()) hooks_.start_stream();
  history_changed();
  if (!announced_ && may_add_record()) {
    announced_ = true;
    announced_subscribers_.reset();
    add_record(StreamRecord::begin(StreamRecord::Kind::in_use), false);
  }
  const auto resumption = resume ? judge(*greeting->claim) : Resumption{};
  if (!resumption) return call.reply.error(link::error_of(resumption.error()));
  call.reply.simple(link::kLinked);
  call.reply.raw(resumption->frames);
  if (resume) {
    // The recorded replies may be those of writes that are not committed yet.
    ExecutionUnit::confirm_primary(node_);
    call.reply_dependence = UINT64_MAX;
  }
  auto client = add_link(call, *greeting, resume ? std::optional(resumption->offset) : std::nullopt);
  if (resume && !resumption->was_ahead) watches_.inherit(client->id(), greeting->claim->link);
  server::Link::open(std::move(client), mode_.welcomed_history());
}

// Reads are safe to repeat, so a resume needs no proof of what was executed.
void ProxyLinks::open_read_only(Call& call) {
  const auto greeting = read_greeting(call);
  if (!greeting) return;
  const auto& claim = greeting->claim;
  if (!serves_reads(node_, stream_)) return call.reply.error("TRYAGAIN This node has no data that it may serve");
  if (!greeting->local && call.server.protects()) return call.reply.raw(server::Server::kProtectedModeReply);
  if (claim && !release(claim->link)) return call.reply.error(link::error_of(link::Refusal::ended));

  begin_use(false);
  if (!stream_.active() && !node_.is_replica()) hooks_.start_stream();
  history_changed();
  call.reply.simple(link::kLinked);
  auto reading = std::make_unique<ReadOnlyLink>(node_, stream_, claim);
  auto client = add_link(call, *greeting, claim ? std::optional(reading->seen().value_or(offset())) : std::nullopt);
  client->make_read_only(std::move(reading));
  server::Link::open(std::move(client), stream_.id());
}

void ProxyLinks::report_status(Call& call) {
  if (node_.cluster() != nullptr) return call.reply.error(kInCluster);
  call.reply.raw(link::text_of(status_for_proxies(node_, stream_, hooks_.is_announced())));
}

std::unique_ptr<LinkedClient> ProxyLinks::add_link(Call& call, const Greeting& greeting,
                                                   std::optional<int64_t> resumed_from) {
  auto client =
      std::make_unique<LinkedClient>(*this, node_, *call.server.connections().at(call.session.id),
                                     server::Link::Opening{system_random(), assign_client_id(call.session),
                                                           std::string(greeting.origin), greeting.local, resumed_from},
                                     greeting.hold_time);
  if (greeting.claim) client->set_former_link(greeting.claim->link);
  client->set_certified_users(greeting.certified_users);
  links_[client->id()] = client.get();
  flow_.update_table_room();
  stream_.set_needed(true);
  return client;
}

uint64_t ProxyLinks::assign_client_id(server::Session& session) {
  if (last_client_id_ == 0) last_client_id_ = link::first_client_id(system_random());
  while (!node_.server().set_client_id(session, ++last_client_id_)) {
  }
  return last_client_id_;
}

// A replica accepts it too, so that the proxy is already watching when the node is promoted.
void ProxyLinks::watch(Call& call) {
  if (!is_first_command(call)) return call.reply.error(kNotFirst);
  if (node_.cluster() != nullptr) return call.reply.error(kInCluster);
  const auto added = hooks_.add_watcher(call.session);
  added ? call.reply.ok() : call.reply.error("ERR " + added.error().text);
}

// It needs no login and no role, because each channel is a new client that has to pass all checks itself.
void ProxyLinks::open_trunk(Call& call) {
  if (!is_first_command(call)) return call.reply.error(kNotFirst);
  if (call.args[2] != link::kTrunkVersion)
    return call.reply.error("NOPROTO This node does not know that version of the trunk protocol");
  if (node_.cluster() != nullptr) return call.reply.error(kInCluster);
  if (!call.server.make_trunk(call.session)) return call.reply.error("ERR A trunk needs a TCP connection of its own");
  call.reply.ok();
}

std::optional<std::string> ProxyLinks::refusal_to_open(bool resume) const {
  if (node_.is_replica() || node_.loading()) return "TRYAGAIN This node is not serving as a primary";
  // A primary that is replaced before it has settled may be the only node to know its replication ID. No successor could
  // resume a link that was opened under it.
  const bool accepts = resume ? may_resume() : settled_history_ == stream_.id() || is_settled();
  if (!accepts) return "TRYAGAIN This primary accepts no writes at the moment";
  return std::nullopt;
}

// Returns whether this node is a primary that has no reason to doubt its role.
bool ProxyLinks::is_settled() const {
  const WriteStatus status = node_.admission().write_status();
  return !node_.is_replica() && !node_.loading() && !status.may_be_replaced() && !status.has(Obstacle::too_few_voters);
}

// A script that is still running may belong to the old link, and has no receipt yet.
bool ProxyLinks::may_resume() const {
  return is_settled() && !node_.in_transaction() &&
         !node_.admission().write_status().has(Obstacle::draining, Obstacle::paused, Obstacle::hung_disk);
}

bool ProxyLinks::release(link::LinkId link) {
  if (const auto old = links_.find(link); old != links_.end()) {
    if (old->second->must_not_resume()) return false;
    old->second->session().drop();
  }
  return !ended_.contains(link);
}

std::expected<Resumption, link::Refusal> ProxyLinks::judge(const link::Claim& claim) {
  if (!release(claim.link)) return std::unexpected(link::Refusal::ended);
  const auto real = mode_.resolve(claim);
  if (!real) return std::unexpected(real.error());
  const HistoryPosition former =
      real->history == stream_.id2() ? stream_.former() : shared_with(stream_.history(), real->history);
  return judge_resume(*real, {stream_.id(), stream_.offset()}, former, receipts_,
                      node_.role_control().has_sent_writes_of(real->history));
}

void ProxyLinks::remove(link::LinkId link) {
  const auto found = links_.find(link);
  if (found == links_.end()) return;
  if (found->second->must_not_resume()) remember_ended(link);
  watches_.mirror().link_closed(link);
  if (found->second->is_silent()) count_silent(false);
  links_.erase(found);
  stream_.set_needed(!links_.empty());
}

void ProxyLinks::remember_ended(link::LinkId link) {
  ended_.insert(link);
  ended_order_.emplace_back(node_.clock().now(), link);
  if (ended_order_.size() <= kMaxEnded) return;
  ended_.erase(ended_order_.front().second);
  ended_order_.pop_front();
}

void ProxyLinks::drop_all() {
  for (const auto& [id, client] : links_) client->session().drop();
}

void ProxyLinks::history_changed() {
  if (std::exchange(history_, stream_.id()) != stream_.id()) {
    announced_ = false;
    inherited_functions_ = function_hashes(node_);
    events_.primary_changed();
    watches_.mirror().primary_changed(stream_.id2(), node_.commit_gate().waits_for(CommitGate::Requirement::voters));
    drop_all();
  }
  receipts_.limit_to(stream_.offset(), age_clock());
  mode_.history_changed();
  if (in_use_) subscribers_.history_changed();
}

bool ProxyLinks::has_replaced_function(std::string_view name) const {
  const auto inherited = inherited_functions_.find(to_lower(name));
  return inherited != inherited_functions_.end() && function_hashes(node_)[inherited->first] != inherited->second;
}

void ProxyLinks::begin_use(bool loading) {
  if (loading) returning_.expect(std::nullopt);
  if (std::exchange(in_use_, true) || loading) return;
  subscribers_.messages().reset(stream_.offset());
  hooks_.record_position();
}

void ProxyLinks::end_turn() {
  if (!in_use_) return;
  // FAILOVER begins with a pause, and so does an operator who changes the roles manually.
  const bool paused = node_.server().paused() >= server::Pause::writes;
  if (paused) mode_.hand_over(false);
  if (!std::exchange(paused_, paused) && paused) subscribers_.send_heartbeats();
  subscribers_.end_turn();
  events_.end_turn();
  if (watches_.end_turn(paused)) {
    // A replica that misses the withdrawal still trusts the handover, but not for a client that has seen a later offset.
    for (const auto& [id, client] : links_) {
      if (watches_.mirror().has(id)) client->send_heartbeat();
    }
  }
  held_.end_turn();
  if (announced_) announce_subscribers();
}

void ProxyLinks::tick() {
  if (settled_history_ != stream_.id() && is_settled()) settled_history_ = stream_.id();
  has_replicated_ = has_replicated_ || node_.is_replica() || node_.replication().memory().attached;
  if (!in_use_) return;
  const Instant now = node_.clock().now();
  if (std::exchange(seen_offset_, offset()) != offset() || !node_.is_replica()) moved_at_ = now;
  if (now - moved_at_ > kSilentPrimary) stalled_ += now - std::max(ticked_at_, moved_at_ + kSilentPrimary);
  if (!links_.empty() && may_resume() && !node_.debug().cron_paused)
    returning_.pass(now - ticked_at_, links_.begin()->second->session().encrypted());
  ticked_at_ = now;
  flow_.replicate_deliveries();
  receipts_.expire(age_clock());
  flow_.update_table_room();
  mode_.tick();
  subscribers_.tick();
  watches_.tick();
  for (; !ended_order_.empty() && now - ended_order_.front().first > link::kResumableFor; ended_order_.pop_front()) {
    ended_.erase(ended_order_.front().second);
  }
  held_input_.tick();
  held_.tick();
}

// --- Failovers and restarts.

// The replica may have restarted, so that it does not have the earlier messages.
void ProxyLinks::replica_synced() {
  subscribers_.send_heartbeats();
  watches_.replica_synced();
  announced_subscribers_.reset();
  node_.server().request_turn_end();
}

void ProxyLinks::prepare_handover() {
  if (!in_use_) return;
  mode_.hand_over(false);
  watches_.hand_over();
  subscribers_.send_heartbeats();
}

void ProxyLinks::prepare_shutdown() {
  if (!in_use_) return;
  mode_.hand_over(true);
  watches_.hand_over();
  subscribers_.begin_quiet_period();
}

bool ProxyLinks::retire_subscribers() {
  if (node_.is_replica()) return false;
  for (LinkedClient* client : subscribers_.clients()) client->retire();
  return !subscribers_.clients().empty();
}

// --- Requests that wait.

void ProxyLinks::take_deliveries(std::string_view deliveries) {
  link::for_each_delivery(deliveries, [this](const link::Delivery& delivery) {
    flow_.take_delivery(delivery);
    watches_.mirror().take_delivery(delivery);
    const auto found = links_.find(delivery.link);
    if (found == links_.end()) return;
    LinkedClient& client = *found->second;
    delivery.frames == link::Delivery::kAbandoned ? client.abandon() : client.take_delivery(delivery.frames);
  });
}

bool ProxyLinks::holds_for_clients(server::Session& session, ReturningClients::Sees sees) {
  if (!returning_.delays(sees) || !may_resume()) return false;
  held_.hold(session);
  return true;
}

void ProxyLinks::client_returned(bool subscriber, link::LinkId former_link) {
  if (returning_.resumed(subscriber, former_link)) held_.release_all();
}

// Tells the replicas how many subscribers to wait for after a failover.
void ProxyLinks::announce_subscribers() {
  const uint64_t count = subscribers_.following_primary() + returning_.awaited_subscribers();
  if (announced_subscribers_ == count || node_.effects().envelope_open() || !may_add_record()) return;
  if (stream_.feed_ping(StreamRecord::begin(StreamRecord::Kind::in_use) + std::to_string(count)))
    announced_subscribers_ = count;
}

Millis ProxyLinks::blocks(server::Session& session, Millis timeout, std::span<const std::string> run_as) {
  return client_of(session).blocks(timeout, run_as);
}

// If an envelope is open, the link that is being served closes it.
void ProxyLinks::wake(server::Session& session, const std::function<void()>& attempt) {
  if (session.link->read_only()) return attempt();
  const bool outermost = !node_.effects().envelope_open();
  client_of(session).enclose(attempt);
  if (outermost) flow_.seal();
}

void ProxyLinks::run_queued(server::Session& session, std::span<const std::string_view> args,
                            const std::function<void()>& run) {
  client_of(session).run_queued(args, run);
}

// --- Memory.

// Bookkeeping comes on top of maxmemory, so the parts without an option must stay in proportion on a small node.
void ProxyLinks::limit_memory(uint64_t receipt_bytes, uint64_t max_memory) {
  constexpr uint64_t kSmallestShare = 2 * 1024 * 1024, kMaxWindowGrowth = 64 * 1024 * 1024;
  const uint64_t share = max_memory == 0 ? UINT64_MAX : std::max(max_memory / 10, kSmallestShare);
  receipts_.limit_memory(receipt_bytes);
  flow_.frame_budget()->limit = std::min<uint64_t>(link::FrameBudget::kMaxBytes, share);
  held_input_.limit_memory(flow_.frame_budget()->limit);
  subscribers_.messages().limit_memory(share);
  node_.server().limit_channel_windows(std::min(share, kMaxWindowGrowth));
  watches_.mirror().limit_memory(share);
}

LinkControl::Memory ProxyLinks::memory() const {
  if (!in_use_) return {};
  // These estimates include the containers' nodes and a link's small buffers.
  constexpr size_t kLinkBytes = sizeof(LinkedClient) + 384, kEndedBytes = 48;
  return {.own = receipts_.memory_bytes() + flow_.memory_bytes() + subscribers_.messages().memory_bytes() +
                 snapshot_copies_.memory_bytes() + held_input_.memory_bytes() + links_.size() * kLinkBytes +
                 ended_.size() * kEndedBytes + watches_.mirror().memory_bytes() + node_.server().channel_buffer_bytes(),
          .backlog = has_replicated_ ? 0 : node_.replication().memory().backlog()};
}

LinkControl::Facts ProxyLinks::facts() const {
  return {.links = links_.size(),
          .silent_links = silent_links_,
          .watchers = hooks_.count_watchers(),
          .receipts = receipts_.size(),
          .receipt_bytes = receipts_.memory_bytes(),
          .message_bytes = subscribers_.messages().memory_bytes(),
          .horizon_age = std::chrono::duration_cast<Seconds>(age_clock() - receipts_.horizon_time())};
}

}  // namespace holdfast::node
