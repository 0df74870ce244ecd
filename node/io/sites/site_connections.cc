#include "node/io/sites/site_connections.h"

#include <algorithm>
#include <utility>

namespace holdfast::node {

namespace {

// Beyond this, changes wait in the outbox, where repeated writes to a key take no more memory.
constexpr size_t kSiteOutputWindow = 1024 * 1024;
// Each offer of a message parses it again.
constexpr Millis kOfferAgainAfter{40};

}  // namespace

SiteConnections::SiteConnections(server::Server& server, std::function<void()> wake)
    : server_(server), wake_(std::move(wake)) {}

void SiteConnections::set_peers(const std::vector<SitePeer>& peers) {
  const auto former = std::exchange(addresses_, {});
  for (const SitePeer& peer : peers) {
    const auto known = former.find(peer.name);
    const bool unchanged = known != former.end() && known->second->all() == peer.addresses;
    addresses_[peer.name] = unchanged ? known->second : std::make_shared<PeerAddresses>(peer.addresses);
  }
}

void SiteConnections::adopt(server::Session& session, std::string_view greeting) {
  server_.client_memory.forget(session);
  session.type = server::ClientType::site;
  session.no_evict = true;
  session.suspend();
  callers_[++last_id_] = {session.id, std::string(greeting)};
}

// A peer closes both connections together, so its last messages must be read before its call is reported as lost.
void SiteConnections::deliver(sites::SiteMachine& machine) {
  deliver_greetings(machine);
  for (auto& [id, dialed] : dialed_) deliver_messages(machine, id, dialed);
  // The packets of two peers can take turns waiting for each other.
  constexpr int kMostPasses = 8;
  for (int pass = 0; pass < kMostPasses; ++pass) {
    const auto next = std::ranges::find_if(dialed_, [&](const auto& each) { return machine.can_continue(each.first); });
    if (next == dialed_.end()) break;
    next->second.retry_at = {};
    deliver_messages(machine, next->first, next->second);
    wake_();
  }
  report_lost_callers(machine);
  std::erase_if(dialed_, [](const auto& entry) { return entry.second.closed; });
}

// The machine may close any connection in any event, so these loops keep no iterator.
void SiteConnections::deliver_greetings(sites::SiteMachine& machine) {
  sites::ConnectionId id = 0;
  for (auto caller = callers_.begin(); caller != callers_.end(); caller = callers_.upper_bound(id)) {
    id = caller->first;
    if (const auto greeting = std::exchange(caller->second.greeting, std::nullopt)) machine.accept(id, *greeting);
  }
}

void SiteConnections::report_lost_callers(sites::SiteMachine& machine) {
  sites::ConnectionId id = 0;
  for (auto caller = callers_.begin(); caller != callers_.end(); caller = callers_.upper_bound(id)) {
    id = caller->first;
    if (caller->second.finishing || open_session(id) != nullptr) continue;
    machine.disconnected(id, "the peer has closed the connection");
  }
}

void SiteConnections::deliver_messages(sites::SiteMachine& machine, sites::ConnectionId id, Dialed& dialed) {
  if (dialed.closed || server_.now() < dialed.retry_at) return;
  if (!is_listed(dialed)) return machine.disconnected(id, "its address has been removed from site-peer");
  if (!dialed.dial->problem().empty()) return machine.disconnected(id, dialed.dial->problem());
  DialedConnection* connection = dialed.dial->connection();
  if (connection == nullptr) return;
  if (connection->read() > 0) machine.receiving(id);
  while (!dialed.closed) {
    const Result<std::string_view> message = connection->front();
    if (!message) return machine.disconnected(id, message.error().text);
    if (message->empty()) return;
    if (!dialed.finishing && !machine.receive(id, *message)) {
      dialed.retry_at = server_.now() + kOfferAgainAfter;
      return;
    }
    received_bytes_ += message->size();
    connection->pop(message->size());
  }
}

bool SiteConnections::is_listed(const Dialed& dialed) const {
  const auto peer = addresses_.find(dialed.peer);
  return peer != addresses_.end() && dialed.dial->uses_only(*peer->second);
}

server::Session* SiteConnections::open_session(sites::ConnectionId id) const {
  const auto caller = callers_.find(id);
  server::Session* session = caller == callers_.end() ? nullptr : server_.find(caller->second.session);
  return session == nullptr || session->closing ? nullptr : session;
}

sites::ConnectionId SiteConnections::dial(std::string_view peer, DialedConnection::Options options,
                                          std::string greeting) {
  const auto& addresses = addresses_.at(std::string(peer));
  dialed_[++last_id_] = {std::string(peer), std::make_unique<PeerDial>(server_.io(), addresses, std::move(options),
                                                                       std::move(greeting), wake_)};
  return last_id_;
}

void SiteConnections::send(sites::ConnectionId id, std::string_view message) {
  server::Session* session = open_session(id);
  if (session == nullptr) return;
  callers_.at(id).refused = sites::is_refusal(message);
  sent_bytes_ += message.size();
  session->reply().raw(message);
  session->output_ready();
}

bool SiteConnections::has_room(sites::ConnectionId id) const {
  const server::Session* session = open_session(id);
  return session != nullptr && session->output_bytes() < kSiteOutputWindow;
}

void SiteConnections::close(sites::ConnectionId id) {
  if (const auto dialed = dialed_.find(id); dialed != dialed_.end()) {
    dialed->second.closed = true;
    return dialed->second.dial->close();
  }
  const auto caller = callers_.extract(id);
  server::Session* session = caller.empty() ? nullptr : server_.find(caller.mapped().session);
  if (session == nullptr) return;
  // Under load, a refusal is always still at the reply gate, and the peer's operator would never see it.
  if (caller.mapped().refused && !session->closing) return session->close_after_reply();
  session->send_ahead();
  session->close_now();
}

void SiteConnections::close_all() {
  dialed_.clear();
  while (!callers_.empty()) close(callers_.begin()->first);
}

void SiteConnections::finish(const std::vector<std::string>& peers) {
  for (auto& [id, dialed] : dialed_) dialed.finishing |= std::ranges::count(peers, dialed.peer) > 0;
  for (auto& [id, caller] : callers_) {
    caller.finishing = true;
    if (server::Session* session = open_session(id)) session->close_after_reply();
  }
}

void SiteConnections::report_closed(sites::SiteMachine& machine) {
  for (auto& [id, dialed] : dialed_) {
    if (dialed.finishing) deliver_messages(machine, id, dialed);
  }
  report_lost_callers(machine);
}

bool SiteConnections::finishing() const {
  return std::ranges::any_of(dialed_, [](const auto& entry) { return entry.second.finishing && !entry.second.closed; });
}

size_t SiteConnections::input_buffer_bytes() const {
  size_t bytes = 0;
  for (const auto& [id, dialed] : dialed_) {
    if (const DialedConnection* connection = dialed.dial->connection()) bytes += connection->buffer_bytes();
  }
  return bytes;
}

}  // namespace holdfast::node
