#include "node/io/proxy_watchers.h"

#include <poll.h>

#include <boost/asio/post.hpp>
#include <string>
#include <utility>

#include "common/process/crash_hook.h"

namespace holdfast::node {

namespace {

ProxyWatchers* watchers_of_process = nullptr;  // for the signal handler

}  // namespace

ProxyWatchers::ProxyWatchers(PulseThread& thread, RunningRequest& running)
    : thread_(thread), running_(running), timer_(thread.io()) {
  watchers_of_process = this;
  process::crash_hook = report_crash;
}

ProxyWatchers::~ProxyWatchers() {
  process::crash_hook = nullptr;
  thread_.stop();
}

Result<> ProxyWatchers::add(server::Server& server, server::Session& session, uint32_t limit) {
  if (limit == 0) return fail("max number of clients reached");
  if (auto started = thread_.start(); !started) return started;
  const bool detached = server.detach(session, [this, limit](std::unique_ptr<net::Transport> transport) {
    ++size_;
    boost::asio::post(thread_.io(), [this, limit, transport = std::move(transport)]() mutable {
      watchers_.emplace_back(thread_.io(), std::move(transport));
      if (watchers_.size() == 1) sample();
      for (; watchers_.size() > limit; --size_) watchers_.pop_front();
    });
  });
  if (!detached) return fail("This connection cannot be used for PROXY WATCH");
  return {};
}

// The wait is bounded, because the pulse thread may need a lock that the executor holds.
void ProxyWatchers::report_crash() {
  constexpr int kPatienceMs = 500;
  ProxyWatchers& self = *watchers_of_process;
  if (self.size_ == 0 || !self.running_.any()) return;
  self.crashed_ = true;
  for (int waited = 0; waited < kPatienceMs && !self.crash_reported_; ++waited) ::poll(nullptr, 0, 1);
}

// --- The pulse thread.

void ProxyWatchers::sample() {
  const bool crashed = crashed_;
  if (const auto notice = running_.sample(crashed)) {
    const std::string text = link::text_of(*notice);
    for (Watcher& watcher : watchers_) watcher.send(text);
  }
  crash_reported_ = crashed;
  size_ -= static_cast<uint32_t>(watchers_.remove_if([](const Watcher& watcher) { return watcher.stream.fd() < 0; }));
  if (!watchers_.empty()) timer_.start(RunningRequest::kSamplePeriod, [this] { sample(); });
}

ProxyWatchers::Watcher::Watcher(boost::asio::io_context& io, std::unique_ptr<net::Transport> transport)
    : stream(io, std::move(transport), *this) {
  if (stream.fd() >= 0) stream.start();
}

// A proxy sends nothing more, so any input ends the connection.
void ProxyWatchers::Watcher::readable() {
  char byte = 0;
  const net::Transfer received = stream.read_some({&byte, 1});
  received.must_wait() ? stream.wait_readable(received.status) : stream.close();
}

void ProxyWatchers::Watcher::send(std::string_view notice) {
  if (stream.fd() >= 0 && stream.write_some(notice).count != notice.size()) stream.close();
}

}  // namespace holdfast::node
