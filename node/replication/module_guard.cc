#include "node/replication/module_guard.h"

#include <fmt/format.h>

#include <utility>

namespace holdfast::node::module_guard {

namespace {

bool needs_modules(RequiredFeatures dataset) { return dataset.json || dataset.bloom; }

}  // namespace

std::string required_modules(RequiredFeatures dataset) {
  if (dataset.json) return dataset.bloom ? "json,bloom" : "json";
  return dataset.bloom ? "bloom" : "";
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
