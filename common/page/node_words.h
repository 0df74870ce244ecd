// What a data node's INFO tells of its memory and its disk, in words; and the signs that show a state without colour. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "common/metrics/node_condition.h"
#include "common/page/html.h"

namespace holdfast::page {

enum class Sign : uint8_t { well, bad, moving, warning };
Html sign(Sign sign);

// How far a replica is behind: "in step", "12 MB behind".
std::string lag_words(uint64_t bytes);
Html memory_words(const metrics::NodeCondition& node);
Html disk_words(const metrics::NodeCondition& node);

}  // namespace holdfast::page
