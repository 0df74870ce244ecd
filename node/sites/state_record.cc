#include "node/sites/state_record.h"

#include <algorithm>
#include <utility>

#include "node/sites/metadata.h"

namespace holdfast::node::sites {

namespace {

constexpr uint64_t kAnnouncementKind = 3;

// Keeps the memory of a small buffer for the next write.
void recycle(std::string& buffer) {
  constexpr size_t kLargestKept = 64 * 1024;
  buffer.clear();
  if (buffer.capacity() > kLargestKept) buffer.shrink_to_fit();
}

bool is_valid_entry(Cell cell, std::string_view bytes) {
  if (bytes.empty()) return true;
  Decoder from(bytes);
  if (cell == kStringCell) {
    read_header(from);
  } else {
    read_metadata(from, cell.type);
  }
  return from.finished();
}

bool has_valid_keys(Decoder from, int databases) {
  while (from.has_more()) {
    from.key(databases);
    Cell cell;
    do {
      cell = from.cell();
      from.require(is_valid_entry(cell, from.string()));
    } while (from.ok() && cell != kStringCell);
  }
  return from.ok();
}

}  // namespace

void StateRecordWriter::state_changed() { kind_ = std::max(kind_, Kind::state); }

void StateRecordWriter::state_replaced() {
  kind_ = Kind::reset;
  keys_.clear();
}

[[gnu::flatten]] void StateRecordWriter::add_cell(Key key, Cell cell, std::string_view bytes) {
  if (!std::exchange(within_key_, true)) put_key(keys_, key);
  put_cell(keys_, cell);
  put_string(keys_, bytes);
}

[[gnu::flatten]] void StateRecordWriter::add_header(Key key, std::string_view bytes) {
  add_cell(key, kStringCell, bytes);
  within_key_ = false;
}

std::string_view StateRecordWriter::finish(const SiteState& state) {
  recycle(finished_);
  put_number(finished_, static_cast<uint64_t>(kind_));
  if (std::exchange(kind_, Kind::clock) == Kind::clock) {
    put_number(finished_, state.clock.latest());
  } else {
    put_state(finished_, state);
  }
  finished_ += keys_;
  recycle(keys_);
  return finished_;
}

Result<> apply_state_record(std::string_view record, SiteState& state, SiteStore& store) {
  using Kind = StateRecordWriter::Kind;
  Decoder from(record);
  const auto kind = static_cast<Kind>(from.up_to(static_cast<uint64_t>(Kind::reset)));
  const HybridTime clock = kind == Kind::clock ? from.up_to(kLargestCount) : 0;
  SiteState next = kind == Kind::clock ? SiteState{state.dataset} : read_state(from);
  if (kind == Kind::reset && !next.exists()) from.require(from.finished());
  if (!has_valid_keys(from, store.databases())) return fail("the site state is malformed, or from a newer version");
  if (kind != Kind::reset && (!state.exists() || next.dataset != state.dataset)) {
    return fail("the changes belong to a site state that this node does not have");
  }

  if (kind == Kind::reset) store.reset_metadata();
  if (kind != Kind::clock) state = std::move(next);
  state.clock.observe(clock);
  while (from.has_more()) {
    KeyStore& key = store.open(from.key(store.databases()));
    for (Cell cell = from.cell(); cell != kStringCell; cell = from.cell()) key.set_cell_metadata(cell, from.string());
    key.set_header(from.string());
  }
  return {};
}

std::string encode_announcement(WallTime time) {
  std::string record;
  put_number(record, kAnnouncementKind);
  put_number(record, to_hybrid(time));
  return record;
}

std::optional<WallTime> parse_announcement(std::string_view record) {
  Decoder from(record);
  if (from.number() != kAnnouncementKind) return std::nullopt;
  const WallTime time = to_wall(from.up_to(kLargestCount));
  return from.finished() ? std::optional(time) : std::nullopt;
}

}  // namespace holdfast::node::sites
