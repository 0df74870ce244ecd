// Finds out what is installed and running on this host.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "sentinel/cli/init_plan.h"
#include "sentinel/cli/request.h"
#include "sentinel/cli/service.h"

namespace holdfast::sentinel::cli {

std::string programs_directory();
std::string default_dev_directory();
bool has_systemd();

// Adds the units of nodes, sentinels, proxies and archivers that are enabled or active, or that systemd keeps
// restarting. If systemd does not reply, this adds only the enabled units, and fails.
Result<> read_units(std::map<std::string, UnitState>& units);

// Returns the services of --config, or else of the systemd units, of the chart's pod, or of `holdfast dev`. Each one's
// configuration contains its included files.
Result<std::vector<Service>> find_services(const Request& request);

// Returns a path that can be read like a file, and more than once, also if `path` is a pipe such as /dev/stdin.
std::string rereadable_path(const std::string& path);

bool is_port_in_use(uint16_t port);

enum class Whereabouts : uint8_t { here, elsewhere, unresolved };
Whereabouts locate_host(const std::string& name);

}  // namespace holdfast::sentinel::cli
