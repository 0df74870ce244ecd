// Keeps the metadata in proportion to the data while a round is overdue, so that nothing can settle.
//
// Whatever is both created and removed within one such stall can be pruned. A site that still has it will send it on its next
// site link, or when it is asked to. SiteState::received then shows that it has been here before, so the merge removes it
// again, at all sites.
//
// That site serves the value for one more round trip, and can no longer cancel its eviction. So normally, a site prunes only
// while a member is absent, only what that member cannot have had from it, and only once the linked peers have been sent the
// removal. It drops these conditions rather than refuse writes because of a slow or unsteady peer.
//
// Each new round ends the stall, and what that stall leaves stays for eight rounds. A peer that completes rounds slowly would
// thus cost far more than a dead one, so a site with much to prune holds back the rounds until its peers keep up.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "node/sites/site_context.h"

namespace holdfast::node::sites {

class Pruner {
 public:
  // Healthy rounds can take a second, because each waits for an fsync.
  static constexpr Millis kOverdueAfter{2000};

  struct Peers {
    bool member_is_absent = false;
    bool member_lags = false;     // It is absent or slow.
    HybridTime acknowledged = 0;  // All linked peers have merged this site's changes up to this time.
  };

  explicit Pruner(SiteContext& site) : site_(site) {}

  // Begins and ends stalls, and prunes in proportion to the writes and the time since the previous call.
  void poll(const Peers& peers);
  // Returns whether this site must not begin another round.
  bool holds_rounds() const { return holds_rounds_; }
  bool member_is_absent() const { return peers_.member_is_absent; }
  // Returns whether the metadata is so large that the usual conditions are dropped until the end of the scan.
  static bool is_urgent(const SiteOptions& options, const SiteStore& store);
  // Some deletions also apply to values that only the absent site has. Ordinary traffic produces them without end, so they
  // are worth only a fixed amount of memory. Invalidations, which are deletions of missing keys, have a share of the limit.
  static size_t most_kept_deletions(const SiteOptions& options);

 private:
  enum class Verdict : uint8_t { keep, reset_tally, prune };

  // What one scan has spared. Each kind has its own allowance, so that it cannot displace the others.
  struct Kept {
    size_t invalidation_bytes = 0;
    size_t strings = 0;
    size_t elements = 0;  // of evicted keys
  };

  void track_stall();
  void choose_holding();
  // A slow peer can still begin one round while they are held, so the backlog must not wait for the limit.
  bool needs_urgent_scan() const { return has_slow_peer_ || is_urgent(site_.options, site_.store); }
  bool begin_scan();
  void scan_keys();
  bool is_unsent(Key key, const KeyHeader& header) const;
  void prune_last_candidate();
  void drop_last_candidate();
  bool keeps_deletion(size_t& kept) const { return kept++ < most_kept_deletions(site_.options); }
  bool keeps_header(const KeyHeader& header, size_t bytes);
  Verdict judge(const CellMetadata& metadata) const;
  // Also applies the usual conditions to a part of the last candidate, which has this size.
  Verdict decide(const CellMetadata& metadata, size_t bytes);

  SiteContext& site_;
  Round round_ = 0;  // the highest known one
  std::optional<Instant> due_since_;
  bool follows_stall_ = false;  // The previous round was overdue too.
  uint64_t closed_links_ = 0;
  Peers peers_;
  Instant lagged_at_, had_room_at_;
  // What only urgent pruning can drop, as found by this scan and the urgent ones just before it.
  size_t backlog_bytes_ = 0;
  bool holds_rounds_ = false;
  bool has_slow_peer_ = false;  // A linked peer has lagged while the rounds were held.
  bool urgent_ = false;
  Instant polled_at_, scan_began_at_;
  uint64_t saves_ = 0;
  int64_t credit_ = 0;  // the number of entries that may be visited
  bool has_work_ = false;
  bool scans_keys_ = false;
  uint64_t key_cursor_ = 0;
  std::vector<OwnedKey> candidates_;
  uint64_t cell_cursor_ = 0;        // within the last candidate
  bool candidate_is_sent_ = false;  // apart from the tallies that this poll has reset
  Kept kept_;
  HybridTime warned_in_ = 0;  // the beginning of the last stall that dropped an invalidation
};

}  // namespace holdfast::node::sites
