// Reads and checks the options of active-active replication.
#pragma once

#include <string>
#include <vector>

#include "common/config/loader.h"
#include "node/options/node_options.h"

namespace holdfast::node {

void add_site_rows(config::Registry& registry, SiteSettings& settings);
// Returns the mistakes that involve several options.
std::vector<config::LateMistake> check_site_options(const NodeOptions& options);
// Returns the settings that are valid, but probably not what the user meant.
std::vector<config::LateMistake> site_option_warnings(const SiteSettings& settings);

}  // namespace holdfast::node
