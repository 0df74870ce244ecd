// Runs a RoleMachine in a fake environment.
#pragma once

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/text.h"
#include "node/role/role_machine.h"
#include "tests/support/fake_boot_memory.h"
#include "tests/support/faulty_file_system.h"
#include "tests/support/memory_state_store.h"
#include "tests/unit/node/replication/test_util.h"

namespace holdfast::node {

inline const Endpoint kThisNode{"10.0.0.1", 6379}, kPeer{"10.0.0.2", 6379}, kOtherPeer{"10.0.0.3", 6379};
inline const RunId kSavedId = id_of('a'), kLeadingSentinel = id_of('5');
constexpr int64_t kSavedOffset = 100;
constexpr uint64_t kPeerConnection = 7;

// Records what the machine has done, and runs its timers on a manual clock.
struct FakeRoleEnvironment final : RoleHost, RoleLinks {
  void role_changed(bool replica) override { roles.push_back(replica ? 'S' : 'M'); }
  void primary_changed(const std::optional<Endpoint>& primary) override { configured_primary = primary; }
  void identity_changed(const Replication::SavedPosition& position) override { saved_id = position.id; }
  void begin_primary_stream(int db) override { stream_db = db; }
  int primary_stream_db() const override { return stream_db; }
  void tell_sentinels(const std::string& message) override { published.push_back(message); }
  bool has_data() const override { return keys; }
  bool in_command() const override { return command_running; }
  void pause_writes(std::optional<Instant> until) override { paused = until.has_value(); }
  void start_site(bool complete) override { site += complete ? "complete " : "incomplete "; }
  void stop_site() override { site += "stop "; }
  std::optional<AofProgress> aof_progress() const override { return aof; }

  Link link() const override { return primary_link; }
  void start_link(const Endpoint& primary) override {
    linked_to = primary;
    primary_link = {.state = LinkState::connecting};
  }
  void stop_link() override {
    linked_to.reset();
    primary_link = {};
  }
  bool kill_primary_link() override {
    ++link_kills;
    return linked_to.has_value();
  }
  bool abandon_load() override {
    if (!replacing_dataset) primary_link.loading = false;
    return !replacing_dataset;
  }
  std::vector<ReplicaRow> replicas() const override { return rows; }
  void disconnect_replicas(std::string_view) override { rows.clear(); }
  void end_waits() override { waits_ended = true; }
  void close_connection(uint64_t connection) override { closed.push_back(connection); }
  bool is_own_host(std::string_view host) const override { return host == kThisNode.host; }
  bool listens_on(std::string_view host) const override { return is_own_host(host); }
  void ask_role(const Endpoint& node, Answered done) override { question.emplace(node, std::move(done)); }
  void cancel_question() override { question.reset(); }
  void start_timer(Timer timer, Nanos delay, std::function<void()> due) override {
    timers[timer] = {clock.now() + delay, std::move(due)};
  }
  void stop_timer(Timer timer) override { timers.erase(timer); }
  void report(const Notice& notice) override { log += notice.text + "\n"; }

  // This node has no clients and no other voters.
  size_t disown_writes() override { return 0; }
  void replica_synced() override {}
  void before_drain() override {}
  void freeze_data(bool) override {}
  std::optional<int64_t> durable_replication_offset() const override { return durable_offset; }
  int64_t recorded_replication_offset() const override { return 0; }
  std::optional<int64_t> flushed_replication_offset() const override { return flushed_offset; }
  WallTime loaded_aof_synced_at() const override { return synced_at; }
  BootMemory* boot_memory() override { return &memory; }
  void record_position() override {}
  void sync_log_soon() override {}
  void sync_each_write(bool) override {}
  void wait_for_copies(bool) override {}
  void copies_have(int64_t) override {}
  bool clients_wait() override { return false; }
  size_t disconnect_waiting() override { return 0; }
  void retry_load_soon() override {}
  std::vector<uint64_t> replica_connections() const override { return {}; }
  bool enough_good_replicas() const override { return true; }
  void ask_for_acks() override {}
  std::vector<RunId> online_voters() override { return {}; }
  void voters_changed() override {}
  void answer_greetings() override {}
  std::optional<Nanos> silence_of(uint64_t) const override { return std::nullopt; }

  void run_for(Nanos duration) {
    const Instant end = clock.now() + duration;
    for (;;) {
      const auto next = std::ranges::min_element(timers, {}, [](const auto& timer) { return timer.second.first; });
      if (next == timers.end() || next->second.first > end) break;
      clock.advance(next->second.first - clock.now());
      timers.extract(next).mapped().second();
    }
    clock.advance(end - clock.now());
  }

  ManualClock clock;
  std::string roles;  // each role that was reported to the host, as the letter in the server log
  std::optional<Endpoint> configured_primary, linked_to;
  RunId saved_id;
  int stream_db = 0;
  bool keys = false, command_running = false, paused = false, replacing_dataset = false, waits_ended = false;
  std::optional<int64_t> durable_offset;  // empty: there is no AOF
  std::optional<int64_t> flushed_offset;
  WallTime synced_at{};
  test::FakeBootMemory memory;
  std::optional<AofProgress> aof;
  std::string site;  // each start and stop
  int link_kills = 0;
  Link primary_link;
  std::vector<ReplicaRow> rows;
  std::vector<uint64_t> closed;
  std::optional<std::pair<Endpoint, Answered>> question;
  std::map<Timer, std::pair<Instant, std::function<void()>>> timers;
  std::vector<std::string> published;
  std::string log;
};

template <class T>
std::string refusal_of(const Result<T>& result) {
  return result ? "" : result.error().text;
}

class RoleMachineTest : public testing::Test {
 protected:
  void start(const std::optional<Endpoint>& primary) {
    role_.configure();
    role_.start(primary);
  }
  void load() {
    role_.restore({kSavedId, kSavedOffset, 3});
    role_.loaded(true);
  }
  void attach_peer() { env_.rows = {{.ip = kPeer.host, .port = kPeer.port, .state = "online"}}; }
  void start_as_primary() {
    start(std::nullopt);
    load();
    attach_peer();
  }
  void start_as_replica() {
    start(kPeer);
    load();
    env_.primary_link.state = LinkState::connected;
  }
  void leave_state(const MemberState& state) {
    MemberFile file(store_, config_);
    file.put(state);
    file.create();
  }
  std::optional<MemberState> saved_state() {
    MemberFile file(store_, config_);
    file.load();
    return file.found();
  }
  static MemberState crashed() { return {.history = {{{kSavedId}}}, .primary = true, .replicas = {{kPeer}}}; }
  void leave_crash_record() { leave_state(crashed()); }
  void start_after_crash() {
    leave_crash_record();
    start(std::nullopt);
    load();
  }
  void begin_full_sync(bool replaces_dataset) {
    env_.primary_link = {.state = LinkState::sync, .loading = true};
    env_.replacing_dataset = replaces_dataset;
  }

  // Returns the machine's reply, or "served" if it lets the request through.
  std::string psync(const RunId& id, int64_t offset, std::string_view more = "") {
    const std::string request = fmt::format("PSYNC {} {}{}", id.view(), offset + 1, more);
    const auto reply = role_.psync({kPeerConnection, kPeer}, split(request, ' '));
    return reply ? reply->text : "served";
  }
  Result<> failover(std::string_view arguments) { return role_.failover(split(arguments, ' ')); }
  // Runs a FAILOVER until this node follows the target and has asked it to take over.
  void hand_over() {
    ASSERT_TRUE(failover("TIMEOUT 500"));
    env_.run_for(Nanos(0));
    env_.rows[0].offset = stream_.offset();
    role_.replconf_received();
    env_.run_for(Nanos(0));
    role_.takeover_progressed({.what = link_action::Takeover::What::asked});
  }

  std::string order(const std::string& arguments) { return role_.obey(split("SLAVEOF " + arguments, ' ')).text; }
  std::string order_fence(uint64_t epoch) { return order(fmt::format("FENCE {} {}", epoch, kLeadingSentinel.view())); }
  std::string order_follow(const Endpoint& primary, uint64_t epoch) {
    return order(fmt::format("{} {} {}", primary.host, primary.port, epoch));
  }
  std::string order_promote(uint64_t epoch, uint64_t generation = 0) {
    const GroupRecord record{epoch, 1, {role_.strict().copy()}, {kLeadingSentinel}, generation};
    return order(fmt::format("NO ONE {} {} {} {}", epoch, kLeadingSentinel.view(), text_of(role_.strict().position()),
                             text_of(record)));
  }

  void hear_hello(const Endpoint& primary, uint64_t epoch) {
    role_.heard_hello(1, format_hello({{"10.0.0.5", 26379}, kLeadingSentinel, epoch, "group", primary, epoch}));
  }
  void hear_of_successor() {
    hear_hello(kThisNode, 1);
    hear_hello(kPeer, 2);
  }
  // The successor replies that it is a primary, and that it was promoted from the history `former`.
  void answer_as_successor(const RunId& former) {
    using Type = resp::Reply::Type;
    const resp::Reply replies[] = {
        {.type = Type::array, .items = {{.type = Type::bulk, .text = "master"}}},
        {.type = Type::bulk,
         .text = fmt::format("master_replid2:{}\r\nsecond_repl_offset:{}\r\n", former.view(), stream_.offset() + 1)}};
    ASSERT_TRUE(env_.question);
    EXPECT_EQ(env_.question->first, kPeer);
    std::exchange(env_.question, std::nullopt)->second(std::span<const resp::Reply>(replies));
  }

  WriteStatus write_status() { return role_.write_status(env_.clock.now()); }
  void expect_follows(const Endpoint& primary) {
    EXPECT_EQ(role_.state(), RoleState::replica);
    EXPECT_EQ(role_.primary(), primary);
    EXPECT_EQ(env_.configured_primary, primary);
    EXPECT_EQ(env_.linked_to, primary);
    EXPECT_TRUE(env_.roles.ends_with('S')) << env_.roles;
  }
  void expect_promoted_from(const RunId& former) {
    EXPECT_EQ(role_.state(), RoleState::primary);
    EXPECT_NE(stream_.id(), former);
    EXPECT_EQ(stream_.id2(), former);
    EXPECT_EQ(env_.saved_id, stream_.id());
    EXPECT_FALSE(env_.configured_primary);
    EXPECT_FALSE(env_.linked_to);
    EXPECT_FALSE(env_.paused);
    EXPECT_TRUE(env_.roles.ends_with('M')) << env_.roles;
  }

  FakeRoleEnvironment env_;
  SeededRandom random_{1};
  test::FaultyFileSystem files_;
  ReplicationConfig config_;
  ReplicationLog stream_{id_of('1'), config_.backlog_size_bytes};
  test::MemoryStateStore store_;
  MemberFile member_file_{store_, config_};
  RoleMachine role_{{env_.clock, random_, files_, config_, stream_, env_, env_, member_file_}};
};

}  // namespace holdfast::node
