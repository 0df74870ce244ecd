// The parts of ProxyServer and Client that pass their sockets and state to a new process, and restore them there. Other
// releases read these fields, so follow the rules in docs/formats/proxy-takeover.md when you change them.
#include <algorithm>
#include <utility>

#include "common/net/resolver.h"
#include "sentinel/proxy/core/saved_state.h"
#include "sentinel/proxy/io/proxy_server.h"
#include "sentinel/proxy/io/trial_connection.h"
#include "sentinel/proxy/takeover/channel.h"
#include "sentinel/proxy/takeover/offer.h"

namespace holdfast::sentinel::proxy {

// --- The fields.

void ProxyServer::describe(Fields& field) {
  field("sentinels", sentinels_);
  field("primary", primary_);
  field("partitioned", partitioned_);
  field("healing_until", healing_until_);
  field("reads", reads_);
  field("last_notice", last_notice_);
  field("quarantine", quarantine_);
  field("passwords", passwords_);
  field("counters", facts_);
}

void SentinelLinks::describe(Fields& field) {
  net::Resolver resolver(io_);
  net::Resolver::Remembered names = resolver.remembered();
  field("names", names);
  resolver.remember(names);
  field("locator", locator_);
  field("down_after_ms", down_after_);
  field("busy_timeout_ms", busy_timeout_);
  field("busy_at", busy_at_);
}

void Upstream::describe(Fields& field) {
  field("room", room_);
  field("problem", problem_);
}

void ReadRouter::describe(Fields& field) {
  field("chooser", chooser_);
  field("slow_reads", slow_reads_);
  field("quarantined", quarantined_);
  field("moves", moves_);
  field.require("quarantined", quarantined_.size() <= link::ChunkHead::kMaxQuarantined);
  add_targets();
}

void ReadRouter::describe_client(Fields& field, const Client& client) {
  Reader& reader = readers_[client.id];
  field("read_node", reader.node);
  field("read_placed_at", reader.placed_at);
  field("read_linked", reader.linked);
  field("read_lost_at", reader.lost_at);
  const bool has_node = reader.node && targets_.contains(*reader.node);
  field.require("read_node", has_node || (!reader.node && !reader.linked && !reader.lost_at));
  if (field.restoring() && has_node) chooser_.add_client(*reader.node);
}

void ProxyPasswords::describe(Fields& field) {
  of_clients_.describe(field);
  of_clients_.use(masterauth_file_.passwords());
}

void Client::describe(Fields& field) {
  field("core", core);
  field("origin", origin_);
  field("local", local_);
  field("node_deaf", node_deaf_);
  field("probing", probing_);
  field("node_heard", node_heard_);
  field("interrupted", interrupted);
  field("resumed", resumed);
}

// --- The old process.

std::vector<int> Client::passable_sockets() const {
  const ProxiedClient::State state = core.state();
  if (!has_client() || !client_.stream->is_plain() || state == ProxiedClient::State::ended) return {};
  const bool served = state == ProxiedClient::State::linked || state == ProxiedClient::State::relayed;
  if (served && node_.stream->is_plain()) return {client_.stream->fd(), node_.stream->fd()};
  if (!core.survives_link_loss() || core.input_ended()) return {};
  return {client_.stream->fd()};
}

bool Client::has_only_encrypted_link() const {
  return has_client() && client_.stream->is_plain() && node_.stream != nullptr && !node_.stream->is_plain();
}

std::vector<int> ProxyServer::listening_sockets() const {
  std::vector<int> sockets = listeners_.sockets();
  std::ranges::copy(http_->listening_sockets(), std::back_inserter(sockets));
  return sockets;
}

void ProxyServer::add_connectivity(Offer& offer) {
  Fields fields;
  if (sentinels_.locator().sentinels_up() > 0) sentinels_.describe(fields);
  offer.sentinels = fields.take_text();
  offer.primary_serves = !primary_.down_since() && !partitioned_;
}

bool ProxyServer::settle_encrypted_links() {
  bool settled = true;
  for (const auto& [id, client] : clients_) {
    if (!client->has_only_encrypted_link()) continue;
    client->input_paused = true;
    settled &= !client->core.awaits_prompt_reply();
  }
  return settled;
}

void ProxyServer::resume_input() {
  for (const auto& [id, client] : clients_) {
    if (std::exchange(client->input_paused, false)) serve_soon(*client);
  }
}

Result<size_t> ProxyServer::send_state(Channel& channel) {
  std::vector<Client*> passed;
  for (const auto& [id, client] : clients_) {
    if (!client->passable_sockets().empty()) passed.push_back(client.get());
  }
  size_t count = passed.size();
  facts_.rejected_connections = listeners_.rejected_connections();
  Fields shared;
  describe(shared);
  shared("clients", count);
  auto sent = channel.send("state", shared.take_text());
  for (size_t i = 0; sent && i < count; ++i) {
    Fields fields;
    passed[i]->describe(fields);
    if (passed[i]->core.read_only()) reads_.describe_client(fields, *passed[i]);
    sent = channel.send("client", fields.take_text(), passed[i]->passable_sockets());
  }
  if (!sent) return std::unexpected(sent.error());
  return count;
}

// Closing this process's copy of a socket sends nothing, because the new process still has it.
size_t ProxyServer::retire() {
  now_ = clock_.now();
  listeners_.abandon();
  http_->stop();
  const auto is_passed = [](const Client* client) { return !client->passable_sockets().empty(); };
  std::erase_if(scheduled_, is_passed);
  for (auto next = clients_.begin(); next != clients_.end();) {
    Client& client = *(next++)->second;
    if (!is_passed(&client)) continue;
    route_of(client).leave(client);
    if (client.interrupted) interruptions_.client_gone(now_);
    remove(client);
  }
  resume_input();
  shut_down();
  return client_count();
}

// --- The new process. It must not use the sockets before the commit, because the old one may still continue.

// The inherited links would hide a wrong address, password or certificate until the next client or failover.
Result<> ProxyServer::check_connectivity(const Offer& offer) {
  constexpr Seconds kPatience{6};
  if (offer.sentinels.empty()) return {};
  SentinelLinks trial(
      io_, clock_, options_, passwords_, outgoing_encryption_, [] {}, [](const std::vector<Endpoint>&) {});
  Fields fields(offer.sentinels);
  trial.describe(fields);
  trial.start();
  const Instant deadline = clock_.now() + kPatience;
  while (trial.locator().sentinels_up() == 0) {
    if (clock_.now() >= deadline)
      return fail("the new process cannot ask any sentinel. The proxy's log has the reason.");
    io_.run_one();  // The trial's timer fires every second.
  }
  const std::optional<Endpoint> primary = trial.locator().primary();
  if (!offer.primary_serves || !primary) return {};
  const auto tried = try_connection(io_, {.address = *primary,
                                          .source_address = options_.bind_source_addr,
                                          .encryption = outgoing_encryption_,
                                          .limits = {.max_bulk = 64 * 1024, .max_items = 64}});
  if (!tried) return fail("the new process cannot connect to the primary: {}", tried.error().text);
  return {};
}

Result<> Client::restore(std::string_view text, std::unique_ptr<net::Transport> link, Instant now) {
  Fields fields(text);
  describe(fields);
  if (auto valid = fields.result(); !valid) return valid;
  const bool has_link = link != nullptr;
  if (has_link) {
    node_.open(io_, std::move(link));
  } else {
    close_node();
    core.link_lost(false, now);
  }
  if (!has_client() || (has_link && node_.stream == nullptr)) return fail("the event loop has no room for its sockets");
  known_state = core.state();
  return {};
}

Result<> ProxyServer::receive_state(Channel& channel) {
  const auto state = channel.receive("state");
  if (!state) return std::unexpected(state.error());
  now_ = clock_.now();
  Fields shared(state->body);
  describe(shared);
  size_t count = 0;
  shared("clients", count);
  facts_.primary = sentinels_.locator().primary();
  shared.require("primary", facts_.primary || primary_.down_since());
  if (auto valid = shared.result(); !valid) return valid;
  if (facts_.primary) primary_.set_address(*facts_.primary);
  for (; count > 0; --count) {
    if (const auto received = receive_client(channel); !received) {
      return fail("cannot take over a client: {}", received.error().text);
    }
  }
  return {};
}

Result<> ProxyServer::receive_client(Channel& channel) {
  auto message = channel.receive("client");
  if (!message) return std::unexpected(message.error());
  const auto transport = [&](size_t i) {
    return i < message->sockets.size() ? std::make_unique<net::SocketTransport>(message->sockets[i].release())
                                       : nullptr;
  };
  const uint64_t id = next_id_++;
  Client::Owner& owner = *this;
  Client& client = *(clients_[id] = std::make_unique<Client>(io_, owner, id, transport(0), now_));
  if (auto restored = client.restore(message->body, transport(1), now_); !restored) return restored;
  if (client.core.read_only()) {
    Fields fields(message->body);
    reads_.describe_client(fields, client);
    if (auto valid = fields.result(); !valid) return valid;
  }
  if (client.interrupted) interruptions_.client_waits(now_);
  serve_soon(client);
  return {};
}

}  // namespace holdfast::sentinel::proxy
