#include "node/sites/key_editor.h"

#include <algorithm>
#include <cmath>

#include "common/base/assert.h"

namespace holdfast::node::sites {

namespace {

// Both inputs and the result are ordered by their IDs.
std::vector<Tally> merged_tallies(std::span<const Tally> own, std::span<const Tally> theirs) {
  std::vector<Tally> merged;
  merged.reserve(std::max(own.size(), theirs.size()));
  auto next = own.begin();
  for (Tally tally : theirs) {
    while (next != own.end() && next->id() < tally.id()) merged.push_back(*next++);
    if (next != own.end() && next->id() == tally.id()) {
      if (next->made.count >= tally.made.count) tally.made = next->made;
      if (next->cancelled.count >= tally.cancelled.count) tally.cancelled = next->cancelled;
      ++next;
    }
    merged.push_back(tally);
  }
  merged.insert(merged.end(), next, own.end());
  return merged;
}

}  // namespace

KeyEditor::KeyEditor(EditContext& context, Key key, WallTime wall)
    : context_(context), key_(key), store_(context.store.open(key)), wall_(wall), horizon_(context.state.horizon()) {
  if (const std::string_view bytes = store_.header(); bytes.empty()) {
    header_.expiry = store_.expiry();
  } else {
    header_ = load_header(bytes, horizon_);
  }
}

KeyEditor::~KeyEditor() {
  if (!changed_) return;
  context_.scratch.clear();
  put_header(context_.scratch, header_);
  store_.set_header(context_.scratch);
  context_.record.add_header(key_, context_.scratch);
  parts_.all_cells |= parts_.whole && !context_.clears.contains(key_);
  for (Outbox* outbox : context_.outboxes) {
    if (outbox != source_) outbox->add(key_, parts_);
  }
}

const Stamp& KeyEditor::stamp() {
  if (!stamp_) stamp_ = Stamp{context_.state.clock.issue(wall_), context_.writer, context_.state.round};
  return *stamp_;
}

CellMetadata KeyEditor::load(Cell cell) {
  return cell.type == CellType::string ? header_.string
                                       : load_metadata(store_.cell_metadata(cell), cell.type, horizon_);
}

void KeyEditor::save(Cell cell, CellMetadata metadata) {
  changed_ = true;
  header_.types_written |= bit_of(cell.type);
  if (cell.type == CellType::string) {
    header_.string = std::move(metadata);
    parts_.string = true;
    return;
  }
  context_.scratch.clear();
  if (!metadata.empty()) put_metadata(context_.scratch, metadata);
  store_.set_cell_metadata(cell, context_.scratch);
  context_.record.add_cell(key_, cell, context_.scratch);
  context_.clears.changed(key_, cell);
  if (!parts_.all_cells) parts_.cells.add(cell);
}

template <class Change>
void KeyEditor::apply_clear(const Clear& clear, const Change& change) {
  header_.clear = clear;
  changed_ = parts_.whole = true;
  std::optional<ClearIndex::Cells> indexed = context_.clears.take(key_);
  parts_.all_cells |= !indexed;
  ClearIndex::Cells left{indexed ? indexed->spent : 0};
  const auto visit = [&](Cell cell) {
    const CellMetadata before = load(cell);
    if (before.empty()) return;
    CellMetadata after = before;
    change(cell, after);
    if (cell != kStringCell && !after.empty()) {
      if (after.put || after.has_increments()) {
        left.others.add(cell);
      } else if (!indexed) {
        ++left.spent;
      }
    }
    if (after != before) save(cell, std::move(after));
  };
  visit(kStringCell);
  const CellList cells = indexed ? std::move(indexed->others) : store_.cells_with_metadata();
  for (size_t i = 0; i < cells.size(); ++i) visit(store_.read_ahead(cells, i));
  context_.clears.add(key_, left);
  header_.types_written = 0;
}

void KeyEditor::put(Cell cell) {
  CellMetadata metadata = load(cell);
  metadata.put = stamp();
  metadata.cancel_increments();
  save(cell, std::move(metadata));
}

std::string KeyEditor::push(ListEnd end) {
  std::string position = pushed_position(end, context_.state.clock.issue(wall_), context_.writer);
  put({CellType::list, position});
  return position;
}

std::string KeyEditor::add(Cell cell, Amount amount) {
  HOLDFAST_ASSERT(can_be_incremented(cell.type) && std::isfinite(amount.real));
  CellMetadata metadata = load(cell);
  if (!metadata.has_increments()) metadata.base = store_.value(cell);
  Tally& tally = metadata.tally(context_.state.round, context_.writer);
  // Subtracting a cancelled sum would round the new one. One more cancelled increment brings it to exactly zero.
  if (!tally.counts() && tally.made.sum.real != 0) {
    tally.made.add({.real = -tally.made.sum.real});
    tally.cancelled = tally.made;
  }
  tally.made.add(amount);
  std::string value = *total(metadata.base, metadata.tallies);
  save(cell, std::move(metadata));
  return value;
}

void KeyEditor::clear() {
  apply_clear({stamp().time, 0, context_.state.round}, [](Cell, CellMetadata& metadata) {
    metadata.drop_put();
    metadata.cancel_increments();
  });
  stamp_.reset();
}

void KeyEditor::evict() {
  const Clear previous = header_.clear.value_or(Clear());
  apply_clear({previous.time, previous.repetition + 1, context_.state.round}, [&](Cell cell, CellMetadata& metadata) {
    if (store_.value(cell)) metadata.put = stamp();
    // A string is always sent with its clear, and a new list does not reuse the positions of the old one.
    metadata.evicted = metadata.put && cell.type != CellType::string && cell.type != CellType::list;
    metadata.cancel_increments();
  });
}

void KeyEditor::create(CellType type) {
  // Another site may still have an expired value that this site has removed, so even a missing key needs a clear. An
  // unsettled one is enough. Repeating it would resend all of a queue's recent pops whenever the queue runs empty.
  // A new type does need a new clear, or its cells could arrive before the old type's removals and lose against that type.
  if (store_.type() || !header_.clear || (header_.types_written & ~bit_of(type)) != 0) evict();
  set_expiry(std::nullopt);
}

void KeyEditor::set_expiry(std::optional<WallTime> expiry) {
  header_.expiry_stamp = stamp();
  header_.expiry = expiry;
  changed_ = true;
}

bool KeyEditor::is_unsettled(Round round) const { return round > horizon_; }

void KeyEditor::merge(const KeyChange& theirs, const Outbox* source) {
  source_ = source;
  const KeyHeader& header = theirs.header;
  if (header.clear > header_.clear && is_unsettled(header.clear->round)) merge_clear(*header.clear);
  if (header.expiry_stamp > header_.expiry_stamp && is_unsettled(header.expiry_stamp->round)) {
    header_.expiry_stamp = header.expiry_stamp;
    header_.expiry = header.expiry;
    changed_ = true;
  }
  theirs.for_each_cell([this](const CellChange& cell) { merge_cell(cell); });
  if (!other_types_.empty()) resolve_types();
  if (changed_ && store_.type() && store_.expiry() != header_.expiry) store_.set_expiry(header_.expiry);
}

void KeyEditor::merge_clear(const Clear& clear) {
  // Deleting the key and restoring the survivors avoids visiting the cells without metadata.
  CellList survivors;
  std::string values;
  const auto keep = [&](Cell cell, std::string_view value) {
    survivors.add(cell);
    put_string(values, value);
  };
  apply_clear(clear, [&](Cell cell, CellMetadata& metadata) {
    if (metadata.put && metadata.put->time > clear.time) {
      if (const auto value = store_.value(cell)) keep(cell, *value);
      return;
    }
    metadata.drop_put();
    metadata.base.reset();
    if (const auto value = total(std::nullopt, metadata.tallies)) keep(cell, *value);
  });
  if (store_.type()) store_.remove_key();
  Decoder from(values);
  for (size_t i = 0; i < survivors.size(); ++i) store_value(store_.read_ahead(survivors, i), from.string());
}

void KeyEditor::merge_cell(const CellChange& theirs) {
  const CellMetadata own = load(theirs.cell);
  const std::optional<Stamp>& put = theirs.metadata.put;
  const bool put_wins =
      put > own.put && is_unsettled(put->round) && (!header_.clear || put->time > header_.clear->time);
  std::span<const Tally> tallies = theirs.metadata.tallies;
  while (!tallies.empty() && !is_unsettled(tallies.front().round)) tallies = tallies.subspan(1);
  CellMetadata merged{put_wins ? put : own.put, merged_tallies(own.tallies, tallies)};
  merged.evicted = merged.put && (own.evicted || theirs.metadata.evicted);
  if (!put_wins && merged.tallies == own.tallies && merged.evicted == own.evicted) return;

  std::optional<std::string_view> base = own.base;
  if (put_wins) base = theirs.value_put();
  const bool base_is_stored = !put_wins && !own.has_increments();
  if (merged.has_increments()) {
    merged.base = base_is_stored ? store_.value(theirs.cell) : base;
    store_value(theirs.cell, total(merged.base, merged.tallies));
  } else if (!base_is_stored) {
    store_value(theirs.cell, base);
  }
  save(theirs.cell, std::move(merged));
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

// The losing cells are removed by writes of this site, which the source needs too.
void KeyEditor::resolve_types() {
  const auto remove = [&](Cell cell) {
    put(cell);
    source_ = nullptr;
  };
  const std::optional<CellType> stored = store_.type();
  CellType winner = stored.value_or(CellType::string);
  for (const auto& [cell, value] : other_types_) winner = std::max(winner, cell.type);
  if (stored && stored != winner) {
    for (const OwnedCell& cell : store_.cells()) remove(cell);
    store_.remove_key();
  }
  for (const auto& [cell, value] : std::exchange(other_types_, {})) {
    if (cell.type == winner) {
      store_.set_value(cell, value);
    } else {
      remove(cell);
    }
  }
}

}  // namespace holdfast::node::sites
