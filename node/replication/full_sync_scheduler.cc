#include "node/replication/full_sync_scheduler.h"

#include <algorithm>

namespace holdfast::node {

bool FullSyncScheduler::diskless(const ReplicationConfig& config) const {
  return (config.diskless_sync || avoids_disk_) &&
         std::ranges::all_of(waiting_, [](const auto& item) { return item.second.eof_capable; });
}

Instant FullSyncScheduler::due(const ReplicationConfig& config) const {
  Instant first = Instant::max();
  for (const auto& [id, waiting] : waiting_) first = std::min(first, waiting.since);
  const auto replicas = std::ranges::count_if(waiting_, [](const auto& item) { return !item.second.observer; });
  const bool enough = replicas == 0 || (config.diskless_max_replicas > 0 && replicas >= config.diskless_max_replicas);
  const bool hurries = std::ranges::any_of(waiting_, [](const auto& item) { return item.second.hurries; });
  return diskless(config) && !enough && !hurries ? first + config.diskless_delay : first;
}

std::optional<FullSyncScheduler::Start> FullSyncScheduler::poll(Instant now, const ReplicationConfig& config,
                                                                bool save_running) {
  if (waiting_.empty() || save_running || now < due(config)) return std::nullopt;
  const auto longest = std::ranges::min_element(waiting_, {}, [](const auto& item) { return item.second.since; });
  Start start{.diskless = diskless(config), .for_valkey = longest->second.valkey};
  for (const auto& [id, waiting] : waiting_) {
    if (waiting.valkey == start.for_valkey) start.members.push_back(id);
  }
  for (const uint64_t id : start.members) waiting_.erase(id);
  return start;
}

Instant FullSyncScheduler::deadline(const ReplicationConfig& config) const {
  return waiting_.empty() ? Instant::max() : due(config);
}

}  // namespace holdfast::node
