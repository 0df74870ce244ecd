// One simulated cluster and its history: nodes of ours and of the reference, their data, an operator, and what goes wrong.
// A seed is a history.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/cluster/our_member.h"
#include "tests/simulation/cluster/reference_member.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::cluster_simulation {

using simulation::excuse;

struct Shape {
  size_t shards = 3, replicas = 1;  // of each
  double ours = 1;                  // the chance of a node to be ours
  Millis node_timeout{1000};
  bool fast_failover = false;
  bool named = false;  // the nodes announce names instead of addresses
  bool require_full_coverage = true;
  bool hosts_vanish = false;    // in time_failover: nothing refuses connections to a dead primary
  bool loads_for_ever = false;  // in time_failover: the primary restarts soon, and never finishes loading
};

// Why a shard holds an election.
enum class Cause : uint8_t { failover, forced_failover, shutdown, crash, long_load, lost_files };

struct Outcome : simulation::BasicOutcome {
  uint64_t takeovers = 0;
  Nanos healing{0};
};

class World final : public Simulation {
 public:
  World(uint64_t seed, Plant plant, bool traced);  // of a random shape
  World(uint64_t seed, const Shape& shape, bool traced = false, Plant plant = nullptr);
  ~World() override;

  // Faults of all kinds; then they end, and all must agree.
  Outcome run();
  // The same, with more moves of slots than faults, and closer together.
  Outcome run_resharded();
  // Primaries die for good, less than a majority: their replicas must take over soon.
  Outcome run_deaths();
  // Failovers on an operator's order, and nobody dies: no acknowledged write may be lost.
  Outcome run_ordered();
  // A primary comes back without its data: that of its replica must stay.
  Outcome run_emptied();

  // Ordinary operational events, one after the other, among nodes of ours: no acknowledged write may be lost.
  Outcome run_operated();

  // The primaries of a half-moved slot's source and target change, among nodes of ours: the slot must stay open.
  Outcome run_interrupted_move();

  // A replica takes over by force from an isolated primary, which must stop serving when its lease ends.
  Outcome run_forced_failover();
  // An isolated primary is replaced while two other shards keep moving a slot between them.
  Outcome run_failover_amid_moves();
  // The source's replica falls behind before or during a move, replaces the source, and cannot hear the target.
  Outcome run_move_from_replaced_source();
  // The target of a move is replaced, and the source, which has not heard of the move's end, takes a higher epoch.
  Outcome run_move_to_replaced_target();
  // An isolated target ends a move in the epoch that the source takes too, and returns after it has been replaced.
  Outcome run_move_in_shared_epoch();

  // A primary dies while a replica of another shard begins to copy its data.
  Outcome run_resettled();

  // Nodes of ours that know nobody are made a cluster, as redis-cli does it; one is taken out again.
  Outcome run_formed();

  // One shard for each cause holds an election, while a message takes between `delay` and twice as long. No winner may
  // need a second, which is how long a candidate waits for votes if the node timeout is 4 s or more.
  Outcome run_elections(const std::vector<Cause>& causes, Micros delay);

  // Kills so many primaries at once. Returns the time until each slot is served again, nothing: it took over a minute.
  std::optional<Nanos> time_failover(size_t primaries = 1);
  // Returns how many messages a node of an idle cluster sends in a second, on average.
  double idle_messages();

 private:
  void build();
  void warm_up();
  void wait_until(Seconds limit, std::string_view what, const std::function<bool()>& condition);
  void start(Member& member);
  void crash(Member& member, bool with_host, Millis for_time);
  void tick();
  void replicate(Member& member);
  void check_serving();
  bool is_replaced_by_force(const Member& primary) const;
  void note_hidden_move(unsigned slot, const Member& source);
  bool has_missed_move(const Member& primary, unsigned slot) const;
  void check_imports();
  void write();

  void inject();
  void partition();
  void move_slot();
  void migrate_slot(uint16_t slot, Member& source, Member& target);
  void assign_slot(uint16_t slot, Member& source, Member& target, bool with_keys);
  void once_replicated(uint16_t slot, Member& primary, std::function<void()> next);
  void await_replicas(uint16_t slot, const OurMember& primary, size_t position, Instant until,
                      std::function<void()> next);
  void order_failover();
  void heal();
  void fix_dropped_slots();
  bool agreed(std::string* why);
  void wait_for_agreement();
  bool all_served();

  void restart_primaries();
  void restart_shard();
  void replace_primary();
  void shuffle_addresses();
  void restore_backups();
  void plant_late_backup();
  void pause_writes();
  bool stop(Member& member);
  void age_files(Member& member);
  void spoil_files(Member& member);
  void slow_down_load(Member& member);
  void keep_busy(Member& member, Instant until);
  void check_acknowledged();

  void cause_election(size_t shard, Cause cause);
  Member& add_empty_shard();
  void open_move(uint16_t slot, Member& source, Member& target);
  void end_move(uint16_t slot, Member& target);
  bool is_replicated(uint16_t slot, Member& primary);
  bool move_keys(uint16_t slot, Member& source, Member& target);
  void change_primary(const std::vector<Member*>& shard);

  std::vector<Member*> current_primaries();        // by shard; requires that all are served
  std::vector<Member*> shard_of(Member& primary);  // the primary first
  Member* serving(unsigned slot);
  Member& any() { return *members_[random().below(members_.size())]; }
  Member* primary_of(size_t shard);
  void note_state() override;
  static unsigned slot_of_shard(size_t shard, size_t shards) { return static_cast<unsigned>(shard * kSlots / shards); }

  Shape shape_;
  Outcome outcome_;
  Sockets sockets_{*this};
  Addresses addresses_;
  size_t moves_ = 0;  // to new addresses
  Invariants invariants_{shape_.shards, [this](const std::string& text) { fail(text); }};
  OurMember::World ours_{.simulation = *this,
                         .sockets = sockets_,
                         .addresses = addresses_,
                         .invariants = invariants_,
                         .takeovers = outcome_.takeovers,
                         .id_of = [this](size_t host) { return members_[host]->id; }};
  ReferenceMember::World reference_{
      .simulation = *this, .sockets = sockets_, .invariants = invariants_, .takeovers = outcome_.takeovers};
  std::vector<std::unique_ptr<Member>> members_;
  std::vector<unsigned> watched_;  // slots, of which the first ones are one a shard
  std::vector<unsigned> moved_;
  std::set<unsigned> given_to_reference_;
  std::map<unsigned, const Member*> imports_;  // the node of ours that has each moved slot's keys
  std::set<unsigned> forced_slots_;  // given away behind the back of their source, which may go on serving them
  std::set<unsigned> broken_off_;    // moves
  std::set<unsigned> moving_;        // now
  std::map<size_t, Instant> forced_failovers_;                   // when each host last accepted CLUSTER FAILOVER FORCE
  std::map<std::pair<unsigned, size_t>, Instant> missed_moves_;  // slot and host -> when a move from Redis ended
  Micros slowest_{500};
  bool writes_ = false;
  std::vector<std::vector<uint64_t>> acknowledged_;  // by shard
  uint64_t last_write_ = 0;
};

}  // namespace holdfast::cluster_simulation
