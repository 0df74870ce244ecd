// The settings that should be the same on a primary and its successor, as INFO reports them. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sentinel/model/setting_difference.h"

namespace holdfast::sentinel {

// A member is empty if the node does not report it. Redis, Valkey and Holdfast 0.4 report only the first three.
struct NodeSettings {
  std::optional<std::string> maxmemory, maxmemory_policy, appendonly;
  std::optional<std::string> appendfsync, save, databases, keyspace_events, hidden_types;
  std::optional<std::string> bf_error_rate, bf_initial_size, bf_expansion_factor;
  std::optional<std::string> user_count, names_digest, rules_digest;
  std::optional<std::string> replicates_settings;
  std::optional<std::string> edited_settings;  // the changes by command that the node would undo as a primary
  std::optional<std::string> version;
  std::optional<std::string> site_name;
  // The types that Redis provides as modules: those that the node supports, and those that its dataset has.
  struct Modules {
    bool json = false, bloom = false;
  };
  Modules supported, required;
};

// Returns the difference if `replica` does not support some of the keys that `source` has.
std::optional<SettingDifference> missing_modules(const NodeSettings& replica, const NodeSettings& source);

// Returns whether `node` would not continue the primary's site, and would drop its site state if it were promoted. This is
// true for all nodes of a group without sites.
bool is_outside_site(const NodeSettings& node, const NodeSettings& primary);

// Takes one line of INFO. Ignores other fields, and values that no node would report.
void parse_setting(NodeSettings& settings, std::string_view key, std::string_view value);

// Compares the settings that both nodes report.
std::vector<SettingDifference> differences_between(const NodeSettings& replica, const NodeSettings& primary);

}  // namespace holdfast::sentinel
