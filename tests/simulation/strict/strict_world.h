// One simulated history of a group in strict mode: data nodes (strict_node.h) and real sentinels, clients beside every
// host, a plan of faults drawn from a seed, and the healing. Checked are invariants.h, as it happens, and:
//   - two copies at one position have the same data;
//   - after the healing, a write is answered within 30 s, and all agree.
//
// A copy whose data is in memory only may crash only while the group can stand it: see may_lose().
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "tests/simulation/sentinel/sentinel_process.h"
#include "tests/simulation/sentinel/surroundings.h"
#include "tests/simulation/strict/invariants.h"
#include "tests/simulation/strict/mistakes.h"
#include "tests/simulation/strict/strict_node.h"

namespace holdfast::simulation {

class StrictWorld final : public Surroundings {
 public:
  struct Shape {
    size_t nodes = 3;
    size_t sentinels = 3;
    bool together = true;  // a node and a sentinel on each host
    bool logs = true;
    bool syncs_always = false;
    Millis down_after{1000};
    bool hasty = false;  // faults follow each other within one failover
  };
  struct Outcome : BasicOutcome {
    uint64_t epochs = 0, answered = 0, refused = 0;
    Nanos slowest_return{0};  // from the end of the faults to the next answered write
  };

  StrictWorld(uint64_t seed, bool traced, Mistake mistake = Mistake::none);
  StrictWorld(uint64_t seed, const Shape& shape, bool traced);
  ~StrictWorld() override;
  Outcome run();
  // One fault, and nothing else: returns how long no write was answered after it.
  enum class Fault : uint8_t { kill_primary, cut_primary_off, kill_replica, planned };
  std::optional<Nanos> time_one(Fault fault);

  // For the nodes.
  bool makes(Mistake mistake) const { return mistake_ == mistake; }
  Nanos sync_time();
  StrictNode& node(size_t index) { return *nodes_[index]; }
  StrictNode* node_at(const Endpoint& address);
  Invariants& invariants() { return invariants_; }
  void answered();
  void begins(const StrictNode& primary, const node::PromoteOrder& order);
  // Returns whether this node loses its power in a moment.
  bool loses_power(StrictNode& node, double probability);

  // --- Surroundings ---
  std::unique_ptr<PlantedFault> plant() const override { return fault_of(mistake_); }
  void serve(Server& server, const ClientLink& client, const sentinel::SendRequest& request) override;
  bool crashes_now(SentinelProcess& process) override;
  void saved(SentinelProcess& process, const sentinel::PersistentState& state) override;
  void voted(SentinelProcess&, const RunId&, sentinel::Epoch, const Endpoint&) override {}
  void noticed(SentinelProcess& process, const sentinel::Notice& notice) override;
  void sending(SentinelProcess& process, Server& server, const sentinel::Request& request) override;
  void replying(Server& server, SentinelProcess& client, const std::vector<sentinel::Reply>& replies) override;
  void sentinel_crashed(SentinelProcess&) override {}

 private:
  static Shape draw_shape(RandomSource& random);
  void build();
  bool wait_for_answer(Nanos limit);
  void clients_write();
  void one_fault();
  bool may_lose(const StrictNode& victim) const;
  void crash(StrictNode& node, StrictNode::Crash how, bool silently, Nanos down_for);
  void forget_keeper(const SentinelProcess& keeper);
  StrictNode* newest_primary() const;
  void lose_two_primaries();
  void fail_over_on_busy_disks(SentinelProcess& leader);
  void change_list_unseen(const SentinelProcess& blind, StrictNode& victim);
  void partition();
  void heal();
  void check_positions();
  bool agreed(std::string* why) const;

  const Mistake mistake_;
  Shape shape_;
  std::vector<std::unique_ptr<StrictNode>> nodes_;
  bool faulty_time_ = false;
  bool slow_disks_ = false;
  bool stops_successor_ = false;  // see lose_two_primaries()
  bool lossy_ = false;            // the network
  double crash_on_save_ = 0;
  uint64_t writes_ = 0;
  Invariants invariants_{[this](const std::string& text) { fail(text); }};
  std::map<size_t, GroupRecord> records_;  // sentinel -> the newest it has saved
  Instant answered_at_;
  Outcome outcome_;
};

}  // namespace holdfast::simulation
