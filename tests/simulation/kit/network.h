// The simulated network: hosts, partitions and delays. Each direction between two hosts can be cut separately.
//
// send() is harsher than TCP: every message is delayed, lost, duplicated or overtaken independently, and a loss does not
// close a connection. Ordered connections are built on top, in sockets.h (messages) and wires.h (bytes).
#pragma once

#include <utility>
#include <vector>

#include "common/base/random.h"
#include "tests/simulation/kit/event_queue.h"
#include "tests/simulation/kit/process.h"

namespace holdfast::simulation {

struct NetworkProfile {
  Micros delay{200};   // the minimum
  Micros jitter{300};  // up to this much is added, so messages can overtake each other
  double slow = 0;     // the probability that up to `slow_by` is added as well
  Millis slow_by{0};
  double spike = 0;  // the probability that whole milliseconds, fewer than `spike_limit`, replace all of the above
  Millis spike_limit{0};
  double loss = 0;       // applies to send() only
  double duplicate = 0;  // applies to send() only
};

class Network {
 public:
  Network(EventQueue& events, RandomSource& random) : events_(events), random_(random) {}

  void set_hosts(size_t hosts);  // also ends all partitions
  size_t hosts() const { return hosts_; }
  void set_profile(const NetworkProfile& profile) { profile_ = profile; }

  void cut(size_t from, size_t to, bool on) { cut_[from * hosts_ + to] = on; }
  void cut_both_ways(size_t host, size_t other);  // a host still reaches itself
  void isolate(size_t host);
  void heal() { cut_.assign(cut_.size(), false); }
  bool reaches(size_t from, size_t to) const { return !cut_[from * hosts_ + to]; }
  bool connected(size_t host, size_t other) const { return reaches(host, other) && reaches(other, host); }

  // Draws the travel time of one message.
  Nanos delay();

  // Calls `deliver` after a delay: usually once, but possibly never or twice.
  void send(size_t from, size_t to, EventQueue::Action deliver);
  // The same for a message that incarnation `meant` of a process handles.
  template <class Action>
  void send(size_t from, Process& to, uint64_t meant, Action action) {
    send(from, to.host,
         [this, &to, meant, action = std::move(action)]() mutable { to.execute(events_, meant, std::move(action)); });
  }

 private:
  EventQueue& events_;
  RandomSource& random_;
  size_t hosts_ = 0;
  std::vector<bool> cut_;
  NetworkProfile profile_;
};

}  // namespace holdfast::simulation
