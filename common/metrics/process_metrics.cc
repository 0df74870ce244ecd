#include "common/metrics/process_metrics.h"

#include <string>

#include "common/base/version.h"

namespace holdfast::metrics {

void add_build_info(MetricSet& set, std::string_view component, std::string_view redis_version) {
  set.gauge("holdfast_build_info", "Component and version of this process, as labels; always 1.", 1,
            {{"component", std::string(component)},
             {"version", std::string(holdfast_version())},
             {"commit", std::string(build_commit())},
             {"redis_version", std::string(redis_version)}});
}

void add_certificate(MetricSet& set, const std::optional<WallSpan>& validity) {
  if (!validity) return;
  set.gauge("holdfast_tls_certificate_expiry_timestamp_seconds", "Earliest expiry of the TLS certificates.",
            static_cast<double>(to_unix_ms(validity->end)) / 1000);
  set.gauge("holdfast_tls_certificate_start_timestamp_seconds",
            "Start of validity of the TLS certificate that expires first.",
            static_cast<double>(to_unix_ms(validity->begin)) / 1000);
}

}  // namespace holdfast::metrics
