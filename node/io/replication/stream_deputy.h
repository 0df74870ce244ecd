// Stands in for the executor on the link to the primary while a voter runs a slow read. Its thread receives the stream and
// acknowledges it, so that the primary's writes do not wait. The executor applies that part before it serves anyone else.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>

#include "common/net/timer.h"
#include "common/time/clock.h"
#include "node/engine/read_escort.h"
#include "node/io/replication/primary_link.h"

namespace holdfast::node {

class StreamDeputy final : public ReadEscort {
 public:
  // `catch_up` must later, from the event loop, make the link process its input and then call caught_up(). It
  // must also resume the clients that have waited.
  StreamDeputy(boost::asio::io_context& io, PrimaryLink& link, const Clock& clock, std::function<void()> catch_up);
  ~StreamDeputy();
  StreamDeputy(const StreamDeputy&) = delete;
  StreamDeputy& operator=(const StreamDeputy&) = delete;

  void caught_up() {
    catches_up_ = false;
    defers_reads_ = deferral_runs_;
  }
  void end_turn() { reading_since_.reset(); }

  void begin_read(Instant now, bool on_replica) override;
  void end_read(Instant now) override;
  void suspend() override;
  void resume() override;
  bool interrupts() const override;

 private:
  bool start_thread();
  void defer_reads(Nanos read_for);
  void run();

  PrimaryLink& link_;
  const Clock& clock_;
  const std::function<void()> catch_up_;
  std::mutex mutex_;                     // It guards the link to the primary.
  std::unique_lock<std::mutex> held_;    // by the executor, except during a read
  std::atomic<uint32_t> reads_ = 0;      // counts those that have begun
  std::atomic<uint32_t> slow_read_ = 0;  // the number of the last one that may be interrupted
  std::atomic<bool> escorts_ = false, stops_ = false;
  bool has_received_ = false, deferral_runs_ = false;
  std::optional<Instant> reading_since_;  // the first read of this turn
  net::Timer deferral_;
  Instant start_again_;  // after the thread could not be started
  std::thread thread_;
};

}  // namespace holdfast::node
