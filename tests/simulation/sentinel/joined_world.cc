#include "tests/simulation/sentinel/joined_world.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "common/quorum/majority.h"

namespace holdfast::simulation {

namespace {

constexpr const char* kJoinedName = "shop";
constexpr Millis kJoinedTick{100};
constexpr Seconds kSettleLimit{120};

DataNode empty_joined_node(size_t host, const std::string& name) {
  DataNode node;
  node.host = host;
  node.up = false;
  node.offset = 0;
  node.member = Membership{.name = name, .joined = true};
  return node;
}

}  // namespace

JoinedWorld::JoinedWorld(uint64_t seed, bool traced) : Surroundings(seed, traced), has_config_(kMembers) {
  down_after_ = between(1000, 5000);
  keeps_addresses_ = chance(0.25);
  keeps_configs_ = chance(0.5);
  dns_ttl_ = chance(0.5) ? between(1000, 15000) : Millis(0);
  network().set_hosts(kMembers + 1);  // the last one has the dead addresses and the strangers
  network().set_profile({.slow = 0.02, .slow_by = Millis(50)});
  for (size_t member = 0; member < kMembers; ++member) {
    nodes_.push_back(empty_joined_node(member, kJoinedName));
    member_sentinels_.push_back(&add_sentinel(member));
    member_sentinels_.back()->up = false;
  }
}

JoinedWorld::~JoinedWorld() = default;

BasicOutcome JoinedWorld::run() {
  using Event = void (JoinedWorld::*)();
  constexpr Event kEvents[] = {&JoinedWorld::replace_member, &JoinedWorld::replace_member,
                               &JoinedWorld::restart_all,    &JoinedWorld::restart_all,
                               &JoinedWorld::resize,         &JoinedWorld::restart_sentinels,
                               &JoinedWorld::isolate_member, &JoinedWorld::plant_foreign_volume};
  tick();
  start_in_any_order();
  settle();
  group_id_ = nodes_[0].member->group;
  for (int i = 0; i < 3 && !failed(); ++i) {
    run_for(between(200, 1500));
    require_writes_of(nodes_[primary()]);
    if (chance(0.2)) {
      note("DNS is down");
      dns_down_until_ = now() + between(1000, 20000);
    }
    (this->*kEvents[random().below(std::size(kEvents))])();
    settle();
  }
  return finish(BasicOutcome{});
}

// --- The events.

void JoinedWorld::start_in_any_order() {
  std::vector<size_t> processes(2 * size_);
  std::iota(processes.begin(), processes.end(), 0);
  for (size_t member = 0; member < size_; ++member) move(member);
  while (!processes.empty()) {
    const auto next = processes.begin() + static_cast<ptrdiff_t>(random().below(processes.size()));
    *next % 2 == 0 ? start_node(*next / 2) : start_sentinel(*next / 2);
    processes.erase(next);
    has_started_ = std::ranges::none_of(processes, [](size_t process) { return process % 2 == 0; });
    run_for(chance(0.2) ? between(1000, 8000) : between(0, 200));
    const auto running = std::ranges::count_if(member_sentinels_, [](const auto* process) { return process->up; });
    for (const SentinelProcess* process : member_sentinels_) {
      if (!process->up || !process->core().primary_address(kJoinedName)) continue;
      if (!has_started_ || static_cast<size_t>(running) < majority_of(size_)) fail("a primary was named too early");
    }
  }
}

void JoinedWorld::replace_member() {
  const size_t member = chance(0.7) ? primary() : random().below(size_);
  stop(member);
  if (chance(0.6)) lose_volume(member);
  run_for(chance(0.6) ? between(100, 900) : between(1000, 10000));
  start(member);
}

// The primary stops last, so it may have writes that no replica has. Any member may be late, and any but the primary
// may lose its volume.
void JoinedWorld::restart_all() {
  const size_t last = primary();
  for (size_t member = 0; member < size_; ++member) {
    if (member != last) stop(member);
  }
  run_for(between(0, 500));
  const bool loses_newest = chance(0.2);
  if (!loses_newest) require_writes_of(nodes_[last]);
  stop(last);
  const size_t survivor = loses_newest ? (last + 1) % size_ : last;
  for (size_t member = 0; member < size_; ++member) {
    if (member != survivor && ((member == last && loses_newest) || chance(0.2))) lose_volume(member);
  }
  for (size_t member = 0; member < size_; ++member) {
    const bool is_late = chance(member == survivor ? 0.5 : 0.15);
    events().after(is_late ? between(3000, 20000) : between(100, 1500), [this, member] { start(member); });
  }
}

void JoinedWorld::restart_sentinels() {
  const size_t before = primary();
  const uint64_t epoch = nodes_[before].member->epoch;
  note("all sentinels restart");
  for (size_t member = 0; member < size_; ++member) member_sentinels_[member]->crash();
  for (size_t member = 0; member < size_; ++member) {
    run_for(between(100, 1000));
    start_sentinel(member);
  }
  settle();
  if (!failed() && (primary() != before || nodes_[before].member->epoch != epoch)) {
    fail("restarted sentinels have disturbed a serving primary");
  }
}

// The original members learn the new size by a rolling restart.
void JoinedWorld::resize() {
  const size_t before = std::exchange(size_, size_ == 3 ? kMembers : 3);
  note("the size becomes {}", size_);
  for (size_t member = before; member < size_; ++member) start(member);
  for (size_t member = size_; member < before; ++member) {
    stop(member);
    lose_volume(member);
  }
  for (size_t member = 0; member < 3; ++member) {
    run_for(between(500, 8000));
    member_sentinels_[member]->crash();
    run_for(between(100, 500));
    start_sentinel(member);
  }
}

void JoinedWorld::isolate_member() {
  const size_t member = random().below(size_);
  note("member {} is isolated", member);
  // The isolated primary goes on serving in its own epoch, and these writes are lost.
  network().isolate(member);
  run_for(between(1000, 15000));
  const auto summary = member_sentinels_[member]->core().summary(kJoinedName);
  if (summary->sentinels < size_ || summary->replicas + 1 < size_) fail("an isolated sentinel has dropped members");
  network().heal();
}

// A replica returns with the volume of an earlier group of the same name, which had reached a later epoch.
void JoinedWorld::plant_foreign_volume() {
  const size_t member = (primary() + 1) % size_;
  stop(member);
  lose_volume(member);
  note("member {} gets another group's volume", member);
  DataNode& node = nodes_[member];
  node.member->group = RunId::random(random());
  node.member->epoch = 1000;
  node.begin_history(random(), now());
  node.member->written = static_cast<int64_t>(node.offset = 1000000);
  node.keys = 1;
  node.member->was_primary = true;
  run_for(between(100, 3000));
  start(member);
}

// --- The members.

void JoinedWorld::start(size_t member) {
  if (!keeps_addresses_ || nodes_[member].address.host.empty()) move(member);
  start_node(member);
  start_sentinel(member);
}

void JoinedWorld::start_node(size_t member) {
  DataNode& node = nodes_[member];
  note("node {} starts at {}", member, node.address.host);
  node.mark_started();
  node.run_id = RunId::random(random());
  if (node.member->branches.empty()) node.history = RunId::random(random());
  node.logs_writes = true;
  node.keys_loaded = node.keys;
  node.link_up = false;
  node.link_down_since.reset();
  node.member->stop();
  if (!keeps_configs_ || node.saved_follows.host.empty()) node.saved_as_primary = true;  // no replicaof line
  node.restore_role();
  if (node.is_primary) node.member->unconfirmed_since = now();
}

void JoinedWorld::start_sentinel(size_t member) {
  SentinelProcess& process = *member_sentinels_[member];
  note("sentinel {} starts", member);
  process.join = sentinel::JoinOptions{.name = kJoinedName, .members = {{.host = "members.test"}}, .size = size_};
  if (has_config_[member] && keeps_configs_) return process.start();
  has_config_[member] = true;
  process.redeploy(fmt::format("sentinel monitor {0} 0.0.0.0 0 majority\nsentinel down-after-milliseconds {0} {1}\n",
                               kJoinedName, down_after_.count()));
}

void JoinedWorld::stop(size_t member) {
  DataNode& node = nodes_[member];
  note("member {} stops", member);
  if (!node.is_unconfirmed()) node.member->was_primary = node.is_primary;
  node.mark_crashed();
  server_vanished(node);
  member_sentinels_[member]->crash();
  if (keeps_addresses_) return;
  // Its address is dead from now on, until another member or a node of another group gets it.
  for (const Endpoint& address : {node.address, member_sentinels_[member]->address}) {
    Server& dead = dead_addresses_.emplace_back();
    dead.host = kMembers;
    dead.address = address;
    dead.mark_crashed(true);
    add_server(dead);
  }
  if (chance(0.2)) {
    DataNode& stranger = strangers_.emplace_back(empty_joined_node(kMembers, "other"));
    stranger.address = node.address;
    stranger.up = stranger.is_primary = stranger.is_stranger = true;
    stranger.run_id = stranger.history = RunId::random(random());
    stranger.member->unconfirmed_since = now();
    add_server(stranger);
  } else {
    free_addresses_.push_back(node.address.host);
  }
  node.address.host.clear();
}

void JoinedWorld::lose_volume(size_t member) {
  note("member {} loses its volume", member);
  DataNode& node = nodes_[member];
  DataNode empty = empty_joined_node(member, kJoinedName);
  empty.address = node.address;
  empty.incarnation = node.incarnation;
  node = std::move(empty);
  has_config_[member] = false;
}

void JoinedWorld::move(size_t member) {
  std::string host = fmt::format("10.0.2.{}", ++last_address_);
  if (!free_addresses_.empty() && chance(0.4)) {
    std::swap(free_addresses_[random().below(free_addresses_.size())], free_addresses_.back());
    host = free_addresses_.back();
    free_addresses_.pop_back();
  }
  nodes_[member].address = {host, 6379};
  member_sentinels_[member]->address = {host, 26379};
  add_server(nodes_[member]);
  add_server(*member_sentinels_[member]);
}

size_t JoinedWorld::primary() const {
  const auto epoch = [](const DataNode& node) { return node.takes_writes() ? node.member->epoch : 0; };
  return static_cast<size_t>(std::ranges::max_element(nodes_, {}, epoch) - nodes_.begin());
}

// --- What the sentinels see.

void JoinedWorld::look_up(SentinelProcess& process, const std::string& name) {
  if (now() >= dns_expires_) {
    dns_expires_ = now() + dns_ttl_;
    dns_answer_.clear();
    for (const DataNode& node : nodes_) {
      if (node.up || member_sentinels_[node.host]->up) dns_answer_.push_back(node.address.host);
    }
  }
  const auto addresses = now() < dns_down_until_ ? std::vector<std::string>() : dns_answer_;
  process.after(events(), between(1, 20), [this, &process, name, addresses] {
    process.perform(process.core().resolved(name, addresses, now()));
  });
}

void JoinedWorld::serve(Server& server, const ClientLink& client, const sentinel::SendRequest& request) {
  if (server.is_sentinel) return static_cast<SentinelProcess&>(server).serve(client, request);
  reply(server, client, request.id, answer(static_cast<DataNode&>(server), request.request));
  check_primaries();
}

std::vector<sentinel::Reply> JoinedWorld::answer(DataNode& node, const sentinel::Request& request) {
  using sentinel::Reply;
  using Kind = sentinel::Request::Kind;
  if (request.kind == Kind::ping) return {node.ping()};
  if (request.kind == Kind::info) return {Reply::bulk(node.info(now()))};
  if (request.kind == Kind::role) return {node.role()};
  if (node.is_stranger) fail("a node of another group has received {}", sentinel::commands_of(request).front().front());
  if (request.kind == Kind::publish_hello) {
    tell_sentinels(node, request.text);
    return {Reply::number(1)};
  }
  if (request.kind == Kind::name_group) return {node.obey_group(*request.group, random(), now())};
  note("node {} is told to follow {}", node.host, request.target.host.empty() ? "no one" : request.target.host);
  if (request.kind == Kind::catch_up) return {node.catch_up(request, now())};
  if (request.kind == Kind::change_role) return node.change_role(request, random(), now());
  return {Reply::error("ERR unknown command")};
}

void JoinedWorld::noticed(SentinelProcess& process, const sentinel::Notice& notice) {
  if (traced()) note("s{} {}", process.index(), notice.log_line());
  if (notice.event != sentinel::Event::switch_master) return;
  auto& [at, count] = switches_[process.index()];
  count = std::exchange(at, now()) == now() ? count + 1 : 1;
  if (count > kMembers) fail("sentinel {} switches back and forth between primaries", process.index());
}

// --- What must hold.

void JoinedWorld::tick() {
  for (DataNode& node : nodes_) {
    if (!node.takes_writes()) continue;
    node.log.push_back(++last_write_);
    node.keys = node.log.size();
  }
  replicate(std::span(nodes_), now(), 10, Nanos(0), [this](size_t a, size_t b) { return network().connected(a, b); });
  check_primaries();
  events().after(kJoinedTick, [this] { tick(); });
}

void JoinedWorld::check_primaries() {
  for (const DataNode& node : nodes_) {
    if (!node.takes_writes()) continue;
    if (!has_started_) fail("node {} serves before all nodes have started", node.host);
    if (group_id_ && node.member->group != group_id_) fail("node {} serves under another group ID", node.host);
    if (node.log.size() < required_.size() || !std::equal(required_.begin(), required_.end(), node.log.begin())) {
      fail("node {} serves with {} writes, and has lost some of the {}", node.host, node.log.size(), required_.size());
    }
    const size_t first = primary_of_epoch_.try_emplace(node.member->epoch, node.host).first->second;
    if (first != node.host) fail("nodes {} and {} have both served in epoch {}", first, node.host, node.member->epoch);
  }
}

std::string JoinedWorld::why_unsettled() const {
  const DataNode& serving = nodes_[primary()];
  if (!serving.takes_writes()) return "no node serves";
  for (size_t member = 0; member < size_; ++member) {
    const DataNode& node = nodes_[member];
    if (!node.up || !member_sentinels_[member]->up) return fmt::format("member {} is down", member);
    const bool follows = !node.is_primary && node.follows == serving.address && node.link_up;
    if ((&node != &serving && !follows) || !node.member->group || node.member->group != serving.member->group) {
      return fmt::format("node {} does not follow node {}", member, serving.host);
    }
    const auto summary = member_sentinels_[member]->core().summary(kJoinedName);
    if (summary->address != serving.address || summary->s_down || summary->failover_state != "none" ||
        summary->config_epoch.value != serving.member->epoch) {
      return fmt::format("sentinel {} names {} in epoch {}", member, summary->address.host,
                         summary->config_epoch.value);
    }
    const auto peers = member_sentinels_[member]->core().sentinel_fields(kJoinedName, now());
    if (peers->size() + 1 != size_ || summary->usable_sentinels != size_ || summary->replicas + 1 != size_ ||
        summary->usable_replicas + 1 != size_ || summary->quorum != majority_of(size_)) {
      return fmt::format("sentinel {} knows {} peers and {} replicas", member, peers->size(), summary->replicas);
    }
  }
  return "";
}

// It must stay settled for a while, because a sentinel takes a moment to notice that an instance is gone.
void JoinedWorld::settle() {
  const Instant limit = now() + kSettleLimit;
  for (int settled_ticks = 0; settled_ticks < 15 && !failed();) {
    run_for(kJoinedTick);
    const std::string why = why_unsettled();
    settled_ticks = why.empty() ? settled_ticks + 1 : 0;
    if (!why.empty() && now() > limit) fail("the group does not settle: {}", why);
  }
  note("the group has settled");
}

}  // namespace holdfast::simulation
