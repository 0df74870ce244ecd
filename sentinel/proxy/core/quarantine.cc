#include "sentinel/proxy/core/quarantine.h"

#include <algorithm>
#include <utility>

#include "common/link/wire.h"
#include "sentinel/proxy/core/blame.h"

namespace holdfast::sentinel::proxy {

void Quarantine::suspect(const link::RunningNotice& notice, link::Fingerprint request, const RunId& history) {
  if (entries_.size() == link::ChunkHead::kMaxQuarantined) entries_.erase(entries_.begin());
  entries_.push_back({notice.tag, notice.position, request, history, Instant()});
}

// An application must not lose a slow command for a minute because it ran shortly before an unrelated failover.
void Quarantine::take_notice(const link::RunningNotice& notice, Millis tolerance, Instant now) {
  constexpr Millis kFailoverUnderWay = Seconds(10);
  const Millis after_end = explains_failover(notice, tolerance) ? kFailoverUnderWay : Millis(0);
  for (Entry& entry : entries_) {
    if (entry.enforced || entry.tag != notice.tag || entry.position != notice.position) continue;
    entry.until = now + (notice.ended ? after_end : tolerance + kDuration);
    entry.is_cause |= notice.crashed || explains_failover(notice, tolerance);
  }
  std::erase_if(entries_, [&](const Entry& entry) { return entry.until <= now; });
}

std::vector<link::Fingerprint> Quarantine::enforce(const RunId& history, Instant now) {
  std::erase_if(entries_, [&](const Entry& entry) { return entry.until <= now; });
  std::vector<link::Fingerprint> requests;
  for (Entry& entry : entries_) {
    if (entry.history == history) continue;
    if (!std::exchange(entry.enforced, true)) entry.until = now + kDuration;
    const auto has_recurred = [&](const Entry& other) {
      return other.request == entry.request && other.history != entry.history && other.history != history;
    };
    if (entry.is_cause || std::ranges::any_of(entries_, has_recurred)) requests.push_back(entry.request);
  }
  return requests;
}

}  // namespace holdfast::sentinel::proxy
