// The thread that speaks for the node while the executor runs a long command. It starts when it is first needed.
#pragma once

#include <boost/asio/io_context.hpp>
#include <thread>

#include "common/base/result.h"
#include "common/net/socket.h"

namespace holdfast::node {

class PulseThread {
 public:
  PulseThread() = default;
  PulseThread(const PulseThread&) = delete;
  PulseThread& operator=(const PulseThread&) = delete;
  ~PulseThread() { stop(); }

  // Other threads may only post to this event loop. Nothing on it may block, not even on the server log's disk.
  boost::asio::io_context& io() { return io_; }
  // Does nothing if the thread is running. Executor thread only.
  Result<> start();
  // Ends the thread for good. Call this before destroying anything that its handlers use.
  void stop();

 private:
  boost::asio::io_context io_{net::kOneThread};
  std::thread thread_;
};

}  // namespace holdfast::node
