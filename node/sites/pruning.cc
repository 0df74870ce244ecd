#include "node/sites/pruning.h"

#include <algorithm>
#include <utility>

namespace holdfast::node::sites {

namespace {

// With four visits for each write, at most a quarter of the metadata is waiting to be pruned.
constexpr int64_t kVisitsPerSave = 4, kVisitsPerMs = 20, kMostVisitsByTime = 2000;
constexpr Millis kShortestScan{500};
constexpr size_t kMostKeptDeletions = 10'000, kLimitPerKeptDeletion = 1600;
constexpr size_t kLimitPerInvalidationByte = 8;
// Eight rounds that each left such a backlog would fill half of the limit.
constexpr size_t kLimitPerBacklogByte = 16;
constexpr Millis kSteadyAfter{5000};

}  // namespace

// The last quarter of the limit is for the writes during a scan. A cache forgets its peer instead.
bool Pruner::is_urgent(const SiteOptions& options, const SiteStore& store) {
  return !options.relinks() && store.metadata_bytes() >= options.metadata_limit / 4 * 3;
}

size_t Pruner::most_kept_deletions(const SiteOptions& options) {
  return std::min(kMostKeptDeletions, options.metadata_limit / kLimitPerKeptDeletion);
}

void Pruner::track_stall() {
  const SiteState& state = site_.state;
  const Instant now = site_.env.now();
  Stall& stall = site_.edits.stall;
  const bool is_overdue = due_since_ && now - *due_since_ >= kOverdueAfter;
  const bool has_lost_link = std::exchange(closed_links_, site_.mesh.closed_links()) != site_.mesh.closed_links();
  if (std::exchange(round_, state.highest_round) != state.highest_round || site_.rounds.superseded()) {
    follows_stall_ = is_overdue || holds_rounds_;
    due_since_.reset();
    backlog_bytes_ = 0;
    stall = {};
    return;
  }
  if (!due_since_ && site_.rounds.waited() > Nanos(0)) due_since_ = now;
  if (stall.began != 0) {
    if (has_lost_link) stall.now = site_.state.clock.issue(site_.clock.now());
  } else if (is_overdue || (due_since_ && follows_stall_)) {
    stall.began = stall.now = site_.state.clock.issue(site_.clock.now());
    candidates_.clear();
    scans_keys_ = false;
    key_cursor_ = cell_cursor_ = 0;
  }
}

// If the metadata stays at the limit, pruning is not enough, and only the rounds can make room.
void Pruner::choose_holding() {
  const Instant now = site_.env.now();
  const size_t limit = site_.options.metadata_limit;
  if (peers_.member_lags) lagged_at_ = now;
  if (site_.store.metadata_bytes() < limit) had_room_at_ = now;
  holds_rounds_ = (holds_rounds_ || backlog_bytes_ > limit / kLimitPerBacklogByte) && now - lagged_at_ < kSteadyAfter &&
                  now - had_room_at_ < kOverdueAfter && !site_.options.relinks();
  // A peer that is absent or has only just returned keeps its chance to cancel evictions.
  const bool is_slow = peers_.member_lags && !peers_.member_is_absent && peers_.acknowledged != 0;
  has_slow_peer_ = holds_rounds_ && (has_slow_peer_ || is_slow);
}

void Pruner::poll(const Peers& peers) {
  peers_ = peers;
  const Instant now = site_.env.now();
  const int64_t elapsed_ms = count_ms(now - std::exchange(polled_at_, now));
  const auto saves = static_cast<int64_t>(site_.edits.saves - std::exchange(saves_, site_.edits.saves));
  track_stall();
  choose_holding();
  if (site_.edits.stall.began == 0) return;
  const bool is_scanning = scans_keys_ || !candidates_.empty();
  urgent_ = (urgent_ && is_scanning) || needs_urgent_scan();
  has_work_ |= saves > 0 || urgent_;
  const bool measures_backlog =
      peers.member_lags && !site_.options.relinks() && site_.store.metadata_bytes() >= site_.options.metadata_limit / 4;
  if (!peers.member_is_absent && !measures_backlog && !is_scanning && !urgent_) return;
  candidate_is_sent_ = false;
  credit_ += saves * kVisitsPerSave + std::min(elapsed_ms * kVisitsPerMs, kMostVisitsByTime);
  while (credit_ > 0) {
    --credit_;
    if (!candidates_.empty()) {
      prune_last_candidate();
    } else if (scans_keys_) {
      scan_keys();
    } else if (!begin_scan()) {
      credit_ = 0;
    }
  }
}

bool Pruner::begin_scan() {
  const Instant now = site_.env.now();
  if (now < scan_began_at_ + kShortestScan) return false;
  SiteState& state = site_.state;
  std::vector<Written> merged = site_.mesh.merged();
  merged.push_back({site_.edits.writer, site_.edits.last_written});
  for (const auto& [writer, time] : merged) {
    if (time == 0 || state.has_received(writer, time)) continue;
    std::erase_if(state.received, [&](const Received& each) { return each.writer == writer; });
    if (state.received.size() == kMaxReceived) continue;
    state.received.push_back({writer, time, state.highest_round});
    site_.record.state_changed();
    has_work_ = true;
  }
  if (!std::exchange(has_work_, false)) return false;
  urgent_ = needs_urgent_scan();
  if (!urgent_) backlog_bytes_ = 0;
  scan_began_at_ = now;
  kept_ = {};
  return scans_keys_ = true;
}

void Pruner::scan_keys() {
  const Round horizon = site_.state.horizon();
  key_cursor_ = site_.store.scan_metadata(key_cursor_, [&](Key key, std::string_view bytes, bool has_cell_metadata) {
    --credit_;
    if (has_cell_metadata || judge(load_header(bytes, horizon).string) != Verdict::keep) candidates_.emplace_back(key);
  });
  scans_keys_ = key_cursor_ != 0;
}

// A tally must come to zero at its writer first. That writer could otherwise continue it without the cancellation.
Pruner::Verdict Pruner::judge(const CellMetadata& metadata) const {
  const SiteState& state = site_.state;
  if (metadata.born < site_.edits.stall.began || metadata.floor.time != 0 || metadata.has_increments() ||
      (metadata.put && !metadata.put->removes)) {
    return Verdict::keep;
  }
  // An older put may have been pruned and ended again before. It would settle at its other site before it comes back.
  const auto has_time = [&](Round round) { return round >= state.highest_round - 1; };
  const auto is_received = [&](const Put& put) {
    return has_time(put.stamp.round) && state.has_received(put.stamp.writer, put.stamp.time);
  };
  bool prunes = (!metadata.put || is_received(*metadata.put)) && std::ranges::all_of(metadata.ended, is_received);
  for (const Tally& tally : metadata.tallies) {
    const bool is_zero = tally.made.sum == Amount();
    if (!is_zero && tally.writer == site_.edits.writer) return Verdict::reset_tally;
    prunes = prunes && is_zero && has_time(tally.round) && state.has_received(tally.writer, tally.made.count);
  }
  return prunes ? Verdict::prune : Verdict::keep;
}

Pruner::Verdict Pruner::decide(const CellMetadata& metadata, size_t bytes) {
  const Verdict verdict = judge(metadata);
  const bool is_safe = peers_.member_is_absent && candidate_is_sent_ && metadata.born >= site_.edits.stall.now;
  if (verdict == Verdict::keep || is_safe) return verdict;
  backlog_bytes_ += bytes;
  return urgent_ ? verdict : Verdict::keep;
}

// A peer must have had its chance to cancel an eviction, because a pruned put can only be ended for good.
bool Pruner::is_unsent(Key key, const KeyHeader& header) const {
  return (header.eviction && header.eviction->time > peers_.acknowledged) ||
         std::ranges::any_of(site_.edits.outboxes, [&](Outbox* outbox) { return outbox->may_hold(key); });
}

// The deletion of a string also removes what the absent site has cached meanwhile. Creating a key stamps its expiry, so a
// deletion without that stamp can have had no other purpose.
bool Pruner::keeps_header(const KeyHeader& header, size_t bytes) {
  if (!header.string.put) return false;
  if (header.expiry_stamp) return keeps_deletion(kept_.strings);
  kept_.invalidation_bytes += bytes;
  if (kept_.invalidation_bytes <= site_.options.metadata_limit / kLimitPerInvalidationByte) return true;
  if (std::exchange(warned_in_, site_.edits.stall.began) != site_.edits.stall.began) {
    site_.env.log(
        Notice::Level::warning,
        "Deletions of missing keys have used their share of site-metadata-limit, so some are dropped. If an "
        "absent or slow site has written those keys meanwhile, they will return. Raise the limit to keep more");
  }
  return false;
}

void Pruner::drop_last_candidate() {
  candidates_.pop_back();
  cell_cursor_ = 0;
  candidate_is_sent_ = false;
}

void Pruner::prune_last_candidate() {
  const Key name = candidates_.back();
  const Round horizon = site_.state.horizon();
  KeyStore& key = site_.store.open(name);
  const KeyHeader header = load_header(key.header(), horizon);
  candidate_is_sent_ = candidate_is_sent_ || !is_unsent(name, header);
  has_work_ |= !candidate_is_sent_;
  // The absent site may restore an evicted key, including the elements that have been removed from it here.
  const bool may_be_restored = header.is_evicted() && header.string.born < site_.edits.stall.began;
  CellList pruned, reset;
  cell_cursor_ = key.scan_cell_metadata(cell_cursor_, [&](Cell cell, std::string_view bytes) {
    --credit_;
    const Verdict verdict = decide(load_metadata(bytes, cell.type, horizon), cell.name.size() + bytes.size());
    if (verdict == Verdict::keep) return;
    if (verdict == Verdict::prune && may_be_restored && cell.type != CellType::list && keeps_deletion(kept_.elements))
      return;
    (verdict == Verdict::prune ? pruned : reset).add(cell);
  });
  for (const Cell cell : pruned) {
    key.set_cell_metadata(cell, {});
    site_.record.add_cell(name, cell, {});
  }
  bool changed = pruned.size() > 0;
  if (cell_cursor_ == 0 && !key.has_cell_metadata() && !key.type()) {
    const size_t bytes = name.name.size() + key.header().size();
    const Verdict verdict = header.clear && header.clear->time != 0 ? Verdict::keep : decide(header.string, bytes);
    if (verdict == Verdict::reset_tally) reset.add(kStringCell);
    if (verdict == Verdict::prune && !keeps_header(header, bytes)) {
      key.set_header({});
      changed = true;
    }
  }
  if (changed) {
    site_.record.add_header(name, key.header());
    site_.edits.clears.take(name);
    for (Outbox* outbox : site_.edits.outboxes) {
      if (!candidate_is_sent_ && outbox->may_hold(name)) outbox->lose_removal();
    }
  }
  for (const Cell cell : reset) KeyEditor(site_.edits, name, site_.clock.now()).reset_tally(cell);
  if (cell_cursor_ == 0) drop_last_candidate();
}

}  // namespace holdfast::node::sites
