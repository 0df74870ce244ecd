#include "tests/simulation/sites/client.h"

#include "common/base/text.h"
#include "tests/simulation/sites/world.h"

namespace holdfast::simulation::sites {

namespace {

void assign_cell(Command& command, World& world, Cell cell) {
  if (!command.open(cell.type)) {
    if (cell.type != CellType::string) return;
    command.remove();
  }
  std::string value = std::to_string(world.random().below(100));
  if (cell.type != CellType::zset && world.chance(0.3)) value = "text";
  if (cell.type == CellType::list) return command.push(ListEnd::tail, value);
  command.put(cell, cell.type == CellType::set ? "" : value);
  if (cell.type == CellType::string) command.expire(world.pick<std::optional<Millis>>({std::nullopt, Millis(2000)}));
}

void run_any_command(Primary& primary, Key key, CellType type) {
  World& world = primary.world;
  const Cell cell{type, type <= CellType::json ? "" : world.pick({"x", "y", "z"})};
  const uint64_t choice = world.random().below(100);
  if (choice == 99 && key != kSoloKey) primary.machine->note_read(key);
  Command command(primary, key);
  const StoredValue* old = command.visible();
  if (choice < 4) {
    if (old != nullptr) command.evict();
  } else if (choice < 10) {
    command.remove();
  } else if (choice < 25) {
    if (old != nullptr)
      command.expire(world.pick<std::optional<Millis>>({{}, Millis(200), Millis(1500), Millis(8000)}));
  } else if (choice < 40) {
    if (old != nullptr && old->type > CellType::json) {
      const std::string name(old->type == CellType::list || old->type != type ? old->cells.begin()->first : cell.name);
      command.put({old->type, name}, std::nullopt);
    }
  } else if (choice < 70 || !can_be_incremented(type)) {
    assign_cell(command, world, cell);
  } else if (command.open(type) && primary.data.store.open(key).value(cell) != "text") {
    const int64_t amount = static_cast<int64_t>(world.random().below(19)) - 9;
    command.add(cell, type == CellType::zset || world.chance(0.1) ? Amount{0, amount / 10.0} : Amount{amount});
  }
}

void use_queue(Primary& primary) {
  World& world = primary.world;
  Command command(primary, {0, "queue"});
  if (world.chance(0.5)) {
    command.open(CellType::list);
    command.push(world.pick({ListEnd::head, ListEnd::tail}), fmt::format("job{}", world.oracle.size()));
  } else if (const StoredValue* list = command.visible()) {
    const std::string position = world.chance(0.5) ? list->cells.begin()->first : list->cells.rbegin()->first;
    command.put({CellType::list, position}, std::nullopt);
  }
}

void count_hit(Primary& primary) {
  Command command(primary, {0, "hits"});
  const bool is_first = command.visible() == nullptr;
  command.open(CellType::string);
  command.add(kStringCell, {1});
  if (is_first) command.expire(Millis(primary.world.pick({300, 3000})));
}

void raise_score(Primary& primary) {
  Command command(primary, {0, "score"});
  command.open(CellType::zset);
  command.add({CellType::zset, "x"}, {0, static_cast<double>(primary.random().below(1000)) / 997});
}

void keep_session_alive(Primary& primary) {
  Command command(primary, {0, "session"});
  if (command.visible() == nullptr) {
    command.open(CellType::hash);
    command.put({CellType::hash, primary.world.pick({"x", "y"})}, "ann");
  }
  command.expire(Millis(1500));
}

// A worker takes all events, as with MULTI, LRANGE, DEL and EXEC.
void use_buffer(Primary& primary) {
  Command command(primary, {0, "buffer"});
  if (primary.world.chance(0.25)) return command.remove();
  command.open(CellType::list);
  command.push(ListEnd::tail, fmt::format("event{}", primary.world.oracle.size()));
}

// A cached hash is used at every site, and evicted at any.
void use_cart(Primary& primary) {
  World& world = primary.world;
  Command command(primary, {0, "cart"});
  if (command.visible() != nullptr && world.chance(0.15)) return command.evict();
  if (command.visible() != nullptr && world.chance(0.3)) return command.expire(std::nullopt);
  command.open(CellType::hash);
  command.put({CellType::hash, world.pick({"v", "w", "x", "y", "z"})}, std::to_string(world.oracle.size()));
}

void look_up(Primary& primary) {
  const bool exists = primary.data.store.find(kPopularKey) != nullptr;
  if (primary.site != 0) {
    if (exists) Command(primary, kPopularKey).evict();
    return;
  }
  if (!exists) set_string(primary, kPopularKey, "page");
  primary.machine->note_read(kPopularKey);
  primary.safeguards.client_read();
}

void transfer(Primary& primary) {
  primary.begin_transaction();
  for (const Key key : {kDebitKey, kCreditKey}) {
    Command command(primary, key);
    command.open(CellType::string);
    command.add(kStringCell, {1});
  }
  primary.end_transaction();
}

void record_flush(Primary& primary, int db) {
  World& world = primary.world;
  Dataset& data = primary.data;
  world.note("{} flushes database {}", primary.label, db);
  const HybridTime began = data.state.clock.latest();
  std::map<OwnedKey, std::string> headers;
  for (const OwnedKey& key : world.oracle.keys_of(db)) headers.emplace(key, data.store.open(key).header());
  const bool must_be_compact = Safeguards::needs_compact_flush(primary);
  primary.machine->flush_database(db);
  const auto flush = data.state.flushes.find(db);
  const HybridTime flushed_at =
      flush != data.state.flushes.end() && flush->second.time > began ? flush->second.time : 0;
  for (const auto& [key, before] : headers) {
    const bool has_own_clear = data.store.open(key).header() != before;
    if (has_own_clear && before.empty() && must_be_compact) world.fail("a flush adds metadata for key '{}'", key.name);
    if (!has_own_clear && flushed_at == 0) continue;
    primary.note_client_write(key, {.kind = Write::Kind::clear, .flushed_at = has_own_clear ? 0 : flushed_at});
  }
}

void note_without_state(Primary& primary, Key key) {
  primary.safeguards.client_changed(key);
  primary.machine->note_change(key);
  primary.machine->end_transaction();
  primary.end_event();
}

}  // namespace

bool accounts_balance(MemoryStore& store) {
  const StoredValue *debit = store.find(kDebitKey), *credit = store.find(kCreditKey);
  return debit == nullptr || credit == nullptr ? debit == credit : *debit == *credit;
}

Command::Command(Primary& primary, Key key)
    : primary_(primary),
      key_(key),
      now_(primary.machine->now()),
      editor_(new KeyEditor(primary.machine->edit(key))),
      store_(primary.data.store.open(key)) {
  primary.begin_transaction();
}

Command::Command(Primary& primary, Key key, Millis expires_after)
    : primary_(primary),
      key_(key),
      now_(primary.machine->now()),
      editor_(new KeyEditor(primary.machine->edit_expiry(key, now_ + expires_after))),
      store_(primary.data.store.open(key)) {
  primary.begin_transaction();
  expire(expires_after);
}

Command::~Command() {
  editor_.reset();
  primary_.end_transaction();
}

const StoredValue* Command::visible() const {
  const StoredValue* value = primary_.data.store.find(key_);
  return value != nullptr && !value->is_expired(now_) ? value : nullptr;
}

size_t Command::note(Write write) {
  World& world = primary_.world;
  if (world.traced()) {
    constexpr const char* kKinds[] = {"put", "add", "clear", "expire", "evict"};
    world.note("{} writes {}: {} {} at {} in round {}, leaving {}", primary_.label, key_.name,
               kKinds[static_cast<int>(write.kind)], write.cell.type == CellType::list ? "" : write.cell.name,
               write.stamp.time, primary_.data.state.round, describe(primary_.data.store.find(key_)));
  }
  return primary_.note_client_write(key_, std::move(write));
}

bool Command::open(CellType type) {
  if (const StoredValue* value = visible()) return value->type == type;
  // A key that is created after an eviction leaves that eviction open to cancellation.
  const KeyHeader header = load_header(store_.header(), primary_.data.state.horizon());
  const bool follows_eviction = header.eviction && header.eviction->time > header.clear.value_or(Clear()).repetition;
  const bool discards = follows_eviction ? header.expiry && now_ > *header.expiry : !header.clear;
  if (store_.type() || discards || (header.types_written & ~bit_of(type)) != 0) note({Write::Kind::clear});
  editor_->create(type);
  if (store_.type()) store_.remove_key();
  note({Write::Kind::expire, editor_->stamp()});
  return true;
}

void Command::put(Cell cell, const std::optional<std::string>& value) {
  value ? editor_->put(cell) : editor_->remove(cell);
  value ? store_.set_value(cell, *value) : store_.remove_value(cell);
  note({Write::Kind::put, editor_->stamp(), OwnedCell(cell), value});
}

void Command::push(ListEnd end, const std::string& value) {
  const std::string position = editor_->push(end);
  const Cell cell{CellType::list, position};
  store_.set_value(cell, value);
  const auto& cells = primary_.data.store.find(key_)->cells;
  if (position != (end == ListEnd::head ? cells.begin()->first : cells.rbegin()->first)) {
    primary_.world.fail("a pushed element is not at the end of its list");
  }
  note({Write::Kind::put, editor_->stamp(), OwnedCell(cell), value});
}

size_t Command::add(Cell cell, Amount amount) {
  store_.set_value(cell, editor_->add(cell, amount));
  return note(
      {.kind = Write::Kind::add, .cell = OwnedCell(cell), .amount = static_cast<double>(amount.integer) + amount.real});
}

void Command::expire(std::optional<Millis> after) {
  const auto expiry = after ? std::optional(now_ + *after) : std::nullopt;
  editor_->set_expiry(expiry);
  store_.set_expiry(expiry);
  note({.kind = Write::Kind::expire, .stamp = editor_->stamp(), .expiry = expiry});
}

void Command::remove() {
  const Stamp stamp = editor_->stamp();
  const CellType type = store_.type().value_or(CellType::string);
  editor_->clear();
  if (store_.type()) store_.remove_key();
  note({Write::Kind::clear});
  if (type <= CellType::json) note({Write::Kind::put, stamp});
}

void Command::evict() {
  note({Write::Kind::evict});
  editor_->evict();
  if (store_.type()) store_.remove_key();
}

void Command::discard() {
  note({Write::Kind::clear});
  editor_->discard();
  if (store_.type()) store_.remove_key();
}

void run_command(Primary& primary, Workload workload) {
  const auto any_type = static_cast<CellType>(primary.random().below(static_cast<uint64_t>(CellType::list) + 1));
  switch (workload) {
    case Workload::string:
      return run_any_command(primary, {0, "string"}, CellType::string);
    case Workload::hash:
      return run_any_command(primary, {0, "fields"}, CellType::hash);
    case Workload::set:
      return run_any_command(primary, {1, "fields"}, CellType::set);
    case Workload::zset:
      return run_any_command(primary, {0, "zset"}, CellType::zset);
    case Workload::mixed:
      return run_any_command(primary, kMixedKey, any_type);
    case Workload::solo:
      if (primary.site == 0) run_any_command(primary, kSoloKey, any_type);
      return;
    case Workload::counter:
      increment(primary);
      return;
    case Workload::transfer:
      return transfer(primary);
    case Workload::queue:
      return use_queue(primary);
    case Workload::rate_limit:
      return count_hit(primary);
    case Workload::buffer:
      return use_buffer(primary);
    case Workload::cart:
      return use_cart(primary);
    case Workload::lookup:
      return look_up(primary);
    case Workload::score:
      return raise_score(primary);
    case Workload::session:
      if (primary.site == 0) keep_session_alive(primary);
      return;
  }
}

void set_string(Primary& primary, Key key, const std::string& value) {
  if (!primary.machine->tracks_writes()) {
    primary.data.store.open(key).set_value(kStringCell, value);
    return note_without_state(primary, key);
  }
  Command command(primary, key);
  command.open(CellType::string);
  command.put(kStringCell, value);
}

void delete_key(Primary& primary, Key key) {
  if (primary.machine->tracks_writes()) return Command(primary, key).remove();
  if (primary.data.store.find(key) != nullptr) primary.data.store.open(key).remove_key();
  note_without_state(primary, key);
}

size_t increment(Primary& primary) {
  Command command(primary, kCounterKey);
  command.open(CellType::string);
  return command.add(kStringCell, {1});
}

void flush_database(Primary& primary, int db) {
  MemoryStore& store = primary.data.store;
  const auto is_flushed = [&](const auto& each) { return each.first.db == db; };
  primary.begin_transaction();
  primary.machine->note_flush(db);
  if (primary.machine->tracks_writes() && std::ranges::any_of(store.values, is_flushed)) record_flush(primary, db);
  for (const auto& [key, value] : store.values) {
    if (key.db != db) continue;
    store.changed.insert(key);
    primary.safeguards.client_changed(key);
  }
  std::erase_if(store.values, is_flushed);
  primary.end_transaction();
}

void flush_all(Primary& primary) {
  primary.begin_transaction();
  for (int db = 0; db < primary.data.store.databases(); ++db) flush_database(primary, db);
  primary.end_transaction();
}

std::vector<std::pair<OwnedCell, CellMetadata>> unsettled_cells(Dataset& data, Key key) {
  KeyStore& store = data.store.open(key);
  std::vector<std::pair<OwnedCell, CellMetadata>> cells;
  if (store.header().empty()) return cells;
  cells.emplace_back(kStringCell, load_header(store.header(), data.state.horizon()).string);
  for (const Cell cell : store.cells_with_metadata()) {
    cells.emplace_back(cell, load_metadata(store.cell_metadata(cell), cell.type, data.state.horizon()));
  }
  std::erase_if(cells, [](const auto& cell) { return cell.second.empty(); });
  return cells;
}

}  // namespace holdfast::simulation::sites
