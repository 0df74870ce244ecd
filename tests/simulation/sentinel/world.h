// One simulated history: data nodes, sentinels and a network, a plan of faults drawn from a seed, the healing, and what
// must hold all along (invariants.h); where only sentinels fail, ordered coordinated failovers lose no write that
// clients were told of; after the healing, within bounded time, one primary that all nodes follow and all sentinels
// name.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "tests/simulation/sentinel/data_node.h"
#include "tests/simulation/sentinel/invariants.h"
#include "tests/simulation/sentinel/planted_faults.h"
#include "tests/simulation/sentinel/sentinel_process.h"
#include "tests/simulation/sentinel/surroundings.h"
#include "tests/simulation/sentinel/transcript.h"

namespace holdfast::simulation {

struct Shape {
  size_t groups = 1;
  size_t nodes_in_group = 3;
  size_t sentinels = 3;
  uint32_t quorum = 2;
  Millis down_after{1000};
  Millis failover_timeout{180000};
  bool fast_down = false;
  Millis full_sync{0};  // a replica that cannot continue the primary's stream waits so long for its data
};

struct Outcome : BasicOutcome {
  uint64_t elections = 0;
  uint64_t switches = 0;
  Nanos healing{0};  // from the end of the faults to the agreement
};

class World final : public Surroundings {
 public:
  // Every sentinel has the fault that `plant` makes; null: none.
  World(uint64_t seed, Plant plant, bool traced);
  // A given shape in place of a drawn one.
  World(uint64_t seed, const Shape& shape);
  ~World() override;
  Outcome run();

  // Coordinated failovers one after the other, ordered of any sentinel, while sentinels crash and are cut off, and the
  // nodes live: no write that was acknowledged may be missing in the end, no two nodes may take clients' writes at once.
  Outcome run_planned();

  // Primaries that lose their data and are back before they count as down, while a majority of sentinels lives: a
  // replica's copy must become the group's.
  Outcome run_emptied();

  // A host that was off while clients wrote, and then a power cut, after which all are back within the time that newer data is
  // waited for, the old one first: nothing is lost that a node has kept.
  Outcome run_reboots();

  // The primary serves nobody any more, for good, and that is easily overlooked: its disk fails, or it dies while the
  // sentinels are down or stand still. A node that can write must take its place.
  Outcome run_unserved();

  // No faults but one: the primary is killed. The time from there until another node is a primary, and until all
  // sentinels name it; nothing if that takes too long.
  struct FailoverTimes {
    Nanos promoted;
    Nanos agreed;
  };
  std::optional<FailoverTimes> time_failover();
  // The same, as text: what the sentinels say to whom until all replicas have moved.
  std::string transcribe_failover();
  // The primaries of all groups are killed at once: the time until all sentinels name all their successors, and how
  // many epochs that took.
  struct MassFailover {
    Nanos agreed;
    uint64_t epochs;
  };
  std::optional<MassFailover> time_mass_failover();
  // As time_failover() for an operator's failover of a living primary.
  std::optional<FailoverTimes> time_ordered_failover(const sentinel::FailoverOrder& order);

  // --- Surroundings ---
  std::unique_ptr<PlantedFault> plant() const override { return plant_ == nullptr ? nullptr : plant_(); }
  void serve(Server& server, const ClientLink& client, const sentinel::SendRequest& request) override;
  bool crashes_now(SentinelProcess& process) override;
  void saved(SentinelProcess& process, const sentinel::PersistentState& state) override;
  void voted(SentinelProcess& process, const RunId& leader, sentinel::Epoch epoch, const Endpoint& primary) override;
  void noticed(SentinelProcess& process, const sentinel::Notice& notice) override;
  void sending(SentinelProcess& process, Server& server, const sentinel::Request& request) override;
  void replying(Server& server, SentinelProcess& client, const std::vector<sentinel::Reply>& replies) override;
  void sentinel_crashed(SentinelProcess& process) override;

 private:
  Shape draw_shape();
  void build(const Shape& shape);
  std::optional<FailoverTimes> time_switch(const Endpoint& old, size_t group = 0);
  void warm_up();
  void plan_faults();
  void crash_primaries();
  void one_fault();
  void crash_node(DataNode& node, bool silently, Nanos down_for);
  void restart_node(DataNode& node);
  void replace_data();
  struct Dump {
    RunId history, previous_history;
    uint64_t fork, offset;
    std::vector<uint64_t> log;
  };
  void restore_dump(DataNode& node, const Dump& dump);
  void empty_primary(DataNode& node);
  bool wait_for_agreement(Nanos limit);
  bool has_successor(const DataNode& old) const;
  std::string group_name(const Endpoint& node);
  void cut_someone();
  void partition();
  void heal();
  bool agreed(std::string* why) const;
  void serve_node(DataNode& node, const ClientLink& client, const sentinel::SendRequest& request);
  void tick_replication();
  void tick_clients();
  void begin_invariants();
  // world_handover.cc
  void hand_over(DataNode& node, const ClientLink& client, const sentinel::SendRequest& request);
  void wait_for_sync(DataNode& node, uint64_t number);
  void ask_to_take_over(DataNode& node, uint64_t number);
  void taken_over(DataNode& node, uint64_t number, bool accepted);
  void keep_role(DataNode& node, const ClientLink& client, const sentinel::SendRequest& request);
  static std::string name_of(const Server& process);
  DataNode& random_node() { return nodes_[random().below(nodes_.size())]; }
  SentinelProcess& random_sentinel() { return *sentinels_[random().below(sentinels_.size())]; }

  const Plant plant_;
  std::vector<DataNode> nodes_;
  size_t groups_ = 1;
  Shape shape_;
  bool faulty_time_ = false;
  bool counts_writes_ = false;
  Millis write_period_{3};
  std::vector<uint64_t> acknowledged_;
  double crash_on_save_ = 0;
  double save_failure_ = 0;
  Outcome outcome_;
  std::optional<Transcript> transcript_;

  std::optional<Invariants> invariants_;
};

}  // namespace holdfast::simulation
