#include "sentinel/proxy/io/client.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>

#include <utility>

#include "common/link/certified_users.h"
#include "common/net/peer_certificate.h"
#include "common/net/socket.h"
#include "sentinel/proxy/core/link_silence.h"

namespace holdfast::sentinel::proxy {

using State = ProxiedClient::State;

// --- One socket.

void Client::Side::readable() {
  pending = true;
  client.owner_.serve_soon(client);
}

void Client::Side::writable() {
  if (this == &client.client_) client.memory.client_has_read();
  client.owner_.serve_soon(client);
}

void Client::Side::open(boost::asio::io_context& io, std::unique_ptr<net::Transport> transport) {
  is_channel = transport->shared() != nullptr;
  stream = std::make_unique<net::Stream>(io, std::move(transport), *this);
  if (stream->fd() < 0) return close();
  stream->start(net::Stream::Delivery::at_once);
}

void Client::Side::close() {
  stream.reset();
  is_channel = pending = unconfirmed = false;
}

net::Transfer Client::Side::read(std::span<char> buffer) {
  const net::Transfer received = stream->read_some(buffer);
  pending = received.status == net::IoStatus::done;
  unconfirmed = received.status == net::IoStatus::drained && !is_channel;
  if (received.must_wait()) stream->wait_readable(received.status);
  return received;
}

bool Client::Side::write(ByteQueue& queue) {
  while (!queue.empty() && !stream->waits_writable()) {
    const net::Transfer sent = stream->write_some(queue.view());
    if (sent.is_over()) return false;
    sent.must_wait() ? stream->wait_writable(sent.status) : queue.take(sent.count);
  }
  return true;
}

// --- Both.

Client::Client(boost::asio::io_context& io, Owner& owner, uint64_t id, std::unique_ptr<net::Transport> transport,
               Instant now)
    : id(id), core(now), memory(owner.memory_budget(), id, core), io_(io), owner_(owner), real_(transport != nullptr) {
  if (!real_) return;
  local_ = net::peer_is_loopback(transport->fd());
  // The path of a unix socket may have any characters, and says nothing about the client.
  const std::string name = net::peer_name(transport->fd());
  origin_ = name.ends_with(":0") ? "unixsocket" : name;
  if (const auto certificate = transport->peer_certificate())
    certified_users_ = link::text_of_users(certificate->user_names());
  client_.open(io, std::move(transport));
  if (!has_client()) close_client();
}

Client::~Client() { close_node(); }

void Client::connected(std::unique_ptr<net::Transport> transport, const ProxyOptions& options,
                       const KnownPasswords& passwords, Instant now) {
  const bool may_relay = local_ || !options.protected_mode || !net::peer_is_loopback(transport->fd());
  node_.open(io_, std::move(transport));
  node_heard_ = now;
  if (node_.stream != nullptr)
    core.greet({origin_, local_, may_relay, options.hold_time, &passwords, certified_users_}, now);
}

trunk::Channel* Client::channel() const {
  return node_.is_channel ? static_cast<trunk::Channel*>(node_.stream->shared()) : nullptr;
}

void Client::close_node() {
  channel_request.reset();
  if (connector != nullptr) std::exchange(connector, nullptr)->cancel();
  node_.close();
  node_deaf_ = probing_ = false;
}

// While the node is down, all other clients wait for a single greeting, so that must not wait for TCP.
bool Client::node_is_silent(Instant now) {
  if (node_.stream == nullptr) return false;
  const bool linked = core.state() == State::linked, probes = core.state() == State::greeting || (linked && !real_);
  if (std::exchange(probing_, probes) != probes && !node_.is_channel)
    net::set_keepalive(node_descriptor(),
                       probes ? LinkSilence::kProbeKeepaliveSeconds : LinkSilence::kKeepaliveSeconds);
  const Millis patience = probes ? LinkSilence::kProbePatience : LinkSilence::kPatience;
  // Heartbeats spare a healthy link the system call.
  return (linked || probes) && now - node_heard_ >= patience && net::host_is_silent(node_descriptor(), patience);
}

bool Client::host_has_vanished(Seconds keepalive, Instant now) {
  return has_client() && host_.has_vanished(client_.stream->fd(), net::HostWatch::keepalive_patience(keepalive), now);
}

bool Client::is_stalled_by_partition(Instant now) const {
  if (core.state() != State::linked || node_.pending || !core.survives_link_loss() || core.input_ended()) return false;
  const LinkSilence silence{.unheard = now - node_heard_,
                            .unanswered = core.overdue_for(now).value_or(Nanos(0)),
                            .retransmits = net::host_is_silent(node_descriptor(), Millis(0))};
  return silence.outlasts_partition();
}

void Client::close_client() {
  client_.close();
  core.end(std::nullopt);
  core.to_client().clear();
}

size_t Client::input_to_read() {
  if (!client_.pending || input_paused) return 0;
  if (discards_input()) return MemoryBudget::kMaxRead;
  return core.takes_input() ? memory.admit_input() : 0;
}

bool Client::read_client(std::span<char> buffer, Instant now) {
  const size_t bytes = input_to_read();
  if (bytes == 0) return false;
  const net::Transfer received = client_.read(buffer.first(bytes));
  if (received.count > 0) {
    discards_input() ? drain_->input_discarded(now) : core.take_input({buffer.data(), received.count}, now);
  }
  if (received.count >= MemoryBudget::kMinShare) memory.count();
  // A client that closes its socket without reading its replies resets the connection, but its requests still count.
  if (received.is_over()) core.end_input(now);
  return true;
}

bool Client::read_node(std::span<char> buffer, Instant now) {
  const size_t bytes = output_to_read();
  if (bytes == 0) return false;
  const net::Transfer received = node_.read(buffer.first(bytes));
  if (received.count > 0) {
    node_heard_ = now;
    core.take_output({buffer.data(), received.count}, now);
  }
  if (received.count >= MemoryBudget::kMinShare) memory.count();
  if (received.is_over()) core.link_lost(false, now);
  return true;
}

void Client::write(Instant now) {
  if (has_client() && !core.to_client().empty() && !client_.write(core.to_client())) {
    // What it has sent is still passed on.
    client_.close();
    core.end_input(now);
  }
  if (!has_client()) core.to_client().clear();
  if (node_.stream == nullptr) return;
  while (core.has_bytes_for_node() && !node_deaf_ && !node_.stream->waits_writable()) {
    ByteQueue& bytes = core.to_node();
    if (bytes.empty()) break;  // They are beyond the link's window.
    // The last replies may still be in the socket, and the read finds the failure behind them.
    if (!node_.write(bytes)) node_deaf_ = node_.pending = true;
  }
  if (core.state() == State::relayed && core.sends_no_more() && core.to_node().empty() && !node_deaf_) {
    const net::IoStatus status = node_.stream->shutdown();
    node_deaf_ = !net::Transfer{.status = status}.must_wait();
    if (!node_deaf_) node_.stream->wait_writable(status);
  }
}

// In one turn, a client rarely has output for both sockets.
net::SendBatch::Output Client::output_for_batch() {
  const bool replies = !core.to_client().empty();
  const net::Stream* stream = (replies ? client_ : node_).stream.get();
  if (stream == nullptr || !stream->is_plain() || stream->waits_writable() || (!replies && node_deaf_)) return {};
  batched_ = replies ? &core.to_client() : &core.to_node();
  return {stream->fd(), batched_->view()};
}

void Client::confirm() {
  for (Side* side : {&client_, &node_}) side->pending |= std::exchange(side->unconfirmed, false);
}

// --- Draining.

void Client::drain(Instant began, Instant now) {
  if (!real_) return;
  if (drain_ == nullptr) drain_ = std::make_unique<Drain>(began);
  drain_->advance(core, client_.pending, now);
  write(now);
}

bool Client::finish(Instant now) {
  const bool sent = core.to_client().empty();
  if (drain_ == nullptr || !has_client() || (sent && core.input_ended())) return sent;
  if (sent && !output_ended_) output_ended_ = !net::Transfer{.status = client_.stream->shutdown()}.must_wait();
  int unacknowledged = 0;
  (void)::ioctl(client_.stream->fd(), SIOCOUTQ, &unacknowledged);
  return drain_->may_close(core.to_client().size() + static_cast<size_t>(unacknowledged), now);
}

}  // namespace holdfast::sentinel::proxy
