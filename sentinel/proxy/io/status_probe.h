// The proxy's connection for PROXY STATUS to one node. It passes the outcomes to the ReplicaChooser. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/net/resp_link.h"
#include "sentinel/proxy/core/replica_chooser.h"

namespace holdfast::sentinel::proxy {

class StatusProbe final : private net::RespLink::Handler {
 public:
  // `reported` is called after each outcome, and must not destroy the probe.
  StatusProbe(boost::asio::io_context& io, const Clock& clock, net::RespLink::Options options, ReplicaChooser& chooser,
              std::function<void()> reported)
      : io_(io), clock_(clock), options_(std::move(options)), chooser_(chooser), reported_(std::move(reported)) {}
  ~StatusProbe() override { close(); }

  void ask();                                              // now, or as soon as the previous question has its reply
  const std::string& problem() const { return problem_; }  // why the last question failed

 private:
  void take_reply(const resp::Reply& reply);
  void report_failure(std::string problem);
  void close();

  void on_link_up(net::RespLink& /*link*/, const std::string& /*local_address*/) override {}
  void on_link_down(net::RespLink& link, const Error& error) override;
  void on_link_push(net::RespLink& /*link*/, const resp::Reply& /*message*/) override {}

  boost::asio::io_context& io_;
  const Clock& clock_;
  const net::RespLink::Options options_;
  ReplicaChooser& chooser_;
  const std::function<void()> reported_;
  std::string problem_;

  // The current connection.
  std::shared_ptr<net::RespLink> connection_;
  std::optional<Instant> asked_;  // it has not replied since
  bool ask_again_ = false, has_replied_ = false, unsupported_ = false;
};

}  // namespace holdfast::sentinel::proxy
