#include "sentinel/core/rules/adapter.h"

#include <algorithm>

namespace holdfast::sentinel {

History history_of(const NodeInfo& info) {
  return info.member ? info.member->identity.history : stream_history_of(info);
}

History stream_history_of(const NodeInfo& info) {
  if (info.has_whole_history()) return info.member->identity.history;
  if (!info.replication_id) return {};
  const auto bounded = [](uint64_t offset) { return static_cast<int64_t>(std::min<uint64_t>(offset, INT64_MAX)); };
  return History::of_redis(*info.replication_id, info.previous_id.value_or(RunId()), bounded(info.fork_offset),
                           bounded(info.data_offset()));
}

bool stems_from(const NodeInfo& info, const RunId& branch) {
  if (info.member && info.member->identity.history.has(branch)) return true;
  return info.replication_id == branch || info.previous_id == branch || info.loaded_id == branch;
}

bool keeps_its_branch(const NodeInfo& info) {
  return info.has_whole_history() || info.role == Role::replica || !info.replicas.empty() || info.previous_id;
}

bool has_loaded_nothing(const NodeInfo& info) {
  return info.keys == 0 || (info.keys_loaded == uint64_t{0} && (info.member || !info.logs_writes));
}

}  // namespace holdfast::sentinel
