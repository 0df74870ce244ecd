#include "sentinel/proxy/io/upstream.h"

#include <cerrno>
#include <utility>

#include "common/log/log.h"
#include "sentinel/proxy/core/link_silence.h"

namespace holdfast::sentinel::proxy {

namespace {

using Outcome = WaitingRoom::Outcome;
using State = ProxiedClient::State;

constexpr Seconds kConnectTimeout{2};

Outcome outcome_of(const Error& error) {
  if (error.code == ECONNREFUSED) return Outcome::refused;
  const bool responded = error.code == 0 || error.code == ECONNRESET;  // A failed TLS handshake has no error code.
  return responded ? Outcome::failed : Outcome::unreachable;
}

}  // namespace

Upstream::Upstream(const Context& context)
    : context_(context),
      watch_(
          context.io,
          {.address = {},
           .source_address = context.options.bind_source_addr,
           .connect_timeout = kConnectTimeout,
           .keepalive_seconds = LinkSilence::kKeepaliveSeconds,
           .encryption = context.encryption,
           .limits = {.max_bulk = 1024, .max_items = 64}},
          [this](const link::RunningNotice& notice) { context_.owner.take_notice(notice); },
          [this] { context_.owner.notices_lost(Loss::process_ended); }),
      room_(context.clock.now(), context.encryption != nullptr),
      admit_timer_(context.io) {}

void Upstream::set_address(const Endpoint& address) {
  if (address_) distrust_trunks();
  address_ = address;
  watch_.close();
  watch_.keep_open(address);
  room_.primary_changed();
}

void Upstream::distrust_trunks() { context_.trunks.distrust(*address_, context_.for_reads); }

void Upstream::keep_watching() {
  if (!room_.down_since()) watch_.keep_open(*address_);
}

void Upstream::leave(Client& client) {
  end_attempt(client, Outcome::abandoned);
  client.close_node();
  if (client.ticket) room_.leave(*std::exchange(client.ticket, std::nullopt));
}

void Upstream::admit(Instant now) {
  if (!address_) return;
  while (const auto id = room_.admit(now)) connect(*context_.owner.find(*id));
  const auto deadline = room_.deadline();
  if (!deadline || deadline == admit_at_) return;
  admit_at_ = deadline;
  admit_timer_.start(*deadline - now, [this] {
    admit_at_.reset();
    admit(context_.clock.now());
  });
}

void Upstream::connect(Client& client) {
  // The watch comes first, because a node cannot accept it while it is running a request.
  if (!client.is_real()) watch_.forget_refusal();
  if (!client.is_real() || room_.down_since() || client.core.has_been_linked()) watch_.keep_open(*address_);
  client.ticket.reset();
  client.attempting = true;
  const Instant began = context_.clock.now();
  const ProxyOptions& options = context_.options;
  // The proxy's own link has a socket, so that it can show that the node is reachable while a trunk is stalled.
  if (!client.is_real()) return connect_socket(client, began);
  const bool encrypted = context_.encryption != nullptr;
  const TrunkPool::Key key{.node = *address_,
                           .source_address = options.bind_source_addr,
                           .encrypted = encrypted,
                           .for_reads = context_.for_reads,
                           .stays = encrypted || client.is_encrypted()};
  client.channel_request = context_.trunks.request(key, connector_options(), [this, &client, began](auto channel) {
    client.channel_request.reset();
    channel && *channel == nullptr ? connect_socket(client, began) : connect_ended(client, std::move(channel), began);
  });
}

net::Connector::Options Upstream::connector_options() const {
  return {.address = *address_,
          .source_address = context_.options.bind_source_addr,
          .timeout = kConnectTimeout,
          .keepalive_seconds = LinkSilence::kKeepaliveSeconds,
          .encryption = context_.encryption};
}

void Upstream::connect_socket(Client& client, Instant began) {
  client.connector = net::Connector::start(context_.io, connector_options(), [this, &client, began](auto transport) {
    client.connector.reset();
    if (!transport) context_.trunks.forget_refusal(*address_);
    connect_ended(client, std::move(transport), began);
  });
}

void Upstream::connect_ended(Client& client, Result<std::unique_ptr<net::Transport>> transport, Instant began) {
  if (transport) room_.connected(context_.clock.now() - began);
  if (transport && client.core.state() == State::held) {
    client.connected(std::move(*transport), context_.options, context_.passwords.of_clients(), context_.clock.now());
  }
  if (client.core.state() == State::held) {
    fail_attempt(client, transport ? "the event loop has no room for the socket" : transport.error().text,
                 transport ? Outcome::failed : outcome_of(transport.error()));
  }
  context_.owner.connect_ended(client);
}

void Upstream::attempt_succeeded(Client& client) {
  if (client.attempting && !std::exchange(problem_, {}).empty() && !context_.for_reads)
    log::notice("The primary serves clients.");
  end_attempt(client, Outcome::served);
}

void Upstream::attempt_failed(Client& client, std::string_view problem) {
  fail_attempt(client, problem, problem == kSilentHost ? Outcome::unreachable : Outcome::failed);
}

void Upstream::fail_attempt(Client& client, std::string_view problem, Outcome outcome) {
  if (problem.starts_with(net::Connector::kDnsError)) {
    if (!problem_.starts_with(net::Connector::kDnsError))
      log::warning("Cannot connect clients to {}, because {}", address_->host, problem);
  } else if (problem_.empty() && context_.for_reads) {
    log::warning("The node {}:{} does not accept clients of the read port: {}", address_->host, address_->port,
                 problem);
  } else if (problem_.empty()) {
    log::warning("Holding clients, because the primary {}:{} does not serve them: {}", address_->host, address_->port,
                 problem);
  }
  problem_ = problem;
  end_attempt(client, outcome);
  client.close_node();
}

void Upstream::end_attempt(Client& client, Outcome outcome) {
  if (std::exchange(client.attempting, false)) room_.attempt_ended(outcome, context_.clock.now());
}

}  // namespace holdfast::sentinel::proxy
