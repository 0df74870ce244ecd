#include "node/io/replication/stream_deputy.h"

#include <poll.h>
#include <pthread.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "common/log/log.h"
#include "common/memory/usage.h"
#include "common/process/helper_thread.h"

namespace holdfast::node {

namespace {

constexpr Millis kDeputyLook{10};  // The thread takes over once it has seen the same read twice.
constexpr Millis kReadTimeInTurn{10}, kInterruptAfter{250};
constexpr Seconds kDeputySleepsAfter{1}, kDeputyRetry{10};

}  // namespace

StreamDeputy::StreamDeputy(boost::asio::io_context& io, PrimaryLink& link, const Clock& clock,
                           std::function<void()> catch_up)
    : link_(link), clock_(clock), catch_up_(std::move(catch_up)), held_(mutex_), deferral_(io) {}

StreamDeputy::~StreamDeputy() {
  stops_ = true;
  ++reads_;
  reads_.notify_one();
  if (thread_.joinable()) thread_.join();
}

bool StreamDeputy::start_thread() {
  if (clock_.now() < start_again_) return false;
  auto thread = process::start_thread([this] { run(); });
  if (thread) return thread_ = std::move(*thread), true;
  log::warning("A slow read on this replica may delay the primary's writes: {}", thread.error().text);
  start_again_ = clock_.now() + kDeputyRetry;
  return false;
}

void StreamDeputy::begin_read(Instant now, bool on_replica) {
  if (!link_.is_of_voter()) return;
  if (!reading_since_) reading_since_ = now;
  if (!on_replica || (!thread_.joinable() && !start_thread())) return;
  escorts_.store(true, std::memory_order_relaxed);
  ++reads_;
  reads_.notify_one();
  held_.unlock();
}

void StreamDeputy::suspend() {
  if (!escorts_) return;
  held_.lock();
  has_received_ |= link_.take_received_ahead();
}

void StreamDeputy::resume() {
  if (escorts_) held_.unlock();
}

void StreamDeputy::end_read(Instant now) {
  suspend();
  escorts_.store(false, std::memory_order_relaxed);
  if (reading_since_ && now - *reading_since_ >= kReadTimeInTurn) defer_reads(now - *reading_since_);
  if (!std::exchange(has_received_, false)) return;
  catches_up_ = true;
  catch_up_();
}

// A failover takes several round trips, which should not each wait for a read.
void StreamDeputy::defer_reads(Nanos read_for) {
  defers_reads_ = deferral_runs_ = true;
  deferral_.start(link_.expects_failover() ? std::min<Nanos>(read_for, kInterruptAfter) : Nanos(0), [this] {
    deferral_runs_ = false;
    catch_up_();
  });
}

bool StreamDeputy::interrupts() const { return escorts_ && slow_read_ == reads_; }

void StreamDeputy::run() {
  const memory::ThreadAccount account;
  sigset_t all;  // The executor handles all signals.
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, nullptr);
  process::name_thread("stream_deputy");
  uint32_t seen = 0;
  Instant seen_at;
  while (!stops_) {
    const Instant now = clock_.now();
    pollfd socket{.fd = -1, .events = POLLIN, .revents = 0};
    if (const uint32_t read = reads_; read != seen) {
      seen = read;
      seen_at = now;
    } else if (const std::unique_lock lock(mutex_, std::try_to_lock); lock) {
      socket.fd = link_.receive_ahead();
      if (now - seen_at >= kInterruptAfter && link_.expects_failover()) slow_read_ = seen;
    } else if (now - seen_at >= kDeputySleepsAfter && !escorts_) {
      reads_.wait(seen);
      continue;
    }
    (void)::poll(&socket, 1, static_cast<int>(kDeputyLook.count()));
  }
}

}  // namespace holdfast::node
