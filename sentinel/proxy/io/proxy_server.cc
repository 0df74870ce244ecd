#include "sentinel/proxy/io/proxy_server.h"

#include <malloc.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <span>
#include <utility>

#include "common/log/log.h"
#include "sentinel/proxy/core/link_silence.h"
#include "sentinel/start/start_up.h"

namespace holdfast::sentinel::proxy {

namespace {

using State = ProxiedClient::State;

constexpr int kReadsInTurn = 4;  // then other clients get their turn
constexpr size_t kGroup = 32;    // clients that are read before their output is sent together
constexpr Millis kConfirmPause{100};
constexpr Millis kSweepPeriod = MemoryBudget::kTick;
constexpr size_t kDeliveryBatch = 32 * link::Delivery::kBytes;  // of departed clients; it does not wait for the sweep
constexpr size_t kMaxUnreported = 64 * 1024 * link::Delivery::kBytes;
constexpr Seconds kWatcherPause{1};
constexpr size_t kKeptEvents = 20;

}  // namespace

ProxyServer::ProxyServer(boost::asio::io_context& io, const Clock& clock, const ProxyOptions& options,
                         ProxyPasswords& passwords, tls::Service& tls)
    : io_(io),
      clock_(clock),
      options_(options),
      passwords_(passwords),
      tls_(tls),
      outgoing_encryption_(options.tls.replication ? &tls : nullptr),
      now_(clock.now()),
      listeners_(io, clock, options, tls, *this),
      sentinels_(
          io, clock, options, passwords, outgoing_encryption_, [this] { primary_changed(); },
          [this](const std::vector<Endpoint>& replicas) { reads_.listed(replicas); }),
      trunks_(io, clock, options.max_memory, [this] { request_turn(); }),
      primary_(Upstream::Context{io, clock, options, passwords, outgoing_encryption_, trunks_, *this}),
      reads_(Upstream::Context{io, clock, options, passwords, outgoing_encryption_, trunks_, *this}, sentinels_, *this),
      site_probe_(io, {.source_address = options.bind_source_addr,
                       .encryption = outgoing_encryption_,
                       .limits = {.max_bulk = 64 * 1024, .max_items = 64}}),
      buffer_(MemoryBudget::kMaxRead),
      confirm_timer_(io),
      sweep_timer_(io) {
  facts_.group = options.group;
}

Result<> ProxyServer::listen(net::InheritedSockets* inherited) {
  http::ServerOptions settings = http_options(options_, &tls_);
  settings.inherited = inherited;
  settings.passwords = passwords_.for_http();
  auto http = http::Server::start(std::move(settings));
  if (!http) return fail("Failed listening on the HTTP port {}: {}", options_.http_port, http.error().text);
  http_ = std::move(*http);
  return listeners_.open(inherited);
}

void ProxyServer::start() {
  listeners_.adopt(facts_.rejected_connections);
  sentinels_.start();
  sweep();
}

void ProxyServer::shut_down() {
  if (draining_since_) return;
  draining_since_ = clock_.now();
  listeners_.close();
  sweep();
}

void ProxyServer::stop_if_drained() {
  const Nanos elapsed = now_ - *draining_since_;
  if (client_count() == 0 && (!listeners_.has_handshakes() || elapsed >= Drain::kGrace)) return io_.stop();
  if (elapsed < Drain::kLimit + options_.hold_time) return;
  log::warning(
      "Replies are still outstanding after proxy-hold-time. Disconnecting the remaining clients ({}); a retry may apply a "
      "write twice.",
      client_count());
  io_.stop();
}

// --- New clients.

void ProxyServer::add_client(std::unique_ptr<net::Transport> transport, bool read_only) {
  now_ = clock_.now();
  const uint64_t id = next_id_++;
  transport != nullptr ? void(++facts_.connections) : void(watcher_ = id);
  Client::Owner& owner = *this;
  Client& client = *(clients_[id] = std::make_unique<Client>(io_, owner, id, std::move(transport), now_));
  if (read_only) client.core.make_read_only();
  if (options_.disconnect_tracking) client.core.pin_while_tracking();
  serve_soon(client);
}

Client* ProxyServer::find(uint64_t id) {
  const auto found = clients_.find(id);
  return found == clients_.end() ? nullptr : found->second.get();
}

// --- Turns. Events only schedule a client, so that no socket is closed from within its own event.

void ProxyServer::serve_soon(Client& client) {
  if (std::exchange(client.scheduled, true)) return;
  scheduled_.push_back(&client);
  request_turn();
}

void ProxyServer::request_turn() {
  if (!std::exchange(turn_posted_, true)) boost::asio::post(io_.get_executor(), [this] { turn(); });
}

void ProxyServer::turn() {
  now_ = clock_.now();
  trunks_.trunks().read();
  serving_.swap(scheduled_);
  serving_.size() == 1 ? serve(*serving_.front()) : serve_in_groups();
  serving_.clear();
  reads_.admit(now_);
  if (const auto id = budget_.has_queue() ? budget_.take_wakeup() : std::nullopt) serve_soon(*find(*id));
  if (std::exchange(deliveries_are_urgent_, false) || deliveries_.size() >= kDeliveryBatch) report_deliveries();
  if (primary_.has_queue()) primary_.admit(now_);
  trunks_.trunks().flush();
  turn_posted_ = false;
  if (!scheduled_.empty() || trunks_.trunks().has_work()) request_turn();
  if (draining_since_) stop_if_drained();
}

void ProxyServer::serve_in_groups() {
  for (size_t first = 0; first < serving_.size(); first += kGroup) {
    const auto group = std::span(serving_).subspan(first, std::min(kGroup, serving_.size() - first));
    for (Client* client : group) read(*client);
    send_batch_.send(group);
    for (Client* client : group) serve(*client);
  }
}

void ProxyServer::read(Client& client) {
  if (client.has_client_events()) client.read_client(buffer_, now_);
  if (client.has_state_to_follow()) follow_state(client);
  if (client.has_node_events()) client.read_node(buffer_, now_);
  if (client.core.has_urgent_delivery()) [[unlikely]] {
    client.core.collect_deliveries(deliveries_);
    deliveries_are_urgent_ = true;
  }
  if (const uint64_t tag = client.core.take_foreign_cursor()) [[unlikely]]
    reads_.follow_cursor(client, tag, now_);
  if (client.has_state_to_follow()) follow_state(client);
}

void ProxyServer::serve(Client& client) {
  ProxiedClient& core = client.core;
  for (int i = 0; i < kReadsInTurn && (i == 0 || client.has_more_to_read()); ++i) {
    read(client);
    client.write(now_);
  }
  if (client.ticket && core.waits_for_reply() && !core.read_only()) primary_.make_urgent(client);
  // A client that leaves during an outage has given up on its requests.
  if (core.input_ended() && core.state() == State::held && route_of(client).is_down()) core.end(std::nullopt);
  if (draining_since_) client.drain(*draining_since_, now_);
  if (client.has_state_to_follow()) follow_state(client);
  client.memory.count();
  if (core.state() == State::ended && client.finish(now_)) return remove(client);
  client.scheduled = false;
  if (client.has_more_to_read()) serve_soon(client);
  if (client.needs_confirmation()) confirm_later(client);
}

// Does what the client's state calls for.
void ProxyServer::follow_state(Client& client) {
  if (client.core.state() != client.known_state) state_changed(client);
  if (client.core.state() == State::held && !client.attempting && !client.ticket) route_of(client).enter(client);
}

void ProxyServer::state_changed(Client& client) {
  const State state = client.known_state = client.core.state();
  if (state == State::linked || state == State::relayed) note_arrival(client);
  if (state == State::ended) note_end(client);
  if (state == State::held && client.attempting) {
    const std::string& error = client.core.last_error();
    route_of(client).attempt_failed(client, error.empty() ? "it closed the connection" : error);
  } else if (state == State::held) {
    client.close_node();
    if (!client.is_real()) {
      client.core.end(std::nullopt);
      client.core.collect_deliveries(deliveries_);
      client.core = ProxiedClient(now_);
    }
    if (client.is_real() && !std::exchange(client.interrupted, true)) interruptions_.client_waits(now_);
  }
}

void ProxyServer::note_arrival(Client& client) {
  route_of(client).attempt_succeeded(client);
  if (!client.core.read_only()) end_outage();
  client.core.set_busy_patience(sentinels_.busy_patience());
  client.core.enforce(quarantine_, now_);
  if (client.core.state() == State::linked) net::make_disposable(client.node_descriptor());
  if (client.id == watcher_) replace_outdated_links(client);
  if (client.core.state() == State::relayed && !std::exchange(told_of_relay_, true)) {
    log::notice(
        "The primary does not support proxy links. The proxy relays its clients, and a failover disconnects them.");
  }
  if (!std::exchange(client.interrupted, false)) {
    // An application that connects for each request has no links to resume, but notices the same pause.
    const auto waited = client.core.overdue_for(now_);
    if (!waited) return;
    facts_.pauses.observe(*waited);
    interruptions_.client_waits(now_);
    return interruptions_.client_resumed(*waited, 0, std::exchange(client.resumed, now_), now_);
  }
  if (client.core.is_blamed()) ++facts_.blamed;
  const Nanos pause = now_ - client.core.paused_since();
  ++facts_.resumes;
  facts_.recorded_replies += client.core.recorded_frames();
  facts_.pauses.observe(pause);
  interruptions_.client_resumed(pause, client.core.recorded_frames(), std::exchange(client.resumed, now_), now_);
}

void ProxyServer::note_end(Client& client) {
  client.ended = now_;
  if (!client.is_real() && client.attempting && !client.core.last_error().empty()) {
    primary_.attempt_failed(client, client.core.last_error());  // such as protected mode
    end_outage();  // New clients should get the same error, as they would on a direct connection.
  }
  route_of(client).leave(client);
  if (std::exchange(client.interrupted, false)) interruptions_.client_gone(now_);
  if (const auto waited = client.core.gave_up_after()) {
    ++facts_.gave_up;
    interruptions_.client_gave_up(*waited, now_);
  }
  if (const auto reason = client.core.disconnect(); reason && client.is_real()) {
    ++facts_.disconnects.at(static_cast<size_t>(*reason));
    interruptions_.client_disconnected(*reason, now_);
  }
}

void ProxyServer::remove(Client& client) {
  if (client.id == watcher_) watcher_ = 0;
  client.core.collect_deliveries(deliveries_);
  clients_.erase(client.id);
}

// Deliveries wait for the watcher's next link, so that the node learns which links were abandoned during a partition. If they
// are dropped, the receipts expire, and TCP ends those links.
void ProxyServer::report_deliveries() {
  Client* watcher = find(watcher_);
  const bool reported = watcher != nullptr && watcher->core.report_deliveries(deliveries_);
  if (reported) serve_soon(*watcher);
  if (reported || deliveries_.size() > kMaxUnreported) deliveries_.clear();
}

void ProxyServer::limit_memory() {
  Client* watcher = find(watcher_);
  const bool responds =
      !primary_.down_since() && !outage_.wants_probe() && (watcher == nullptr || !watcher->core.waits_for_reply());
  budget_.tick(responds);
  if (responds && budget_.has_queue() && watcher != nullptr) {
    watcher->core.take_input("\r\n", now_);  // an empty request, which the node acknowledges without a login
    serve_soon(*watcher);
  }
  while (const auto id = budget_.victim()) {
    Client& victim = *find(*id);
    victim.core.end(Disconnect::memory);
    victim.close_client();
    victim.memory.count();
    serve_soon(victim);
  }
  // The C library keeps freed memory in the middle of its heap unless it is asked to return it.
  const uint64_t before = std::exchange(facts_.buffer_bytes, budget_.used());
  if (before > options_.max_memory / 8 && budget_.used() <= options_.max_memory / 8) (void)::malloc_trim(0);
}

void ProxyServer::confirm_later(Client& client) {
  if (std::exchange(client.to_confirm, true)) return;
  unconfirmed_.push_back(client.id);
  if (unconfirmed_.size() > 1) return;
  confirm_timer_.start(kConfirmPause, [this] {
    for (const uint64_t id : std::exchange(unconfirmed_, {})) {
      Client* waiting = find(id);
      if (waiting == nullptr) continue;
      waiting->to_confirm = false;
      waiting->confirm();
      serve_soon(*waiting);
    }
  });
}

// --- Connections to the primary.

void ProxyServer::connect_ended(Client& client) {
  now_ = clock_.now();
  follow_state(client);
  serve_soon(client);
}

void ProxyServer::primary_changed() {
  now_ = clock_.now();
  const Endpoint& primary = *sentinels_.locator().primary();
  const std::string text = fmt::format("The primary of {} is {}:{}, in config epoch {}.", options_.group, primary.host,
                                       primary.port, sentinels_.locator().epoch());
  log::notice("{}", text);
  if (std::exchange(facts_.primary, primary)) add_event(text);
  told_of_relay_ = partitioned_ = false;
  notices_lost(Loss::replaced);
  primary_.set_address(primary);
  next_watcher_ = now_;
  for (const auto& [id, client] : clients_) {
    if (client->ticket || client->core.read_only()) continue;
    primary_.leave(*client);
    client->core.link_lost(true, now_);
    if (client->known_state == State::greeting) client->known_state = State::held;
    follow_state(*client);
    serve_soon(*client);
  }
  primary_.admit(now_);
}

void ProxyServer::replace_silent_links() {
  const Client* watcher = find(watcher_);
  const bool reachable = watcher != nullptr && watcher->core.state() == State::linked;
  if (reachable && std::exchange(partitioned_, false)) healing_until_ = now_ + LinkSilence::kPatience;
  const bool healed = reachable && now_ < healing_until_;
  for (const auto& [id, client] : clients_) {
    const bool stalled = healed && !client->core.read_only() && client->is_stalled_by_partition(now_);
    if (!stalled && !client->node_is_silent(now_)) continue;
    partitioned_ |= id == watcher_;
    if (id == watcher_) primary_.distrust_trunks();
    if (const trunk::Channel* channel = client->channel()) channel->trunk().retire();
    net::make_disposable(client->node_descriptor());
    if (client->attempting) route_of(*client).attempt_failed(*client, Route::kSilentHost);
    if (client->known_state == State::greeting) client->known_state = State::held;
    client->core.link_lost(false, now_);
    follow_state(*client);
    serve_soon(*client);
  }
}

// After a reboot of the primary's host, these clients would otherwise wait for TCP's next retransmission or keepalive.
void ProxyServer::replace_outdated_links(const Client& watcher) {
  for (const auto& [id, client] : clients_) {
    ProxiedClient& core = client->core;
    if (core.read_only() || !core.is_outdated_by(watcher.core) || !core.survives_link_loss()) continue;
    if (const trunk::Channel* channel = client->channel()) channel->trunk().retire();
    core.link_lost(false, now_);
    follow_state(*client);
    serve_soon(*client);
  }
}

void ProxyServer::take_notice(const link::RunningNotice& notice) {
  running_ = notice;
  if (!is_evidence(notice, sentinels_.down_after())) return;
  const bool known = last_notice_.tag == notice.tag && last_notice_.position == notice.position &&
                     last_notice_.crashed == notice.crashed && !last_notice_.ended;
  if (!known) name_request(notice);
  last_notice_ = notice;
  quarantine_.take_notice(notice, sentinels_.busy_tolerance(), clock_.now());
}

void ProxyServer::name_request(const link::RunningNotice& notice) {
  for (const auto& [id, client] : clients_) {
    if (client->core.read_only()) continue;
    client->core.supersede(last_notice_, sentinels_.busy_tolerance());
    if (!client->core.take_notice(notice)) continue;
    client->core.report_suspect(notice, quarantine_);
    log::warning(
        "The primary {} a request from {}. If it is replaced before it replies, the request gets an error.",
        notice.crashed ? "has crashed while executing" : fmt::format("has spent {} ms on", notice.duration.count()),
        client->origin());
  }
}

void ProxyServer::notices_lost(Loss loss) {
  const link::RunningNotice last = std::exchange(running_, {});
  if (!may_be_fatal(last, loss)) return;
  const bool is_named = is_evidence(last, sentinels_.down_after());  // by take_notice()
  for (const auto& [id, client] : clients_) {
    if (is_named || client->core.read_only() || !client->core.take_fatal_request(last)) continue;
    client->core.report_suspect(last, quarantine_);
    log::warning(
        "The primary was lost while executing a request from {}{}. Its successor will not execute that request.",
        client->origin(), last.grew ? ", and its memory was growing" : "");
  }
  quarantine_.take_notice(last, sentinels_.busy_tolerance(), clock_.now());
}

// --- Time limits and reports.

void ProxyServer::observe_outages() {
  // A firewall that rejects packets makes connecting fail as a stopped server does, but resets no open connection.
  const bool isolated = partitioned_ && sentinels_.locator().sentinels_up() == 0;
  const bool unreachable = isolated || primary_.room().is_unreachable();
  Client* watcher = find(watcher_);
  const State own_link = watcher != nullptr ? watcher->core.state() : State::ended;
  outage_.observe({.waiting = primary_.room().keeps_clients_waiting() || sentinels_.locator().confirms_outage(),
                   .unreachable = unreachable,
                   .heard_at = own_link == State::linked ? std::optional(watcher->node_heard()) : std::nullopt,
                   .busy_at = sentinels_.busy_at()},
                  now_);
  // If the nodes do not support the read port, its clients get an error that says so.
  const bool reads_wait = reads_.is_down() && !reads_.chooser().is_unsupported();
  const auto is_down = [](const auto& node) { return node.second.standing == Standing::down; };
  if (!reads_wait) read_outage_.end();
  read_outage_.observe({.waiting = reads_wait,
                        .unreachable = unreachable && std::ranges::all_of(reads_.chooser().nodes(), is_down),
                        .busy_at = sentinels_.busy_at()},
                       now_);
  listeners_.refuse(outage_.refuses_clients(), read_outage_.refuses_clients());

  if (!outage_.wants_probe() || (own_link != State::linked && own_link != State::relayed)) return;
  primary_.leave(*watcher);
  watcher->core.link_lost(false, now_);
  follow_state(*watcher);
  serve_soon(*watcher);
}

void ProxyServer::end_outage() {
  if (outage_.refuses_clients()) listeners_.refuse(false, read_outage_.refuses_clients());
  outage_.end();
}

void ProxyServer::sweep() {
  now_ = clock_.now();
  if (watcher_ == 0 && !draining_since_ && now_ >= next_watcher_) {
    next_watcher_ = now_ + kWatcherPause;
    add_client(nullptr, false);
  }
  primary_.keep_watching();
  trunks_.sweep();
  reads_.sweep(now_);
  replace_silent_links();
  observe_outages();
  facts_.linked = facts_.relayed = facts_.held = 0;
  for (const auto& [id, client] : clients_) {
    if (draining_since_) serve_soon(*client);
    if (!client->is_real()) continue;
    if (client->memory.was_refused()) serve_soon(*client);
    client->core.collect_deliveries(deliveries_);
    client->core.check_hold_time(client->core.read_only() ? read_outage_ : outage_, now_);
    if (client->core.set_busy_patience(sentinels_.busy_patience())) serve_soon(*client);
    if (client->core.enforce(quarantine_, now_)) serve_soon(*client);
    const State state = client->core.state();
    const bool unread = client->known_state == State::ended && now_ - client->ended > options_.hold_time;
    const bool is_gone = unread || client->host_has_vanished(options_.tcp_keepalive, now_);
    if (is_gone) client->close_client();
    if (is_gone || state != client->known_state) serve_soon(*client);
    if (state != State::ended) {
      ++(state == State::linked ? facts_.linked : state == State::relayed ? facts_.relayed : facts_.held);
    }
  }
  report_deliveries();
  limit_memory();
  if (const auto interruption = interruptions_.take_finished(now_)) {
    log::warning("{}", interruption->text());
    add_event(interruption->text());
  }
  facts_.serving = !primary_.down_since() && !outage_.refuses_clients();
  facts_.given_up =
      outage_.refuses_clients() ||
      (primary_.down_since() && now_ - std::max(*primary_.down_since(), sentinels_.busy_at()) > options_.hold_time);
  facts_.outage_confirmed = sentinels_.locator().confirms_outage();
  facts_.reads = reads_.facts();
  facts_.trunks = trunks_.trunks().count();
  facts_.problem = primary_.problem();
  facts_.rejected_connections = listeners_.rejected_connections();
  facts_.stopping = draining_since_.has_value();
  facts_.sentinels_up = sentinels_.locator().sentinels_up();
  if (options_.http_port != 0) {
    if (facts_.primary) site_probe_.poll(*facts_.primary, now_);
    facts_.site_behind = site_probe_.site().transform([](auto site) { return site == link::NodeStatus::Site::behind; });
    facts_.certificate_validity = tls_.certificate_validity();
    http_->set_passwords(passwords_.for_http());
    http_->publish(proxy_snapshot(std::make_shared<const ProxyFacts>(facts_)));
  }
  if (draining_since_) stop_if_drained();
  sweep_timer_.start(kSweepPeriod, [this] { sweep(); });
}

void ProxyServer::add_event(std::string text) {
  facts_.events.push_front({to_unix_ms(clock_.wall_now()), std::move(text)});
  if (facts_.events.size() > kKeptEvents) facts_.events.pop_back();
}

}  // namespace holdfast::sentinel::proxy
