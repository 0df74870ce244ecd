#include "tests/simulation/sentinel/world.h"

#include <fmt/format.h>

#include <algorithm>

#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation {

namespace {

constexpr uint64_t kKeys = 1000;

}  // namespace

World::World(uint64_t seed, Plant plant, bool traced) : Surroundings(seed, traced), plant_(plant) {
  timings_.tilt_period = chance(0.1) ? Millis(30000) : Millis(4000);
  build(draw_shape());
}

World::World(uint64_t seed, const Shape& shape) : Surroundings(seed, false), plant_(nullptr) { build(shape); }

World::~World() = default;

Shape World::draw_shape() {
  Shape shape;
  shape.groups = chance(0.2) ? 2 : 1;
  shape.nodes_in_group = 3 + random().below(2);
  shape.sentinels = 3 + random().below(3);
  shape.quorum = static_cast<uint32_t>(chance(0.7) ? shape.sentinels / 2 + 1 : 2);
  shape.down_after = between(1000, 4000);
  shape.failover_timeout = between(3000, 12000);
  shape.fast_down = chance(0.3);
  shape.full_sync = chance(0.5) ? between(0, 6000) : Millis(0);
  return shape;
}

void World::build(const Shape& shape) {
  groups_ = shape.groups;
  shape_ = shape;
  const size_t nodes_in_group = shape.nodes_in_group;
  const size_t sentinel_count = shape.sentinels;
  network().set_hosts(groups_ * nodes_in_group + sentinel_count);
  nodes_.resize(groups_ * nodes_in_group);
  size_t host = 0;
  for (DataNode& node : nodes_) {
    node.group = host / nodes_in_group;
    node.host = host++;
    node.address = {fmt::format("10.0.0.{}", host), 6379};
    node.run_id = RunId::random(random());
    if (host % nodes_in_group == 1) node.begin_history(random(), now());
    if (host % nodes_in_group != 1) node.history = nodes_[node.group * nodes_in_group].history;
    node.is_primary = (node.host % nodes_in_group) == 0;
    if (!node.is_primary) node.follows = nodes_[node.group * nodes_in_group].address;
    node.keys = kKeys;
    node.save_role();
    node.link_down_since = now();
    if (chance(0.05)) node.priority = 10;
    add_server(node);
  }
  begin_invariants();
  for (size_t i = 0; i < sentinel_count; ++i) add_sentinel(host++);
  for (auto& process : sentinels_) {
    std::string config = "# written by an operator\nport 26379\n";
    for (size_t group = 0; group < groups_; ++group) {
      config += fmt::format(
          "sentinel monitor g{0} {1} 6379 {2}\nsentinel down-after-milliseconds g{0} {3}\n"
          "sentinel failover-timeout g{0} {4}\nsentinel parallel-syncs g{0} {5}\n",
          group, nodes_[group * nodes_in_group].address.host, shape.quorum, shape.down_after.count(),
          shape.failover_timeout.count(), 1 + random().below(2));
      if (shape.fast_down) config += fmt::format("sentinel fast-down g{} yes\n", group);
    }
    events().after(between(0, 300), [&process = *process, config] { process.boot(config); });
  }
  tick_replication();
}

void World::begin_invariants() {
  invariants_.emplace(
      shape_.sentinels, shape_.quorum,
      [this](const Endpoint& address) { return static_cast<const DataNode*>(process_at(address)); },
      [this](const std::string& text) { fail(text); });
}

std::string World::name_of(const Server& process) {
  if (!process.is_sentinel) return process.address.host;
  return fmt::format("s{}", static_cast<const SentinelProcess&>(process).index());
}

// --- Connections and requests -----------------------------------------------------------------------------------------

void World::replying(Server& server, SentinelProcess& client, const std::vector<sentinel::Reply>& replies) {
  if (transcript_ && server.is_sentinel) transcript_->answered(now(), name_of(server), name_of(client), replies);
}

void World::serve(Server& server, const ClientLink& client, const sentinel::SendRequest& request) {
  if (server.is_sentinel) {
    static_cast<SentinelProcess&>(server).serve(client, request);
  } else {
    serve_node(static_cast<DataNode&>(server), client, request);
  }
}

void World::serve_node(DataNode& node, const ClientLink& client, const sentinel::SendRequest& request) {
  using sentinel::Reply;
  using Kind = sentinel::Request::Kind;
  if (request.request.group || request.request.kind == Kind::catch_up) {
    fail("s{} sends a Redis a command that it does not know", client.sentinel);
  }
  switch (request.request.kind) {
    case Kind::ping:
      return reply(node, client, request.id, {node.ping()});
    case Kind::info:
      return reply(node, client, request.id, {Reply::bulk(node.info(now()))});
    case Kind::publish_hello:
      tell_sentinels(node, request.request.text);
      return reply(node, client, request.id, {Reply::number(1)});
    case Kind::change_role: {
      if (request.request.already_primary) {
        note("{} is told by s{} to save its role", node.address.host, client.sentinel);
      } else {
        note("{} is told by s{} to follow {}", node.address.host, client.sentinel,
             request.request.target.host.empty() ? "no one" : request.request.target.host);
      }
      if (request.request.target.host.empty()) {
        invariants_->promoted(client.sentinel, group_name(node.address), node);
        node.foreign = false;  // by one that cannot know better: it is the group's now
      }
      auto replies = node.change_role(request.request, random(), now());
      for (const ClientLink& other : node.clients) {
        if (other.link != client.link || other.sentinel != client.sentinel) drop_client(node, other);
      }
      std::erase_if(node.clients, [&](const ClientLink& other) {
        return other.link != client.link || other.sentinel != client.sentinel;
      });
      return reply(node, client, request.id, std::move(replies));
    }
    case Kind::role:
      return reply(node, client, request.id, {node.role()});
    case Kind::hand_over:
      return hand_over(node, client, request);
    case Kind::keep_role:
      return keep_role(node, client, request);
    default:
      return reply(node, client, request.id, {Reply::error("ERR unknown command")});
  }
}

void World::tick_replication() {
  if (counts_writes_) tick_clients();
  replicate(std::span(nodes_), now(), 1 + random().below(100), shape_.full_sync,
            [this](size_t a, size_t b) { return network().connected(a, b); });
  for (const DataNode& node : nodes_) {  // what others copied, as their conf files told them, is the group's now
    if (!node.foreign || !node.link_up) continue;
    excuse("redis_copies_foreign_data");
    for (DataNode& other : nodes_) {
      if (other.group == node.group) other.foreign = false;
    }
  }
  events().after(counts_writes_ ? write_period_ : Millis(100), [this] { tick_replication(); });
}

// --- What must hold ---------------------------------------------------------------------------------------------------

std::string World::group_name(const Endpoint& node) {
  return fmt::format("g{}", static_cast<DataNode*>(process_at(node))->group);
}

void World::voted(SentinelProcess& process, const RunId& leader, sentinel::Epoch epoch, const Endpoint& primary) {
  invariants_->voted(process.index(), group_name(primary), leader, epoch);
}

void World::saved(SentinelProcess& process, const sentinel::PersistentState& state) {
  invariants_->saved(process.index(), state);
}

void World::noticed(SentinelProcess& process, const sentinel::Notice& notice) {
  if (traced()) note("s{} {}", process.index(), notice.log_line());
  if (transcript_) transcript_->happened(now(), fmt::format("{} {}", name_of(process), notice.log_line()));
  if (notice.event == sentinel::Event::switch_master) ++outcome_.switches;
  if (notice.event == sentinel::Event::elected_leader) ++outcome_.elections;
  invariants_->noticed(process, notice, now());
}

void World::sending(SentinelProcess& process, Server& server, const sentinel::Request& request) {
  using Kind = sentinel::Request::Kind;
  if (transcript_) transcript_->said(now(), name_of(process), name_of(server), request);
  if (request.candidate && request.epoch.value > 0) voted(process, *request.candidate, request.epoch, request.target);
  if (request.kind == Kind::publish_hello) {
    if (const auto hello = parse_hello(request.text)) invariants_->announced(process.index(), *hello);
  }
  if (request.kind == Kind::change_role) {
    auto& node = static_cast<DataNode&>(server);
    invariants_->ordered(process, group_name(node.address), node, request.target);
  }
  if (request.kind == Kind::hand_over) {
    auto& target = static_cast<DataNode&>(*process_at(request.target));
    invariants_->ordered(process, group_name(request.target), target, Endpoint{});
  }
}

void World::sentinel_crashed(SentinelProcess& process) { invariants_->crashed(process.index(), now()); }

bool World::agreed(std::string* why) const {
  const auto no = [&](std::string text) {
    if (why != nullptr) *why = std::move(text);
    return false;
  };
  for (size_t group = 0; group < groups_; ++group) {
    const std::string name = fmt::format("g{}", group);
    std::optional<Endpoint> address;
    std::optional<sentinel::Epoch> epoch;
    for (const auto& process : sentinels_) {
      const auto summaries = process->core().summaries();
      const auto& mine = summaries[group];
      if (mine.s_down || mine.failover_state != "none") {
        return no(fmt::format("s{}: {} s_down={} state={}", process->index(), name, mine.s_down, mine.failover_state));
      }
      if (mine.sentinels != sentinels_.size()) return no(fmt::format("s{} misses a peer", process->index()));
      if (address.value_or(mine.address) != mine.address || epoch.value_or(mine.config_epoch) != mine.config_epoch) {
        return no(fmt::format("s{} names {}, another names {}", process->index(), mine.address.host, address->host));
      }
      address = mine.address;
      epoch = mine.config_epoch;
    }
    for (const DataNode& node : nodes_) {
      if (node.group != group) continue;
      const bool right =
          node.address == *address ? node.is_primary : !node.is_primary && node.follows == *address && node.link_up;
      if (!node.up || !right) {
        return no(fmt::format("{}: primary={} follows={} link={}, expected {}", node.address.host, node.is_primary,
                              node.follows.host, node.link_up, address->host));
      }
    }
  }
  return true;
}

}  // namespace holdfast::simulation
