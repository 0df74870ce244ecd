#include "node/sites/writes/cell_recorder.h"

#include <algorithm>
#include <cfloat>
#include <cmath>
#include <utility>

#include "common/base/text.h"
#include "node/engine/node.h"
#include "node/keyspace/site_tables.h"
#include "node/sites/lists/list_positions.h"
#include "node/sites/site_machine.h"
#include "node/sites/store/site_dataset.h"

namespace holdfast::node {

namespace {

bool has_other_type(const Entry* entry, CellType type) {
  using enum ValueType;
  constexpr ValueType kByCellType[] = {string, json, set, hash, zset, list};
  return entry != nullptr && entry->type() != kByCellType[static_cast<size_t>(type)];
}

// A huge earlier increment in the same tally can absorb a small one, and a tally ignores a number that is not a double.
bool shows_increment(std::string_view total, long double amount, long double sum) {
  constexpr long double kRounding = 1e-9L;
  const std::optional<double> number = parse_double(total);
  return number && std::abs(*number - sum) <= std::abs(amount) / 2 + std::abs(sum) * kRounding;
}

// Visits the keys that a write was meant to change or delete, whether or not it has found them. Workers poll empty
// queues, so a pop has no such keys.
template <class Visit>
void for_each_target(const Call& call, const Visit& visit) {
  using namespace command;
  const CommandSpec& spec = *call.command.spec;
  const bool may_pop = (spec.categories & (kList | kSet | kSortedSet)) != 0 && spec.name != "smove";
  bool is_later = false;
  for (const int at : call.request.key_positions()) {
    const uint16_t flags = flags_of_key(spec, call.args, at, std::exchange(is_later, true));
    if (may_pop && (flags & kKeyDelete) != 0 && (flags & kKeyAccess) != 0) return;
    if ((flags & kKeyRO) == 0) visit(call.args[at]);
  }
}

}  // namespace

CellRecorder::CellRecorder(SiteDataset& dataset) : dataset_(dataset), keys_(dataset.node().keys()) {
  watch_keys(false);
  keys_.add_observer(*this);
}

void CellRecorder::run(Call& call) {
  // Some pauses let writes through but only hide expired keys, which a write must be able to replace.
  if (!keys_.removes_expired()) keys_.begin(keys_.now(), ExpiryMode::remove);
  const int64_t changes = keys_.changes();
  const uint64_t expired_keys = keys_.stats().expired_keys;
  named_.db = call.db();
  has_named_ = false;
  call.node.effects().hold();
  call.cells = this;
  watch_keys(true);
  call.request.command.handler(call);
  watch_keys(false);
  if (!unnamed_.empty()) rewrite_unnamed(call);
  if (!has_named_) confirm_misses(call);
  if (has_named_ && keys_.changes() == changes) {
    // Only the metadata has changed, but WAIT, the reply gate, receipts and save points must see a write.
    keys_.add_dirty(1);
    call.no_propagation();
  }
  if (std::exchange(has_flushed_, false) || keys_.changes() != changes || keys_.stats().expired_keys != expired_keys)
    dataset_.machine()->end_transaction();
  call.node.effects().release();
}

void CellRecorder::run_without_state(Call& call) {
  sites::SiteMachine& machine = *dataset_.machine();
  has_named_ = false;
  call.node.effects().hold();
  watch_keys(true);
  call.request.command.handler(call);
  watch_keys(false);
  for (const UnnamedKey& unnamed : std::exchange(unnamed_, {})) {
    if (unnamed.changed) machine.note_change(unnamed.key);
  }
  // A write that has not found its key, such as DEL or SET with XX, still invalidates what the peers have.
  for_each_target(call, [&](std::string_view key) { machine.note_change({call.db(), key}); });
  machine.end_transaction();
  call.node.effects().release();
}

// A write such as GETDEL or SET with XX does nothing to a missing key. It counts as a deletion if the value that it has missed
// could return, because another site extends its expiry or cancels its eviction, or because this site takes a peer's data.
void CellRecorder::confirm_misses(const Call& call) {
  sites::SiteMachine& machine = *dataset_.machine();
  for_each_target(call, [&](std::string_view name_of_key) {
    if (find(name_of_key) != nullptr) return;
    const sites::Key key{named_.db, name_of_key};
    if (sites::load_header(dataset_.store().open(key).header(), dataset_.state().horizon()).is_evicted()) {
      machine.edit(name(name_of_key)).discard();
    } else {
      machine.note_miss(key);
    }
  });
}

const Entry* CellRecorder::find(std::string_view key) {
  const Entry* entry = keys_.find_raw(named_.db, key);
  if (entry == nullptr || !keys_.is_expired(*entry)) return entry;
  keys_.remove_kept(named_.db, key);
  return nullptr;
}

sites::Key CellRecorder::name(std::string_view key) {
  named_.name = key;
  has_named_ = true;
  return {named_.db, key};
}

template <class Change>
void CellRecorder::edit(std::string_view key, CellType type, const Change& change) {
  const Entry* entry = find(key);
  const bool replaces = has_other_type(entry, type);
  if (replaces && type != CellType::string && type != CellType::json) return;
  sites::KeyEditor editor = dataset_.machine()->edit(name(key));
  if (entry == nullptr) editor.create(type);
  if (replaces) editor.clear();
  change(editor);
}

void CellRecorder::put_value(std::string_view key, CellType type) {
  edit(key, type, [&](sites::KeyEditor& editor) { editor.put({type, {}}); });
}

void CellRecorder::put_value(std::string_view key, CellType type, std::optional<WallTime> expiry) {
  edit(key, type, [&](sites::KeyEditor& editor) {
    editor.put({type, {}});
    editor.set_expiry(expiry);
  });
}

void CellRecorder::put(std::string_view key, CellType type, Names names, size_t step) {
  if (names.empty()) return;
  edit(key, type, [&](sites::KeyEditor& editor) {
    for (size_t i = 0; i < names.size(); i += step) editor.put({type, names[i]});
  });
}

void CellRecorder::remove(std::string_view key, CellType type, Names names) {
  if (names.empty() || has_other_type(find(key), type)) return;
  sites::KeyEditor editor = dataset_.machine()->edit(name(key));
  for (const std::string_view element : names) editor.remove({type, element});
}

void CellRecorder::edit_list(std::string_view key, const ListWrite& write) {
  edit(key, CellType::list,
       [&](sites::KeyEditor& editor) { dataset_.positions().record(editor, {named_.db, key}, write); });
}

void CellRecorder::add_integer(std::string_view key, sites::Cell cell, int64_t amount, int64_t sum) {
  edit(key, cell.type, [&](sites::KeyEditor& editor) {
    // The total can only differ if the cell also has unsettled increments by floats.
    if (parse_int64(editor.add(cell, {.integer = amount})) != sum) editor.put(cell);
  });
}

std::optional<std::string> CellRecorder::add_real(std::string_view key, sites::Cell cell, long double amount,
                                                  long double sum) {
  std::optional<std::string> total;
  edit(key, cell.type, [&](sites::KeyEditor& editor) {
    if (std::abs(amount) <= DBL_MAX && std::abs(sum) <= DBL_MAX) {
      total = editor.add(cell, {.real = static_cast<double>(amount)});
      if (!shows_increment(*total, amount, sum)) total.reset();
    }
    if (!total) editor.put(cell);
  });
  return total;
}

void CellRecorder::clear(std::string_view key) {
  keys_.remove_kept(named_.db, key);
  dataset_.machine()->edit(name(key)).clear();
}

void CellRecorder::set_expiry(std::string_view key, std::optional<WallTime> expiry) {
  dataset_.machine()->edit_expiry(name(key), expiry).set_expiry(expiry);
}

void CellRecorder::expired(int, std::string_view) { expiring_ = watches_keys(); }

void CellRecorder::before_change(int db, std::string_view key, const Entry* before) {
  if (expiring_ || is_named({db, key})) return;
  unnamed_.push_back({sites::OwnedKey(sites::Key{db, key}), before == nullptr ? std::nullopt : before->expires_at(),
                      before != nullptr});
}

void CellRecorder::touched(int db, std::string_view key) {
  const sites::Key changed{db, key};
  if (std::exchange(expiring_, false) || is_named(changed)) return;
  const auto found = std::find_if(unnamed_.rbegin(), unnamed_.rend(),
                                  [&](const UnnamedKey& unnamed) { return sites::Key(unnamed.key) == changed; });
  HOLDFAST_ASSERT(found != unnamed_.rend());  // Otherwise the handler named another key in the middle of this change.
  found->changed = true;
}

void CellRecorder::before_flush(int db) {
  if (!watches_keys()) return;
  sites::SiteMachine& machine = *dataset_.machine();
  machine.note_flush(db);
  if (!machine.tracks_writes()) return;
  has_flushed_ = true;
  // A database without keys may still have evicted ones, which another site could restore.
  const Keyspace* tables = keys_.site_tables();
  if (keys_.key_count(db) > 0 || (tables != nullptr && tables->key_count(metadata_table(db)) > 0))
    machine.flush_database(db);
  dataset_.positions().flush(db);
}

void CellRecorder::rewrite_unnamed(Call& call) {
  for (const UnnamedKey& unnamed : std::exchange(unnamed_, {})) {
    if (!unnamed.changed) continue;
    // A replica needs a list before its positions.
    if (call.propagation != Call::Propagation::none) {
      const bool rewritten = call.propagation == Call::Propagation::rewritten;
      call.node.effects().push(call.effect(rewritten ? call.rewritten() : call.args));
      call.no_propagation();
    }
    rewrite(unnamed);
  }
}

void CellRecorder::rewrite(const UnnamedKey& unnamed) {
  const sites::Key key = unnamed.key;
  const Entry* entry = keys_.find_raw(key.db, key.name);
  const bool is_list = entry != nullptr && entry->type() == ValueType::list;
  std::vector<sites::OwnedCell> cells;
  if (entry != nullptr && !is_list) cells = dataset_.store().open(key).cells();
  sites::KeyEditor editor = dataset_.machine()->edit(key);
  editor.opened_late(unnamed.existed);
  editor.clear();
  if (entry != nullptr) {
    editor.set_expiry(entry->expires_at());
  } else if (unnamed.old_expiry) {
    // An expiry outlives its key, but this editor was opened too late to find it in the keyspace.
    editor.set_expiry(unnamed.old_expiry);
  }
  if (is_list) dataset_.positions().record_whole(editor, key);
  for (const sites::OwnedCell& cell : cells) editor.put(cell);
}

}  // namespace holdfast::node
