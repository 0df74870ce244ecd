// Keeps the metadata in proportion to the data while a member is absent, so that nothing can settle.
//
// The metadata of something that was created and removed can be pruned once no site can have its value without its removal.
// A site's circle consists of itself and the primaries to which it is sending. Pruning requires that:
//
//   - The value has stayed within the circle. Whenever some value may have left it, or come from outside, the site gives up
//     pruning all that it has by then. So the primaries of a circle must all have the same one.
//   - Every primary of the circle has confirmed that the removal is durable at its site, and has sent what it did about it,
//     such as cancelling an eviction.
//
// A pruned value can therefore return only from old files, or if a site of 0.6.0 has pruned it. SiteState::received then shows
// that it has been here before, so the merge removes it again, at all sites.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "node/sites/site_context.h"

namespace holdfast::node::sites {

class Pruner {
 public:
  struct Peers {
    bool member_is_absent = false;  // from the circle
    HybridTime confirmed = 0;       // The rest of the circle has confirmed this site's changes before this time.
  };

  explicit Pruner(SiteContext& site) : site_(site) {}

  // Begins and ends stalls, and prunes in proportion to the writes and the time since the previous call.
  void poll(const Peers& peers);
  bool member_is_absent() const { return peers_.member_is_absent; }

 private:
  enum class Verdict : uint8_t { keep, reset_tally, prune };

  struct AwaitedDurability {
    int64_t offset = 0;
    uint64_t saves = 0;
    HybridTime time = 0;
  };

  void track_stall();
  void track_durability();
  bool begin_scan();
  void scan_keys();
  void prune_last_candidate();
  bool keeps_header(const KeyHeader& header);
  Verdict judge(const CellMetadata& metadata);

  SiteContext& site_;
  Round round_ = 0;  // the highest known one
  std::optional<Instant> due_since_;
  bool follows_stall_ = false;  // The previous round was overdue too.
  uint64_t exposures_ = 0;
  Peers peers_;
  std::optional<AwaitedDurability> awaited_;
  HybridTime durable_ = 0;  // This site's changes before this time are durable.
  Instant polled_at_, scan_began_at_, requested_durability_at_;
  uint64_t saves_ = 0;
  int64_t credit_ = 0;  // the number of entries that may be visited
  bool has_work_ = false;
  bool scans_keys_ = false;
  uint64_t key_cursor_ = 0;
  std::vector<OwnedKey> candidates_;
  uint64_t cell_cursor_ = 0;  // within the last candidate
  // A stall has one share for the deletions of new strings. Those that were kept when pruning began afresh stay in it.
  size_t kept_deletions_ = 0, unprunable_deletions_ = 0, most_kept_deletions_ = 0;
  HybridTime prunable_since_ = 0;  // at the previous poll
  bool has_warned_ = false;        // in this stall
};

}  // namespace holdfast::node::sites
