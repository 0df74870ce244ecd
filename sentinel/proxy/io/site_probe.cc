#include "sentinel/proxy/io/site_probe.h"

#include <span>

namespace holdfast::sentinel::proxy {

void SiteProbe::poll(const Endpoint& primary, Instant now) {
  constexpr Seconds kReplyTimeout{5};
  constexpr Seconds kPauseWithoutSite{60};  // CONFIG SET can give the primary a site-name.
  if (std::exchange(options_.address, primary) != primary || (awaits_reply_ && now - asked_at_ > kReplyTimeout)) {
    close();
    site_.reset();
  }
  if (awaits_reply_ || (site_ == link::NodeStatus::Site::none && now - asked_at_ < kPauseWithoutSite)) return;
  if (connection_ == nullptr) connection_ = net::RespLink::open(io_, options_, *this);
  awaits_reply_ = true;
  asked_at_ = now;
  const net::RespLink::Command status{"PROXY", "STATUS"};
  connection_->send({&status, 1}, [this](std::span<const resp::Reply> replies) { take_reply(replies[0]); });
}

// Other servers reply with an error, and belong to no site.
void SiteProbe::take_reply(const resp::Reply& reply) {
  using Site = link::NodeStatus::Site;
  awaits_reply_ = false;
  const std::optional<link::NodeStatus> status = link::parse_node_status(reply);
  const bool is_unsupported = reply.text.starts_with("ERR unknown") || reply.text.starts_with("NO");
  // A node that is loading does not know yet whether its data belongs to a site.
  if (status && status->state != link::NodeStatus::State::unavailable) {
    site_ = status->site;
  } else {
    site_ = is_unsupported ? std::optional(Site::none) : std::nullopt;
  }
  if (!status || site_ == Site::none) close();
}

void SiteProbe::on_link_down(net::RespLink& /*link*/, const Error& /*error*/) {
  close();
  site_.reset();
}

void SiteProbe::close() {
  if (const auto connection = std::exchange(connection_, nullptr)) connection->close();
  awaits_reply_ = false;
}

}  // namespace holdfast::sentinel::proxy
