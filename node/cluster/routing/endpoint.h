// Where clients reach a member of the cluster. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "node/cluster/core/addresses.h"

namespace holdfast::cluster {

// cluster-preferred-endpoint-type. unknown: clients stay with the host that they have asked.
enum class EndpointType : uint8_t { ip, hostname, unknown };

// Returns the host that clients are to connect to: "?" if it has no name, nothing for EndpointType::unknown. The view
// lives as long as the member.
std::optional<std::string_view> endpoint_of(const Member& member, EndpointType preferred, const Viewer& viewer);

}  // namespace holdfast::cluster
