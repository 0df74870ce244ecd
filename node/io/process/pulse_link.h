// The node's end of one pulse link. It accepts only SLAVEOF PULSE. Pulse thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/hello/pulse.h"
#include "common/net/stream.h"

namespace holdfast::node {

class PulseLink final : private net::StreamEvents {
 public:
  struct Hooks {
    std::function<Pulse(const PulseRequest&)> answer;
    std::function<void()> closed;  // must not destroy the link
  };

  PulseLink(boost::asio::io_context& io, std::unique_ptr<net::Transport> transport, Hooks hooks);
  // Sends the reply to the request that has opened the link, and begins to read.
  void start(const Pulse& first);

 private:
  void readable() override;
  void writable() override {}
  bool answer_input();
  bool send(const Pulse& pulse);
  void close();

  net::Stream stream_;
  const Hooks hooks_;
  std::string input_;
};

}  // namespace holdfast::node
