// Finds passwords that do not have the effect that an operator would expect. These are warnings and not errors, because
// Redis or earlier releases run with such a configuration. No warning shows a password.
#pragma once

#include "common/config/loader.h"
#include "common/config/server_options.h"

namespace holdfast::config {

// Reads the ACL file and the password files, so call it after changing into `dir`. Skips the files that are unusable.
void add_password_warnings(LoadReport& report, const ServerOptions& options, const Registry& registry, FileSystem& fs);

}  // namespace holdfast::config
