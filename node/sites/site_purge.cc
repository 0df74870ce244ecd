// The part of SiteMachine that decides which keys a cache removes after it has taken a peer's data.
#include <algorithm>
#include <optional>
#include <utility>

#include "node/sites/site_machine.h"

namespace holdfast::node::sites {

void SiteMachine::track_undelivered_keys() {
  std::optional<UndeliveredKeys>& keys = continuity_.undelivered;
  if (continuity_.must_purge) return;
  const bool is_wanted = (site_.options.cache || site_.options.relinks()) && (tracks_writes() || keys);
  if (is_wanted && !keys) keys.emplace(site_.state, site_.options);
  if (!keys) return;
  if (std::exchange(replica_has_synced_, false)) keys->share_again();
  is_wanted ? keys->poll(site_.state, site_.options, site_.store) : keys->stop_sharing();
  if (keys->has_update()) end_transaction();
  if (!is_wanted) keys.reset();
}

// A persistent site that has written without a site state diverges instead of syncing.
UndeliveredKeys* SiteMachine::undelivered_keys() {
  std::optional<UndeliveredKeys>& keys = continuity_.undelivered;
  if (!keys && site_.options.cache)
    keys.emplace(site_.state, site_.options).poll(site_.state, site_.options, site_.store);
  return keys ? &*keys : nullptr;
}

// While all sites exchange their writes, no peer has an old value of a key that is missing here.
void SiteMachine::note_miss(Key key) {
  const auto exchanges = [](const Peer& peer) { return peer.link && peer.link->exchange; };
  if (!continuity_.undelivered || std::ranges::all_of(peers_, exchanges)) return;
  clients_have_written_ = true;
  accept_write();
  continuity_.undelivered->add(key);
}

void SiteMachine::note_change(Key key) {
  if (UndeliveredKeys* keys = undelivered_keys()) keys->add(key);
}

void SiteMachine::note_flush(int db) {
  if (UndeliveredKeys* keys = undelivered_keys()) keys->add_database(db);
}

// While all peers are members, the listing itself shows the keys that can return. And a read must not cause deletions at a site
// that has to keep its keys.
void SiteMachine::note_listing(int db, std::string_view pattern) {
  std::optional<UndeliveredKeys>& keys = continuity_.undelivered;
  if (keys && keys->is_shared() && std::ranges::none_of(peers_, &Peer::side_keeps_keys)) keys->add_listing(db, pattern);
}

// Only an operator's SITE JOIN may undo what clients have written here.
void SiteMachine::prepare_purge(const Peer& donor) {
  track_undelivered_keys();
  std::optional<UndeliveredKeys>& keys = continuity_.undelivered;
  // The purge after an earlier sync may still be waiting for room.
  const bool has_writes = !tracks_writes() || site_.state.unshared || continuity_.must_purge;
  const bool loses_writes = donor.link->stance == Stance::sync && has_writes;
  continuity_.must_purge = (donor.link->relinks || loses_writes) && keys;
  if (!continuity_.must_purge) return keys.reset();
  if (keys->take_data_of(donor.name, donor.link->theirs->incarnation, site_.state, site_.store)) return;
  site_.env.log(Notice::Level::warning,
                fmt::format("This cache does not know all keys that were changed here while it was apart from site {}, "
                            "as after a restart. It evicts those that it knows, and the others keep their old values",
                            donor.name));
}

// The evictions must not fill the metadata, or the sites would forget each other again. Clients do not wait for room.
const KeyFilter* SiteMachine::keys_to_purge() {
  if (!continuity_.must_purge || stopped_) return nullptr;
  if (!tracks_writes()) return purged(), nullptr;
  const bool has_room = site_.store.metadata_bytes() <= site_.options.metadata_limit / 2 || site_.rounds.stalled();
  if (has_room && !handshake_.syncing()) return &continuity_.undelivered->outdated();
  awaits_purge_ = false;
  return nullptr;
}

void SiteMachine::purged() { continuity_.must_purge = awaits_purge_ = false; }

}  // namespace holdfast::node::sites
