#include "node/sites/key_editor.h"

#include <algorithm>
#include <cmath>

#include "common/base/assert.h"

namespace holdfast::node::sites {

namespace {

// After a clear that changes more cells, it takes less memory to send all cells than to list them in each outbox.
constexpr size_t kMostListedCells = 4096;
constexpr Round kRoundsOnTheWay = 3;

// No later clear changes such a cell.
bool is_spent(const CellMetadata& metadata) {
  return !metadata.put && !metadata.has_increments() &&
         std::ranges::count(metadata.ended, Fate::evicted, &Put::fate) == 0;
}

// A string is always sent with its clear, and a new list does not reuse the positions of the old one.
bool must_travel_with_clear(Cell cell, const CellMetadata& metadata) {
  return metadata.has_puts() && cell.type != CellType::string && cell.type != CellType::list;
}

}  // namespace

KeyEditor::KeyEditor(EditContext& context, Key key, WallTime wall)
    : context_(context), key_(key), store_(context.store.open(key)), wall_(wall), horizon_(context.state.horizon()) {
  const std::string_view bytes = store_.header();
  is_new_ = bytes.empty();
  if (is_new_) {
    header_.expiry = store_.expiry();
    if (context_.prunable_since != 0 && !store_.type()) header_.string.changed_at = context_.prunable_since;
  } else {
    load_header(bytes, horizon_, header_);
  }
}

KeyEditor::~KeyEditor() {
  if (echoes_header_) {
    for (Outbox* outbox : context_.outboxes) outbox->add(key_, {});
  }
  if (!changed_) return;
  note_time_of_change(header_.string);
  ++context_.saves;
  context_.scratch.clear();
  put_header(context_.scratch, header_);
  store_.set_header(context_.scratch);
  context_.record.add_header(key_, context_.scratch);
  if (source_ != nullptr && !context_.relays) return;
  for (Outbox* outbox : context_.outboxes) {
    if (outbox != source_) outbox->add(key_, parts_);
  }
}

void KeyEditor::opened_late(bool key_existed) {
  if (is_new_) header_.string.changed_at = key_existed ? 0 : context_.prunable_since;
}

HybridTime KeyEditor::issue_time() { return context_.last_written = context_.state.clock.issue(wall_); }

const Stamp& KeyEditor::stamp() {
  if (!stamp_) stamp_ = Stamp{issue_time(), context_.writer, context_.state.round};
  return *stamp_;
}

CellMetadata KeyEditor::load(Cell cell) {
  if (cell.type == CellType::string) return header_.string;
  const std::string_view bytes = store_.cell_metadata(cell);
  return bytes.empty() ? CellMetadata() : load_metadata(bytes, cell.type, horizon_);
}

CellMetadata KeyEditor::load_to_change(Cell cell) {
  CellMetadata metadata = load(cell);
  if (cell.type == CellType::string) return metadata;
  if (context_.prunable_since != 0 && metadata.empty() && (cleared_ || !store_.value(cell)))
    metadata.changed_at = context_.prunable_since;
  return metadata;
}

void KeyEditor::note_time_of_change(CellMetadata& metadata) const {
  const bool is_prunable = context_.prunable_since != 0 && metadata.changed_at >= context_.prunable_since;
  metadata.changed_at = is_prunable ? context_.state.clock.latest() : 0;
}

void KeyEditor::note_string_change() {
  changed_ = parts_.string = true;
  header_.types_written |= bit_of(CellType::string);
}

void KeyEditor::save(Cell cell, CellMetadata metadata) {
  if (cell.type == CellType::string) {
    header_.string = std::move(metadata);
    return note_string_change();
  }
  changed_ = true;
  header_.types_written |= bit_of(cell.type);
  note_time_of_change(metadata);
  ++context_.saves;
  context_.scratch.clear();
  if (!metadata.empty()) put_metadata(context_.scratch, metadata);
  store_.set_cell_metadata(cell, context_.scratch);
  context_.record.add_cell(key_, cell, context_.scratch);
  context_.clears.changed(key_, cell);
  parts_.all_cells |= parts_.whole && parts_.cells.size() >= kMostListedCells;
  if (!parts_.all_cells) parts_.cells.add(cell);
}

void KeyEditor::add_put(CellMetadata& metadata, bool removes) {
  metadata.add_put({.stamp = stamp(), .removes = removes});
  metadata.cancel_increments();
}

void KeyEditor::write(Cell cell, bool removes) {
  if (cell.type == CellType::string) {
    add_put(header_.string, removes);
    return note_string_change();
  }
  // Only a push creates a list's element, so there is no need to look it up.
  CellMetadata metadata = cell.type == CellType::list ? load(cell) : load_to_change(cell);
  add_put(metadata, removes);
  save(cell, std::move(metadata));
}

std::string KeyEditor::push(ListEnd end) {
  std::string position = pushed_position(end, context_.state.clock.issue(wall_), context_.writer);
  CellMetadata metadata{.changed_at = context_.prunable_since};
  add_put(metadata, false);
  save({CellType::list, position}, std::move(metadata));
  return position;
}

std::string KeyEditor::add(Cell cell, Amount amount) {
  HOLDFAST_ASSERT(can_be_incremented(cell.type) && std::isfinite(amount.real));
  CellMetadata metadata = load_to_change(cell);
  if (!metadata.has_increments()) metadata.base = store_.value(cell);
  Tally& tally = metadata.tally(context_.state.round, context_.writer);
  // A tally begins again from zero if subtracting its cancelled sum would round the new one, and if peers may still have
  // an earlier one that was pruned here.
  if (!tally.counts() && (tally.made.sum.real != 0 || !context_.state.received.empty())) {
    tally.made = tally.cancelled = {issue_time()};
  }
  tally.made.add(amount);
  tally.made.count = issue_time();
  std::string value = *total(metadata.base, metadata.tallies);
  save(cell, std::move(metadata));
  return value;
}

void KeyEditor::reset_tally(Cell cell) {
  CellMetadata metadata = load(cell);
  for (Tally& tally : metadata.tallies) {
    if (tally.writer == context_.writer && !tally.counts()) tally.made = tally.cancelled = {issue_time()};
  }
  save(cell, std::move(metadata));
}

void KeyEditor::apply_clear(const CellChanger& change) {
  changed_ = parts_.whole = true;
  if (!header_.string.empty()) {
    CellMetadata string = header_.string;
    change(kStringCell, string);
    header_.string = std::move(string);
  }
  if (store_.has_cell_metadata()) {
    std::optional<ClearIndex::Cells> indexed = context_.clears.take(key_);
    ClearIndex::Cells left{indexed ? indexed->spent : 0};
    const CellList cells = indexed ? std::move(indexed->others) : store_.cells_with_metadata();
    for (size_t i = 0; i < cells.size(); ++i) {
      const Cell cell = store_.read_ahead(cells, i);
      const CellMetadata before = load(cell);
      if (before.empty()) continue;
      CellMetadata after = before;
      change(cell, after);
      if (!is_spent(after)) {
        left.others.add(cell);
      } else if (!indexed && !after.empty()) {
        ++left.spent;
      }
      if (after != before) save(cell, std::move(after));
    }
    context_.clears.add(key_, left);
  }
  header_.types_written = 0;
}

void KeyEditor::end_cells(Fate fate) {
  apply_clear([&](Cell cell, CellMetadata& metadata) {
    bool had_evicted_increments = false;
    for (Put& put : metadata.ended) {
      if (fate == Fate::removed) had_evicted_increments |= std::exchange(put.fate, fate) != fate && put.removes;
    }
    bool has_value = metadata.put && !metadata.put->removes;
    // A put of merge version 1 does not say whether it is a removal.
    if (has_value && metadata.put->stamp == metadata.floor)
      has_value = metadata.has_increments() ? metadata.base.has_value() : store_.value(cell).has_value();
    // A cancelled tally does not say why it was cancelled. And the end of an old put may settle on its way, after the peer
    // has learned of the clear from a third site and spared that put.
    const bool needs_own_put =
        has_value ? metadata.put->stamp.round + kRoundsOnTheWay < context_.state.round : metadata.has_increments();
    if (metadata.put) metadata.end_put(has_value ? fate : Fate::removed);
    if (needs_own_put || had_evicted_increments)
      metadata.add_put({.stamp = stamp(), .fate = fate, .removes = true, .implied = fate == Fate::evicted});
    metadata.cleared = must_travel_with_clear(cell, metadata);
    metadata.cancel_increments();
  });
}

void KeyEditor::clear() {
  const std::optional<CellType> type = store_.type();
  discard();
  if (type <= CellType::json) remove(kStringCell);
  header_.types_written = 0;
  cleared_ = true;
}

void KeyEditor::evict() {
  const Stamp seen = header_.expiry_stamp.value_or(Stamp());
  header_.eviction = EvictionStamp{stamp().time, context_.state.round, {seen.time, seen.writer}};
  const uint8_t types = evicted_types();
  end_cells(Fate::evicted);
  header_.types_written = types;
  context_.note_eviction(key_);
}

// A restored value could win against a new one of another type, so create() must know what an eviction has taken.
uint8_t KeyEditor::evicted_types() const {
  const std::optional<CellType> type = store_.type();
  return type ? bit_of(*type) : header_.types_written;
}

// The repetition is a time, because it must also exceed that of a clear which was pruned here but not at a peer.
void KeyEditor::discard() {
  const Clear previous = header_.clear.value_or(Clear());
  header_.clear = Clear{previous.time, std::max(stamp().time, previous.repetition + 1), context_.state.round};
  end_cells(Fate::removed);
}

void KeyEditor::create(CellType type) {
  // Another site may still have an expired value that this site has removed, so even a missing key needs a clear. An
  // unsettled one is enough. Repeating it would visit all of a queue's recent pops whenever the queue runs empty.
  // A new type does need a new clear, or its cells could arrive before the old type's removals and lose against that type.
  // After an eviction, a clear would stop the rest of the key from being restored. After an expiry, it must.
  const bool has_clear = header_.is_evicted() ? !is_expired(header_.expiry) : header_.clear.has_value();
  if (!has_clear || store_.type() || (header_.types_written & ~bit_of(type)) != 0) discard();
  set_expiry(std::nullopt);
}

bool KeyEditor::is_expired(std::optional<WallTime> expiry) const {
  return expiry && *expiry < to_wall(context_.state.clock.now(context_.wall_now()));
}

void KeyEditor::set_expiry(std::optional<WallTime> expiry) {
  header_.expiry_stamp = stamp();
  header_.expiry = expiry;
  changed_ = true;
}

}  // namespace holdfast::node::sites
