// Serves the connections of PROXY WATCH on the pulse thread, and sends them a notice while a link's request keeps the
// executor from serving. The public functions are for the executor. A process has only one of these.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <list>
#include <memory>
#include <string_view>

#include "common/base/result.h"
#include "common/net/stream.h"
#include "common/net/timer.h"
#include "common/server/server.h"
#include "node/io/process/pulse_thread.h"
#include "node/proxy/running_request.h"

namespace holdfast::node {

class ProxyWatchers {
 public:
  ProxyWatchers(PulseThread& thread, RunningRequest& running);
  ~ProxyWatchers();  // stops the thread
  ProxyWatchers(const ProxyWatchers&) = delete;
  ProxyWatchers& operator=(const ProxyWatchers&) = delete;

  // Takes the client's connection from the server, after the reply to its current request. Beyond `limit`
  // connections, the oldest ones are closed, so that idle strangers cannot keep a proxy out.
  Result<> add(server::Server& server, server::Session& session, uint32_t limit);
  uint32_t size() const { return size_; }

 private:
  struct Watcher final : net::StreamEvents {
    Watcher(boost::asio::io_context& io, std::unique_ptr<net::Transport> transport);
    void readable() override;
    void writable() override {}
    void send(std::string_view notice);

    net::Stream stream;
  };

  static void report_crash();
  void sample();
  uint64_t resident_bytes();

  PulseThread& thread_;
  RunningRequest& running_;
  std::atomic<uint32_t> size_ = 0;
  std::atomic<bool> crashed_ = false, crash_reported_ = false;
  // Of the pulse thread.
  std::list<Watcher> watchers_;
  net::Timer timer_;
  std::chrono::steady_clock::time_point sampled_at_;
  int statm_ = -1;  // /proc/self/statm stays open, because every sample reads it
};

}  // namespace holdfast::node
