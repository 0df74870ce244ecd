#include "node/io/proxy_watchers.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <boost/asio/post.hpp>
#include <string>
#include <utility>

#include "common/base/text.h"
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
  if (statm_ >= 0) ::close(statm_);
}

Result<> ProxyWatchers::add(server::Server& server, server::Session& session, uint32_t limit) {
  if (limit == 0) return fail("max number of clients reached");
  if (auto started = thread_.start(); !started) return started;
  const bool detached = server.detach(session, [this, limit](std::unique_ptr<net::Transport> transport) {
    ++size_;
    boost::asio::post(thread_.io(), [this, limit, transport = std::move(transport)]() mutable {
      watchers_.emplace_back(thread_.io(), std::move(transport));
      if (statm_ < 0) statm_ = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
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

// Returns 0 if the system does not report it.
uint64_t ProxyWatchers::resident_bytes() {
  std::array<char, 128> text{};
  if (::pread(statm_, text.data(), text.size() - 1, 0) <= 0) return 0;
  const auto pages = split(text.data(), ' ');
  return pages.size() > 1 ? parse_uint64(pages[1]).value_or(0) * static_cast<uint64_t>(::getpagesize()) : 0;
}

void ProxyWatchers::sample() {
  const bool crashed = crashed_;
  const auto now = std::chrono::steady_clock::now();
  if (const auto notice = running_.sample({now - std::exchange(sampled_at_, now), resident_bytes(), crashed})) {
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
