// The base of every simulated world: its clock, random numbers, network, trace and first failure. Everything random must
// be drawn from random(), so that a seed always produces the same history.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "tests/simulation/kit/event_queue.h"
#include "tests/simulation/kit/network.h"

namespace holdfast::simulation {

// The result of one history. Each simulator derives its own outcome, with its statistics.
struct BasicOutcome {
  std::optional<std::string> failure;  // the first one
  std::vector<std::string> trace;      // empty unless the history was traced
  uint64_t events = 0;
};

class Simulation {
 public:
  Simulation(uint64_t seed, bool traced) : traced_(traced), random_(seed) {}
  Simulation(const Simulation&) = delete;
  Simulation& operator=(const Simulation&) = delete;
  virtual ~Simulation() = default;

  EventQueue& events() { return events_; }
  Instant now() const { return events_.now(); }
  void run_for(Nanos duration) { events_.run_until(now() + duration); }
  Network& network() { return network_; }

  RandomSource& random() { return random_; }
  bool chance(double probability) { return random_.chance(probability); }
  Millis between(int64_t low, int64_t high);  // both are included

  // Adds a line to the trace. The line is formatted only if this history is traced.
  template <class... Args>
  void note(fmt::format_string<Args...> format, Args&&... args) {
    if (traced_) add_to_trace(fmt::format(format, std::forward<Args>(args)...));
  }
  bool traced() const { return traced_; }

  // Records a violated invariant. Only the first one counts, because the others usually follow from it.
  void fail(const std::string& text);
  template <class First, class... Args>
  void fail(fmt::format_string<First, Args...> format, First&& first, Args&&... args) {
    fail(fmt::format(format, std::forward<First>(first), std::forward<Args>(args)...));
  }
  bool failed() const { return result_.failure.has_value(); }

 protected:
  // Makes this a part of a larger world, which gets its trace and its failure, and keeps both clocks in step.
  void report_to(Simulation& whole, std::string name) {
    whole_ = &whole;
    name_ = std::move(name);
  }
  // Ends the history: returns the simulator's statistics together with the failure and the trace.
  template <class Outcome>
  Outcome finish(Outcome outcome) {
    result_.events = events_.executed();
    static_cast<BasicOutcome&>(outcome) = std::move(result_);
    return outcome;
  }

 private:
  // Called in a traced history just before the failure is recorded, to note the state that explains it.
  virtual void note_state() {}
  void add_to_trace(std::string_view line);

  const bool traced_;
  SeededRandom random_;
  EventQueue events_;
  const Instant start_ = events_.now();
  Network network_{events_, random_};
  BasicOutcome result_;
  Simulation* whole_ = nullptr;
  std::string name_;
};

}  // namespace holdfast::simulation
