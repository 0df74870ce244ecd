// The life cycle of a simulated process: it can crash, restart as a new incarnation, or stall. Timers and messages are
// addressed to one incarnation, so they never reach its successor.
#pragma once

#include <cstdint>
#include <utility>

#include "tests/simulation/kit/event_queue.h"

namespace holdfast::simulation {

struct Process {
  size_t host = 0;
  bool up = true;
  bool vanished = false;     // its host is down too, so no kernel refuses or resets connections
  uint64_t incarnation = 1;  // increases with each crash
  Instant stalled_until;

  void mark_started() {
    up = true;
    vanished = false;
  }
  void mark_crashed(bool with_host = false) {
    up = false;
    vanished = with_host;
    ++incarnation;
  }
  bool is_alive(uint64_t meant) const { return up && incarnation == meant; }
  bool is_running(Instant now) const { return up && stalled_until <= now; }

  // Runs `action` immediately, or when a stall ends. The action is dropped if incarnation `meant` has crashed by then.
  template <class Action>
  void execute(EventQueue& events, uint64_t meant, Action action) {
    if (!is_alive(meant)) return;
    if (is_running(events.now())) return action();
    execute_at(events, stalled_until, meant, std::move(action));
  }

  // Timers of the current incarnation.
  template <class Action>
  void at(EventQueue& events, Instant when, Action action) {
    execute_at(events, when, incarnation, std::move(action));
  }
  template <class Action>
  void after(EventQueue& events, Nanos delay, Action action) {
    at(events, events.now() + delay, std::move(action));
  }

  // Calls `start` after `delay`, unless something else has restarted this crashed process in the meantime.
  template <class Start>
  void restart_after(EventQueue& events, Nanos delay, Start start) {
    events.after(delay, [this, meant = incarnation, start = std::move(start)] {
      if (!up && incarnation == meant) start();
    });
  }

 private:
  template <class Action>
  void execute_at(EventQueue& events, Instant when, uint64_t meant, Action action) {
    events.at(when, [this, &events, meant, action = std::move(action)]() mutable {
      execute(events, meant, std::move(action));
    });
  }
};

}  // namespace holdfast::simulation
