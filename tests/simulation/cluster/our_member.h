// A simulated Holdfast node. It drives the shipped Cluster, ClusterRole and RoleMachine as holdfast-node does.
#pragma once

#include <functional>
#include <map>

#include "node/cluster/role/cluster_role.h"
#include "tests/simulation/cluster/addresses.h"
#include "tests/simulation/cluster/invariants.h"
#include "tests/simulation/cluster/member.h"
#include "tests/simulation/cluster/planted_faults.h"
#include "tests/simulation/cluster/role_process.h"

namespace holdfast::cluster_simulation {

class OurMember final : public Member, private node::ClusterRole::Host {
 public:
  struct World {
    Simulation& simulation;
    Sockets& sockets;
    const Addresses& addresses;
    Invariants& invariants;
    uint64_t& takeovers;  // counts the elections that were won
    std::function<NodeId(size_t host)> id_of;
    Plant plant = nullptr;
    double crash_on_save = 0;    // the chance
    Nanos longest_candidacy{0};  // from a winner's first request for votes
  };

  OurMember(size_t host, NodeId id, const cluster::Options& options, World& world)
      : Member(host, id, world.simulation), options_(options), world_(world) {}

  bool is_ours() const override { return true; }
  node::RoleMachine* role() override { return &process_->machine(); }
  void check_invariants() override;
  void start() override;
  void crash(bool with_host) override;
  std::optional<std::string> order(const cluster::Order& order) override;
  void leave();  // begins a clean shutdown
  void shut_down();

  void accepted(Connection connection, size_t from) override;
  void opened(Connection connection) override;
  void ended(Connection connection, bool refused) override;
  void received(Connection connection, const Bytes& bytes) override;

  bool serves(unsigned slot) const override;
  NodeId identify(const Member& source) const override;
  void stream_begun(Member& source, bool full_sync) override;
  void read_open_slots(const Member& source) override;
  std::string open_slots() const override;
  bool is_primary() const override { return !core_->table().myself().is_replica(); }
  NodeId owner(unsigned slot) const override;
  bool state_ok() const override { return core_->table().ok(); }
  bool sees_down(const NodeId& other) const override { return is_down(core_->table(), other); }
  std::optional<NodeId> primary() const override { return core_->table().myself().primary; }
  uint64_t config_epoch() const override { return core_->table().myself().config_epoch; }
  std::string shown() const override;
  const cluster::Cluster& core() const { return *core_; }

  // The wait of a step of a move. The question returns a position in the stream, which the replicas must have read.
  size_t ask_for_acknowledgements();
  size_t awaited_replicas() const;
  bool has_read(size_t position) const { return replication.receives_stream() && stream_read_ >= position; }

 private:
  cluster::Surroundings around() const override;
  void act(cluster::Actions actions) override;
  bool in_command() const override { return false; }
  SlotSet slots_with_keys() const override { return keys_in; }
  void flush() override { data.last = nullptr; }
  void discard_keys(const SlotSet& slots) override { keys_in = keys_in - slots; }
  void report(const Notice& notice) override;

  void perform(cluster::Actions actions);  // of a whole event
  void perform(const cluster::Effect& effect);
  void check_pause(const cluster::Actions& actions);
  void finish_load();
  void end_process(bool with_host);
  void tick(unsigned number);
  void copy_open_slots(const std::string& text);
  void set_timer();
  bool save(const std::string& text);

  cluster::Options options_;
  World& world_;
  std::unique_ptr<cluster::Cluster> core_;
  std::unique_ptr<RoleProcess> process_;
  std::optional<node::ClusterRole> cluster_role_;
  std::unique_ptr<PlantedFault> fault_;
  std::map<cluster::LinkId, Connection> connections_;
  std::map<Connection, cluster::LinkId> links_;
  std::map<cluster::LinkId, size_t> hosts_;
  Instant timer_ = Instant::max();
  std::optional<Instant> candidate_since_;
  std::vector<std::string> stream_;  // what it has sent or forwarded about open slots
  uint64_t replica_arrivals_ = 0;
  size_t stream_read_ = 0;  // of its source's
  bool unsaved_ = false;    // the last save has failed
};

}  // namespace holdfast::cluster_simulation
