#include "tests/simulation/sites/primary.h"

#include "tests/simulation/kit/excuses.h"
#include "tests/simulation/sites/client.h"
#include "tests/simulation/sites/world.h"

namespace holdfast::simulation::sites {

namespace {

std::vector<OwnedKey> keys_with_metadata(Dataset& data) {
  std::vector<OwnedKey> keys;
  uint64_t cursor = 0;
  do {
    cursor = data.store.scan_metadata(cursor, [&](Key key, std::string_view, bool) { keys.emplace_back(key); });
  } while (cursor != 0);
  return keys;
}

StoredMetadata metadata_of(KeyStore& key) {
  StoredMetadata metadata;
  metadata.emplace_back(kStringCell, key.header());
  for (const Cell cell : key.cells_with_metadata()) metadata.emplace_back(cell, key.cell_metadata(cell));
  return metadata;
}

bool names_earlier_writes(std::string_view message, const SiteStore& store) {
  const auto parsed = parse_message(message, store);
  const Packet* packet = parsed ? std::get_if<Packet>(&*parsed) : nullptr;
  return packet != nullptr && !packet->routing.relays && !packet->routing.after.empty();
}

// Returns the auxiliary fields of a snapshot.
std::vector<std::string> saved_state(Dataset& data) {
  StateRecordWriter writer;
  writer.state_replaced();
  std::vector<std::string> records{std::string(writer.finish(data.state))};
  for (const OwnedKey& name : keys_with_metadata(data)) {
    KeyStore& key = data.store.open(name);
    for (const Cell cell : key.cells_with_metadata()) writer.add_cell(name, cell, key.cell_metadata(cell));
    writer.add_header(name, key.header());
    records.emplace_back(writer.finish(data.state));
  }
  return records;
}

}  // namespace

Result<> Dataset::apply(const Transaction& transaction) {
  for (const std::string& record : transaction.records) {
    if (auto applied = apply_state_record(record, state, store); !applied) return applied;
  }
  for (const auto& [key, value] : transaction.values) {
    value ? void(store.values.insert_or_assign(key, *value)) : void(store.values.erase(key));
  }
  UndeliveredKeys::apply_update(transaction.undelivered_keys, undelivered_copy);
  writes = transaction.writes;
  written_blindly = transaction.written_blindly;
  return {};
}

Primary::Primary(World& world, int site, Dataset dataset)
    : world(world),
      site(site),
      label(fmt::format("{}{}", site_name(site), ++world.outcome.starts)),
      data(std::move(dataset)) {
  continuity_.undelivered = std::exchange(data.undelivered_copy, std::nullopt);
  if (auto heard = std::exchange(world.sites[site].heard_readiness, std::nullopt))
    continuity_.readiness.note(std::move(*heard), world.now());
}

void Primary::close_all() {
  for (const auto& [id, connection] : world.connections) close(id);
}

void Primary::start(Takeover takeover) {
  world.note("{} starts in round {}", label, data.state.round);
  world.check_for_pruned_values(*this);
  sweep_ = {};
  known_dataset_ = data.state.dataset;
  first_round_ = known_round_ = data.state.round;
  written_ = joining_ = false;
  safeguards.started(*this, takeover == Takeover::incomplete && !continuity_.readiness.last());
  machine.emplace(world.sites[site].options, *this, data.store, data.state, takeover);
  end_event();
}

void Primary::poll() {
  purge();
  std::vector<std::pair<OwnedKey, StoredMetadata>> before;
  if (machine->frees_expired(false)) {
    for (const OwnedKey& key : keys_with_metadata(data)) before.emplace_back(key, metadata_of(data.store.open(key)));
  }
  machine->poll();
  for (const auto& [key, cells] : before) note_pruning(key, cells);
  end_event();
  Safeguards::check_after_poll(*this);
}

void Primary::note_pruning(Key key, const StoredMetadata& before) {
  KeyStore& store = data.store.open(key);
  std::vector<OwnedCell> pruned;
  for (const auto& [cell, bytes] : before) {
    if ((cell.type == CellType::string ? store.header() : store.cell_metadata(cell)).empty()) pruned.push_back(cell);
  }
  if (pruned.empty()) return;
  ++world.outcome.prunings;
  world.note("{} prunes {}", label, key.name);
  const Round horizon = data.state.horizon();
  const Writes values = world.oracle.note_pruning(key, pruned, data.writes, horizon);
  for (const auto& [cell, bytes] : before) {
    if (!std::ranges::contains(pruned, cell)) continue;
    const CellMetadata metadata =
        cell.type == CellType::string ? load_header(bytes, horizon).string : load_metadata(bytes, cell.type, horizon);
    world.add_pruning({OwnedKey(key), cell, metadata, values});
  }
}

void Primary::purge() {
  const KeyFilter* filter = machine->keys_to_purge();
  if (filter == nullptr) return;
  std::vector<OwnedKey> outdated;
  for (const auto& [key, value] : data.store.values) {
    if (filter->may_contain(key)) outdated.push_back(key);
  }
  begin_transaction();
  for (const OwnedKey& key : outdated) Command(*this, key).discard();
  end_transaction();
  machine->purged();
}

void Primary::notice_changes() {
  if (std::exchange(known_dataset_, data.state.dataset) != data.state.dataset) {
    data.writes = world.oracle.note_founding(data.store);
    data.written_blindly = false;
    first_round_ = known_round_ = 1;
    safeguards.forget_changes();
  }
  if (std::exchange(known_round_, data.state.round) != data.state.round) {
    world.note("{} begins round {}", label, known_round_);
    ++world.outcome.rounds;
    data.written_blindly = false;
    safeguards.forget_changes();
  }
}

void Primary::end_event() {
  if (std::exchange(has_taken_snapshot_, false)) machine->snapshot_taken();
  flush();
  if (const auto checked = machine->check_invariants(); !checked) world.fail("{}: {}", label, checked.error().text);
  safeguards.check(*this);
}

void Primary::flush() {
  notice_changes();
  if (records_.empty() && data.store.changed.empty() && undelivered_keys_.empty()) return;
  if (records_.empty() && data.state.exists()) world.fail("{} changes data without a state record", label);
  Transaction transaction{
      std::exchange(records_, {}), {}, data.writes, data.written_blindly, std::exchange(undelivered_keys_, {})};
  for (const OwnedKey& key : std::exchange(data.store.changed, {})) {
    const StoredValue* value = data.store.find(key);
    transaction.values.emplace_back(key, value != nullptr ? std::optional(*value) : std::nullopt);
  }
  append(std::move(transaction));
}

void Primary::end_transaction() {
  if (--depth_ > 0) return;
  machine->end_transaction();
  end_event();
}

void Primary::clean_up(int steps) {
  if (!machine->tracks_writes() || !can_write()) return;
  for (int left = steps; left > 0 && sweep_.step(data.store, data.state.horizon());) --left;
  const bool frees = machine->data_access() == DataAccess::allowed && machine->frees_expired(world.memory_is_short);
  std::vector<OwnedKey> removable;
  for (const auto& [key, value] : data.store.values) {
    if (!value.expiry) continue;
    if (machine->may_remove_expired(key, *value.expiry) ||
        (frees && value.is_expired(machine->now()) && (site == 0 || Key(key) != kSoloKey)))
      removable.push_back(key);
  }
  for (const OwnedKey& key : removable) {
    if (!machine->may_remove_expired(key, *data.store.find(key)->expiry)) {
      machine->free_expired(key);
      note_own_write(key, {Write::Kind::evict});
    }
    world.note("{} removes the expired key {}", label, key.name);
    data.store.open(key).remove_key();
    machine->end_transaction();
    end_event();
  }
}

// A packet that was sent without relaying may overtake other sites' writes once a site link has failed or fallen behind.
bool Primary::gives_up_order(Connection& connection) {
  connection.has_waited_long |= connection.held_since && now() - *connection.held_since >= Mesh::kLongestWait;
  return connection.has_waited_long || machine->relays() || count_peers(PeerState::linked) < world.sites.size() - 1;
}

bool Primary::receive(Connection& connection, std::string_view message) {
  arriving_on_ = &connection;
  const bool may_wait = world.sites.size() > 2 && names_earlier_writes(message, data.store);
  gives_up_order_ = may_wait && gives_up_order(connection);
  const auto merged = world.outcome.packets;
  const bool taken = machine->receive(connection.id, message);
  arriving_on_ = nullptr;
  // A packet that is skipped does not end the wait, because the slow site link has not delivered what it was waiting for.
  if (may_wait && world.outcome.packets > merged && !connection.has_waited_long) connection.held_since.reset();
  if (!taken && !connection.held_since) connection.held_since = now();
  end_event();
  if (std::exchange(snapshot_complete_, false)) finish_sync(connection);
  return taken;
}

bool Primary::begin_merge() {
  safeguards.begin_merge(*this);
  clock_before_merge_ = data.state.clock.latest();
  const StoredValue* solo = data.store.find(kSoloKey);
  solo_before_merge_ = solo != nullptr ? std::optional(*solo) : std::nullopt;
  return can_write();
}

void Primary::end_merge() {
  if (arriving_on_ == nullptr) return world.note("{} applies a slice of a flush", label);
  ++world.outcome.packets;
  safeguards.check_merge(*this, arriving_on_->eviction);
  const Settings& settings = world.settings;
  const Writes arrived = arriving_on_->conveyed.front() & ~data.writes;
  data.writes |= arrived;
  if (!data.store.changed.empty()) world.check_for_pruned_values(*this);
  // A restored value conveys no write, and changes nothing if it loses to another type.
  for (const Key key : {kMixedKey, kSoloKey}) note_removals(key);
  if (arrived.none() && data.store.changed.empty()) return;
  world.sites[arriving_on_->to].exported |= arrived;
  if (settings.strict && !includes(world.replicated, arrived)) world.fail("an uncommitted write has reached {}", label);
  if (site == 0) check_solo_key();
  if (world.traced()) {
    for (const OwnedKey& key : data.store.changed)
      world.note("{} merges {}: {}", label, key.name, describe(data.store.find(key)));
  }
  if (!settings.whole_batches && excuse("divided_batch")) return;
  check_order(arrived);
  if (data.state.has_unapplied_flush() && excuse("flush_in_slices")) return;
  if (!accounts_balance(data.store)) {
    const Writes transfers = world.oracle.writes_to(kDebitKey) | world.oracle.writes_to(kCreditKey);
    const Doubts& doubts = world.oracle.doubts;
    const bool is_excused = ((transfers & doubts.overtaken).any() && excuse("key_of_overtaken_write")) ||
                            ((transfers & doubts.lost).any() && excuse("pruned_removal_is_lost"));
    if (!is_excused) world.fail("half of a transaction has reached {}", label);
  }
  if (world.chance(0.1)) check_against_oracle();
}

void Primary::check_order(const Writes& arrived) {
  const Writes missing = world.oracle.seen_by(arrived) & ~data.writes;
  Writes& overtaken = world.oracle.doubts.overtaken;
  if (gives_up_order_) overtaken |= missing | (arrived & ~world.sites[arriving_on_->to].written);
  if (missing.none() || (includes(overtaken, missing) && excuse("overtaken_write"))) return;
  world.fail("a write has arrived at {} before one that it had seen", label);
}

// A site that never evicts restores the key, which may add to its value. The oracle checks what it adds.
void Primary::check_solo_key() {
  const StoredValue* value = data.store.find(kSoloKey);
  const std::optional<StoredValue>& before = solo_before_merge_;
  if (value == nullptr ? !before : before == *value) return;
  const bool has_other_writers = (world.oracle.writes_to(kSoloKey) & data.writes & ~own_writes_).any();
  const Faults faults = world.settings.faults;
  if ((faults == Faults::disasters || (faults == Faults::failovers && has_other_writers)) &&
      excuse("solo_key_after_a_failover"))
    return;
  const auto is_kept = [&](const auto& cell) { return value->cells.contains(cell.first); };
  const bool has_only_grown =
      value != nullptr && (!before || (value->type == before->type && value->expiry == before->expiry &&
                                       std::ranges::all_of(before->cells, is_kept)));
  if (has_only_grown && std::ranges::any_of(world.sites, [](const Site& each) { return each.options.never_evicts; }))
    return;
  world.fail("a key that only one site writes was changed by another, to {}", describe(value));
}

// A merge writes when it removes the cells of a losing type.
void Primary::note_removals(Key key) {
  for (const auto& [cell, metadata] : unsettled_cells(data, key)) {
    const std::optional<Put>& put = metadata.put;
    if (!put || put->implied || put->stamp.writer != machine->term().writer || put->stamp.time <= clock_before_merge_)
      continue;
    if (data.store.open(key).type() <= cell.type)
      world.fail("a merge removes a cell that has not lost to another type");
    ++world.outcome.type_conflicts;
    note_own_write(key, {.kind = Write::Kind::put, .stamp = put->stamp, .cell = cell});
  }
}

void Primary::check_against_oracle() {
  if (const auto checked = world.oracle.check(data.store, data.writes, machine->now()); !checked) {
    world.fail("{}: {}", label, checked.error().text);
  }
}

bool Primary::accepts_writes() const {
  return responds() && can_write() && machine->data_access() == DataAccess::allowed &&
         machine->write_access() == WriteAccess::allowed;
}

size_t Primary::note_client_write(Key key, Write write) {
  written_ = true;
  data.written_blindly |= data.state.round == first_round_;
  if (data.state.round == first_round_ && write.kind <= Write::Kind::add) safeguards.client_changed(key);
  world.sites[site].written.set(world.oracle.size());
  return note_own_write(key, std::move(write));
}

size_t Primary::note_own_write(Key key, Write write) {
  own_writes_.set(world.oracle.size());
  write.round = data.state.round;
  return world.oracle.note(key, std::move(write), data.writes);
}

Result<> Primary::join(int peer) {
  const Result<> joined = machine->join(site_name(peer));
  world.note("{}: SITE JOIN {}: {}", label, site_name(peer), joined ? "OK" : joined.error().text);
  joining_ |= joined.has_value();
  if (joined) safeguards.synced(false);  // The operator discards the site's writes, even those that await their purge.
  end_event();
  return joined;
}

PeerInfo Primary::peer(int other) const {
  const std::vector<PeerInfo> peers = machine->peers();
  return *std::ranges::find(peers, site_name(other), &PeerInfo::name);
}

size_t Primary::count_peers(PeerState state) const {
  return std::ranges::count(machine->peers(), state, &PeerInfo::state);
}

Instant Primary::now() const { return world.now(); }

WallTime Primary::wall_now() const {
  return from_unix_ms(1'800'000'000'000 + count_ms(world.now().time_since_epoch())) + world.sites[site].skew;
}

void Primary::announce_time(WallTime time) {
  ++world.sites[site].announcements;
  world.sites[site].announced_time.observe(time, now());
}

std::optional<WallTime> Primary::announced_time() const { return world.sites[site].announced_time.at(now()); }

RandomSource& Primary::random() { return world.random(); }

void Primary::log(Notice::Level, std::string_view line) {
  ++log_lines;
  world.outcome.forgotten_at_limit += line.contains("reached site-metadata-limit");
  world.note("{}: {}", label, line);
}

ConnectionId Primary::dial(std::string_view peer, std::string greeting) {
  return world.connect(*this, peer[0] - 'a', std::move(greeting));
}

Writes Primary::conveyed_by(const Packet& packet, Connection& connection) {
  const bool begins_to_relay = !std::exchange(connection.relays, machine->relays()) && machine->relays();
  if (!connection.batch_writes || connection.batch_round <= data.state.horizon() || begins_to_relay) {
    connection.batch_writes = machine->relays() ? data.writes : data.writes & own_writes_;
    connection.batch_round = data.state.round;
  }
  Writes conveyed;
  Decoder keys(packet.keys);
  for (KeyChange change; read_key_change(keys, data.store.databases(), change);) {
    conveyed |= world.oracle.conveyed_by(change) & data.writes;
  }
  for (const auto& [db, flush] : packet.flushes) conveyed |= world.oracle.conveyed_by(db, flush) & data.writes;
  if (packet.ends_batch) conveyed |= *std::exchange(connection.batch_writes, std::nullopt);
  return conveyed;
}

void Primary::send(ConnectionId id, std::string message) {
  Connection& connection = world.connections.at(id);
  const auto parsed = parse_message(message, data.store);
  if (!parsed) return world.fail("{} sends a malformed message", label);
  if (connection.callee != this) return world.fail("{} sends on a connection that it has dialed or closed", label);
  const bool is_public = std::holds_alternative<Greeting>(*parsed) || std::holds_alternative<Refusal>(*parsed);
  if (!is_public && connection.caller != nullptr && connection.caller->role == Role::clone) {
    world.fail("{} has paired with a clone", label);
  }
  const auto* packet = std::get_if<Packet>(&*parsed);
  connection.conveyed.push_back(packet != nullptr ? conveyed_by(*packet, connection) : Writes());
  if (packet != nullptr) connection.eviction = safeguards.eviction();
  connection.gate.push_back({gate_offset(), std::move(message)});
}

bool Primary::has_room(ConnectionId id) const {
  return world.connections.at(id).conveyed.size() < world.settings.window;
}

void Primary::close(ConnectionId id) {
  Connection& connection = world.connections.at(id);
  if (connection.caller == this) connection.caller = nullptr;
  if (connection.callee != this) return;
  World::open_gate(connection);
  connection.callee = nullptr;
}

void Primary::send_snapshot(ConnectionId id) {
  flush();
  world.connections.at(id).snapshot = std::make_unique<Dataset>(data);
  has_taken_snapshot_ = true;
  for (const std::string& record : saved_state(data)) send(id, encode_message(SnapshotPiece{false, record}));
  send(id, encode_message(SnapshotPiece{true}));
}

void Primary::receive_snapshot(ConnectionId id, std::string_view piece, bool last) {
  if (!last) world.connections.at(id).pieces.emplace_back(piece);
  snapshot_complete_ = last;
}

void Primary::finish_sync(Connection& connection) {
  ++(joining_ ? world.outcome.joins : world.outcome.syncs);
  const bool has_own_writes = data.state.exists() ? written_ || data.written_blindly : data.store.key_count() > 0;
  if (has_own_writes && !joining_ && !world.settings.cache)
    world.fail("an automatic sync discards writes of {}", label);
  if (data.state.exists() && role == Role::current && world.settings.faults != Faults::disasters) {
    world.fail("{} needs a sync after a partition or an ordinary failover", label);
  }
  Dataset loaded{.writes = connection.snapshot->writes};
  for (const std::string& record : connection.pieces) {
    if (!apply_state_record(record, loaded.state, loaded.store)) world.fail("a snapshot does not load");
  }
  if (loaded.state != connection.snapshot->state) world.fail("saving and loading changes the site state");
  const auto adopted = adopt_state(loaded.state, site_name(site));
  if (!adopted) return world.fail(adopted.error().text);
  loaded.state = *adopted;
  loaded.store.values = connection.snapshot->store.values;
  world.note("{} has synced from {}", label, site_name(connection.to));
  safeguards.synced(world.settings.cache && !joining_);
  install(std::move(loaded));
}

}  // namespace holdfast::simulation::sites
