// A setting that would change if a replica took over from its primary.
#pragma once

#include <string>

namespace holdfast::sentinel {

struct SettingDifference {
  std::string setting;               // the option's name, "modules", "edited-files", "acl-users" or "acl-rules"
  std::string value, primary_value;  // the number of users for "acl-users", and empty for "acl-rules"
  bool operator==(const SettingDifference&) const = default;
};

}  // namespace holdfast::sentinel
