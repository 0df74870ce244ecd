// The base of the worlds in which the shipped sentinels supervise HoldfastNodes. It owns the nodes and the sockets
// between them, and traces what the sentinels do. The derived world injects the faults and observes the nodes.
#pragma once

#include <memory>
#include <vector>

#include "tests/simulation/kit/sockets.h"
#include "tests/simulation/node/histories.h"
#include "tests/simulation/node/holdfast_node.h"
#include "tests/simulation/sentinel/sentinel_process.h"
#include "tests/simulation/sentinel/surroundings.h"

namespace holdfast::simulation {

class NodeWorld : public Surroundings {
 public:
  struct Syncs {
    uint64_t partial = 0, full = 0;
    uint64_t kept = 0;  // datasets that a full sync has replaced, and that a real node would save as kept data
  };

  NodeWorld(uint64_t seed, bool traced);

  Syncs syncs;

  const Clock& clock() const { return clock_; }
  Sockets& sockets() { return sockets_; }
  Histories& histories() { return histories_; }
  HoldfastNode& node(size_t host) const { return *nodes_[host]; }
  HoldfastNode* node_at(const Endpoint& address);  // null if no node has this address
  Nanos sync_time();                               // draws the duration of an fsync

  // --- What the nodes report.
  virtual void turn_ended(HoldfastNode& node) = 0;
  virtual void acknowledged(HoldfastNode& node, const HoldfastNode::Write& write) = 0;
  // The node is about to end, and its files already are what the next process will find.
  virtual void crashing(HoldfastNode&, bool /*had_durable_vote*/) {}
  // A sentinel's SLAVEOF has arrived. Returns false if the node fails before it can execute the command.
  virtual bool commanded(HoldfastNode& node, size_t sentinel, const Words& command) = 0;
  // Strict mode: the node, which was at `before`, has executed such a command.
  virtual void obeyed(HoldfastNode&, const Words& /*command*/, const DataPosition& /*before*/) {}
  virtual void voter_acknowledged(HoldfastNode& /*primary*/, HoldfastNode& /*voter*/, const RunId& /*id*/,
                                  int64_t /*offset*/) {}
  virtual void allows_reads(HoldfastNode& /*replica*/, int64_t /*offset*/) {}
  virtual void wiped(HoldfastNode&) {}
  // See RoleHost. A crash also stops the site.
  virtual void site_started(HoldfastNode&, bool /*complete*/) {}
  virtual void site_stopped(HoldfastNode&) {}

  // --- Surroundings.
  void serve(Server& server, const ClientLink& client, const sentinel::SendRequest& request) override;
  void noticed(SentinelProcess& process, const sentinel::Notice& notice) override;
  void sending(SentinelProcess& process, Server& server, const sentinel::Request& request) override;
  void sentinel_crashed(SentinelProcess&) override {}

 protected:
  HoldfastNode& add_node(Persistence persistence, std::unique_ptr<NodeFault> fault);  // on the next host
  // Cuts any number of directions between the first `hosts` hosts: one host alone, two sides, one direction only, or two
  // halves that a third host connects.
  void partition(size_t hosts);

  std::vector<std::unique_ptr<HoldfastNode>> nodes_;
  bool slow_disks_ = false;

 private:
  class EventClock final : public Clock {
   public:
    explicit EventClock(const EventQueue& events) : events_(events) {}
    Instant now() const override { return events_.now(); }
    WallTime wall_now() const override { return {}; }

   private:
    const EventQueue& events_;
  };

  EventClock clock_{events()};
  Sockets sockets_{*this};
  Histories histories_;
};

}  // namespace holdfast::simulation
