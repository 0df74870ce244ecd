// The fields of INFO sites.
#pragma once

#include <string>

#include "node/engine/site_control.h"

namespace holdfast::node {

std::string site_info(const SiteFacts& facts);

}  // namespace holdfast::node
