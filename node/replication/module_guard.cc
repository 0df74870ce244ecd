#include "node/replication/module_guard.h"

#include <fmt/format.h>

#include <utility>

namespace holdfast::node::module_guard {

namespace {

bool is_outdated(const AttachedReplica& replica) {
  return (replica.holdfast || replica.copy) && !replica.module_types && !replica.observer;
}

bool needs_modules(RequiredFeatures dataset) { return dataset.json || dataset.bloom; }

}  // namespace

std::string required_modules(RequiredFeatures dataset) {
  if (dataset.json) return dataset.bloom ? "json,bloom" : "json";
  return dataset.bloom ? "bloom" : "";
}

std::vector<uint64_t> outdated_replicas(const ReplicaTable& table) {
  std::vector<uint64_t> ids;
  for (const auto& [id, replica] : table.all()) {
    if (replica.attached() && is_outdated(replica)) ids.push_back(id);
  }
  return ids;
}

std::optional<std::string> write_refusal(const ReplicaTable& table) {
  const std::vector<uint64_t> outdated = outdated_replicas(table);
  if (outdated.empty()) return std::nullopt;
  return fmt::format(
      "NOREPLICAS Replica {} runs a version of Holdfast without JSON and Bloom filters, and would lose this write. "
      "Upgrade or stop that replica.",
      table.all().at(outdated.front()).name());
}

std::optional<std::string> sync_refusal(const AttachedReplica& replica, RequiredFeatures dataset) {
  if (!is_outdated(replica) || !needs_modules(dataset)) return std::nullopt;
  return "ERR The primary has JSON documents or Bloom filters, which the replica's version of Holdfast does not support. "
         "Upgrade the replica, or delete those keys.";
}

void ExpectedNodes::add(const std::string& address, RequiredFeatures dataset, Instant now) {
  if (!needs_modules(dataset)) last_seen_[address] = now;
}

void ExpectedNodes::observe(const AttachedReplica& replica, RequiredFeatures dataset, Instant now) {
  if (is_outdated(replica)) add(replica.name(), dataset, now);
  if (replica.module_types) last_seen_.erase(replica.name());
}

void ExpectedNodes::refresh(const ReplicaTable& table, RequiredFeatures dataset, Instant now, Seconds timeout) {
  // The table is ordered by age, so an upgraded replica overrides the half-open connection of its former process.
  for (const auto& [id, replica] : table.all()) {
    if (replica.attached()) observe(replica, dataset, now);
  }
  std::erase_if(last_seen_, [&](const auto& node) { return needs_modules(dataset) || now - node.second > timeout; });
}

std::optional<std::string> ExpectedNodes::write_refusal(RequiredFeatures dataset) const {
  if (empty() || needs_modules(dataset)) return std::nullopt;
  return fmt::format(
      "NOREPLICAS Node {} was recently connected with a version of Holdfast without JSON and Bloom filters, and could "
      "not sync after this write. Upgrade that node, or wait until it has been gone for repl-timeout.",
      last_seen_.begin()->first);
}

PsyncDecision checked(PsyncDecision decision, const AttachedReplica& replica, const ReplicationLog& log) {
  if (!decision.resume || !is_outdated(replica) || !log.has_module_write_from(decision.position)) return decision;
  return {
      .reason =
          "Partial resynchronization not accepted: the replica cannot apply the JSON or Bloom filter commands in the backlog"};
}

std::vector<std::string> take_warnings(ReplicaTable& table, RequiredFeatures dataset, bool sent_module_writes) {
  std::vector<std::string> warnings;
  if (!needs_modules(dataset) && !sent_module_writes) return warnings;
  for (const auto& [id, replica] : table.all()) {
    const bool is_tool = replica.port == 0;
    if (!replica.follows() || !replica.may_skip_module_writes() || is_tool) continue;
    if (std::exchange(table.find(id)->warned_of_modules, true)) continue;
    warnings.push_back(fmt::format(
        "Replica {} does not report its modules, and this dataset has or had JSON documents or Bloom filters. Without "
        "the modules, it skips those writes and their transactions, but still counts for WAIT. Check MODULE LIST "
        "there. If one is missing, do not promote the replica: load the module and restart it without its data files.",
        replica.name()));
  }
  return warnings;
}

}  // namespace holdfast::node::module_guard
