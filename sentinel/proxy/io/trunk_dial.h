// Connects to a node and asks it for a trunk. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <memory>
#include <string>

#include "common/base/result.h"
#include "common/net/connector.h"
#include "common/net/stream.h"

namespace holdfast::sentinel::proxy {

class TrunkDial final : private net::StreamEvents {
 public:
  // Gets the connection, null if the node has refused, or why the node could not be asked. It may destroy the dial.
  using Done = std::function<void(Result<std::unique_ptr<net::Transport>>)>;

  TrunkDial(boost::asio::io_context& io, net::Connector::Options options, Done done);
  ~TrunkDial();
  TrunkDial(const TrunkDial&) = delete;
  TrunkDial& operator=(const TrunkDial&) = delete;

  void check_silence();  // call it regularly

 private:
  void connected(Result<std::unique_ptr<net::Transport>> transport);
  void readable() override;
  void writable() override;
  void finish(Result<std::unique_ptr<net::Transport>> result);

  boost::asio::io_context& io_;
  Done done_;
  std::shared_ptr<net::Connector> connector_;
  std::unique_ptr<net::Stream> stream_;
  std::string request_, reply_;
};

}  // namespace holdfast::sentinel::proxy
