// The proxy's connection for PROXY WATCH, on which the primary names a request that runs for long or has crashed it.
// Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "common/link/running_notice.h"
#include "common/net/resp_link.h"

namespace holdfast::sentinel::proxy {

class PrimaryWatch final : private net::RespLink::Handler {
 public:
  using Noticed = std::function<void(const link::RunningNotice&)>;
  // The address in `options` is ignored. `broken` is called when the connection ends other than by close().
  PrimaryWatch(boost::asio::io_context& io, net::RespLink::Options options, Noticed noticed,
               std::function<void()> broken)
      : io_(io), options_(std::move(options)), noticed_(std::move(noticed)), broken_(std::move(broken)) {}
  ~PrimaryWatch() override { close(); }

  // Connects, unless it is connected or the primary does not know the command.
  void keep_open(const Endpoint& primary);
  void forget_refusal() { unsupported_ = false; }  // another process may have the primary's address now
  void close();

 private:
  void on_link_up(net::RespLink& /*link*/, const std::string& /*local_address*/) override {}
  void on_link_down(net::RespLink& /*link*/, const Error& /*error*/) override;
  void on_link_push(net::RespLink& /*link*/, const resp::Reply& message) override;

  boost::asio::io_context& io_;
  net::RespLink::Options options_;
  const Noticed noticed_;
  const std::function<void()> broken_;
  std::shared_ptr<net::RespLink> connection_;
  bool unsupported_ = false;
};

}  // namespace holdfast::sentinel::proxy
