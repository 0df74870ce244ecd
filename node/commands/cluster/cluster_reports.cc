// CLUSTER SLOTS, SHARDS and LINKS: the cluster as lists.
#include <map>
#include <vector>

#include "node/cluster/routing/endpoint.h"
#include "node/commands/cluster/in_cluster.h"
#include "node/engine/redirections.h"

namespace holdfast::node {
namespace {

using cluster::EndpointType;
using cluster::Member;
using cluster::Table;
using Replicas = std::map<cluster::NodeId, std::vector<const Member*>>;  // by primary

Replicas replicas_by_primary(const Table& table) {
  Replicas found;
  for (const auto& [id, member] : table.members()) {
    if (member.is_replica() && member.primary) found[*member.primary].push_back(&member);
  }
  return found;
}

// Returns the offset of a member's replication stream; its own is known better than what the others heard last.
int64_t offset_of(const Call& call, const Table& table, const Member& member) {
  return &member == &table.myself() ? call.node.replication().offset() : member.offset;
}

using SlotsBasis = ClusterControl::SlotsReply::Basis;

// Writes a node of CLUSTER SLOTS, with its other names.
void write_node(resp::Writer& reply, const SlotsBasis& basis, const Member& member) {
  const EndpointType preferred = basis.preferred;
  const bool ip = preferred != EndpointType::ip, name = preferred != EndpointType::hostname && !member.hostname.empty();
  reply.array(4);
  const auto host = cluster::endpoint_of(member, preferred, basis.viewer);
  host ? reply.bulk(*host) : reply.null();
  reply.integer(basis.viewer.port_of(member));
  reply.bulk(member.id.view());
  reply.map((ip ? 1 : 0) + (name ? 1 : 0));
  if (ip) {
    reply.bulk("ip");
    reply.bulk(basis.viewer.ip_of(member));
  }
  if (name) {
    reply.bulk("hostname");
    reply.bulk(member.hostname);
  }
}

void write_slots(resp::Writer& reply, const SlotsBasis& basis, const Table& table) {
  const Replicas replicas = replicas_by_primary(table);
  const size_t mark = reply.begin_deferred();
  size_t count = 0;
  for (unsigned first = 0; first < cluster::kSlots;) {
    const Member* owner = table.owner(first);
    unsigned next = first + 1;
    while (next < cluster::kSlots && table.owner(next) == owner) ++next;
    if (owner != nullptr) {
      std::vector<const Member*> nodes{owner};
      if (const auto found = replicas.find(owner->id); found != replicas.end()) {
        for (const Member* replica : found->second) {
          const bool has_data = replica == &table.myself() ? basis.has_data : replica->offset != 0;
          if (has_data && !replica->has(cluster::node_flag::kFailed)) nodes.push_back(replica);
        }
      }
      reply.array(2 + nodes.size());
      reply.integer(first);
      reply.integer(next - 1);
      for (const Member* node : nodes) write_node(reply, basis, *node);
      ++count;
    }
    first = next;
  }
  reply.end_deferred_array(mark, count);
}

// Writes a node of CLUSTER SHARDS.
void write_member(Call& call, const Table& table, const Member& member, const cluster::Viewer& viewer) {
  const uint16_t plain_port = viewer.known_port_of(member, false), tls_port = viewer.known_port_of(member, true);
  const int64_t offset = offset_of(call, table, member);
  resp::Writer& reply = call.reply;
  reply.map(6 + (plain_port != 0 ? 1 : 0) + (tls_port != 0 ? 1 : 0) + (member.hostname.empty() ? 0 : 1));
  reply.bulk("id");
  reply.bulk(member.id.view());
  if (plain_port != 0) {
    reply.bulk("port");
    reply.integer(plain_port);
  }
  if (tls_port != 0) {
    reply.bulk("tls-port");
    reply.integer(tls_port);
  }
  reply.bulk("ip");
  reply.bulk(viewer.ip_of(member));
  reply.bulk("endpoint");
  reply.bulk(cluster::endpoint_of(member, call.node.config().preferred_endpoint, viewer).value_or(""));
  if (!member.hostname.empty()) {
    reply.bulk("hostname");
    reply.bulk(member.hostname);
  }
  reply.bulk("role");
  reply.bulk(member.is_replica() ? "replica" : "master");
  reply.bulk("replication-offset");
  reply.integer(offset);
  reply.bulk("health");
  reply.bulk(member.has(cluster::node_flag::kFailed) ? "fail"
             : member.is_replica() && offset == 0    ? "loading"
                                                     : "online");
}

// Returns the members of each shard, its primary first. A failed primary stays in the shard of its successor. Two primaries
// that both live or own slots are never listed together, whatever their shard IDs, because clients expect only one.
std::vector<std::vector<const Member*>> members_by_shard(const Table& table) {
  const auto leads = [](const Member& member) {
    return !member.is_replica() && (member.slot_count > 0 || !member.has(cluster::node_flag::kFailed));
  };
  std::vector<std::vector<const Member*>> shards;
  std::map<cluster::NodeId, size_t> by_primary, by_shard;
  for (const auto& [id, member] : table.members()) {
    if (member.has(cluster::node_flag::kHandshake) || !leads(member)) continue;
    by_primary[id] = shards.size();
    size_t& chosen = by_shard.try_emplace(table.shard_of(member), shards.size()).first->second;
    if (member.slot_count > 0) chosen = shards.size();
    shards.push_back({&member});
  }
  for (const auto& [id, member] : table.members()) {
    if (member.is_replica() || leads(member)) continue;
    const size_t index = by_shard.try_emplace(table.shard_of(member), shards.size()).first->second;
    if (index == shards.size()) shards.emplace_back();
    by_primary[id] = index;
    shards[index].push_back(&member);
  }
  for (const auto& [id, member] : table.members()) {
    const auto primary = member.primary ? by_primary.find(*member.primary) : by_primary.end();
    if (primary != by_primary.end()) shards[primary->second].push_back(&member);
  }
  return shards;
}

}  // namespace

void cluster_slots(Call& call, ClusterControl& control) {
  const SlotsBasis basis{.table_version = control.table().version(),
                         .preferred = call.node.config().preferred_endpoint,
                         .protocol = call.reply.protocol(),
                         .viewer = viewer_of(call.node, call.session),
                         .has_data = call.node.replication().offset() != 0};
  ClusterControl::SlotsReply& last = control.slots_reply;
  if (last.text.empty() || last.basis != basis) {
    last = {basis, {}};
    resp::Writer writer(last.text, basis.protocol);
    write_slots(writer, basis, control.table());
  }
  call.reply.raw(last.text);
}

void cluster_shards(Call& call, ClusterControl& control) {
  const Table& table = control.table();
  const cluster::Viewer viewer = viewer_of(call.node, call.session);
  const auto shards = members_by_shard(table);
  call.reply.array(shards.size());
  for (const std::vector<const Member*>& members : shards) {
    std::vector<unsigned> slots;
    members[0]->slots.for_each_range([&](unsigned first, unsigned last) { slots.insert(slots.end(), {first, last}); });
    call.reply.map(2);
    call.reply.bulk("slots");
    call.reply.array(slots.size());
    for (const unsigned slot : slots) call.reply.integer(slot);
    call.reply.bulk("nodes");
    call.reply.array(members.size());
    for (const Member* member : members) write_member(call, table, *member, viewer);
  }
}

void cluster_links(Call& call, ClusterControl& control) {
  const auto links = control.links();
  resp::Writer& reply = call.reply;
  reply.array(links.size());
  for (const ClusterControl::LinkRow& link : links) {
    reply.map(6);
    reply.bulk("direction");
    reply.bulk(link.facts.outgoing ? "to" : "from");
    reply.bulk("node");
    reply.bulk(link.facts.member.view());
    reply.bulk("create-time");
    reply.integer(to_unix_ms(link.facts.created));
    reply.bulk("events");
    reply.bulk(link.waits_for_room ? "rw" : "r");
    reply.bulk("send-buffer-allocated");
    reply.integer(static_cast<int64_t>(link.buffer_allocated));
    reply.bulk("send-buffer-used");
    reply.integer(static_cast<int64_t>(link.buffer_used));
  }
}

}  // namespace holdfast::node
