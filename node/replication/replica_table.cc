#include "node/replication/replica_table.h"

#include <fmt/format.h>

#include <algorithm>

namespace holdfast::node {

namespace {

std::string_view phase_name(ReplicaPhase phase) {
  switch (phase) {
    case ReplicaPhase::announced:
    case ReplicaPhase::wait_snapshot_start:
    case ReplicaPhase::wait_snapshot_end:
      return "wait_bgsave";
    case ReplicaPhase::sending:
    case ReplicaPhase::wait_ack:
      return "send_bulk";
    case ReplicaPhase::online:
      return "online";
  }
  return "";
}

}  // namespace

std::string AttachedReplica::name() const {
  return fmt::format("{}:{}", announced_ip.empty() ? peer_ip : announced_ip, port);
}

AttachedReplica& ReplicaTable::enter(uint64_t id, std::string_view peer_ip) {
  auto [it, added] = replicas_.try_emplace(id);
  if (added) {
    it->second.id = id;
    it->second.peer_ip = peer_ip;
  }
  return it->second;
}

AttachedReplica* ReplicaTable::find(uint64_t id) {
  const auto it = replicas_.find(id);
  return it == replicas_.end() ? nullptr : &it->second;
}

const AttachedReplica* ReplicaTable::find(uint64_t id) const {
  const auto it = replicas_.find(id);
  return it == replicas_.end() ? nullptr : &it->second;
}

size_t ReplicaTable::attached() const {
  return static_cast<size_t>(std::ranges::count_if(replicas_, [](const auto& item) { return item.second.attached(); }));
}

size_t ReplicaTable::observers() const {
  return static_cast<size_t>(std::ranges::count_if(
      replicas_, [](const auto& item) { return item.second.attached() && item.second.observer; }));
}

OpenSlotReaders ReplicaTable::open_slot_readers() const {
  OpenSlotReaders readers;
  bool others = false;
  for (const auto& [id, replica] : replicas_) {
    if (!replica.follows()) continue;
    (replica.reads_open_slots() ? readers.all : others) = true;
    readers.setslot |= replica.setslot;
  }
  readers.all &= !others;
  return readers;
}

size_t ReplicaTable::good(Instant now, Seconds max_lag) const {
  return static_cast<size_t>(std::ranges::count_if(replicas_, [&](const auto& item) {
    // Whole seconds, as Redis counts the lag.
    return item.second.acknowledges() && now - item.second.last_sign < max_lag + Seconds(1);
  }));
}

size_t ReplicaTable::acked(int64_t offset) const {
  return static_cast<size_t>(std::ranges::count_if(replicas_, [offset](const auto& item) {
    return item.second.acknowledges() && item.second.counts && item.second.acked >= offset;
  }));
}

size_t ReplicaTable::acked_synced(int64_t offset) const {
  return static_cast<size_t>(std::ranges::count_if(
      replicas_, [offset](const auto& item) { return item.second.acknowledges() && item.second.synced >= offset; }));
}

size_t ReplicaTable::acked_open_slots(int64_t offset) const {
  return static_cast<size_t>(std::ranges::count_if(replicas_, [offset](const auto& item) {
    return item.second.acknowledges() && item.second.reads_open_slots() && item.second.acked >= offset;
  }));
}

void ReplicaTable::acknowledge_synced(uint64_t id, int64_t offset) {
  if (AttachedReplica* replica = find(id)) replica->synced = std::max(replica->synced, offset);
}

bool ReplicaTable::acknowledge(uint64_t id, int64_t offset, Instant now) {
  AttachedReplica* replica = find(id);
  if (!replica) return false;
  replica->last_sign = now;
  if (offset <= replica->acked) return false;
  replica->acked = offset;
  return true;
}

void ReplicaTable::heard(uint64_t id, Instant when) {
  if (AttachedReplica* replica = find(id)) replica->last_sign = std::max(replica->last_sign, when);
}

std::vector<uint64_t> ReplicaTable::silent(Instant now, Seconds timeout) const {
  std::vector<uint64_t> ids;
  for (const auto& [id, replica] : replicas_) {
    const bool loads_or_follows = replica.phase == ReplicaPhase::wait_ack || replica.phase == ReplicaPhase::online;
    const bool watched = replica.phase == ReplicaPhase::sending || (loads_or_follows && !replica.old_sync);
    if (watched && now - replica.last_sign > timeout) ids.push_back(id);
  }
  return ids;
}

bool ReplicaTable::over_limit(uint64_t id, uint64_t pending, Instant now, const ReplicationConfig& config) {
  AttachedReplica* replica = find(id);
  if (!replica) return false;
  // A backlog larger than the limit is held in memory anyway, so reading from it costs nothing extra.
  const auto limit = [&](uint64_t bytes) { return std::max(bytes, config.backlog_size_bytes); };
  if (config.output_hard_limit_bytes && pending >= limit(config.output_hard_limit_bytes)) return true;
  if (!config.output_soft_limit_bytes || pending < limit(config.output_soft_limit_bytes)) {
    replica->soft_limit_since.reset();
    return false;
  }
  if (!replica->soft_limit_since) replica->soft_limit_since = now;
  return now - *replica->soft_limit_since >= config.output_soft_limit_period;
}

std::vector<ReplicaRow> ReplicaTable::rows(Instant now, bool sent_module_writes) const {
  std::vector<ReplicaRow> rows;
  for (const auto& [id, replica] : replicas_) {
    if (!replica.keeps_data()) continue;
    const bool online = replica.phase == ReplicaPhase::online;
    rows.push_back(
        {.ip = replica.announced_ip.empty() ? replica.peer_ip : replica.announced_ip,
         .port = replica.port,
         .plain_port = replica.plain_port,
         .state = phase_name(replica.phase),
         .offset = replica.acked,
         .lag_s = online ? std::chrono::duration_cast<Seconds>(now - replica.last_sign).count() : 0,
         .may_have_skipped = replica.may_skip_module_writes() && (sent_module_writes || replica.warned_of_modules),
         .reads_settings = replica.reads_settings});
  }
  return rows;
}

}  // namespace holdfast::node
