// Which commands run while a script is busy.
#pragma once

#include <algorithm>
#include <string_view>

#include "common/command/command_table.h"

namespace holdfast::node {

// A `proxied` client waits instead of getting BUSY, so it would never get to send SCRIPT KILL if its library's handshake
// had to wait too. None of the handshake's commands touches data.
inline bool runs_while_busy(const command::CommandInfo& info, bool proxied) {
  static constexpr std::string_view kHandshake[] = {
      "client|maint_notifications", "client|setinfo", "client|setname", "command", "command|docs", "select"};
  return info.spec->has(command::kAllowBusy) || (proxied && std::ranges::count(kHandshake, info.name) > 0);
}

}  // namespace holdfast::node
