// Carries out what node/role/step_down.h decides: passes it the hellos published on this node, queries the
// successor that a hello names, and follows the successor once it has confirmed. Executor thread only; never blocks.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/hello/hello.h"
#include "common/net/resp_link.h"
#include "common/time/clock.h"
#include "node/replication/config.h"
#include "node/replication/replication.h"
#include "node/replication/replication_log.h"
#include "node/role/step_down.h"

namespace holdfast::node {

class StepDownDriver final : private net::RespLink::Handler {
 public:
  static constexpr Millis kPatience{1000};  // time limit for connecting to the successor and getting its answers

  struct Environment {
    boost::asio::io_context& io;
    const Clock& clock;
    const ReplicationConfig& config;
    const ReplicationLog& stream;
    std::function<std::vector<ReplicaRow>()> replicas;
    std::function<bool()> may_follow;  // no other change of role is under way
    std::function<Result<std::string>(const Endpoint& successor)> follow;
  };

  explicit StepDownDriver(Environment environment) : env_(std::move(environment)), timer_(env_.io) {}
  ~StepDownDriver() override { end_look(); }

  // Call when a client publishes to __sentinel__:hello. `names_us`: the hello's primary has an address of this node.
  void heard(const Hello& hello, bool names_us);
  // Call when the role has changed or is about to.
  void forget();

 private:
  void on_link_up(net::RespLink&, const std::string&) override {}
  void on_link_down(net::RespLink&, const Error& error) override { give_up(error.text); }
  void on_link_push(net::RespLink&, const resp::Reply&) override {}

  void look(const Endpoint& successor);
  void answered(std::span<const resp::Reply> answers);
  void give_up(std::string_view why);
  void end_look();

  Environment env_;
  StepDown decision_;
  std::string announcement_;  // describes the hello being checked, for the log
  Endpoint successor_;
  std::shared_ptr<net::RespLink> link_;
  boost::asio::steady_timer timer_;
};

}  // namespace holdfast::node
