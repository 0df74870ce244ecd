// Decides which files `holdfast init` writes, which services it starts, and what it must ask first. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sentinel/cli/init_services.h"

namespace holdfast::sentinel::cli {

struct UnitAction {
  enum class Kind : uint8_t { start, restart, reload, disable };
  Kind kind;
  Service service;
};

struct InitPlan {
  std::map<std::string, std::string> files;  // only those that change
  std::vector<Service> services;             // those of the request, with their new configuration
  std::vector<UnitAction> actions;           // in order
  std::vector<std::string> concerns;         // Nothing may be done unless the user accepts these.
  std::vector<std::string> warnings;
  ArchivePlan archive;  // Its files and concerns are among those above.
};

Result<InitPlan> plan_init(const Request& request, const InitFacts& facts);

}  // namespace holdfast::sentinel::cli
