// Ordered byte streams over the simulated network, like TCP. Bytes arrive in pieces of any size. A connection closes for
// each side separately, with or without the bytes in flight, and sometimes without notice. During a partition the bytes
// wait, as they do for retransmissions.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tests/simulation/kit/simulation.h"

namespace holdfast::simulation {

using WireId = uint64_t;

// One end, as the network tells it what happened. Calls come from the event queue, never from inside of a call to Wires.
class WireEnd {
 public:
  virtual ~WireEnd() = default;
  virtual void wire_connected(WireId wire) = 0;  // the side that connects
  virtual void wire_accepted(WireId wire) = 0;   // the other
  virtual void wire_received(WireId wire, std::string_view bytes) = 0;
  virtual void wire_closed(WireId wire) = 0;  // by the other side, or the connect failed
  virtual void wire_writable(WireId wire) = 0;
};

class Wires {
 public:
  // `end_of(host)` returns the process on that host, or nullptr while it is down.
  Wires(Simulation& simulation, std::function<WireEnd*(size_t)> end_of)
      : events_(simulation.events()),
        random_(simulation.random()),
        network_(simulation.network()),
        end_of_(std::move(end_of)) {}

  WireId connect(size_t from, size_t to);
  void send(WireId wire, size_t from, std::string_view bytes);
  void close(WireId wire, size_t from);  // no call comes for this side any more
  size_t in_flight(WireId wire, size_t from) const;
  size_t other(WireId wire, size_t host) const;  // who is at its other end

  // Faults.
  bool cut_one();                     // some connection, at any byte; false: there is none
  void process_crashed(size_t host);  // its process is gone: the others may or may not be told

 private:
  struct Pipe {  // towards one side
    std::string bytes;
    bool scheduled = false;
    bool ends = false;    // after the bytes
    bool silent = false;  // nothing arrives any more
  };
  struct Wire {
    size_t host[2] = {0, 0};
    bool open[2] = {true, false};
    Pipe towards[2];
  };

  int side_of(const Wire& wire, size_t host) const { return wire.host[0] == host ? 0 : 1; }
  void schedule(WireId id, int side);
  void deliver(WireId id, int side);
  void establish(WireId id);
  void truncate(Pipe& pipe) { pipe.bytes.resize(random_.below(pipe.bytes.size() + 1)); }
  void forget_if_over(WireId id);

  EventQueue& events_;
  RandomSource& random_;
  Network& network_;
  std::function<WireEnd*(size_t)> end_of_;
  std::map<WireId, Wire> wires_;
  WireId next_ = 1;
};

}  // namespace holdfast::simulation
