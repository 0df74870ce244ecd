#include "sentinel/core/observation/setting_comparison.h"

#include <algorithm>

#include "sentinel/model/node_troubles.h"

namespace holdfast::sentinel {

namespace {

// An operator changes one node after the other, so a difference must last this many INFO periods, which is a minute.
constexpr int kPeriodsBeforeWarning = 6;

bool could_take_over(const Node& replica) { return replica.info.priority != 0 && replica.affiliation.is_member(); }

// Redis turns its AOF off during a full sync.
bool shows_its_settings(const Node& node) {
  return node.info_current && !node.s_down && !node.info.loading && !node.info.syncing &&
         !node.affiliation.is_stranger();
}

// A primary cannot tell which modules Redis or Valkey has.
void note_skipped_modules(Node& replica, const Node& primary) {
  if (!replica.info_current || !primary.info_current || replica.info.settings.version) return;
  if (const auto missing = missing_modules(replica.info.settings, primary.info.settings))
    replica.skipped_modules = missing;
}

std::vector<SettingDifference> differences_of(const Node& replica, const Node& primary) {
  std::vector<SettingDifference> found = differences_between(replica.info.settings, primary.info.settings);
  const auto strict_mode = [](const Node& node) { return node.info.strict ? "yes" : "no"; };
  const bool both_have_option = replica.info.settings.version && primary.info.settings.version;
  if (both_have_option && replica.info.strict.has_value() != primary.info.strict.has_value()) {
    found.push_back({"strict-mode", strict_mode(replica), strict_mode(primary)});
  }
  if (replica.skipped_modules && !missing_modules(replica.info.settings, primary.info.settings)) {
    found.push_back(*replica.skipped_modules);
  }
  return found;
}

// `seen_at` is the time of the older of the two INFO replies, so that an outdated reply never confirms a difference.
void note_differences(Step& step, const MonitoredPrimary& p, Node& node, std::vector<SettingDifference> found,
                      Instant seen_at) {
  std::erase_if(node.differs_since, [&](const auto& entry) {
    return std::ranges::find(found, entry.first, &SettingDifference::setting) == found.end();
  });
  std::erase_if(found, [&](const SettingDifference& difference) {
    const Instant since = node.differs_since.try_emplace(difference.setting, step.now).first->second;
    return seen_at < since + kPeriodsBeforeWarning * step.timings.info_period;
  });
  const bool changed = setting_names(found) != setting_names(node.differences);
  node.differences = std::move(found);
  if (!changed) return;
  if (node.differences.empty()) return step.notify(Event::config_differs_end, p, node);
  step.notify(Event::config_differs, p, node, " #" + differences_warning(node.differences));
}

}  // namespace

void compare_settings(Step& step, MonitoredPrimary& p) {
  Node& primary = *p.node;
  note_differences(step, p, primary, {}, step.now);  // It may have been a replica.
  primary.skipped_modules.reset();
  for (auto& [address, replica] : p.replicas) {
    note_skipped_modules(*replica, primary);
    if (!could_take_over(*replica)) {
      note_differences(step, p, *replica, {}, step.now);
    } else if (shows_its_settings(primary) && shows_its_settings(*replica)) {
      note_differences(step, p, *replica, differences_of(*replica, primary),
                       std::min(primary.info_asked_at, replica->info_asked_at));
    }
  }
}

}  // namespace holdfast::sentinel
