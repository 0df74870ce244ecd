#include "node/sites/pruning.h"

#include <algorithm>
#include <utility>

namespace holdfast::node::sites {

namespace {

// With four visits for each write, at most a quarter of the metadata is waiting to be pruned.
constexpr int64_t kVisitsPerSave = 4, kVisitsPerMs = 20, kMostVisitsByTime = 2000;
constexpr Millis kShortestScan{500};
constexpr size_t kMostKeptDeletions = 10'000, kLimitPerKeptDeletion = 1600;

}  // namespace

void Pruner::poll(bool member_is_absent, HybridTime acknowledged) {
  acknowledged_ = acknowledged;
  const SiteState& state = site_.state;
  uint64_t& outage = site_.edits.outage;
  const Instant now = site_.env.now();
  const int64_t elapsed_ms = count_ms(now - std::exchange(polled_at_, now));
  const auto saves = static_cast<int64_t>(site_.edits.saves - std::exchange(saves_, site_.edits.saves));
  if (!member_is_absent || state.merge_version < 2 || site_.rounds.superseded() || round_ != state.highest_round) {
    outage = 0;
    round_ = state.highest_round;
    return;
  }
  if (outage == 0) {
    if (site_.rounds.waited() < kOutageAfter) return;
    outage = site_.state.clock.issue(site_.clock.now());
    candidates_.clear();
    scans_keys_ = false;
    key_cursor_ = cell_cursor_ = 0;
  }
  has_work_ |= saves > 0;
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
  kept_deletions_ = 0;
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
  if (metadata.outage != site_.edits.outage || metadata.floor.time != 0 || metadata.has_increments() ||
      (metadata.put && !metadata.put->removes)) {
    return Verdict::keep;
  }
  const auto is_received = [&](const Put& put) { return state.has_received(put.stamp.writer, put.stamp.time); };
  bool prunes = (!metadata.put || is_received(*metadata.put)) && std::ranges::all_of(metadata.ended, is_received);
  for (const Tally& tally : metadata.tallies) {
    const bool is_zero = tally.made.sum == Amount();
    if (!is_zero && tally.writer == site_.edits.writer) return Verdict::reset_tally;
    prunes = prunes && is_zero && state.has_received(tally.writer, tally.made.count);
  }
  return prunes ? Verdict::prune : Verdict::keep;
}

// The deletion of a string also invalidates what the absent site has cached meanwhile, which is worth a fixed amount of memory.
bool Pruner::keeps_deletion(const CellMetadata& metadata) {
  const size_t most = std::min(kMostKeptDeletions, site_.options.metadata_limit / kLimitPerKeptDeletion);
  return metadata.put && kept_deletions_++ < most;
}

void Pruner::prune_last_candidate() {
  const OwnedKey name = std::move(candidates_.back());
  candidates_.pop_back();
  const Round horizon = site_.state.horizon();
  KeyStore& key = site_.store.open(name);
  const KeyHeader header = load_header(key.header(), horizon);
  // A pruned put can only be ended for good, so a peer must first have had its chance to cancel an eviction.
  if ((header.eviction && header.eviction->time > acknowledged_) ||
      std::ranges::any_of(site_.edits.outboxes, [&](Outbox* outbox) { return outbox->may_hold(name); })) {
    cell_cursor_ = 0;
    has_work_ = true;
    return;
  }
  CellList pruned, reset;
  cell_cursor_ = key.scan_cell_metadata(cell_cursor_, [&](Cell cell, std::string_view bytes) {
    --credit_;
    const Verdict verdict = judge(load_metadata(bytes, cell.type, horizon));
    if (verdict == Verdict::keep) return;
    (verdict == Verdict::prune ? pruned : reset).add(cell);
  });
  for (const Cell cell : pruned) {
    key.set_cell_metadata(cell, {});
    site_.record.add_cell(name, cell, {});
  }
  bool changed = pruned.size() > 0;
  if (cell_cursor_ == 0 && !key.has_cell_metadata() && !key.type()) {
    const Verdict verdict = header.clear && header.clear->time != 0 ? Verdict::keep : judge(header.string);
    if (verdict == Verdict::reset_tally) reset.add(kStringCell);
    if (verdict == Verdict::prune && !keeps_deletion(header.string)) {
      key.set_header({});
      changed = true;
    }
  }
  if (changed) {
    site_.record.add_header(name, key.header());
    site_.edits.clears.take(name);
  }
  for (const Cell cell : reset) KeyEditor(site_.edits, name, site_.clock.now()).reset_tally(cell);
  if (cell_cursor_ != 0) candidates_.push_back(name);
}

}  // namespace holdfast::node::sites
