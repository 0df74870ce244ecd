#include "node/cluster/core/reports.h"

#include <fmt/format.h>
#include "common/base/append_format.h"

namespace holdfast::cluster {

namespace {

using namespace node_flag;  // NOLINT(google-build-using-namespace)

std::string flag_names(const Member& member) {
  static constexpr std::pair<uint16_t, std::string_view> kNames[] = {
      {kMyself, "myself,"}, {kPrimary, "master,"},      {kReplica, "slave,"},    {kSuspected, "fail?,"},
      {kFailed, "fail,"},   {kHandshake, "handshake,"}, {kNoAddress, "noaddr,"}, {kNoFailover, "nofailover,"}};
  std::string text;
  for (const auto& [flag, name] : kNames) {
    if (member.has(flag)) text += name;
  }
  if (text.empty()) return "noflags";
  text.pop_back();
  return text;
}

void write_slots(const Table& table, const Member& member, std::string& text) {
  member.slots.for_each_range([&](unsigned first, unsigned last) {
    if (first == last) {
      append_format(text, " {}", first);
    } else {
      append_format(text, " {}-{}", first, last);
    }
  });
  if (member.id != table.myself().id) return;
  for (const auto& [slot, to] : table.migrating()) append_format(text, " [{}->-{}]", slot, to.view());
  for (const auto& [slot, from] : table.importing()) append_format(text, " [{}-<-{}]", slot, from.view());
}

std::string shown_line(const Table& table, const Member& member, const Viewer& viewer) {
  return node_line(table, member,
                   fmt::format("{}:{}@{}{}{}", viewer.ip_of(member), viewer.port_of(member), member.address.bus_port,
                               member.hostname.empty() ? "" : ",", member.hostname));
}

constexpr std::string_view kTypeNames[kMessageTypes] = {
    "ping", "pong", "meet", "fail", "publish", "auth-req", "auth-ack", "update", "mfstart", "module", "publishshard"};

void write_counts(std::string& text, const std::array<uint64_t, kMessageTypes>& counts, std::string_view direction) {
  uint64_t sum = 0;
  for (size_t type = 0; type < kMessageTypes; ++type) {
    sum += counts[type];
    if (counts[type] == 0) continue;
    append_format(text, "cluster_stats_messages_{}_{}:{}\r\n", kTypeNames[type], direction, counts[type]);
  }
  append_format(text, "cluster_stats_messages_{}:{}\r\n", direction, sum);
}

}  // namespace

std::string node_line(const Table& table, const Member& member, std::string_view address) {
  const Member* primary = member.primary ? table.find(*member.primary) : nullptr;
  const bool me = member.id == table.myself().id;
  std::string text =
      fmt::format("{} {} {} {} {} {} {} {}", member.id.view(), address, flag_names(member),
                  member.primary ? member.primary->view() : std::string_view("-"), to_unix_ms(member.ping_sent),
                  to_unix_ms(member.pong_received), primary != nullptr ? primary->config_epoch : member.config_epoch,
                  me || member.connected ? "connected" : "disconnected");
  write_slots(table, member, text);
  return text;
}

std::string nodes_text(const Table& table, const Viewer& viewer) {
  std::string text;
  for (const auto& [id, member] : table.members()) text += shown_line(table, member, viewer) + "\n";
  return text;
}

std::vector<std::string> replica_lines(const Table& table, const NodeId& replicas_of, const Viewer& viewer) {
  std::vector<std::string> lines;
  for (const auto& [id, member] : table.members()) {
    if (member.is_replica() && member.primary == replicas_of) lines.push_back(shown_line(table, member, viewer));
  }
  return lines;
}

std::string info_text(const Cluster& cluster, uint64_t links_over_limit) {
  const Table& table = cluster.table();
  size_t assigned = 0, suspected = 0, failed = 0, size = 0;
  for (const auto& [id, member] : table.members()) {
    assigned += member.slot_count;
    if (member.has(kFailed)) {
      failed += member.slot_count;
    } else if (member.has(kSuspected)) {
      suspected += member.slot_count;
    }
    if (member.slot_count > 0) ++size;
  }
  const Member& me = table.myself();
  const Member* primary = me.primary ? table.find(*me.primary) : nullptr;
  std::string text = fmt::format(
      "cluster_state:{}\r\ncluster_slots_assigned:{}\r\ncluster_slots_ok:{}\r\ncluster_slots_pfail:{}\r\n"
      "cluster_slots_fail:{}\r\ncluster_known_nodes:{}\r\ncluster_size:{}\r\ncluster_current_epoch:{}\r\n"
      "cluster_my_epoch:{}\r\n",
      table.ok() ? "ok" : "fail", assigned, assigned - suspected - failed, suspected, failed, table.members().size(),
      size, table.current_epoch(), primary != nullptr ? primary->config_epoch : me.config_epoch);
  write_counts(text, cluster.counts().sent, "sent");
  write_counts(text, cluster.counts().received, "received");
  append_format(text, "total_cluster_links_buffer_limit_exceeded:{}\r\n", links_over_limit);
  return text;
}

}  // namespace holdfast::cluster
