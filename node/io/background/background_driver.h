// Runs slices of background work between the events of the loop, as planned by SlicePlanner. Executor thread only.
//
// Slices are posted to the loop, so that events that are ready run first. A timer waits until the next slice is due; it
// is off if no task wants to run.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <optional>
#include <vector>

#include "common/net/socket.h"
#include "common/time/clock.h"
#include "node/background/slice_planner.h"

namespace holdfast::node {

class BackgroundDriver {
 public:
  static constexpr Micros kSlice{200};

  BackgroundDriver(boost::asio::io_context& io, const Clock& clock);

  // Works until about `until`. Returns false if there is nothing left to do for now.
  using Slice = std::function<bool(Instant until)>;
  SlicePlanner::TaskId add(Slice slice);
  // Schedules the task, which has work, for this share of the executor's time.
  void want(SlicePlanner::TaskId task, double share);
  bool wants(SlicePlanner::TaskId task) const { return planner_.wants(task); }

 private:
  using Timer = boost::asio::basic_waitable_timer<std::chrono::steady_clock,
                                                  boost::asio::wait_traits<std::chrono::steady_clock>, net::Executor>;
  void schedule();
  void run();

  boost::asio::io_context& io_;
  const Clock& clock_;
  SlicePlanner planner_;
  std::vector<Slice> slices_;
  Timer timer_;
  std::optional<Instant> scheduled_;  // when the next slice runs
};

}  // namespace holdfast::node
