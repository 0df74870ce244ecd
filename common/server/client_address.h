// The address by which operators know a client. For a client of the proxy, that is not the address of its connection.
#pragma once

#include <string>
#include <string_view>

#include "common/session/session.h"

namespace holdfast::server {

// Returns the address that SLOWLOG, COMMANDLOG and MONITOR show.
std::string client_address(const Session& session);

// Does the same for a link from `proxy`. Any client can claim any `origin`, so one that is not an IP address with a port is
// ignored. A loopback address would not say on which host the client runs, so the proxy's IP address replaces it.
std::string proxied_address(std::string_view origin, std::string_view proxy);

}  // namespace holdfast::server
