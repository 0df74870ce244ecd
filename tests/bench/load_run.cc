#include "tests/bench/load_run.h"

#include <poll.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cmath>
#include <filesystem>
#include <fstream>
#include <thread>
#include <utility>

#include "common/tls/channel.h"
#include "tests/bench/loopback.h"

namespace holdfast::bench {

namespace {

constexpr size_t kReadBytes = 256 * 1024;
constexpr uint64_t kSecond = 1'000'000'000;
constexpr size_t kHeld = 64 * 1024;
constexpr uint64_t kMillisecond = 1'000'000;
// A server that answers nothing for so long has failed.
constexpr uint64_t kPatience = 60 * kSecond;

uint64_t nanos(double seconds) { return static_cast<uint64_t>(seconds * static_cast<double>(kSecond)); }

// Returns the time until the next event of a Poisson process, which is exponentially distributed.
uint64_t random_interval(RandomSource& random, double per_second) {
  constexpr uint64_t kSteps = uint64_t{1} << 53;
  return nanos(-std::log(static_cast<double>(random.below(kSteps) + 1) / static_cast<double>(kSteps)) / per_second);
}

ProcessUsage usage_of(pid_t pid) {
  ProcessUsage usage{.cpu_nanos = cpu_nanos_of(pid)};
  std::error_code ended;
  for (const auto& thread : std::filesystem::directory_iterator("/proc/" + std::to_string(pid) + "/task", ended)) {
    std::ifstream status(thread.path() / "status");
    for (std::string word; status >> word;) {
      uint64_t count = 0;
      if (word == "voluntary_ctxt_switches:" && status >> count) usage.wakeups += count;
    }
  }
  return usage;
}

// A thread that ends takes its wakeups with it, so their sum can fall.
ProcessUsage usage_since(const ProcessUsage& before, pid_t pid) {
  const ProcessUsage now = usage_of(pid);
  return {now.cpu_nanos - std::min(before.cpu_nanos, now.cpu_nanos),
          now.wakeups - std::min(before.wakeups, now.wakeups)};
}

}  // namespace

LoadRun::LoadRun(LoadOptions options) : options_(std::move(options)), random_(options_.seed), input_(kReadBytes) {}

LoadRun::~LoadRun() {
  if (epoll_ >= 0) close(epoll_);
}

Result<LoadFigures> LoadRun::run() {
  if (auto connected = connect_all(); !connected) return std::unexpected(connected.error());
  if (auto done = loop(); !done) return std::unexpected(done.error());
  for (const Client& client : clients_) {
    figures_.errors += client.scanner.errors();
    figures_.nulls += client.scanner.nulls();
    if (figures_.first_error.empty()) figures_.first_error = client.scanner.first_error();
  }
  return std::move(figures_);
}

Result<> LoadRun::connect_all() {
  epoll_ = epoll_create1(EPOLL_CLOEXEC);
  if (epoll_ < 0) return fail_errno(errno, "epoll_create1");
  figures_.latencies.resize(options_.connections.size());
  for (size_t group = 0; group < options_.connections.size(); ++group) {
    for (size_t i = 0; i < options_.connections[group]; ++i) {
      auto transport = connect();
      if (!transport) return std::unexpected(transport.error());
      epoll_event event{.events = EPOLLIN, .data = {.u64 = clients_.size()}};
      if (epoll_ctl(epoll_, EPOLL_CTL_ADD, (*transport)->fd(), &event) != 0) return fail_errno(errno, "epoll_ctl");
      idle_.push_back(clients_.size());
      clients_.push_back({.transport = std::move(*transport), .group = group});
    }
  }
  return {};
}

Result<std::unique_ptr<net::Transport>> LoadRun::connect() const {
  auto fd = connect_loopback(options_.port);
  if (!fd) return std::unexpected(fd.error());
  if (options_.tls == nullptr) return std::make_unique<net::SocketTransport>(*fd);
  auto channel = std::make_unique<tls::Channel>(*fd, *options_.tls, tls::Channel::Role::connects);
  net::IoStatus status;
  while ((status = channel->handshake()) != net::IoStatus::done) {
    if (status == net::IoStatus::ended || status == net::IoStatus::failed) return fail("TLS: {}", channel->problem());
    pollfd waiting{*fd, static_cast<short>(status == net::IoStatus::wants_write ? POLLOUT : POLLIN), 0};
    if (poll(&waiting, 1, static_cast<int>(kPatience / kMillisecond)) == 0)
      return fail("no TLS handshake in 60 seconds");
  }
  return channel;
}

Result<> LoadRun::loop() {
  // By default the kernel ends a timed wait up to 50 µs late.
  if (options_.think_nanos > 0 || options_.random_arrivals) prctl(PR_SET_TIMERSLACK, 1UL);
  next_arrival_ = begun_ = now_ = monotonic_nanos();
  if (options_.warmup_seconds <= 0) begin_measuring();
  uint64_t last_reply = now_;
  std::array<epoll_event, 512> events;
  for (;;) {
    end_thinking();
    if (auto woken = wake_idle(); !woken) return woken;
    if (idle_.size() == clients_.size() && phase_ == Phase::kDraining) return {};
    const timespec longest = longest_wait();
    const int ready = epoll_pwait2(epoll_, events.data(), events.size(), &longest, nullptr);
    now_ = monotonic_nanos();
    follow_time();
    for (int i = 0; i < ready; ++i) {
      const epoll_event& event = events[static_cast<size_t>(i)];
      Client& client = clients_[event.data.u64];
      if ((event.events & EPOLLOUT) != 0) {
        if (auto flushed = flush(client); !flushed) return flushed;
      }
      if ((event.events & ~EPOLLOUT) == 0) continue;
      const bool idle = client.awaited == 0;  // TLS has messages of its own
      if (auto read = read_replies(client); !read) return read;
      if (idle) continue;
      last_reply = now_;
      if (client.awaited > 0 || client.output_sent < client.output.size()) continue;
      if (options_.think_nanos > 0) {
        thinking_.push_back({now_ + options_.think_nanos, event.data.u64});
      } else if (allowance() == 0) {
        idle_.push_back(event.data.u64);
      } else if (auto sent = begin_pipeline(client); !sent) {
        return sent;
      }
    }
    if (now_ - last_reply > kPatience && idle_.size() < clients_.size()) return fail("no reply for 60 seconds");
  }
}

void LoadRun::end_thinking() {
  if (thinking_.empty()) return;
  now_ = monotonic_nanos();
  for (; !thinking_.empty() && thinking_.front().until <= now_; thinking_.pop_front()) {
    idle_.push_back(thinking_.front().client);
  }
}

timespec LoadRun::longest_wait() const {
  uint64_t wait = (idle_.empty() ? 100 : 1) * kMillisecond;
  const auto end_by = [&](uint64_t until) { wait = std::min(wait, until - std::min(monotonic_nanos(), until)); };
  if (!thinking_.empty()) end_by(thinking_.front().until);
  if (!idle_.empty() && next_arrival_ > now_) end_by(next_arrival_);
  return {.tv_sec = 0, .tv_nsec = static_cast<long>(wait)};
}

Result<> LoadRun::wake_idle() {
  while (!idle_.empty() && allowance() > 0) {
    if (options_.random_arrivals) std::swap(idle_[random_.below(idle_.size())], idle_.back());
    const size_t index = idle_.back();
    idle_.pop_back();
    now_ = monotonic_nanos();
    if (auto sent = begin_pipeline(clients_[index]); !sent) return sent;
  }
  return {};
}

size_t LoadRun::allowance() const {
  if (phase_ == Phase::kDraining) return 0;
  size_t allowed = options_.pipeline;
  if (options_.requests > 0)
    allowed = std::min<uint64_t>(allowed, options_.requests - std::min(sent_, options_.requests));
  if (options_.random_arrivals) return now_ >= next_arrival_ ? allowed : 0;
  if (options_.requests_per_second > 0) {
    const double due = options_.requests_per_second * static_cast<double>(now_ - begun_) / static_cast<double>(kSecond);
    if (static_cast<double>(sent_ + allowed) > due + static_cast<double>(options_.pipeline)) allowed = 0;
  }
  return allowed;
}

Result<> LoadRun::begin_pipeline(Client& client) {
  const bool first = options_.first && !std::exchange(client.begun, true);
  client.awaited = first ? 1 : allowance();
  client.output.clear();
  client.output_sent = 0;
  if (first) options_.first->append(client.output, random_, options_.sequence);
  const bool any = options_.connections.size() == 1 && options_.mix.size() > 1;
  for (size_t i = first ? 1 : 0; i < client.awaited; ++i) {
    const size_t chosen = any ? random_.below(options_.mix.size()) : client.group;
    options_.mix[chosen].append(client.output, random_, options_.sequence);
  }
  sent_ += client.awaited;
  client.requests = client.awaited;
  if (options_.random_arrivals) {
    next_arrival_ += random_interval(random_, options_.requests_per_second / static_cast<double>(client.requests));
  }
  if (options_.last) {
    options_.last->append(client.output, random_, options_.sequence);
    ++client.awaited;
  }
  client.sent_at = now_;
  return flush(client);
}

Result<> LoadRun::flush(Client& client) {
  while (client.output_sent < client.output.size()) {
    const net::Transfer sent = client.transport->write_some(std::string_view(client.output).substr(client.output_sent));
    if (sent.is_over()) return fail_errno(errno, "send");
    if (sent.must_wait()) break;
    client.output_sent += sent.count;
  }
  const bool wants_write = client.output_sent < client.output.size();
  if (wants_write != client.wants_write) {
    client.wants_write = wants_write;
    epoll_event event{.events = wants_write ? EPOLLIN | EPOLLOUT : EPOLLIN,
                      .data = {.u64 = static_cast<uint64_t>(&client - clients_.data())}};
    epoll_ctl(epoll_, EPOLL_CTL_MOD, client.transport->fd(), &event);
  }
  return {};
}

Result<> LoadRun::read_replies(Client& client) {
  net::Transfer got;
  do {
    got = client.transport->read_some(input_);
    if (got.status == net::IoStatus::ended) return fail("the server closed the connection");
    if (got.is_over()) return fail_errno(errno, "recv");
    if (got.count == 0) break;
    if (auto taken = take_replies(client, {input_.data(), got.count}); !taken) return taken;
  } while (got.status == net::IoStatus::done);
  return {};
}

Result<> LoadRun::take_replies(Client& client, std::string_view bytes) {
  now_ = monotonic_nanos();
  size_t replies = client.scanner.feed(bytes);
  if (client.scanner.broken()) return fail("the reply is not RESP2");
  if (replies > client.awaited) return fail("more replies than requests");
  client.awaited -= replies;
  if (options_.last && replies > 0) replies = client.awaited == 0 ? client.requests : 0;
  answered_ += replies;
  if (phase_ == Phase::kMeasuring && replies > 0) {
    record_latency(client, replies);
    if (options_.requests > 0 && answered_ >= options_.requests) end_measuring();
  }
  return {};
}

void LoadRun::record_latency(const Client& client, size_t replies) {
  const uint64_t took = now_ - client.sent_at;
  if (took < Standstill::kShortest) return figures_.latencies[client.group].record(took, replies);
  held_.push_back({client.sent_at, now_, replies, client.group});
  if (held_.size() == kHeld) record_held();
}

void LoadRun::record_held() {
  const std::vector<Pause> pauses = standstill_.pauses();
  for (const Answered& answered : held_) {
    const uint64_t took = answered.received_at - answered.sent_at;
    const uint64_t paused = paused_within(pauses, answered.sent_at, answered.received_at);
    figures_.latencies[answered.group].record(took - paused, answered.replies);
  }
  held_.clear();
}

void LoadRun::follow_time() {
  if (phase_ == Phase::kWarmup && now_ - begun_ >= nanos(options_.warmup_seconds)) begin_measuring();
  if (phase_ == Phase::kMeasuring && options_.requests == 0 && now_ - measuring_since_ >= nanos(options_.seconds)) {
    end_measuring();
  }
}

void LoadRun::begin_measuring() {
  phase_ = Phase::kMeasuring;
  server_cpu_ = cpu_nanos_of(options_.server);
  load_cpu_ = cpu_nanos_of(getpid());
  for (const pid_t pid : options_.watched) watched_before_.push_back(usage_of(pid));
  measuring_since_ = now_;
}

void LoadRun::end_measuring() {
  phase_ = Phase::kDraining;
  const auto seconds = [](uint64_t later, uint64_t earlier) {
    return static_cast<double>(later - std::min(earlier, later)) / static_cast<double>(kSecond);
  };
  // The CPU clock of a running process advances only at the kernel's tick, so a run that is shorter than that could show no time.
  constexpr uint64_t kLongestTick = kSecond / 100;
  if (now_ - measuring_since_ < kLongestTick) std::this_thread::sleep_for(std::chrono::nanoseconds(kLongestTick));
  figures_.server_cpu_seconds = seconds(cpu_nanos_of(options_.server), server_cpu_);
  figures_.load_cpu_seconds = seconds(cpu_nanos_of(getpid()), load_cpu_);
  for (size_t i = 0; i < options_.watched.size(); ++i) {
    figures_.watched.push_back(usage_since(watched_before_[i], options_.watched[i]));
  }
  record_held();
  figures_.standstill_seconds = seconds(paused_within(standstill_.pauses(), measuring_since_, now_), 0);
  figures_.seconds = seconds(now_, measuring_since_) - figures_.standstill_seconds;
}

}  // namespace holdfast::bench
