// Keeps the metadata in proportion to the data while a member is unreachable, so that no round can settle it.
//
// An outage lasts while the rounds wait for a member without a site link, and no site link closes. Whatever is both created
// and removed within one outage is pruned, once the linked peers have been sent its removal. The absent site has almost
// certainly never seen it. If some site does have it, that site will send it on its next site link. SiteState::received
// then shows that it has been here before, so the merge removes it again, at all sites.
#pragma once

#include <cstdint>
#include <vector>

#include "node/sites/site_context.h"

namespace holdfast::node::sites {

class Pruner {
 public:
  // Healthy rounds can take a second, because each waits for an fsync.
  static constexpr Millis kOutageAfter{2000};

  explicit Pruner(SiteContext& site) : site_(site) {}

  // Begins and ends outages, and prunes in proportion to the writes and the time since the previous call. All linked
  // peers have merged this site's changes up to `acknowledged`.
  void poll(bool member_is_absent, HybridTime acknowledged);

 private:
  bool begin_scan();
  void scan_keys();
  void prune_last_candidate();
  bool keeps_deletion(const CellMetadata& metadata);
  enum class Verdict : uint8_t { keep, reset_tally, prune };
  Verdict judge(const CellMetadata& metadata) const;

  SiteContext& site_;
  Round round_ = 0;  // the highest known one when the outage began
  Instant polled_at_, scan_began_at_;
  HybridTime acknowledged_ = 0;
  uint64_t saves_ = 0;
  int64_t credit_ = 0;  // the number of entries that may be visited
  bool has_work_ = false;
  bool scans_keys_ = false;
  uint64_t key_cursor_ = 0;
  uint64_t cell_cursor_ = 0;  // within the last candidate
  std::vector<OwnedKey> candidates_;
  size_t kept_deletions_ = 0;  // in this scan
};

}  // namespace holdfast::node::sites
