// Turns environment variables such as HOLDFAST_MAXMEMORY=1gb into lines of a config file. Pure.
//
// Other software uses the same prefix: Kubernetes defines HOLDFAST_SERVICE_HOST and HOLDFAST_PORT=tcp://... for a Service
// named holdfast, and scripts export variables of their own. A variable that names no option is therefore never an error.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "common/config/registry.h"
#include "common/config/sources.h"

namespace holdfast::config {

// Which variables a program reads.
struct VariableNames {
  // With "proxy", the variables begin with HOLDFAST_PROXY_, and the option proxy-group need not repeat that word.
  std::string program = {};
  // Recognizes the second word of the directives that begin with `program`, as in `sentinel monitor`.
  std::function<bool(std::string_view)> is_subdirective = {};
};

// Adds the variables that name options to `sources`, ordered by name, with a warning for each that is empty or looks
// misspelt. `environment` holds entries of the form NAME=value.
void add_variables(Sources& sources, std::span<const std::string> environment, const VariableNames& names,
                   const Registry& registry);

}  // namespace holdfast::config
