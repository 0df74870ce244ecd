#include "sentinel/core/rules/node_settings.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/text.h"

namespace holdfast::sentinel {

namespace {

using SettingMember = std::optional<std::string> NodeSettings::*;

constexpr std::pair<std::string_view, SettingMember> kSettingFields[] = {
    {"maxmemory", &NodeSettings::maxmemory},
    {"maxmemory_policy", &NodeSettings::maxmemory_policy},
    {"config_appendfsync", &NodeSettings::appendfsync},
    {"config_save", &NodeSettings::save},
    {"config_databases", &NodeSettings::databases},
    {"config_bf_error_rate", &NodeSettings::bf_error_rate},
    {"config_bf_initial_size", &NodeSettings::bf_initial_size},
    {"config_bf_expansion_factor", &NodeSettings::bf_expansion_factor},
    {"config_hide_types", &NodeSettings::hidden_types},
    {"config_notify_keyspace_events", &NodeSettings::keyspace_events},
    {"config_replicate_settings", &NodeSettings::replicates_settings},
    {"settings_edited", &NodeSettings::edited_settings},
    {"site_name", &NodeSettings::site_name},
    {"acl_users", &NodeSettings::user_count},
    {"acl_names_digest", &NodeSettings::names_digest},
    {"acl_rules_digest", &NodeSettings::rules_digest},
    {"holdfast_version", &NodeSettings::version},
};

// The values end up in the server log, so they must be short and printable.
bool is_plausible_setting(std::string_view value) {
  constexpr size_t kLongest = 256;
  return value.size() <= kLongest && std::ranges::all_of(value, [](char c) { return c >= ' ' && c <= '~'; });
}

// `maxmemory 75%` gives slightly different limits on machines of the same type, so 5 % are tolerated.
bool are_similar_limits(std::string_view a, std::string_view b) {
  const auto [low, high] = std::minmax({parse_uint64(a).value_or(0), parse_uint64(b).value_or(0)});
  return high - low <= high / 20;
}

std::set<std::pair<std::string_view, std::string_view>> save_points_of(std::string_view value) {
  std::set<std::pair<std::string_view, std::string_view>> points;
  const auto words = split(value, ' ');
  for (size_t i = 0; i + 1 < words.size(); i += 2) points.emplace(words[i], words[i + 1]);
  return points;
}

bool are_same_save_points(std::string_view a, std::string_view b) { return save_points_of(a) == save_points_of(b); }

std::string module_names(NodeSettings::Modules modules) {
  if (modules.json) return modules.bloom ? "json,bloom" : "json";
  return modules.bloom ? "bloom" : "";
}

}  // namespace

std::optional<SettingDifference> missing_modules(const NodeSettings& replica, const NodeSettings& source) {
  if ((source.required.json && !replica.supported.json) || (source.required.bloom && !replica.supported.bloom)) {
    return SettingDifference{"modules", module_names(replica.supported), module_names(source.required)};
  }
  return std::nullopt;
}

// A sentinel may know nothing of a primary that is down.
bool is_outside_site(const NodeSettings& node, const NodeSettings& primary) {
  const auto has_name = [](const NodeSettings& each) { return each.site_name && !each.site_name->empty(); };
  return !has_name(node) || (has_name(primary) && node.site_name != primary.site_name);
}

void parse_setting(NodeSettings& settings, std::string_view key, std::string_view value) {
  if (key == "aof_enabled") settings.appendonly = value == "0" ? "no" : "yes";
  if (key == "repl_required_modules") {
    settings.supported = {true, true};  // even if hide-types leaves them out of its modules
    settings.required = {value.contains("json"), value.contains("bloom")};
  } else if (key == "module") {
    settings.supported.json |= value.starts_with("name=ReJSON,") || value.starts_with("name=json,");
    settings.supported.bloom |= value.starts_with("name=bf,");
  }
  for (const auto& [field, member] : kSettingFields) {
    if (key == field && is_plausible_setting(value)) settings.*member = value;
  }
}

std::vector<SettingDifference> differences_between(const NodeSettings& replica, const NodeSettings& primary) {
  using Equivalence = bool (*)(std::string_view, std::string_view);
  std::vector<SettingDifference> found;
  const auto differs = [&](SettingMember member) {
    return replica.*member && primary.*member && replica.*member != primary.*member;
  };
  const auto compare = [&](const char* name, SettingMember member, Equivalence equivalent = nullptr) {
    if (!differs(member)) return;
    SettingDifference difference{name, (replica.*member).value_or(""), (primary.*member).value_or("")};
    if (equivalent != nullptr && equivalent(difference.value, difference.primary_value)) return;
    found.push_back(std::move(difference));
  };
  if (differs(&NodeSettings::names_digest)) {
    found.push_back({"acl-users", replica.user_count.value_or(""), primary.user_count.value_or("")});
  }
  // Another version has other commands, and therefore another digest for the same rules.
  if (differs(&NodeSettings::rules_digest) && replica.version == primary.version) {
    found.push_back({"acl-rules", "", ""});
  }
  compare("maxmemory", &NodeSettings::maxmemory, are_similar_limits);
  compare("maxmemory-policy", &NodeSettings::maxmemory_policy);
  compare("appendonly", &NodeSettings::appendonly);
  if (primary.appendonly == "yes") compare("appendfsync", &NodeSettings::appendfsync);
  // A node with an AOF does not restart from its RDB file.
  if (replica.appendonly != "yes" || primary.appendonly != "yes")
    compare("save", &NodeSettings::save, are_same_save_points);
  compare("databases", &NodeSettings::databases);
  compare("notify-keyspace-events", &NodeSettings::keyspace_events);
  compare("bf-error-rate", &NodeSettings::bf_error_rate);
  compare("bf-initial-size", &NodeSettings::bf_initial_size);
  compare("bf-expansion-factor", &NodeSettings::bf_expansion_factor);
  compare("hide-types", &NodeSettings::hidden_types);
  compare("replicate-settings", &NodeSettings::replicates_settings);
  if (replica.edited_settings && !replica.edited_settings->empty()) {
    found.push_back({"edited-files", *replica.edited_settings, ""});
  }
  compare("site-name", &NodeSettings::site_name);
  if (const auto missing = missing_modules(replica, primary)) found.push_back(*missing);
  return found;
}

}  // namespace holdfast::sentinel
