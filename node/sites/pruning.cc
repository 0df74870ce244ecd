#include "node/sites/pruning.h"

#include <algorithm>
#include <utility>

namespace holdfast::node::sites {

namespace {

// Healthy rounds can take a second, because each waits for an fsync.
constexpr Millis kOverdueAfter{2000};
// With four visits for each write, at most a quarter of the metadata is waiting to be pruned.
constexpr int64_t kVisitsPerSave = 4, kVisitsPerMs = 20, kMostVisitsByTime = 2000;
constexpr Millis kShortestScan{500};
// The deletion of a new string also applies to what the absent site has written to that key. But locks produce such
// deletions without end, so they get only about an eighth of the limit.
constexpr size_t kLimitPerKeptDeletion = 1600;

}  // namespace

void Pruner::track_stall() {
  const SiteState& state = site_.state;
  const Instant now = site_.env.now();
  const bool is_overdue = due_since_ && now - *due_since_ >= kOverdueAfter;
  const bool is_exposed = std::exchange(exposures_, site_.mesh.exposures()) != site_.mesh.exposures();
  if (std::exchange(round_, state.highest_round) != state.highest_round || site_.rounds.superseded()) {
    follows_stall_ = is_overdue;
    due_since_.reset();
    site_.edits.prunable_since = 0;
    return;
  }
  if (!due_since_ && site_.rounds.waited() > Nanos(0)) due_since_ = now;
  if (site_.is_stalled()) {
    if (is_exposed) site_.prune_afresh();
  } else if (is_overdue || (due_since_ && follows_stall_)) {
    site_.prune_afresh();
    candidates_.clear();
    scans_keys_ = has_warned_ = false;
    key_cursor_ = cell_cursor_ = 0;
    most_kept_deletions_ = 0;
  }
  if (std::exchange(prunable_since_, site_.edits.prunable_since) != site_.edits.prunable_since)
    kept_deletions_ = unprunable_deletions_ = most_kept_deletions_;
}

// A successor that had a value without its removal would bring that value back.
void Pruner::track_durability() {
  if (awaited_ && site_.rounds.is_durable(awaited_->offset)) {
    site_.durable_saves = awaited_->saves;
    durable_ = awaited_->time;
    awaited_.reset();
  }
  const Instant now = site_.env.now();
  if (awaited_ || site_.durable_saves == site_.edits.saves || now < requested_durability_at_ + Rounds::kShortestRound)
    return;
  requested_durability_at_ = now;
  site_.rounds.propagate();
  awaited_ = {site_.env.request_durability(), site_.edits.saves, site_.state.clock.issue(site_.clock.now())};
}

void Pruner::poll(const Peers& peers) {
  peers_ = peers;
  const Instant now = site_.env.now();
  const int64_t elapsed_ms = count_ms(now - std::exchange(polled_at_, now));
  const auto saves = static_cast<int64_t>(site_.edits.saves - std::exchange(saves_, site_.edits.saves));
  track_stall();
  has_work_ |= saves > 0;
  // Only while a member is absent do the primaries relay, so that a confirmation covers the removals of third sites too.
  if (!site_.is_stalled() || !peers.member_is_absent) return;
  track_durability();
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
  scan_began_at_ = now;
  kept_deletions_ = unprunable_deletions_;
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
Pruner::Verdict Pruner::judge(const CellMetadata& metadata) {
  const SiteState& state = site_.state;
  if (metadata.changed_at < site_.edits.prunable_since || metadata.floor.time != 0 || metadata.has_increments() ||
      (metadata.put && !metadata.put->removes)) {
    return Verdict::keep;
  }
  if (metadata.changed_at >= std::min(durable_, peers_.confirmed)) {
    has_work_ = true;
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

// Creating a key stamps its expiry. So a deletion without that stamp has found no key, and can have been meant only for
// what the absent site has written meanwhile.
bool Pruner::keeps_header(const KeyHeader& header) {
  if (!header.string.put) return false;
  if (!header.expiry_stamp) return true;
  if (kept_deletions_ < site_.options.metadata_limit / kLimitPerKeptDeletion) {
    most_kept_deletions_ = std::max(most_kept_deletions_, ++kept_deletions_);
    return true;
  }
  if (!std::exchange(has_warned_, true)) {
    site_.env.log(Notice::Level::warning,
                  "Deletions of new strings have used their share of site-metadata-limit, so some are dropped. If an "
                  "absent site has also written those keys, its values will stay. Raise the limit to keep more");
  }
  return false;
}

void Pruner::prune_last_candidate() {
  const Key name = candidates_.back();
  const Round horizon = site_.state.horizon();
  KeyStore& key = site_.store.open(name);
  const KeyHeader header = load_header(key.header(), horizon);
  // The absent site may restore an evicted key, including the elements that have been removed from it here. Only a list
  // cannot get the same element twice.
  const bool may_be_restored = header.is_evicted() && header.string.changed_at < site_.edits.prunable_since;
  CellList pruned, reset;
  cell_cursor_ = key.scan_cell_metadata(cell_cursor_, [&](Cell cell, std::string_view bytes) {
    --credit_;
    if (may_be_restored && cell.type != CellType::list) return;
    const Verdict verdict = judge(load_metadata(bytes, cell.type, horizon));
    if (verdict != Verdict::keep) (verdict == Verdict::prune ? pruned : reset).add(cell);
  });
  for (const Cell cell : pruned) {
    key.set_cell_metadata(cell, {});
    site_.record.add_cell(name, cell, {});
  }
  bool changed = pruned.size() > 0;
  if (cell_cursor_ == 0 && !key.has_cell_metadata() && !key.type()) {
    const Verdict verdict = header.clear && header.clear->time != 0 ? Verdict::keep : judge(header.string);
    if (verdict == Verdict::reset_tally) reset.add(kStringCell);
    if (verdict == Verdict::prune && !keeps_header(header)) {
      key.set_header({});
      changed = true;
    }
  }
  if (changed) {
    site_.record.add_header(name, key.header());
    site_.edits.clears.take(name);
  }
  for (const Cell cell : reset) KeyEditor(site_.edits, name, site_.clock.now()).reset_tally(cell);
  if (cell_cursor_ == 0) candidates_.pop_back();
}

}  // namespace holdfast::node::sites
