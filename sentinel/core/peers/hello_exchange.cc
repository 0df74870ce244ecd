#include "sentinel/core/peers/hello_exchange.h"

#include <utility>

#include "common/base/ip_address.h"
#include "sentinel/core/links/pacing.h"
#include "sentinel/core/peers/twins.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kHelloRetry{50};      // one that the link did not take
constexpr Seconds kHeardLately{60};    // what is older shows nothing any more
constexpr size_t kMaxDuplicates = 10;  // anybody may publish hellos

// A copy of a joined group has the same name and sentinel IDs, and a node that moves between the two carries their hellos.
bool may_be_from_copied_group(const MonitoredPrimary& p, const Endpoint& primary) {
  if (!p.joined) return false;
  const Node* node = p.node_at(primary);
  if (node != nullptr && p.lists_other_members(node->info)) return true;
  return (node == nullptr || node->affiliation.is_unlisted()) && !p.joined->listed_nodes.contains(primary);
}

}  // namespace

void HelloExchange::publish(Step& step, MonitoredPrimary& p) {
  if (p.twin && p.twin->silent_from && step.due(*p.twin->silent_from)) return;
  if (p.joined && !p.joined->exclusion.empty()) return;
  const Millis usual = step.timings.publish_period;
  const Millis rare = p.quiet() ? kQuietHellos * usual : usual;
  const auto drive = [&](Link& link, Instant& sent, Instant next, Millis period, const auto& renames) {
    if (!link.up() || !step.due(next)) return false;
    const bool left = send_hello(step, p, link, renames);
    if (left) sent = step.now;
    step.due(left ? next_send(step.now, period) : step.now + kHelloRetry);
    return left;
  };
  const auto tell = [&](Node& node, Millis period) {
    const Instant next = next_beside_ping(node.command, node.hello_sent, period, p.ping_period(step.timings), step.now);
    if (drive(node.command, node.hello_sent, next, period, p.settings.renames)) connections_.stand_for_ping(step, node);
  };
  // During a hand-over the primary holds back PUBLISH as well, which would block our next requests. So does a fenced node.
  const bool fencing = p.failover->succession && p.failover->leading() && p.failover->before_promotion();
  const bool open = p.failover->handover.phase == Handover::Phase::none && !fencing;
  if (open && p.node->identified && !p.node->affiliation.is_stranger()) tell(*p.node, usual);
  // A node that belongs to another group by now must not tell that group's sentinels about us.
  for (auto& [address, replica] : p.replicas) {
    if (replica->info_current && replica->affiliation.is_ours() && !fencing)
      tell(*replica, replica->role_change->misplaced_since ? usual : rare);
  }
  for (auto& [id, view] : p.peers) {
    // A peer with an older configuration has missed our last hello.
    const Millis period = view.hello_config_epoch < *p.config_epoch ? usual : rare;
    if (!view.peer->identified) continue;
    drive(view.peer->link, view.hello_sent, next_send(view.hello_sent, period), period,
          std::shared_ptr<const Renames>());
  }
}

// Returns false if the link has too many outstanding requests, or its local address is unknown.
bool HelloExchange::send_hello(Step& step, MonitoredPrimary& p, Link& link,
                               const std::shared_ptr<const Renames>& renames) {
  const std::string& announced = step.globals.announce_ip;
  const std::string& ip = announced.empty() || is_unspecified_ip(announced) ? link.local_ip : announced;
  if (ip.empty() || !Connections::takes_more(link)) return false;
  const Hello hello{
      .sentinel = {ip, step.globals.announce_port != 0 ? step.globals.announce_port : step.setup.listen_port},
      .run_id = step.setup.run_id,
      .current_epoch = step.current_epoch().value,
      .primary_name = p.name,
      .primary = step.shown(p.node->address),
      .config_epoch = p.config_epoch->value};
  own_addresses_.insert(hello.sentinel);
  Request request{.kind = Request::Kind::publish_hello, .text = format_hello(hello), .renames = renames};
  connections_.send_after_save(step, link, std::move(request), p.id);
  return true;
}

void HelloExchange::want(Step& step, MonitoredPrimary& p) {
  p.node->hello_sent = kLongAgo;
  for (auto& [address, replica] : p.replicas) replica->hello_sent = kLongAgo;
  for (auto& [id, view] : p.peers) view.hello_sent = kLongAgo;
  step.look_again();
}

std::optional<NewConfiguration> HelloExchange::hear(Step& step, std::string_view text, const Endpoint& through) {
  auto hello = parse_hello(text);
  if (!hello || hello->run_id.is_zero()) return std::nullopt;
  if (hello->run_id == step.setup.run_id) {
    notice_duplicate_id(step, *hello);
    return std::nullopt;
  }
  const Epoch config_epoch{hello->config_epoch};
  if (Epoch{hello->current_epoch} > kMaxEpoch || config_epoch > kMaxEpoch) return std::nullopt;
  MonitoredPrimary* p = step.primaries.find(hello->primary_name);
  if (p == nullptr || !is_usable(hello->sentinel, step.globals)) return std::nullopt;
  if (is_unspecified_ip(hello->sentinel.host)) return std::nullopt;  // it would lead us to ourselves
  // By a loopback address it means its own host, which is the node's where it publishes. A replica passes on what was
  // published at the primary, so there that cannot be told.
  const Endpoint sender = step.known(hello->sentinel, through);
  if (sender != step.known(hello->sentinel) && through != p->node->address) return std::nullopt;
  hello->sentinel = sender;
  const Endpoint as_called = hello->primary;
  const bool usable = is_usable(hello->primary, step.globals);
  if (usable) hello->primary = Peers::primary_as_meant_by(step, *p, hello->sentinel, hello->primary);
  // Two groups of one name meet at a node that has gone from the one to the other. A sentinel and a primary that we do
  // not know are ours only if they are heard of at our own primary.
  if (!p->peers.contains(hello->run_id) && !p->knows(hello->primary) && through != p->node->address)
    return std::nullopt;
  // This sentinel must not count its predecessor at the same address as a peer, which would raise the majority for good. A
  // node publishes such old hellos when it catches up on the replication stream, or after a stall.
  if (!through.host.empty() && !p->peers.contains(hello->run_id) && own_addresses_.contains(sender))
    return std::nullopt;
  // In a joined group, only group-members adds a peer or changes its address.
  if (p->joined && !p->peers.contains(hello->run_id)) return std::nullopt;
  PeerView& view = p->joined ? p->peers.at(hello->run_id) : sender_of(step, *p, *hello);
  // A hello may come from a copy of the peer, so one that is in doubt only makes this sentinel ask the peer itself.
  const bool is_foreign = may_be_from_copied_group(*p, hello->primary);
  const bool is_in_doubt = is_foreign || view.peer->address != sender;
  if (is_in_doubt && config_epoch > *p->config_epoch) {
    view.configuration_wanted = true;
    step.touch(*p);
  }
  if (is_foreign) return std::nullopt;
  step.hear_epoch(Epoch{hello->current_epoch}, *p);
  view.last_hello = step.now;
  if (std::exchange(view.confirm_by, std::nullopt)) step.notify(Event::sentinel, *p, *view.peer);
  std::erase_if(view.heard, [&](const auto& heard) { return step.now - heard.second > kHeardLately; });
  view.heard[through] = step.now;
  view.hello_config_epoch = config_epoch;
  view.hello_primary = hello->primary;
  view.primary_as_called = as_called;
  if (!usable || is_in_doubt || config_epoch <= *p->config_epoch) return std::nullopt;
  return NewConfiguration{.of = p, .from = view.peer, .epoch = config_epoch, .primary = hello->primary};
}

// Our own hellos are sent back to us. Any other hello with our id is from a sentinel that was started with a copy of
// our conf file. It must be heard twice: a single one may be our own from before a restart at another address,
// delivered late by a slow replica.
void HelloExchange::notice_duplicate_id(Step& step, const Hello& hello) {
  MonitoredPrimary* p = step.primaries.find(hello.primary_name);
  if (p == nullptr || own_addresses_.contains(hello.sentinel) || !is_usable(hello.sentinel, step.globals)) return;
  if (may_be_from_copied_group(*p, step.names.known_already(hello.primary, step.globals))) return;
  if (duplicates_.size() >= kMaxDuplicates && !duplicates_.contains(hello.sentinel)) return;
  const auto duplicate = duplicates_.try_emplace(hello.sentinel, step.now).first;
  if (duplicate->second != kNever && step.now - duplicate->second < step.timings.publish_period / 2) return;
  hear_twin(step, *p, hello.sentinel);
  if (std::exchange(duplicate->second, kNever) != kNever) report_twin(step, *p, hello.sentinel);
}

PeerView& HelloExchange::sender_of(Step& step, MonitoredPrimary& p, const Hello& hello) {
  PeerView& view = peers_.meet(step, p, hello.run_id, hello.sentinel);
  Peer& peer = *view.peer;
  // One with two network cards calls itself by the address that leads to each node. It stays where it is reached.
  const bool reached =
      peer.link.up() && peer.announced_at && step.now - *peer.announced_at < 3 * step.timings.publish_period;
  if (peer.address == hello.sentinel) {
    peer.announced_at = step.now;
  } else if (!reached) {
    peers_.switch_address(step, p, peer, hello.sentinel);
  }
  return view;
}

}  // namespace holdfast::sentinel
