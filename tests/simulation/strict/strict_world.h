// One simulated history of a group in strict mode: data nodes (holdfast_node.h), real sentinels, a client beside each node,
// faults drawn from a seed, and then the healing. Besides the rules in invariants.h, it checks that:
//   - two voters at the same position have the same data, and so do a replica and the stream that it continues;
//   - after the healing, a write is acknowledged within 30 s, and all nodes and sentinels agree.
//
// A voter without an AOF crashes only when the group can survive that: see may_lose(). With an AOF, any number may crash
// together, unless the history has operations.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "tests/simulation/node/node_world.h"
#include "tests/simulation/strict/invariants.h"
#include "tests/simulation/strict/mistakes.h"

namespace holdfast::simulation {

class StrictWorld final : public NodeWorld {
 public:
  // What operators and orchestrators do in a history, besides its faults (strict_world_operations.cc).
  enum class Operations : uint8_t {
    none,
    sentinels,  // sentinels lose their files, monitor the group again, are reset, or return with their old files
    nodes,      // nodes are wiped
    addresses,  // another group's primary takes a node's address
    mode,       // strict mode is switched off and on
  };
  struct Shape {
    size_t nodes = 3;
    size_t sentinels = 3;
    bool together = true;  // a node and a sentinel on each host
    bool logs = true;
    bool syncs_always = false;
    Millis down_after{1000};
    bool hasty = false;  // faults follow each other within one failover
    Operations operations = Operations::none;
    bool fixed_ids = false;  // the sentinels' template has `sentinel myid`
  };
  struct Outcome : BasicOutcome {
    uint64_t epochs = 0, acknowledged = 0, rebuilds = 0, accepted_losses = 0, recoveries = 0;
    Nanos slowest_return{0};  // from the end of the faults to the next acknowledged write
  };

  StrictWorld(uint64_t seed, bool traced, Mistake mistake = Mistake::none);
  StrictWorld(uint64_t seed, const Shape& shape, bool traced);
  ~StrictWorld() override;
  Outcome run();
  // One fault, and nothing else: returns how long no write was acknowledged after it.
  enum class Fault : uint8_t {
    kill_primary,
    cut_primary_off,
    kill_replica,
    planned,
    kill_all,
    cut_all_power,
    fill_disk
  };
  std::optional<Nanos> time_one(Fault fault);

  // --- NodeWorld ---
  void turn_ended(HoldfastNode& node) override;
  void acknowledged(HoldfastNode& node, const HoldfastNode::Write& write) override;
  bool commanded(HoldfastNode& node, size_t sentinel, const Words& command) override;
  void obeyed(HoldfastNode& node, const Words& command, const DataPosition& before) override;
  void voter_acknowledged(HoldfastNode& primary, const RunId& voter, int64_t offset) override;
  void allows_reads(HoldfastNode& replica, int64_t offset) override { invariants_.allows_reads(replica, offset); }

  // --- Surroundings ---
  std::unique_ptr<PlantedFault> plant() const override { return sentinel_fault_of(mistake_); }
  bool crashes_now(SentinelProcess& process) override;
  void saved(SentinelProcess& process, const sentinel::PersistentState& state) override;
  void voted(SentinelProcess&, const RunId&, sentinel::Epoch, const Endpoint&) override {}
  void sending(SentinelProcess& process, Server& server, const sentinel::Request& request) override;
  void replying(Server& server, SentinelProcess& client, const std::vector<sentinel::Reply>& replies) override;

 private:
  struct Versions {
    uint64_t in_force = 0, published = 0;
  };

  static Shape draw_shape(RandomSource& random);
  void build();
  bool wait_for_write(Nanos limit);
  void clients_write();
  void begins(const HoldfastNode& primary, const DataPosition& position, const node::PromoteOrder& order);
  void one_fault();
  bool may_lose(const HoldfastNode& victim) const;
  void crash(HoldfastNode& node, HoldfastNode::Crash how, bool silently, Nanos down_for);
  void restart(HoldfastNode& node, HoldfastNode::Crash how, bool silently, Nanos down_for);  // whatever that loses
  void crash_together();
  void crash_with_own_files(HoldfastNode& node, HoldfastNode::Crash how, Nanos down_for);
  void fill_disk(HoldfastNode& node);
  void start(HoldfastNode& node);
  void forget_keeper(const SentinelProcess& keeper);
  HoldfastNode* newest_primary() const;
  void lose_two_primaries();
  void fail_over_on_busy_disks(SentinelProcess& leader);
  void change_list_unseen(const SentinelProcess& blind, HoldfastNode& victim);
  void heal();
  void check_positions();
  bool agreed(std::string* why) const;
  bool wait_for_agreement(std::string* why);

  // --- Operations.
  std::string sentinel_template(size_t index) const;
  void one_operation();
  void lose_files(SentinelProcess& process);
  void bring_back_files(SentinelProcess& process);
  void monitor_again(SentinelProcess& process, const HoldfastNode& primary);
  void wipe(HoldfastNode& node);
  void reuse_address(HoldfastNode& node);
  void end_reuse(HoldfastNode& node);
  void switch_off_and_on();
  bool is_forgotten(const HoldfastNode& node) const;
  void introduce_forgotten_nodes();
  bool accept_loss();

  const Mistake mistake_;
  Shape shape_;
  bool faulty_time_ = false;
  bool stops_successor_ = false;  // see lose_two_primaries()
  bool lossy_ = false;            // the network
  double crash_on_save_ = 0;
  uint64_t writes_ = 0;
  Invariants invariants_{[this](const std::string& text) { fail(text); }};
  std::map<size_t, Instant> state_is_saved_at_;                      // by host, after its disk has been full
  std::map<size_t, GroupRecord> records_;                            // sentinel -> the newest it has saved
  std::map<size_t, std::map<std::string, std::string>> lost_files_;  // by sentinel and path
  std::map<size_t, Versions> versions_;                              // of each primary's records, after its last turn
  std::map<size_t, HoldfastNode::Disk> own_disks_;                   // of the nodes whose address a stranger has
  std::map<size_t, RunId> last_voter_ids_;                           // of the nodes that are down
  std::set<RunId> crashed_ids_;
  bool has_lost_keepers_ = false, has_lost_voter_ = false;
  Instant acknowledged_at_;
  Instant unchanged_until_;  // the clients' writes change nothing until then
  Outcome outcome_;
};

}  // namespace holdfast::simulation
