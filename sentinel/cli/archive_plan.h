// Decides what `holdfast init archive` must prepare, so that the archiver can write to its location. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sentinel/cli/probe.h"
#include "sentinel/cli/request.h"
#include "sentinel/cli/service.h"

namespace holdfast::sentinel::cli {

inline constexpr const char* kRcloneConfigFile = "/etc/holdfast/rclone.conf";

struct ArchiveFacts {
  std::string location;  // A directory's path is absolute, and has no symbolic links.

  bool has_rclone = false;
  std::string given_rclone_config;  // the contents of --rclone-config, or else of root's own file
  std::string installed_rclone_config;
  bool rclone_config_is_exposed = false;  // Other users may read the installed file.

  std::set<std::string> mounted, in_fstab;  // mount points
  std::string drop_in;                      // the contents of the file that drop_in_of() names

  bool is_on_member = false;
  std::vector<Probe> sentinels;
};

struct ArchivePlan {
  std::string directory;                     // where the service's user must be able to write; "" for a store elsewhere
  std::optional<std::string> drop_in;        // only if it changes; "" removes the file
  std::optional<std::string> rclone_config;  // only if it must be written
  bool replaces_remote = false;
  std::vector<std::string> concerns, advice;
};

// Returns the file that lets the archiver's unit write to a directory.
std::string drop_in_of(const Service& archiver);

// Also sets the location and the retention in the archiver's configuration. `former_location` is "" for a new archiver.
Result<ArchivePlan> plan_archive(const Request& request, const ArchiveFacts& facts, const std::string& former_location,
                                 Service& archiver);

}  // namespace holdfast::sentinel::cli
