// What operators are told about a node that is not down: it is busy, it is sick, or it differs from its primary. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/time/clock.h"
#include "sentinel/model/setting_difference.h"
#include "sentinel/model/sickness.h"

namespace holdfast::sentinel {

struct NodeTroubles {
  struct Busy {
    Nanos time{0};
    std::string command, client;
  };
  struct Sick {
    Nanos time{0};
    Sickness sickness;
  };

  std::optional<Busy> busy{};
  std::optional<Sick> sick{};
  std::vector<SettingDifference> differences{};

  // Returns "busy", "sick" or "".
  std::string_view state() const;
  // Returns "busy for 4 s with EVAL from 10.0.0.7", "sick for 5 s: writes wait 900 ms for the disk" or "".
  std::string state_phrase() const;
  // Returns a text for each trouble. It continues a sentence that starts with the node's address.
  std::vector<std::string> warnings() const;
};

// Returns a list such as "maxmemory,save".
std::string setting_names(std::span<const SettingDifference> differences);
// Returns "differs from the primary in ...", with the values and the remedy.
std::string differences_warning(std::span<const SettingDifference> differences);

}  // namespace holdfast::sentinel
