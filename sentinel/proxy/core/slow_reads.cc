#include "sentinel/proxy/core/slow_reads.h"

#include <algorithm>
#include <utility>

#include "common/link/wire.h"
#include "sentinel/proxy/core/blame.h"

namespace holdfast::sentinel::proxy {

void SlowReads::add(const link::RunningNotice& notice, link::Fingerprint request) {
  std::erase_if(entries_, [&](const Entry& entry) { return entry.notice.tag == notice.tag; });
  if (entries_.size() == link::ChunkHead::kMaxQuarantined) {
    entries_.erase(std::ranges::min_element(
        entries_, {}, [](const Entry& entry) { return std::pair(!entry.notice.ended, entry.noticed); }));
  }
  entries_.push_back({notice, request});
}

void SlowReads::take_notice(const link::RunningNotice& notice, Millis tolerance, Instant now) {
  for (Entry& entry : entries_) {
    if (entry.notice.tag != notice.tag || entry.notice.position != notice.position) continue;
    entry.noticed = now;
    entry.notice = notice;
    entry.harmful |= notice.crashed || explains_failover(notice, tolerance);
  }
}

void SlowReads::abandoned(uint64_t tag) {
  for (Entry& entry : entries_) entry.harmful |= entry.notice.tag == tag;
}

std::optional<link::RunningNotice> SlowReads::notice_about(uint64_t tag, Instant since) const {
  const auto last = std::ranges::find_if(entries_, [&](const Entry& entry) { return entry.notice.tag == tag; });
  return last != entries_.end() && last->noticed >= since ? std::optional(last->notice) : std::nullopt;
}

std::vector<link::Fingerprint> SlowReads::quarantined(Millis down_after, Instant now) const {
  std::vector<link::Fingerprint> requests;
  for (const Entry& entry : entries_) {
    if (entry.harmful && !entry.notice.ended && is_evidence(entry.notice, down_after) &&
        now - entry.noticed < kDuration)
      requests.push_back(entry.request);
  }
  return requests;
}

}  // namespace holdfast::sentinel::proxy
