// The part of SiteMachine that records FLUSHDB and FLUSHALL, and applies those of the peers.
//
// A flush is a clear of every key. For a key without metadata, that clear would be all there is to store, so one Flush in
// the site state stands for them all. Keys with metadata get their own clears, which say what the site had seen, and the
// Flush travels after those. Like any clear, it then removes the values that have settled, and leaves concurrent writes.
//
// A peer applies it in slices, and to each key that it merges meanwhile. It begins no round until it has finished, because
// concurrent writes would otherwise settle and be removed too.
#include <algorithm>
#include <vector>

#include "node/sites/site_machine.h"

namespace holdfast::node::sites {

bool SiteMachine::members_apply_flushes() const {
  return std::ranges::all_of(site_.state.reports, [](const auto& each) {
    return each.second.standing.forgotten || (each.second.types & kReportsFlushes) != 0;
  });
}

bool SiteMachine::has_room_for_flush(uint64_t keys) const {
  constexpr uint64_t kBytesPerKey = 200;
  return members_apply_flushes() || keys * kBytesPerKey <= site_.options.metadata_limit;
}

void SiteMachine::flush_database(int db) {
  clients_have_written_ = true;
  accept_write();
  const bool has_flush = members_apply_flushes();
  if (has_flush) {
    site_.edits.last_written = site_.state.clock.issue(site_.clock.now());
    site_.state.flushes[db] = {site_.edits.last_written, site_.state.round, true};
    site_.record.state_changed();
    ++site_.flushes_version;
  }
  std::vector<OwnedKey> keys;
  const auto collect = [&](Key key, auto...) {
    if (key.db == db) keys.emplace_back(key);
  };
  uint64_t cursor = 0;
  do {
    cursor = has_flush ? site_.store.scan_metadata(cursor, collect) : site_.store.scan_keys(db, cursor, collect);
  } while (cursor != 0);
  for (const OwnedKey& key : keys) {
    KeyStore& stored = site_.store.open(key);
    if (!stored.type() && !load_header(stored.header(), site_.state.horizon()).is_evicted()) continue;
    KeyEditor editor = open_editor(key);
    editor.discard();
    editor.merge_flush();
  }
}

bool SiteMachine::apply_flushes() {
  if (!site_.state.has_unapplied_flush() || handshake_.syncing() || !site_.env.begin_merge()) return false;
  constexpr size_t kPacketBytesPerStep = 1024;
  size_t steps = site_.options.packet_bytes / kPacketBytesPerStep + 1;
  std::vector<OwnedKey> keys;
  for (auto& [db, flush] : site_.state.flushes) {
    for (; !flush.is_applied && keys.size() < steps; --steps) {
      if (flush_scan_.db != db || flush_scan_.flush != flush) flush_scan_ = {db, flush};
      flush_scan_.cursor = site_.store.scan_keys(db, flush_scan_.cursor, [&](Key key) { keys.emplace_back(key); });
      flush.is_applied = flush_scan_.cursor == 0;
    }
  }
  for (const OwnedKey& key : keys) {
    if (KeyStore& stored = site_.store.open(key); !stored.header().empty()) {
      KeyEditor(site_.edits, key, site_.clock.now()).merge_flush();
    } else if (stored.type()) {
      stored.remove_key();
    }
  }
  site_.record.state_changed();
  site_.rounds.propagate();
  site_.env.end_merge();
  return true;
}

}  // namespace holdfast::node::sites
