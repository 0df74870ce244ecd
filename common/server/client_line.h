// Describes a client as CLIENT LIST does. The server log and the ACL log use the same line.
#pragma once

#include <string>

#include "common/server/server.h"
#include "common/session/session.h"

namespace holdfast::server {

// Returns the letters of CLIENT LIST's field `flags`.
std::string client_flags(Server& server, const Session& session);
// Returns the line of CLIENT LIST for one client, without its line end.
std::string client_line(Server& server, const Session& session);

}  // namespace holdfast::server
