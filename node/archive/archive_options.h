// The options of `holdfast-node --archive`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/config/loader.h"
#include "common/config/registry.h"
#include "common/config/server_options.h"

namespace holdfast::node {

struct ArchiveOptions : config::ServerOptions {
  std::string to, rclone_config;
  std::string group = "mymaster";
  std::vector<Endpoint> sentinels, nodes;
  int64_t keep_days = 7;
  uint64_t spool_limit = uint64_t{10} << 30;
  std::string masteruser, masterauth;
  std::string sentinel_user, sentinel_pass, sentinel_pass_file;
};

void add_archive_rows(config::Registry& registry, ArchiveOptions& options);

// Returns the mistakes that involve more than one line.
std::vector<config::LateMistake> check_archive_options(const ArchiveOptions& options);

}  // namespace holdfast::node
