// Decides which archive `holdfast backup` reads. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/archive/catalog.h"
#include "common/base/result.h"
#include "sentinel/cli/request.h"
#include "sentinel/cli/service.h"

namespace holdfast::sentinel::cli {

struct ArchivePlace {
  std::string location, rclone_config;
  std::string group;  // "": the only one that the location has
};

// Adds the options in the environment, whose entries are NAME=VALUE, to the archiver that has no systemd unit. If there is
// none, HOLDFAST_ARCHIVE_TO adds one that runs in `directory`.
void apply_archiver_variables(std::vector<Service>& services, std::span<const std::string_view> environment,
                              const std::string& directory);

// Completes the request from the configuration of this host's archivers.
Result<ArchivePlace> archive_place(std::span<const Service> services, const Request& request);

// `catalog` has all groups of the location. Returns "" if the location has no group, and none is selected.
Result<std::string> archived_group(const archive::Catalog& catalog, const ArchivePlace& place);

// Returns whether one of the services belongs to this group.
bool has_group(std::span<const Service> services, const std::string& group);

}  // namespace holdfast::sentinel::cli
