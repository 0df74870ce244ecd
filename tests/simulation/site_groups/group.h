// One site's three nodes and three sentinels, on a network of their own. They run the shipped machines.
//
// A node's dataset is a list of numbered writes, and here each number stands for a transaction of the site. When
// RoleMachine starts the site on a node, the node's transactions are replayed to give the new primary its data.
#pragma once

#include <array>
#include <deque>

#include "tests/simulation/node/node_world.h"
#include "tests/simulation/site_groups/group_primary.h"
#include "tests/simulation/sites/world.h"

namespace holdfast::simulation::sites {

class Group final : public NodeWorld {
 public:
  static constexpr size_t kHosts = 3;

  struct Logged {
    Transaction transaction;
    std::string receipt;
    std::unique_ptr<Dataset> synced;  // If this is set, it replaces the dataset.
  };

  Group(World& world, int site, bool joined, Persistence persistence, Millis down_after);

  // Ends the nodes' turns, runs the group up to the world's time, and starts the machines that are due.
  void catch_up();
  // Returns the number of the write for the node's dataset.
  uint64_t add(Logged logged);

  SentinelProcess& sentinel_at(size_t host) const { return *sentinels_[host]; }
  GroupPrimary* primary_at(size_t host) const { return hosts_[host].primary.get(); }
  GroupPrimary* newest_primary() const { return primary_at(newest_); }
  // Returns whether all nodes follow one primary, and the sentinels could replace it.
  bool is_whole();
  void note_state() override;

  // --- Faults and operations.
  size_t any_host() { return random().below(kHosts); }
  HoldfastNode& leader() const { return node(newest_); }
  void kill(size_t host, HoldfastNode::Crash how);
  void split() { partition(kHosts); }
  void accept_loss(size_t host);
  // Ends the partitions, and starts all processes that are down.
  void repair();

  World& world;
  const int site;
  const std::string name;

 private:
  struct Host {
    std::optional<Takeover> takeover;  // for the next machine, while the node is a confirmed primary
    std::unique_ptr<GroupPrimary> primary;
  };

  void start_primary(size_t host);
  void note_safe_writes(HoldfastNode& primary);

  void site_started(HoldfastNode& node, bool complete) override;
  void site_stopped(HoldfastNode& node) override;
  // The group simulator checks the sentinels and the replies of a single group.
  void turn_ended(HoldfastNode&) override {}
  void acknowledged(HoldfastNode&, const HoldfastNode::Write&) override {}
  bool commanded(HoldfastNode&, size_t, const Words&) override { return true; }
  std::unique_ptr<PlantedFault> plant() const override { return nullptr; }
  bool crashes_now(SentinelProcess&) override { return false; }
  void saved(SentinelProcess&, const sentinel::PersistentState&) override {}
  void voted(SentinelProcess&, const RunId&, sentinel::Epoch, const Endpoint&) override {}
  void replying(Server&, SentinelProcess&, const std::vector<sentinel::Reply>&) override {}

  std::deque<Logged> logged_;
  std::array<Host, kHosts> hosts_;
  size_t newest_ = 0;
};

}  // namespace holdfast::simulation::sites
