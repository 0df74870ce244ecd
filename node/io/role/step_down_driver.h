// Asks a node that may have replaced this primary for its role and history (see node/role/step_down.h). Executor thread
// only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <memory>
#include <string>

#include "common/net/resp_link.h"
#include "common/net/timer.h"
#include "node/replication/role_environment.h"

namespace holdfast::node {

class StepDownDriver final : private net::RespLink::Handler {
 public:
  StepDownDriver(boost::asio::io_context& io, const ReplicationConfig& config) : io_(io), config_(config), timer_(io) {}
  ~StepDownDriver() override { cancel(); }

  void ask(const Endpoint& node, RoleLinks::Answered done);
  // Sends other commands than ROLE and INFO.
  void ask(const Endpoint& node, std::span<const net::RespLink::Command> commands, RoleLinks::Answered done);
  void cancel();

 private:
  void on_link_up(net::RespLink&, const std::string&) override {}
  void on_link_down(net::RespLink&, const Error& error) override { finish(std::unexpected(error)); }
  void on_link_push(net::RespLink&, const resp::Reply&) override {}
  void finish(Result<std::span<const resp::Reply>> answers);

  boost::asio::io_context& io_;
  const ReplicationConfig& config_;
  RoleLinks::Answered done_;
  std::shared_ptr<net::RespLink> link_;
  net::Timer timer_;
};

}  // namespace holdfast::node
