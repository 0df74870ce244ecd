// For --check-config as root, which can read files that the systemd units' user cannot.
#pragma once

#include <string>
#include <vector>

#include "common/config/loader.h"
#include "common/config/registry.h"

namespace holdfast::config {

// Returns a mistake for each file of the configuration that exists, but that the user holdfast cannot read. Checks only as root
// on a host with systemd, and only a config file in /etc/holdfast. Call it after changing into `dir`.
std::vector<LateMistake> unreadable_by_service(const std::string& config_file, const Registry& registry);

}  // namespace holdfast::config
