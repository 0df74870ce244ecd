// The live page of one group.
#pragma once

#include "common/page/frame.h"
#include "sentinel/metrics/sentinel_facts.h"

namespace holdfast::sentinel {

page::Page group_page(const SentinelFacts& facts, const MonitoredPrimaryFacts& group);

}  // namespace holdfast::sentinel
