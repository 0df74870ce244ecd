// Finds out whether a node lets in clients without a password where that is probably a mistake.
#pragma once

#include <optional>
#include <string>

#include "common/access/users.h"
#include "common/config/server_options.h"

namespace holdfast::config {

// Returns a warning if the default user needs no password, although other hosts can connect or there is an ACL file.
std::optional<std::string> open_access_warning(const ServerOptions& options, const access::Users& users);

}  // namespace holdfast::config
