// The series that nodes, sentinels and proxies all export, and on which the alert rules rely.
#pragma once

#include <optional>
#include <string_view>

#include "common/metrics/metric_set.h"
#include "common/time/wall_span.h"

namespace holdfast::metrics {

void add_build_info(MetricSet& set, std::string_view component, std::string_view redis_version);
// Adds nothing if the process has no certificate.
void add_certificate(MetricSet& set, const std::optional<WallSpan>& validity);

}  // namespace holdfast::metrics
