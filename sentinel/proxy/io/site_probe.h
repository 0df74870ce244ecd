// Asks the primary whether its site has caught up, for the proxy's health check. It keeps its connection only while that
// primary belongs to a site. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/link/node_status.h"
#include "common/net/resp_link.h"
#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

class SiteProbe final : private net::RespLink::Handler {
 public:
  // The address in `options` is ignored.
  SiteProbe(boost::asio::io_context& io, net::RespLink::Options options) : io_(io), options_(std::move(options)) {}
  ~SiteProbe() override { close(); }

  void poll(const Endpoint& primary, Instant now);
  // Returns nothing if this primary has not replied recently.
  std::optional<link::NodeStatus::Site> site() const { return site_; }

 private:
  void take_reply(const resp::Reply& reply);
  void close();

  void on_link_up(net::RespLink& /*link*/, const std::string& /*local_address*/) override {}
  void on_link_down(net::RespLink& /*link*/, const Error& /*error*/) override;
  void on_link_push(net::RespLink& /*link*/, const resp::Reply& /*message*/) override {}

  boost::asio::io_context& io_;
  net::RespLink::Options options_;
  std::shared_ptr<net::RespLink> connection_;
  std::optional<link::NodeStatus::Site> site_;
  Instant asked_at_;
  bool awaits_reply_ = false;
};

}  // namespace holdfast::sentinel::proxy
