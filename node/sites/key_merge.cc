// The half of KeyEditor that merges a peer's change of a key.
//
// A site that gets an eviction still has the key's values. If it also has a write that the evicting site had not seen, or
// has recently read the key, it keeps them, and sends them to all sites again as restorations.
#include <algorithm>
#include <map>
#include <utility>

#include "node/sites/cell_merge.h"
#include "node/sites/key_editor.h"

namespace holdfast::node::sites {

namespace {

// The count of a tally is the time of its last increment.
HybridTime last_write(const CellMetadata& metadata) {
  HybridTime time = metadata.put ? metadata.put->stamp.time : 0;
  for (const Tally& tally : metadata.tallies) time = std::max(time, tally.made.count);
  return time;
}

}  // namespace

void KeyEditor::merge(const KeyChange& theirs, const Outbox* source, bool refuses_evictions,
                      std::span<const Written> received) {
  source_ = source;
  const bool existed = store_.type().has_value();
  merge_flush();
  const KeyHeader& header = theirs.header;
  const SiteState& state = context_.state;
  const bool clears = header.clear > header_.clear && state.is_recent(header.clear->round);
  Merge merge{theirs, header.eviction > header_.eviction && state.is_recent(header.eviction->round)};
  merge.received = received;
  merge.missed_clear = header_.clear > header.clear && state.is_recent(header_.clear->round);
  // If the clears differ, the values may have been deleted before they were evicted.
  merge.restores = header.is_evicted() && !clears && !merge.missed_clear && cancels_eviction(merge, refuses_evictions);

  if (clears) header_.clear = header.clear;
  if (merge.evicts) {
    header_.eviction = header.eviction;
    changed_ = parts_.whole = true;
  }
  if (clears || (merge.evicts && !merge.restores)) {
    const uint8_t types = header_.is_evicted() ? evicted_types() : 0;
    remove_old_values(clears);
    header_.types_written = types;
  }
  merge_expiry(header);
  HybridTime last_use = header.expiry_stamp ? header.expiry_stamp->time : 0;
  theirs.for_each_cell([&](const CellChange& cell) {
    merge_cell(cell, merge);
    if (cell.value || cell.metadata.has_increments()) merge.type = cell.cell.type;
    last_use = std::max(last_use, last_write(cell.metadata));
  });
  if (merge.evicts) merge.restores ? restore_old_values() : context_.note_eviction(key_);
  remove_deleted_document();
  if (!other_types_.empty()) resolve_types(merge);
  if (changed_ && store_.type() && store_.expiry() != header_.expiry) store_.set_expiry(header_.expiry);
  // A catch-up can bring a whole cache at once. If those keys all looked new, they would displace the ones in use here.
  if (!existed && store_.type()) store_.set_idle(wall_ - to_wall(last_use));
}

void KeyEditor::merge_flush() {
  const auto found = context_.state.flushes.find(key_.db);
  if (found == context_.state.flushes.end()) return;
  const Clear clear{0, found->second.time, found->second.round};
  // Sites that had no metadata for the key have lost its expiry, which they need if a concurrent write brings it back.
  // Without a new time, this stamp still loses against every later change of the expiry.
  const Stamp known = header_.expiry_stamp.value_or(Stamp{.time = 1});
  if (header_.expiry && known.round < clear.round) {
    header_.expiry_stamp = Stamp{known.time, known.writer, std::max(context_.state.round, clear.round)};
    changed_ = true;
    source_ = nullptr;
  }
  if (header_.clear >= clear) return;
  header_.clear = clear;
  remove_old_values(true);
  if (store_.type()) store_.set_expiry(header_.expiry);
}

bool KeyEditor::cancels_eviction(const Merge& merge, bool always) {
  const KeyHeader& header = merge.theirs.header;
  const bool takes_expiry = header.expiry_stamp > header_.expiry_stamp && header.expiry_stamp->round > horizon_;
  if (!store_.type() || is_expired(takes_expiry ? header.expiry : header_.expiry)) return false;

  // Of two concurrent evictions, only one is in the header. The other shows in the puts that it has ended.
  bool evicts = merge.evicts;
  size_t ended_cells = 0;
  merge.theirs.for_each_cell([&](const CellChange& cell) {
    const CellMetadata own = load(cell.cell);
    if (!survives(own, {}) || survives(own, cell.metadata)) return;
    ++ended_cells;
    evicts |= std::ranges::count(cell.metadata.ended, Fate::evicted, &Put::fate) > 0;
  });
  if (!evicts || always) return evicts;
  const std::optional<Stamp>& expiry = header_.expiry_stamp;
  if (expiry && std::pair(expiry->time, expiry->writer) > header.eviction->expiry_seen) return true;
  size_t written_cells = survives(header_.string, {}) ? 1 : 0;
  for (const Cell cell : store_.cells_with_metadata()) written_cells += survives(load(cell), {}) ? 1 : 0;
  if (written_cells > ended_cells || context_.reads.keeps(key_)) return true;
  context_.reads.evicted();
  return false;
}

// A pruned expiry stamp may never reach some sites, which then accept an earlier one. So a site that has the later stamp
// answers the earlier one, and a site that may have pruned it shows everyone what it has accepted instead.
void KeyEditor::merge_expiry(const KeyHeader& theirs) {
  const SiteState& state = context_.state;
  if (theirs.expiry_stamp < header_.expiry_stamp) {
    echoes_header_ = true;
  } else if (theirs.expiry_stamp > header_.expiry_stamp && theirs.expiry_stamp->round > horizon_) {
    echoes_header_ = !header_.expiry_stamp && state.has_received_later(theirs.expiry_stamp->time);
    header_.expiry_stamp = theirs.expiry_stamp;
    header_.expiry = theirs.expiry;
    changed_ = true;
  }
}

void KeyEditor::remove_old_values(bool ends_restorations) {
  // Deleting the key and restoring the survivors avoids visiting the cells without metadata.
  CellList survivors;
  std::string values;
  const auto keep = [&](Cell cell, std::string_view value) {
    survivors.add(cell);
    put_string(values, value);
  };
  const Stamp after_clear{header_.clear ? header_.clear->time + 1 : 0};
  apply_clear([&](Cell cell, CellMetadata& metadata) {
    metadata.drop_below(after_clear);
    metadata.cleared = metadata.cleared && metadata.has_puts();
    if (ends_restorations && metadata.put && metadata.put->restores()) {
      metadata.end_put(Fate::removed);
      source_ = nullptr;
    }
    if (metadata.put) {
      if (const auto value = store_.value(cell)) keep(cell, *value);
      return;
    }
    metadata.base.reset();
    if (const auto value = total(std::nullopt, metadata.tallies)) keep(cell, *value);
  });
  if (store_.type()) store_.remove_key();
  Decoder from(values);
  for (size_t i = 0; i < survivors.size(); ++i) store_value(store_.read_ahead(survivors, i), from.string());
}

void KeyEditor::merge_cell(const CellChange& theirs, const Merge& merge) {
  const Cell cell = theirs.cell;
  // A string's metadata is changed in place, unless a restoration needs its earlier state.
  if (cell.type == CellType::string && !merge.restores) {
    if (merge_into(header_.string, theirs, merge)) note_string_change();
  } else if (CellMetadata metadata = load_to_change(cell); merge_into(metadata, theirs, merge)) {
    save(cell, std::move(metadata));
  }
}

bool KeyEditor::merge_into(CellMetadata& metadata, const CellChange& theirs, const Merge& merge) {
  using Base = MergedCell::Base;
  const Cell cell = theirs.cell;
  const bool had_increments = metadata.has_increments();
  const MergedCell merged =
      merge_cell_metadata(metadata, theirs.metadata, {context_.state, cell.type, header_.clear, merge.missed_clear});
  if (!merged.changed) return false;
  if (merged.decided) source_ = nullptr;

  std::optional<std::string> base = std::exchange(metadata.base, std::nullopt);
  std::optional<std::string_view> value = base;
  bool is_stored = merged.base == Base::own && !had_increments;
  if (merged.base != Base::own) value = merged.base == Base::theirs ? theirs.value_put() : std::nullopt;
  if (merge.restores && !metadata.put) {
    if (auto evicted = evicted_value(theirs)) {
      value = base = std::move(evicted);
      is_stored = false;
      restore(metadata);
    }
  }
  if (metadata.has_increments()) {
    metadata.base = is_stored ? store_.value(cell) : value;
    store_value(cell, total(metadata.base, metadata.tallies));
  } else if (!is_stored) {
    store_value(cell, value);
  }
  return true;
}

// Returns the part of a cell's value that the peer's change takes away, if an eviction is the reason.
std::optional<std::string> KeyEditor::evicted_value(const CellChange& theirs) {
  const CellMetadata own = load(theirs.cell);
  if (!is_only_evicted(own, theirs.metadata, {context_.state, theirs.cell.type, header_.clear})) return std::nullopt;
  const auto base = own.has_increments() ? std::optional<std::string_view>(own.base) : store_.value(theirs.cell);
  return total(base, cancelled_by(own, theirs.metadata));
}

void KeyEditor::restore_old_values() {
  if (!store_.type()) return;
  for (const OwnedCell& cell : store_.cells()) {
    CellMetadata metadata = load(cell);
    if (metadata.put || (metadata.has_increments() && !metadata.base)) continue;
    restore(metadata);
    save(cell, std::move(metadata));
  }
}

void KeyEditor::restore(CellMetadata& metadata) {
  metadata.add_put({.stamp = stamp(), .implied = true});
  source_ = nullptr;
}

void KeyEditor::store_value(Cell cell, std::optional<std::string_view> value) {
  const std::optional<CellType> type = store_.type();
  if (!value) {
    if (type == cell.type) store_.remove_value(cell);
  } else if (!type || type == cell.type) {
    store_.set_value(cell, *value);
  } else {
    other_types_.emplace_back(cell, *value);
  }
}

// DEL records its time only as a removal of the string, which has the same stamp as its clear.
void KeyEditor::remove_deleted_document() {
  constexpr Cell kDocument{CellType::json};
  const std::optional<Put>& deletion = header_.string.put;
  if (!deletion || !deletion->removes || !header_.clear || header_.clear->repetition != deletion->stamp.time) return;
  CellMetadata metadata = load(kDocument);
  if (!metadata.put || metadata.put->removes || metadata.put->stamp >= deletion->stamp) return;
  metadata.end_put(Fate::removed);
  store_value(kDocument, std::nullopt);
  std::erase_if(other_types_, [&](const auto& each) { return Cell(each.first) == kDocument; });
  save(kDocument, std::move(metadata));
  source_ = nullptr;
}

// A value whose removal was pruned must not win against the one that replaced it, or both would be lost. A primary at which
// the key has another type has lost all values that it had written or received before, so those end here without waiting for
// that news.
void KeyEditor::end_replaced_types(const Merge& merge) {
  CellList cells = store_.cells_with_metadata();
  cells.add(kStringCell);
  // Visits the writes that make up a cell's value. A restoration says nothing about its writer's clients, and a put of
  // merge version 1 may be a removal.
  const auto for_each_write = [](const CellMetadata& metadata, const auto& visit) {
    const std::optional<Put>& put = metadata.put;
    if (put && !put->removes)
      visit(put->implied || put->stamp == metadata.floor ? 0 : put->stamp.writer, put->stamp.time);
    for (const Tally& tally : metadata.tallies) {
      if (tally.counts()) visit(tally.writer, tally.made.count);
    }
  };
  std::map<WriterId, std::pair<HybridTime, CellType>> last_writes;
  for (const Cell cell : cells) {
    for_each_write(load(cell), [&](WriterId writer, HybridTime time) {
      last_writes[writer] = std::max(last_writes[writer], {time, cell.type});
    });
  }
  for (const Cell cell : cells) {
    CellMetadata metadata = load(cell);
    size_t writes = 0, replaced = 0;
    for_each_write(metadata, [&](WriterId writer, HybridTime time) {
      const auto covers = [&](const Written& each) { return each.writer == writer && time <= each.time; };
      const bool peer_has_replaced =
          merge.type && merge.type != cell.type && std::ranges::any_of(merge.received, covers);
      ++writes;
      replaced += writer != 0 && (last_writes[writer].second != cell.type || peer_has_replaced) ? 1 : 0;
    });
    if (replaced == 0 || replaced < writes) continue;
    if (metadata.put) metadata.end_put(Fate::removed);
    metadata.cancel_increments();
    store_value(cell, std::nullopt);
    save(cell, std::move(metadata));
    source_ = nullptr;
  }
  std::erase_if(other_types_, [&](const auto& each) {
    const CellMetadata metadata = load(each.first);
    return !metadata.put && !metadata.has_increments();
  });
}

// The losing cells are removed by writes of this site, which the source needs too.
void KeyEditor::resolve_types(const Merge& merge) {
  end_replaced_types(merge);
  const auto lose = [&](Cell cell) {
    remove(cell);
    source_ = nullptr;
  };
  const std::optional<CellType> stored = store_.type();
  CellType winner = stored.value_or(CellType::string);
  for (const auto& [cell, value] : other_types_) winner = std::max(winner, cell.type);
  if (stored && stored != winner) {
    for (const OwnedCell& cell : store_.cells()) lose(cell);
    store_.remove_key();
  }
  for (const auto& [cell, value] : std::exchange(other_types_, {})) {
    if (cell.type == winner) {
      store_.set_value(cell, value);
    } else {
      lose(cell);
    }
  }
}

}  // namespace holdfast::node::sites
