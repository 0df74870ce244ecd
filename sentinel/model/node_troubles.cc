#include "sentinel/model/node_troubles.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

namespace holdfast::sentinel {

namespace {

std::string rough_duration(Nanos time) {
  const auto ms = count_ms(time);
  return ms < 1000 ? fmt::format("{} ms", ms) : fmt::format("{} s", ms / 1000);
}

std::string busy_phrase(const NodeTroubles::Busy& busy) {
  std::string text = "busy for " + rough_duration(busy.time);
  if (!busy.command.empty()) text += " with " + busy.command;
  if (!busy.client.empty()) text += " from " + busy.client;
  return text;
}

std::string sick_phrase(const NodeTroubles::Sick& sick) {
  return fmt::format("sick for {}: {}", rough_duration(sick.time), describe(sick.sickness));
}

std::string difference_phrase(const SettingDifference& difference) {
  const auto& [setting, value, primary_value] = difference;
  if (setting == "acl-rules") return "ACL rules";
  if (setting == "edited-files") return fmt::format("its config files for {}", value);
  if (setting == "acl-users") {
    return value == primary_value ? "ACL user names"
                                  : fmt::format("ACL users ({} instead of {})", value, primary_value);
  }
  return fmt::format(R"({} ("{}" instead of "{}"))", setting, value, primary_value);
}

std::string_view remedy_for(std::string_view setting) {
  if (setting.starts_with("acl-")) return "Compare ACL LIST on both nodes, and use ACL SETUSER or ACL DELUSER.";
  if (setting == "modules") {
    return "It is not promoted until you upgrade it or load the modules. Restart it without its data files then.";
  }
  if (setting == "edited-files") {
    return "Its files replace a replicated change once it is promoted. Finish the rolling restart, or repeat the "
           "command.";
  }
  if (setting == "databases") return "Restart it with the primary's number of databases.";
  return "Use CONFIG SET to give both nodes the same values.";
}

}  // namespace

std::string_view NodeTroubles::state() const {
  if (busy) return "busy";
  return sick ? "sick" : "";
}

std::string NodeTroubles::state_phrase() const {
  if (busy) return busy_phrase(*busy);
  return sick ? sick_phrase(*sick) : "";
}

std::vector<std::string> NodeTroubles::warnings() const {
  std::vector<std::string> texts;
  if (busy) texts.push_back(fmt::format("has been {}.", busy_phrase(*busy)));
  if (sick) {
    texts.push_back(fmt::format("has been {}.", sick_phrase(*sick)));
    const std::string& reason = sick->sickness.no_handover;
    if (!reason.empty()) texts.back() += fmt::format(" It remains the primary because {}.", reason);
  }
  if (!differences.empty()) texts.push_back(differences_warning(differences));
  return texts;
}

std::string setting_names(std::span<const SettingDifference> differences) {
  std::string names;
  for (const SettingDifference& difference : differences) names += (names.empty() ? "" : ",") + difference.setting;
  return names;
}

std::string differences_warning(std::span<const SettingDifference> differences) {
  std::vector<std::string> phrases;
  std::set<std::string_view> remedies;
  for (const SettingDifference& difference : differences) {
    phrases.push_back(difference_phrase(difference));
    remedies.insert(remedy_for(difference.setting));
  }
  return fmt::format("differs from the primary in {}, which a failover would change. {} Update the config files too.",
                     fmt::join(phrases, ", "), fmt::join(remedies, " "));
}

}  // namespace holdfast::sentinel
