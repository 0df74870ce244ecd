// Accepts options of Redis after 7.0 and of Valkey, in config files and from CONFIG SET. They have no effect, and
// the server log says so.
// Later names of options that we have are aliases in those options' rows.
#pragma once

#include "common/config/registry.h"

namespace holdfast::config {

void add_later_rows(Registry& registry);

}  // namespace holdfast::config
