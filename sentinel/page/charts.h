// Draws small charts of a group's last minutes. Pure.
#pragma once

#include <span>

#include "common/page/html.h"
#include "sentinel/metrics/sentinel_facts.h"

namespace holdfast::sentinel {

// `samples` has the oldest first.
page::Html load_charts(std::span<const LoadSample> samples);

}  // namespace holdfast::sentinel
