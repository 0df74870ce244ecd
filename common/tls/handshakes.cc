#include "common/tls/handshakes.h"

#include <signal.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <cerrno>
#include <utility>

#include "common/log/log.h"
#include "common/memory/usage.h"
#include "common/process/helper_thread.h"
#include "common/tls/complaints.h"

namespace holdfast::tls {

namespace {

constexpr Nanos kTimeout = Seconds(10);
constexpr size_t kEvents = 64;
constexpr Nanos kSilence = Seconds(1);  // after which whoever gives up has a reason
constexpr const char* kGivenUp = "the TLS handshake was abandoned";
constexpr const char* kSilent = "no response to the TLS handshake: the port may not use TLS";

}  // namespace

Handshakes::Handshakes(boost::asio::io_context& io, Nanos period, std::function<void()> tick)
    : io_(io), period_(period), tick_(std::move(tick)) {}

Handshakes::~Handshakes() {
  if (thread_.joinable()) {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    wake();
    thread_.join();
  }
  if (poll_ >= 0) ::close(poll_);
  if (wakeup_ >= 0) ::close(wakeup_);
}

Result<> Handshakes::start() {
  if (thread_.joinable()) return {};
  if (poll_ < 0) poll_ = ::epoll_create1(EPOLL_CLOEXEC);
  if (wakeup_ < 0) wakeup_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  epoll_event event{.events = EPOLLIN, .data = {.ptr = nullptr}};
  if (poll_ < 0 || wakeup_ < 0) return fail_errno(errno, "cannot set up TLS handshakes");
  if (::epoll_ctl(poll_, EPOLL_CTL_ADD, wakeup_, &event) != 0 && errno != EEXIST) {
    return fail_errno(errno, "cannot set up TLS handshakes");
  }
  auto thread = process::start_thread([this] {
    const memory::ThreadAccount account;
    sigset_t all;  // the main thread handles all signals
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, nullptr);
    process::name_thread("tls-handshakes");
    serve();
  });
  if (!thread) return std::unexpected(std::move(thread.error()));
  thread_ = std::move(*thread);
  return {};
}

Handshakes::Id Handshakes::begin(std::unique_ptr<Channel> channel, Channel::Role role, size_t room,
                                 net::Encryption::Done done) {
  Id id = 0;
  {
    const std::lock_guard lock(mutex_);
    id = ++last_id_;
    new_.push_back({id, std::move(channel), role, room, std::move(done), clock_.now() + kTimeout, 0, {}});
  }
  wake();
  return id;
}

void Handshakes::give_up(Id handshake) {
  {
    const std::lock_guard lock(mutex_);
    given_up_.push_back(handshake);
  }
  wake();
}

void Handshakes::wake() const {
  const uint64_t one = 1;
  (void)!::write(wakeup_, &one, sizeof one);  // fails only if the counter is full, and so wakes the thread anyway
}

// --- The thread.

void Handshakes::serve() {
  Instant next_tick = clock_.now() + period_;
  std::array<epoll_event, kEvents> events;
  for (;;) {
    const Instant next = running_.empty() ? next_tick : std::min(next_tick, running_.front().deadline);
    const auto wait = std::chrono::ceil<Millis>(std::max(next - clock_.now(), Nanos(0)));
    const int count =
        ::epoll_wait(poll_, events.data(), static_cast<int>(events.size()), static_cast<int>(wait.count()));
    bool woken = false;
    for (int i = 0; i < count; ++i) {
      if (events[static_cast<size_t>(i)].data.ptr == nullptr) {
        woken = true;
        continue;
      }
      go_on(static_cast<Handshake*>(events[static_cast<size_t>(i)].data.ptr)->place);
    }
    if (woken) {
      uint64_t times = 0;
      (void)!::read(wakeup_, &times, sizeof times);
      std::vector<Handshake> begun;
      std::vector<Id> given_up;
      {
        // Both at once: one that is begun and given up must not be looked for before it is there.
        const std::lock_guard lock(mutex_);
        if (stopping_) break;
        begun.swap(new_);
        given_up.swap(given_up_);
      }
      take(std::move(begun));
      end_given_up(std::move(given_up));
    }
    const Instant now = clock_.now();
    while (!running_.empty() && running_.front().deadline <= now) end(running_.begin(), kSilent);
    if (now >= next_tick) {
      tick_();
      next_tick = clock_.now() + period_;
    }
  }
  running_.clear();
}

void Handshakes::take(std::vector<Handshake> begun) {
  for (Handshake& handshake : begun) {
    if (handshake.role == Channel::Role::accepts && ++clients_ > handshake.room) {
      const auto oldest = std::ranges::find(running_, Channel::Role::accepts, &Handshake::role);
      if (oldest != running_.end()) end(oldest, "too many TLS handshakes are pending, and this one was the oldest");
    }
    running_.push_back(std::move(handshake));
    running_.back().place = std::prev(running_.end());
    go_on(running_.back().place);
  }
}

void Handshakes::end_given_up(std::vector<Id> ids) {
  if (ids.empty()) return;
  std::ranges::sort(ids);
  for (Place at = running_.begin(); at != running_.end();) {
    const Place next = std::next(at);
    if (std::ranges::binary_search(ids, at->id)) end(at, kGivenUp);
    at = next;
  }
}

void Handshakes::go_on(Place at) {
  const net::IoStatus status = at->channel->handshake();
  if (status == net::IoStatus::done) return end(at, nullptr);
  if (status == net::IoStatus::ended) return end(at, "the peer closed the connection during the TLS handshake");
  if (status == net::IoStatus::failed) return end(at, "");
  const uint32_t awaited = status == net::IoStatus::wants_write ? EPOLLOUT : EPOLLIN;
  if (at->awaited == awaited) return;
  epoll_event event{.events = awaited, .data = {.ptr = &*at}};
  if (::epoll_ctl(poll_, at->awaited == 0 ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, at->channel->fd(), &event) != 0) {
    return end(at, "the system cannot watch another socket");
  }
  at->awaited = awaited;
}

// Hands the connection over, or says why there is none. `failure`: null if the handshake is done, "" if the channel
// knows the reason, and has told it.
void Handshakes::end(Place at, const char* failure) {
  const int fd = at->channel->fd();
  if (at->awaited != 0) (void)::epoll_ctl(poll_, EPOLL_CTL_DEL, fd, nullptr);
  if (at->role == Channel::Role::accepts) --clients_;
  Result<std::unique_ptr<net::Transport>> result;
  if (failure == nullptr) {
    result = std::move(at->channel);
  } else if (*failure == '\0') {
    result = std::unexpected(Error{fmt::format("TLS: {}", at->channel->problem()), EPROTO});
  } else {
    // Whoever looks whether the port is open closes at once: that is no news.
    if (failure == kGivenUp && clock_.now() - (at->deadline - kTimeout) > kSilence) failure = kSilent;
    if (at->role == Channel::Role::connects && failure != kGivenUp) complain(at->channel->peer(), failure);
    log::debug("TLS connection with {} failed: {}", at->channel->peer(), failure);
    result = std::unexpected(Error{failure, EPROTO});
  }
  boost::asio::post(io_,
                    [done = std::move(at->done), result = std::move(result)]() mutable { done(std::move(result)); });
  running_.erase(at);
}

}  // namespace holdfast::tls
