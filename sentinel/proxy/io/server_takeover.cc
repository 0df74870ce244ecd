// The parts of ProxyServer and Client that pass their sockets and state to a new process, and restore them there. Other
// releases read these fields, so follow the rules in sentinel/proxy/core/fields.h when you change them.
#include <algorithm>
#include <array>
#include <utility>

#include "common/net/resolver.h"
#include "sentinel/proxy/core/saved_state.h"
#include "sentinel/proxy/io/proxy_server.h"
#include "sentinel/proxy/io/trial_connection.h"
#include "sentinel/proxy/takeover/channel.h"
#include "sentinel/proxy/takeover/offer.h"

namespace holdfast::sentinel::proxy {

namespace {

// Where a client's link is, if it is a channel. Trunks count from 1, in the order of their messages.
struct ChannelPlace {
  size_t trunk = 0;
  link::TrunkEnd::ChannelId channel = 0;

  void describe(Fields& field) {
    field("trunk", trunk);
    field("channel", channel);
  }
};

struct SavedTrunk {
  TrunkPool::Key key;
  bool takes_channels = false;
  std::string state;

  void describe(Fields& field) {
    key.describe(field);
    field("takes_channels", takes_channels);
    field("state", state);
  }
};

ChannelPlace place_of(const Client& client, const std::vector<TrunkPool::Passed>& trunks) {
  const trunk::Channel* channel = client.channel();
  for (size_t i = 0; channel != nullptr && i < trunks.size(); ++i) {
    if (trunks[i].trunk.get() == &channel->trunk()) return {i + 1, channel->id()};
  }
  return {};
}

}  // namespace

// --- The fields.

void TrunkPool::Key::describe(Fields& field) {
  field("node", node);
  field("source_address", source_address);
  field("for_reads", for_reads);
}

void ProxyServer::describe(Fields& field) {
  field("sentinels", sentinels_);
  field("primary", primary_);
  field("partitioned", partitioned_);
  field("healing_until", healing_until_);
  field("reads", reads_);
  field("outage", outage_);
  field("read_outage", read_outage_);
  field("deliveries", deliveries_);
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

std::optional<std::vector<int>> Client::passable_sockets(bool with_trunk) const {
  const ProxiedClient::State state = core.state();
  if (state == ProxiedClient::State::ended) return std::nullopt;
  if (with_trunk) return has_client() ? std::vector{client_.stream->fd()} : std::vector<int>();
  if (!has_client() || !client_.stream->is_plain()) return std::nullopt;
  const bool served = state == ProxiedClient::State::linked || state == ProxiedClient::State::relayed;
  if (served && node_.stream->is_plain()) return std::vector{client_.stream->fd(), node_.stream->fd()};
  if (!core.survives_link_loss() || core.input_ended()) return std::nullopt;
  return std::vector{client_.stream->fd()};
}

bool Client::may_be_passed_without_link() const {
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
  offer.primary_serves = !primary_.down_since() && !partitioned_ && !outage_.wants_probe();
}

bool ProxyServer::settle_unpassable_links() {
  const PassedTrunks trunks = trunks_.passable();
  bool settled = true;
  for (const auto& [id, client] : clients_) {
    if (!client->may_be_passed_without_link() || place_of(*client, trunks).trunk != 0) continue;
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

std::vector<Client*> ProxyServer::passable_clients(const PassedTrunks& trunks) const {
  std::vector<Client*> passed;
  for (const auto& [id, client] : clients_) {
    if (client->passable_sockets(place_of(*client, trunks).trunk != 0)) passed.push_back(client.get());
  }
  return passed;
}

Result<size_t> ProxyServer::send_state(Channel& channel) {
  const PassedTrunks trunks = trunks_.passable();
  const std::vector<Client*> passed = passable_clients(trunks);
  size_t count = passed.size(), trunk_count = trunks.size();
  facts_.rejected_connections = listeners_.rejected_connections();
  Fields shared;
  describe(shared);
  shared("clients", count);
  shared("trunks", trunk_count);
  auto sent = channel.send("state", shared.take_text());
  for (const auto& [key, trunk] : trunks) {
    Fields fields;
    SavedTrunk{key, trunk->takes_channels(), trunk->save()}.describe(fields);
    if (sent) sent = channel.send("trunk", fields.take_text(), std::array{trunk->fd()});
  }
  for (size_t i = 0; sent && i < count; ++i) {
    Fields fields;
    passed[i]->describe(fields);
    if (passed[i]->core.read_only()) reads_.describe_client(fields, *passed[i]);
    ChannelPlace place = place_of(*passed[i], trunks);
    place.describe(fields);
    sent = channel.send("client", fields.take_text(), *passed[i]->passable_sockets(place.trunk != 0));
  }
  if (!sent) return std::unexpected(sent.error());
  return count;
}

// Closing this process's copy of a socket sends nothing, because the new process still has it.
size_t ProxyServer::retire() {
  now_ = clock_.now();
  listeners_.abandon();
  http_->stop();
  const PassedTrunks trunks = trunks_.passable();
  const std::vector<Client*> passed = passable_clients(trunks);
  for (const auto& [key, trunk] : trunks) trunk->close();  // first, so that closing its channels sends nothing either
  for (Client* client : passed) client->scheduled = false;
  std::erase_if(scheduled_, [](const Client* client) { return !client->scheduled; });
  for (Client* client : passed) {
    route_of(*client).leave(*client);
    if (client->interrupted) interruptions_.client_gone(now_);
    remove(*client);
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
  const bool had_socket = std::exchange(real_, true);
  const bool has_link = link != nullptr;
  if (has_link) {
    node_.open(io_, std::move(link));
  } else {
    close_node();
    core.link_lost(false, now);
  }
  if ((had_socket && !has_client()) || (has_link && node_.stream == nullptr))
    return fail("the event loop has no room for its sockets");
  known_state = core.state();
  return {};
}

Result<> ProxyServer::receive_state(Channel& channel) {
  const auto state = channel.receive("state");
  if (!state) return std::unexpected(state.error());
  now_ = clock_.now();
  Fields shared(state->body);
  describe(shared);
  size_t count = 0, trunk_count = 0;
  shared("clients", count);
  shared("trunks", trunk_count);
  facts_.primary = sentinels_.locator().primary();
  shared.require("primary", facts_.primary || primary_.down_since());
  if (auto valid = shared.result(); !valid) return valid;
  if (facts_.primary) primary_.set_address(*facts_.primary);
  PassedTrunks trunks;
  while (trunks.size() < trunk_count) {
    if (const auto received = receive_trunk(channel, trunks); !received) {
      return fail("cannot take over a trunk: {}", received.error().text);
    }
  }
  for (; count > 0; --count) {
    if (const auto received = receive_client(channel, trunks); !received) {
      return fail("cannot take over a client: {}", received.error().text);
    }
  }
  for (const auto& [key, trunk] : trunks) trunk->close_unclaimed();
  return {};
}

Result<> ProxyServer::receive_trunk(Channel& channel, PassedTrunks& trunks) {
  auto message = channel.receive("trunk");
  if (!message) return std::unexpected(message.error());
  SavedTrunk saved;
  Fields fields(message->body);
  saved.describe(fields);
  fields.require("socket", message->sockets.size() == 1);
  if (auto valid = fields.result(); !valid) return valid;
  auto transport = std::make_unique<net::SocketTransport>(message->sockets[0].release());
  trunks.push_back({saved.key, trunks_.add(saved.key, std::move(transport), saved.takes_channels)});
  return trunks.back().trunk->restore(saved.state);
}

Result<> ProxyServer::receive_client(Channel& channel, const PassedTrunks& trunks) {
  auto message = channel.receive("client");
  if (!message) return std::unexpected(message.error());
  const auto transport = [&](size_t i) {
    return i < message->sockets.size() ? std::make_unique<net::SocketTransport>(message->sockets[i].release())
                                       : nullptr;
  };
  Fields fields(message->body);
  ChannelPlace place;
  place.describe(fields);
  std::unique_ptr<net::Transport> link = transport(1);
  if (place.trunk != 0 && place.trunk <= trunks.size())
    link = trunks[place.trunk - 1].trunk->claim_channel(place.channel);
  fields.require("channel", place.trunk == 0 ? !message->sockets.empty() : link != nullptr);
  if (auto valid = fields.result(); !valid) return valid;
  const uint64_t id = next_id_++;
  Client::Owner& owner = *this;
  Client& client = *(clients_[id] = std::make_unique<Client>(io_, owner, id, transport(0), now_));
  if (auto restored = client.restore(message->body, std::move(link), now_); !restored) return restored;
  client.core.use_passwords(passwords_.of_clients());
  if (options_.disconnect_tracking) client.core.pin_while_tracking();
  if (client.core.read_only()) {
    reads_.describe_client(fields, client);
    if (auto valid = fields.result(); !valid) return valid;
  }
  if (client.interrupted) interruptions_.client_waits(now_);
  serve_soon(client);
  return {};
}

}  // namespace holdfast::sentinel::proxy
