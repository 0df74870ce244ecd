// Ordered connections over the simulated network that carry whole messages. Messages wait during a partition, and are lost
// only when the connection closes. A stalled process receives them when it resumes.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/kit/simulation.h"

namespace holdfast::simulation {

using Bytes = std::shared_ptr<const std::string>;
using Connection = uint64_t;

// A process that uses sockets. It is alone on its host.
class SocketProcess : public Process {
 public:
  virtual ~SocketProcess() = default;

  virtual void accepted(Connection connection, size_t from) = 0;
  virtual void opened(Connection connection) = 0;
  virtual void ended(Connection connection, bool refused) = 0;
  virtual void received(Connection connection, const Bytes& bytes) = 0;
};

class Sockets {
 public:
  explicit Sockets(Simulation& simulation)
      : events_(simulation.events()), random_(simulation.random()), network_(simulation.network()) {}

  // Processes must be added in the order of their hosts.
  void add(SocketProcess* process) { processes_.push_back(process); }

  // The number is that of both ends. The client hears opened() or ended(), unless nothing ever answers.
  Connection connect(size_t client, size_t server);
  void send(Connection connection, size_t from, Bytes bytes);
  void close(Connection connection, size_t by);
  // A process is gone; if its host still runs, that tells the others.
  void crashed(const Process& process);
  // The network breaks one: both ends hear of it.
  void reset_any();
  // A firewall drops what clients send to these hosts' servers. Their own connections and Network::send() still work.
  void block_servers(std::set<size_t> hosts) { blocked_ = std::move(hosts); }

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

  void handshake(Connection connection);
  void push(Connection connection, int to, Bytes bytes);
  void pump(Connection connection, int to);
  void end(Connection connection, int which, bool refused);
  bool is_gone(const End& end) const { return !processes_[end.host]->is_alive(end.incarnation); }

  EventQueue& events_;
  RandomSource& random_;
  Network& network_;
  std::vector<SocketProcess*> processes_;
  std::map<Connection, Pair> pairs_;
  std::set<size_t> blocked_;
  Connection last_ = 0;
};

}  // namespace holdfast::simulation
