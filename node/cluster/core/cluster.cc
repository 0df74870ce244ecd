#include "node/cluster/core/cluster.h"

#include <algorithm>
#include <utility>

#include "node/cluster/core/machine.h"
#include "node/cluster/core/manual_failover.h"
#include "node/cluster/core/members.h"
#include "node/cluster/core/open_slots.h"
#include "node/cluster/core/operator_orders.h"

namespace holdfast::cluster {

Result<std::unique_ptr<Cluster>> Cluster::open(std::string_view saved, const Options& options, uint64_t seed,
                                               const Surroundings& around) {
  SavedNodes nodes;
  if (!saved.empty()) {
    auto read = read_nodes(saved, options.tls_bus);
    if (!read) return std::unexpected(read.error());
    nodes = std::move(*read);
  }
  return std::unique_ptr<Cluster>(new Cluster(std::make_unique<Machine>(nodes, options, seed, around)));
}

Cluster::Cluster(std::unique_ptr<Machine> machine) : machine_(std::move(machine)) {}
Cluster::~Cluster() = default;

Actions Cluster::start(const SlotSet& keys_in, const Surroundings& around, const Restart& restart) {
  return machine_->event(around, [&](Step& step) { machine_->start(step, keys_in, restart); });
}

Actions Cluster::promoted(const SlotSet& keys_in, const Surroundings& around) {
  return machine_->event(around, [&](Step& step) { machine_->promoted(step, keys_in); });
}

void Cluster::configure(const Options& options) { machine_->configure(options); }

Actions Cluster::advance(const Surroundings& around) {
  return machine_->event(around, [](Step&) {});
}

Instant Cluster::next_deadline() const { return machine_->next_deadline(); }

LinkId Cluster::new_link() { return ++machine_->shared().last_link; }

Actions Cluster::accepted(LinkId link, std::string_view peer_ip, std::string_view local_ip,
                          const Surroundings& around) {
  return machine_->event(around, [&](Step& step) { machine_->accepted(step, link, peer_ip, local_ip); });
}

Actions Cluster::link_up(LinkId link, std::string_view local_ip, const Surroundings& around) {
  return machine_->event(around, [&](Step& step) { machine_->link_up(step, link, local_ip); });
}

Actions Cluster::link_down(LinkId link, LinkEnd how, const Surroundings& around) {
  return machine_->event(around, [&](Step& step) { machine_->link_down(step, link, how); });
}

void Cluster::heard(LinkId link, Instant now) { machine_->heard(link, now); }

Actions Cluster::received(LinkId link, const Message& message, const Surroundings& around) {
  return machine_->event(around, [&](Step& step) { machine_->received(step, link, message); });
}

Actions Cluster::resolved(const std::string& hostname, const std::vector<std::string>& ips,
                          const Surroundings& around) {
  return machine_->event(around, [&](Step& step) { learn_look_up(step, hostname, ips); });
}

Actions Cluster::persist_failed(bool binding, const Surroundings& around) {
  return machine_->event(around, [&](Step& step) { machine_->persist_failed(step, binding); });
}

Cluster::Outcome Cluster::order(const Order& order, const Surroundings& around) {
  Result<std::string> result;
  Actions actions = machine_->event(around, [&](Step& step) { result = obey(step, order); });
  return {std::move(actions), std::move(result)};
}

Actions Cluster::take_back(const Surroundings& around) {
  return machine_->event(around, [](Step& step) { cluster::take_back(step); });
}

void Cluster::copy_open_slots(const SlotStates& states, Instant now) { machine_->copy_open_slots(states, now); }

size_t Cluster::electable_replicas() const {
  return cluster::electable_replicas(machine_->shared(), machine_->last_event());
}

void Cluster::key_migrated(unsigned slot, Instant now) { machine_->key_migrated(slot, now); }

Actions Cluster::publish(const Publication& publication, bool to_shard, const Surroundings& around) {
  return machine_->event(around, [&](Step& step) { machine_->publish(step, publication, to_shard); });
}

Actions Cluster::leave(const Surroundings& around) {
  return machine_->event(around, [](Step& step) { begin_leaving(step); });
}

bool Cluster::leaving() const { return machine_->shared().leaving_until.has_value(); }

std::optional<std::string> Cluster::unsaved_state(const Surroundings& around) const {
  return machine_->unsaved_state(around);
}

std::optional<FollowPrimary> Cluster::primary_to_follow() const { return machine_->primary_to_follow(); }
bool Cluster::unconfirmed() const { return machine_->shared().unconfirmed.has_value(); }

bool Cluster::vouches_for_primary(const Surroundings& around) const {
  const Shared& s = std::as_const(*machine_).shared();
  const std::optional<NodeId>& primary = s.table.myself().primary;
  const auto peer = primary ? s.peers.find(*primary) : s.peers.end();
  if (peer == s.peers.end() || !peer->second.up || s.is_down(*peer->second.member)) return false;
  return peer->second.confirmed >= std::max(peer->second.link_since, around.link_down_since.value_or(Instant()));
}

Result<> Cluster::check_invariants() const { return machine_->check_invariants(); }
const Table& Cluster::table() const { return std::as_const(*machine_).shared().table; }
Nanos Cluster::node_timeout() const { return std::as_const(*machine_).shared().timeout(); }
const MessageCounts& Cluster::counts() const { return std::as_const(*machine_).shared().counts; }

std::vector<LinkFacts> Cluster::links() const {
  std::vector<LinkFacts> facts;
  for (const auto& [number, link] : std::as_const(*machine_).shared().links) {
    if (link.member.is_zero()) continue;
    facts.push_back({.link = number, .member = link.member, .outgoing = link.outgoing, .created = link.created});
  }
  return facts;
}

size_t Cluster::failure_reports(const NodeId& id, Instant now) const {
  const Shared& s = std::as_const(*machine_).shared();
  const auto peer = s.peers.find(id);
  if (peer == s.peers.end()) return 0;
  return static_cast<size_t>(std::ranges::count_if(
      peer->second.reports, [&](const auto& report) { return report.second + 2 * s.timeout() > now; }));
}

void Cluster::drop_messages(int type) { machine_->shared().dropped_type = type; }

Actions Cluster::kill_links(const NodeId& id, bool to, bool from, const Surroundings& around) {
  return machine_->event(around, [&](Step& step) {
    std::vector<LinkId> numbers;
    for (const auto& [number, link] : step.s.links) {
      if (link.member == id && (link.outgoing ? to : from)) numbers.push_back(number);
    }
    for (const LinkId number : numbers) step.close(number);
  });
}

}  // namespace holdfast::cluster
