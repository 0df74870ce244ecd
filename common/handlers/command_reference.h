// What COMMAND DOCS tells of the commands in connection_rows.h and acl_commands.h (common/command/reference.h).
#pragma once

#include <string_view>

namespace holdfast::server {

std::string_view command_reference();

}  // namespace holdfast::server
