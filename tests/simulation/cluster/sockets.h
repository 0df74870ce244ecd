// The simulated network of a cluster: connections as TCP has them. What is sent on one arrives in order or not at all; a cut
// direction holds it up until it is open again, and only an end of the connection loses it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "tests/simulation/kit/event_queue.h"

namespace holdfast::cluster_simulation {

using simulation::EventQueue;
using Bytes = std::shared_ptr<const std::string>;
using Connection = uint64_t;

// A process on a host of its own. Its number is the host's, too.
class Process {
 public:
  explicit Process(size_t host) : host_(host) {}
  virtual ~Process() = default;

  size_t host() const { return host_; }
  bool up() const { return up_; }
  bool host_up() const { return host_up_; }
  uint64_t incarnation() const { return incarnation_; }
  Instant stalled_until;

  virtual void accepted(Connection connection, size_t from) = 0;
  virtual void opened(Connection connection) = 0;
  virtual void ended(Connection connection, bool refused) = 0;
  virtual void received(Connection connection, const Bytes& bytes) = 0;

 protected:
  void set_up(bool up, bool host_up) {
    if (up && !up_) ++incarnation_;
    up_ = up;
    host_up_ = host_up;
  }

 private:
  const size_t host_;
  bool up_ = false, host_up_ = true;
  uint64_t incarnation_ = 0;
};

class Sockets {
 public:
  Sockets(EventQueue& events, RandomSource& random) : events_(events), random_(random) {}

  void add(Process* process) {
    processes_.push_back(process);
    cut_.assign(processes_.size() * processes_.size(), false);
  }
  void cut(size_t from, size_t to, bool on) { cut_[from * processes_.size() + to] = on; }
  void heal() { cut_.assign(cut_.size(), false); }
  bool reaches(size_t from, size_t to) const { return !cut_[from * processes_.size() + to]; }
  // Each message takes so long, and up to `jitter` more.
  void set_delay(Micros delay, Micros jitter) {
    delay_ = delay;
    jitter_ = jitter;
  }

  // The number is that of both ends. The client hears opened() or ended(), unless nothing ever answers.
  Connection connect(size_t client, size_t server);
  void send(Connection connection, size_t from, Bytes bytes);
  void close(Connection connection, size_t by);
  // A process is gone; if its host still runs, that tells the others.
  void crashed(const Process& process);
  // The network breaks one: both ends hear of it.
  void reset_any();
  // Runs an action in a process: when it awakes, or not at all if that incarnation is gone.
  void execute(Process& process, uint64_t incarnation, EventQueue::Action action);

 private:
  struct End {
    size_t host = 0;
    uint64_t incarnation = 0;
    bool open = false;
    std::deque<std::pair<Instant, Bytes>> to_it;  // null: the other end has closed
    bool pumped = false;
  };
  struct Pair {
    End ends[2];  // client, server
  };

  Nanos delay() { return delay_ + Micros(random_.below(static_cast<uint64_t>(jitter_.count()) + 1)); }
  void handshake(Connection connection);
  void push(Connection connection, int to, Bytes bytes);
  void pump(Connection connection, int to);
  void end(Connection connection, int which, bool refused);
  bool is_gone(const End& end) const {
    return !processes_[end.host]->up() || processes_[end.host]->incarnation() != end.incarnation;
  }

  EventQueue& events_;
  RandomSource& random_;
  std::vector<Process*> processes_;
  std::vector<bool> cut_;
  std::map<Connection, Pair> pairs_;
  Connection last_ = 0;
  Micros delay_{200}, jitter_{300};
};

}  // namespace holdfast::cluster_simulation
