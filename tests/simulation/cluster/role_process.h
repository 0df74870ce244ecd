// The RoleMachine of one process of a simulated Holdfast node, and its environment.
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/cluster/addresses.h"
#include "tests/simulation/cluster/member.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::cluster_simulation {

class RoleProcess final : public Clock, private node::RoleHost, private node::RoleLinks {
 public:
  RoleProcess(Member& member, Simulation& simulation, const Addresses& addresses)
      : member_(member), simulation_(simulation), addresses_(addresses) {
    config_.port = Member::kPort;
    config_.has_log = member.host % 2 == 0;
    config_.step_down_on_hello = false;
    machine_.configure();
  }

  node::RoleMachine& machine() { return machine_; }
  bool accepts_writes() const { return !machine_.is_replica() && paused_until_ <= now(); }

  Instant now() const override { return simulation_.now(); }
  WallTime wall_now() const override { return from_unix_ms(1'700'000'000'000 + count_ms(now().time_since_epoch())); }

 private:
  void identity_changed(const node::Replication::SavedPosition&) override { replication_.record_position(); }
  bool has_data() const override { return !member_.loading && member_.data.last != nullptr; }
  void pause_writes(std::optional<Instant> until) override { paused_until_ = until; }

  Link link() const override { return {.state = replication_.state(), .loading = replication_.replacing_data()}; }
  void start_link(const Endpoint& primary) override { replication_.start_link(primary); }
  void stop_link() override { replication_.stop_link(); }
  bool kill_primary_link() override { return replication_.drop_connection(); }
  bool abandon_load() override { return !replication_.replacing_data(); }
  std::vector<node::ReplicaRow> replicas() const override { return replication_.replicas(); }
  std::vector<uint64_t> replica_connections() const override { return replication_.replica_connections(); }
  void disconnect_replicas(std::string_view) override { replication_.disconnect_replicas(); }
  void close_connection(uint64_t connection) override { replication_.close(connection); }
  bool is_own_host(std::string_view host) const override { return host == addresses_.ips[member_.host]; }
  bool listens_on(std::string_view host) const override { return is_own_host(host); }
  void report(const Notice& notice) override { simulation_.note("{}: {}", member_.host, notice.text); }

  uint64_t& generation_of(Timer timer) { return timers_.at(static_cast<size_t>(timer)); }
  void stop_timer(Timer timer) override { ++generation_of(timer); }
  void start_timer(Timer timer, Nanos delay, std::function<void()> due) override {
    member_.after(simulation_.events(), delay, [this, timer, meant = ++generation_of(timer), due = std::move(due)] {
      if (generation_of(timer) != meant) return;
      due();
      member_.check_invariants();
    });
  }

  // The simulated node has one database and no config file. Its clients never block, and its loads never fail.
  void role_changed(bool) override {}
  void primary_changed(const std::optional<Endpoint>&) override {}
  void begin_primary_stream(int) override {}
  int primary_stream_db() const override { return 0; }
  bool in_command() const override { return false; }
  void retry_load_soon() override {}
  bool enough_good_replicas() const override { return true; }
  void ask_for_acks() override {}
  void end_waits() override {}

  // A cluster has neither sentinels nor strict mode.
  size_t disown_writes() override { return 0; }
  void replica_synced() override {}
  void before_drain() override {}
  void freeze_data(bool) override {}
  std::optional<int64_t> durable_replication_offset() const override { return std::nullopt; }
  int64_t recorded_replication_offset() const override { return member_.data.offset(); }
  void record_position() override {}
  void sync_log_soon() override {}
  void sync_each_write(bool) override {}
  void wait_for_copies(bool) override {}
  void copies_have(int64_t) override {}
  bool clients_wait() override { return false; }
  size_t disconnect_waiting() override { return 0; }
  void tell_sentinels(const std::string&) override {}
  std::vector<RunId> online_voters() override { return {}; }
  void voters_changed() override {}
  void answer_greetings() override {}
  std::optional<Nanos> silence_of(uint64_t) const override { return std::nullopt; }
  void ask_role(const Endpoint&, Answered) override { simulation_.fail("a cluster node tries to step down"); }
  void cancel_question() override {}

  Member& member_;
  Simulation& simulation_;
  const Addresses& addresses_;
  Replication& replication_ = member_.replication;
  std::array<uint64_t, static_cast<size_t>(Timer::count)> timers_{};
  std::optional<Instant> paused_until_;
  test::FaultyFileSystem files_;
  node::ReplicationConfig config_;
  node::MemberFile member_file_{member_.state_files, config_};
  node::RoleMachine machine_{
      {*this, simulation_.random(), files_, config_, replication_.stream(), *this, *this, member_file_}};
};

}  // namespace holdfast::cluster_simulation
