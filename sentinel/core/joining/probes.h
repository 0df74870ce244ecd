// Connects to addresses at which members of a joined group may be, and asks who is there. An address from DNS or from
// a file may belong to anyone by now, so nothing becomes a member before it has answered with the group's name.
#pragma once

#include <map>
#include <memory>

#include "sentinel/core/joining/roll_call.h"
#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

struct Probe {
  // A balancer leads each connection to some sentinel, which thereby learns our address and probes it in return. That
  // works while a DNS cache still has the old addresses of all members.
  enum class Kind : uint8_t { node, sentinel, balancer };

  Kind kind = Kind::node;
  std::unique_ptr<Node> node;  // holds the connection, also for a sentinel
  Instant asked_at = kLongAgo;
  Reply info{};                       // the last one of a node
  std::optional<Instant> found_at{};  // since when a node with the group's name has been answering
  Instant ordered_at = kLongAgo;      // when it was last told to adopt the group's ID
};

class Probes {
 public:
  using Wanted = std::map<Endpoint, Probe::Kind>;

  Probes(Connections& connections, RollCall& roll_call) : connections_(connections), roll_call_(roll_call) {}

  // Probes exactly these addresses, each once per `period`.
  void run(Step& step, const MonitoredPrimary& p, const Wanted& wanted, Millis period);
  // Makes all probes due immediately.
  void want(const Step& step);
  void stop(Step& step);

  // Return null if there is no such probe.
  Probe* at(const Endpoint& address);
  Probe* of(const Node* node);
  // Ends a probe, and returns its node with the connection open.
  std::unique_ptr<Node> take(const Probe& probe);

  auto begin() { return probes_.begin(); }
  auto end() { return probes_.end(); }
  auto begin() const { return probes_.begin(); }
  auto end() const { return probes_.end(); }

 private:
  void run(Step& step, const MonitoredPrimary& p, Probe& probe, Millis period);

  Connections& connections_;
  RollCall& roll_call_;
  std::map<Endpoint, Probe> probes_;
};

}  // namespace holdfast::sentinel
