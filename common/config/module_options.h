// Config lines about modules, none of which Holdfast can load.
//
// The packages of Redis 8 load their bundled modules whether or not they are used, so the lines for those are
// accepted, with a warning about whatever is not built in. Data that needs a missing type is refused when it is loaded.
// Any other module was chosen by an operator, and may control access, so its line is an error.
#pragma once

#include "common/config/registry.h"

namespace holdfast::config {

void add_module_rows(Registry& registry);

}  // namespace holdfast::config
