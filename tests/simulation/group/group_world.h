// One history of a group, in which the shipped sentinels supervise the shipped machines of the nodes. The group is founded,
// and then undergoes failures and operations, one event at a time.
//
// Each write has a number, so the checks know what a dataset contains, whatever its IDs say. These invariants hold:
// - The group keeps every write that docs/operating/guarantees.md and failovers.md promise to keep. A primary of a
//   joined group has these writes from the moment that it serves.
// - A strict group obeys the rules in strict/invariants.h, and every node those of replication in ../node.
// - Groups never mix: no node replicates from another group, or is reconfigured by that group's sentinels.
// - No sentinel confirms a primary that a majority had replaced, votes twice in an epoch, or switches back and forth.
// - A leader has the votes of a majority of the sentinels, and no sentinel floods the nodes with commands.
// - A joined group elects its first primary once all nodes have started, keeps its ID, and has one primary per epoch.
// - After each event, all members follow one primary, and all sentinels name it and know the members.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "tests/simulation/node/node_world.h"
#include "tests/simulation/strict/invariants.h"
#include "tests/simulation/strict/mistakes.h"

namespace holdfast::simulation {

class GroupWorld final : public NodeWorld {
 public:
  struct Options {
    // The history draws only the events whose names begin with this, and ends if none of them applies.
    std::string_view event{};
    Plant plant = nullptr;
    Mistake mistake = Mistake::none;
    ReplicationBug bug = ReplicationBug::none;
    std::optional<Persistence>
        persistence{};  // for the groups whose persistence is drawn; no other group has a history
  };
  struct Outcome : BasicOutcome {
    std::string_view kind;
    std::vector<std::string_view> event_names;
    uint64_t acknowledged = 0, switches = 0;
    uint64_t epochs = 0, generations = 0, recoveries = 0;  // strict mode
    Syncs syncs;
    Nanos longest_pause{0};  // without an acknowledged write, after a single fault
  };
  enum class SingleFault : uint8_t {
    kill_primary,
    isolate_primary,
    kill_replica,
    planned_failover,
    kill_all,
    cut_all_power,
    fill_primary_disk
  };

  // Even seeds have the settings of configs/recommended. The others take turns among plain, strict, joined and joined strict
  // groups with drawn settings, and groups without sentinels.
  GroupWorld(uint64_t seed, bool traced, const Options& options);
  Outcome run();
  Outcome run(SingleFault fault);  // injects only this fault

  // --- NodeWorld.
  void turn_ended(HoldfastNode& node) override;
  void acknowledged(HoldfastNode& node, const HoldfastNode::Write& write) override;
  void crashing(HoldfastNode& node, bool had_durable_vote) override;
  bool commanded(HoldfastNode& node, size_t sentinel, const Words& command) override;
  void obeyed(HoldfastNode& node, const Words& command, const DataPosition& before) override;
  void voter_acknowledged(HoldfastNode& primary, HoldfastNode& voter, const RunId& id, int64_t offset) override;
  void allows_reads(HoldfastNode& replica, int64_t offset) override;
  void wiped(HoldfastNode& node) override;

  // --- Surroundings.
  std::unique_ptr<PlantedFault> plant() const override {
    return options_.plant ? options_.plant() : sentinel_fault_of(options_.mistake);
  }
  void look_up(SentinelProcess& process, const std::string& name) override;
  bool crashes_now(SentinelProcess& process) override;
  void saved(SentinelProcess& process, const sentinel::PersistentState& state) override;
  void voted(SentinelProcess& process, const RunId& leader, sentinel::Epoch epoch, const Endpoint& primary) override;
  void noticed(SentinelProcess& process, const sentinel::Notice& notice) override;
  void sending(SentinelProcess& process, Server& server, const sentinel::Request& request) override;
  void replying(Server& server, SentinelProcess&, const std::vector<sentinel::Reply>& replies) override;

 private:
  using Hosts = std::vector<size_t>;  // each host has a node and a sentinel, which need not run
  using Writes = std::set<uint64_t>;
  using Crash = HoldfastNode::Crash;
  using Action = void (GroupWorld::*)();
  static constexpr size_t kMostHosts = 48;
  static constexpr Millis kTick{100};
  static constexpr Millis kUntilPolled{11000};  // after this, every sentinel has seen a new INFO of every node

  struct Shape {
    std::string_view kind;
    bool recommended = false;  // It also has state-dir, and the default timeouts, which the other groups shorten.
    bool strict = false, joined = false;
    size_t nodes = 3, sentinels = 3;
    Persistence persistence = Persistence::aof;
    Millis down_after{0};
    Millis newest_data_timeout{20000};  // in strict mode
    Seconds full_sync_delay{0};
    int full_sync_replicas = 0;  // repl-diskless-sync-max-replicas
    bool fast_down = false, guards_isolation = false;
    // The platform of a joined group may give a restarted host a new address, and new config files.
    bool keeps_addresses = true, keeps_configs = true;
    Millis dns_ttl{0};
    bool nodes_list_members = true;  // otherwise, only the sentinels have group-members
    // The history of a stormy group is one strict storm, so its size and the following settings can vary as well.
    bool stormy = false;
    bool hasty = false;        // Faults follow each other within one failover.
    bool shares_hosts = true;  // between nodes and sentinels
    bool fixed_ids = false;    // The sentinels' template has `sentinel myid`.
  };
  // A group as its operator has configured it.
  struct Group {
    size_t index = 0;
    std::string name;
    bool strict = false, joined = false;
    Hosts nodes, sentinels;  // the config templates of a group that is not joined name the first node as the primary
    bool lists_addresses = false;  // group-members has IP addresses instead of a DNS name
    size_t renames = 0;            // of that name
    std::optional<RunId> id;
    Writes promised;  // these must not be lost
    std::vector<std::string> dns_answer;
    Instant dns_expires;
  };
  struct Host {
    bool has_sentinel_config = false;
    bool is_retired = false;                // such hosts may reconfigure each other
    uint64_t saved_epoch = 0;               // the config epoch in its sentinel's file
    uint64_t seen_incarnation = 0;          // of its node
    uint64_t majority_epoch_at_start = 0;   // the latest that a majority had saved when that process started
    bool served = false;                    // after its node's last turn
    std::pair<Instant, size_t> switches{};  // when its sentinel last switched, and how often at that instant
    std::pair<Instant, size_t> commands{};  // how many its sentinel has sent to nodes since that instant
    size_t sentinel_group = 0;              // whose configuration its sentinel has
    uint64_t amnesias = 0;                  // how often that sentinel has lost its votes

    // Strict mode.
    std::optional<GroupRecord> record;       // the newest that its sentinel has saved
    std::optional<RunId> last_voter_id;      // of a node that is down
    std::optional<RunId> voter_id_at_order;  // when the last command of a sentinel arrived
    // The versions of a primary's record in force and of its published one, after its last turn.
    std::pair<uint64_t, uint64_t> versions{};
    Instant state_is_saved_at;  // after its disk has been full
  };
  struct Event {
    std::string_view name;
    Action run;
    bool applies;
    size_t weight = 1;
    Action operation = nullptr;  // is mixed into a strict storm
  };
  struct Stranger {
    bool strict = false;
    Snapshot data{};
  };

  // shapes.cc
  static Shape read_recommended_shape();
  Shape draw_shape(uint64_t seed);
  Shape draw_other_shape(size_t kind);

  // group_world.cc: the course of a history, and the clients.
  std::vector<Event> possible_events() const;
  void found_group();
  void run_event(const Event& event);
  void clients_write();
  void write_to(HoldfastNode& primary);
  void write_burst();
  bool wait_for_write(Nanos limit);
  bool run_until(Nanos limit, const std::function<bool()>& done);

  // hosts.cc: what an operator or a platform can do with one host.
  Group& add_group(std::string name, bool strict, bool joined);
  void retire(Group& group);
  size_t add_host();
  void assign_node(size_t host, Group& group);
  size_t add_member(Group& group);
  std::vector<std::string> listed_members(const Group& group) const;
  void regenerate_config(size_t host);
  std::string sentinel_template(size_t host, const Group& group) const;
  void forget_sentinel_state(size_t host);
  void start_sentinel(size_t host, const Group& group);
  void start_host(size_t host);
  void start_host_after(Nanos delay, size_t host);
  void kill(size_t host, Crash how = Crash::killed);
  void shut_down(size_t host);
  void stop_host(size_t host, Crash how = Crash::killed);
  void rebuild(size_t host);
  void set_address(size_t host, const std::string& address);
  void refresh_dns(Group& group);
  void wait_for_dns();  // until every sentinel has a current answer
  size_t start_stranger(const std::string& address, const std::string& name, const Stranger& how);
  SentinelProcess& sentinel_at(size_t host) const { return *sentinels_[host]; }
  size_t any_of(const Hosts& hosts) { return hosts[random().below(hosts.size())]; }
  Hosts shuffled(Hosts hosts);
  Hosts all_hosts() const;
  Hosts replicas() const;

  // failures.cc
  void crash_node();
  void replace_host();
  void isolate_host();
  void cut_power();
  void rebuild_hosts();
  void lose_primary_last();
  void lose_all_but_backup_replica();
  void meet_stale_sentinel();
  void crash_cache_beside_stale_replicas();
  void resume_behind_replicas();
  void found_again_without_survivor();
  void outlast_second_founding();
  void cut_power_after_new_id();

  // storms.cc
  void run_plain_storm();
  void run_strict_storm();
  void begin_storm();
  void end_storm();
  void settle_after_storm();
  void one_fault();
  void restart(size_t host, Crash how, Nanos down_for);
  void restart_sentinel(SentinelProcess& process, Nanos down_for);
  void fail_next_saves(SentinelProcess& process);
  void one_strict_fault();
  void read_slowly();
  bool can_spare(size_t victim) const;
  void crash_voter(size_t host, Crash how, Nanos down_for);
  void crash_together();
  void fill_disk(size_t host);
  bool survives_promotion(HoldfastNode& voter, const Words& command);
  void forget_keeper(const SentinelProcess& keeper);
  HoldfastNode* newest_primary() const;
  void lose_two_primaries();
  void stall_successor(HoldfastNode& successor);
  void change_record_unseen(const SentinelProcess& blind, size_t victim);
  void fail_over_on_busy_disks(SentinelProcess& leader);

  // storm_operations.cc
  void disturb_sentinels();
  void reset_sentinel(size_t host);
  void lose_sentinel_files(size_t host);
  void return_sentinel_files(size_t host);
  void monitor_again(size_t host, size_t primary);
  void wipe_any_voter();
  void wipe_voter(size_t host);
  void lend_any_address();
  void lend_address(size_t host);
  void return_address(size_t host);
  void switch_mode_after_storm();
  bool knows_node(size_t sentinel, size_t host) const;
  bool is_forgotten(size_t host) const;
  void introduce_forgotten_nodes();
  bool is_lost_voter(const RunId& id) const;
  bool needs_operator();
  void accept_loss();

  // unsupervised.cc
  void run_unsupervised();
  void configure_unsupervised(HoldfastNode& member, bool recovers);
  bool replicaof(size_t host, size_t source);
  void disturb_replication();
  void restart_unsupervised(HoldfastNode& member);
  void hand_over(HoldfastNode& primary);
  void form_chain();
  void converge(Nanos limit, std::string_view when);
  void expect_full_syncs(uint64_t expected, Nanos while_writing_for, Nanos limit);
  void add_slow_replica();
  void recover_primary();

  // busy_periods.cc
  void sit_out_slow_command();
  void lose_busy_primary();

  // sickness.cc
  void begin_sickness();
  Millis sick_timeout() const;
  size_t write_for(Nanos duration, const std::function<void()>& each_round = {});
  void expect_handover(Nanos within, const std::function<void()>& each_round = {});
  Instant hang_disk(size_t host, Nanos duration);
  void hang_primary_disk();
  void slow_down_primary();
  void share_slowness();
  void stall_briefly();
  void block_replication();
  void hang_successor_disk();

  // operations.cc
  void fail_over();
  void restart_in_turn();
  void stop_and_start_all();
  void restart_sentinels();
  void resize();
  void restore_by_replacing_files();
  void restore_online();

  // member_changes.cc
  void start_new_member(size_t host, const Group& group);
  void replace_member(size_t leaver);
  void boot_replaced_host();
  void boot_retired_majority();
  void grow_from_one_member();
  void move_replica();
  void replace_all_entries();

  // other_groups.cc
  void reuse_address();
  void reuse_member();
  size_t add_clone(size_t original);
  void remove_clone(size_t clone);
  void clone_replica();
  void start_clone_in_outage();
  Group& copy_volumes();
  Group& start_drill();
  void start_drill_beside_member();
  void copy_all_volumes();
  void link_drill();
  void move_follower_to(Group& drill);
  void share_address_with(Group& drill);
  void plant_foreign_volume();

  // checks.cc
  Writes writes_at(size_t host) const;  // in memory, or on the disk of a node that is down
  Writes common_writes(const Hosts& hosts) const;
  // These ignore the writes that were acknowledged in a strict-mode epoch after `epoch`.
  int64_t count_lost(const Group& group, size_t host, uint64_t epoch) const;
  void check_promised(const Group& group, size_t host, std::string_view when, uint64_t epoch = UINT64_MAX);
  void check_majority(const SentinelProcess& leader, uint64_t epoch);
  void check_only_primary(size_t host, uint64_t epoch);
  std::optional<size_t> serving_node(const Group& group) const;
  std::string why_unsettled(const Group& group) const;
  std::string why_sentinel_unsettled(const Group& group, size_t host, HoldfastNode& primary) const;
  void settle(Group& group);
  void expect_successor();
  void note_state() override;

  // strict_checks.cc
  bool owns_voter_id(const HoldfastNode& claimant);
  void check_voter(HoldfastNode& node);
  void check_positions();
  bool founds_again(const GroupRecord& record) const;
  void begins_epoch(HoldfastNode& primary, const DataPosition& position, const node::PromoteOrder& order);

  const Options options_;
  const Shape shape_;
  std::deque<Group> groups_;
  Group& main_;  // the group that the events happen to
  std::deque<Host> hosts_;
  size_t primary_ = 0;  // of that group, when it last settled
  std::vector<std::string> free_addresses_;
  size_t last_address_ = 0;
  Instant dns_down_until_;

  // What the present event allows. run_event() resets this.
  struct Terms {
    bool clients_idle = false, clients_hurry = false;
    bool loses_nothing = false;         // every acknowledged write is promised, even without strict mode
    bool may_need_accept_loss = false;  // strict mode
    Seconds settles_within{50};         // less than a hold, so that no expired wait can repair a wrong decision
    bool is_strict_storm = false, switches_mode = false;
    Action operation = nullptr;
    bool may_found_again = false;  // see outlast_second_founding()
    // This node belongs to the group whose sentinel gives it the first command.
    std::optional<size_t> unclaimed{};
  };
  Terms terms_;
  bool is_founded_twice_ = false;  // The members form two groups with the same epochs, and the history must end.

  // The present or the last storm.
  struct Storm {
    bool is_raging = false;
    bool is_lossy = false;                             // the network
    bool saves_fail = false, crashes_on_save = false;  // of the sentinels
    bool stalls_successor = false;                     // see lose_two_primaries()
    bool has_lost_keepers = false, has_lost_voter = false;
    Instant unchanged_until{};  // The clients' writes change nothing until then.
    std::set<RunId> crashed_ids{}, wiped_ids{};
    std::map<size_t, std::map<std::string, std::string>> lost_files{};  // of sentinels, by host and path
    std::map<size_t, Group*> borrowers{};                               // by the host whose address they have
  };
  Storm storm_;

  Invariants strict_{shape_.down_after, shape_.newest_data_timeout, [this](const std::string& text) {
                       if (!is_founded_twice_) fail(text);
                     }};
  std::map<RunId, size_t> voter_owners_;
  Instant acknowledged_at_;  // the last write of the main group

  bool may_elect_ = false;  // enough nodes have started for the first election
  uint64_t last_write_ = 0;
  std::map<uint64_t, uint64_t> epoch_of_write_;  // strict mode
  std::map<uint64_t, size_t> primary_of_epoch_;
  std::set<std::pair<uint64_t, Endpoint>> handovers_;  // the epoch, and the node to which its primary has handed over
  std::map<std::tuple<RunId, uint64_t, Endpoint, uint64_t>, RunId>
      votes_;  // by sentinel, its amnesias, primary and epoch
  Outcome outcome_;
};

}  // namespace holdfast::simulation
