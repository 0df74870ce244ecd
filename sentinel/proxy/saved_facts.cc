// The counters and events that a new process takes over. It computes the other facts itself.
#include "sentinel/proxy/core/fields.h"
#include "sentinel/proxy/proxy_report.h"

namespace holdfast::sentinel::proxy {

void ProxyFacts::describe(Fields& field) {
  field("connections", connections);
  field("rejected_connections", rejected_connections);
  field("resumes", resumes);
  field("recorded_replies", recorded_replies);
  field("blamed", blamed);
  field("gave_up", gave_up);
  for (size_t i = 0; i < kDisconnects.size(); ++i)
    field(fmt::format("disconnects_{}", kDisconnects[i].name), disconnects[i]);
  field("events", events);

  using Histogram = metrics::LatencyHistogram;
  Histogram::Buckets buckets{};
  for (size_t i = 0; i < buckets.size(); ++i) {
    buckets[i] = pauses.bucket(i);
    field(i + 1 < buckets.size() ? fmt::format("pauses_{}", Histogram::kBoundsMicros[i]) : "pauses_longer", buckets[i]);
  }
  uint64_t sum = pauses.sum_nanos();
  field("pauses_sum_ns", sum);
  pauses = Histogram::from(buckets, sum);
}

void ProxyFacts::Event::describe(Fields& field) {
  field("unix_ms", unix_ms);
  field("text", text);
}

}  // namespace holdfast::sentinel::proxy
