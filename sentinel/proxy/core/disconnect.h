// Why the proxy disconnects a client that has neither left nor been closed by the primary in the ordinary way.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace holdfast::sentinel::proxy {

enum class Disconnect : uint8_t {
  hold_time,
  relayed,
  pinned,
  state,
  unknown_history,
  write_lost,
  receipt_gone,
  repeated,
  protocol,
  memory,
};

struct DisconnectText {
  std::string_view name;   // the value of the metric's label
  std::string_view cause;  // completes "because ..."
};

inline constexpr std::array<DisconnectText, 10> kDisconnects = {{
    {"hold_time", "no primary served within proxy-hold-time"},
    {"relayed", "the old or the new primary does not support proxy links"},
    {"pinned", "the connection had state that cannot be restored, such as MONITOR"},
    {"state", "the primary could not restore the connection, or an admin command was in flight"},
    {"unknown_history", "the new primary does not continue the data of the old one"},
    {"write_lost", "the failover lost an acknowledged write of the client"},
    {"receipt_gone", "the primary cannot tell whether the requests in flight were executed"},
    {"repeated", "a request may have caused the failover, and the new primary could not reject it"},
    {"protocol", "the primary sent a malformed frame"},
    {"memory", "the buffers exceeded proxy-max-memory, and the client was not reading or was being streamed"},
}};

inline const DisconnectText& text_of(Disconnect reason) { return kDisconnects.at(static_cast<size_t>(reason)); }

}  // namespace holdfast::sentinel::proxy
