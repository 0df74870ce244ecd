// The decisions of a site's primary: its site links, what it sends and merges, and when clients may write.
//
// A machine exists while the node is a confirmed primary with one dataset and one site name. The SiteState and the store
// belong to the dataset, and outlive it. See docs/internals/sites.md.
//
// A Peer finds the connections of its site link, the Handshake decides what the link is for, and an Exchange sends and
// merges its packets.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/sites/handshake.h"
#include "node/sites/pruning.h"
#include "node/sites/start_wait.h"

namespace holdfast::node::sites {

enum class DataAccess : uint8_t { allowed, wait, loading };
enum class WriteAccess : uint8_t { allowed, wait, refused };

class SiteMachine {
 public:
  static constexpr Millis kForgetAfter{60'000};  // A cache that relinks does not wait this long.

  // Drops a site state that was saved under another name. The names must be valid and distinct.
  SiteMachine(SiteOptions options, SiteEnvironment& env, SiteStore& store, SiteState& state, Takeover takeover);
  SiteMachine(const SiteMachine&) = delete;
  SiteMachine& operator=(const SiteMachine&) = delete;

  // Changes any option but the name. Removing a peer closes its site link, but does not end its membership.
  void configure(SiteOptions options);
  // Closes all connections for good. This must precede a change of the node's role or dataset.
  void stop();

  // --- Events, which must not occur within a transaction.
  // Runs the timers and sends at most one packet to each peer. Call it at the end of each turn, and at least every 100 ms.
  // Returns whether there is more to do immediately.
  bool poll();
  // Only sends packets, and propagates nothing. Returns whether some peer has yet to be sent a write.
  bool flush();
  // A client has sent SITE HELLO with this argument. The machine now owns the connection.
  void accept(ConnectionId connection, std::string_view greeting);
  // A part of a message has arrived on a dialed connection, so the peer is not silent.
  void receiving(ConnectionId connection);
  // A message has arrived on a dialed connection. If this returns false, the driver stops reading from the connection,
  // and offers the message again within 100 ms.
  [[nodiscard]] bool receive(ConnectionId connection, std::string_view message);
  // Returns whether the message that was not taken has only waited for other sites' writes, which have now arrived.
  bool can_continue(ConnectionId connection) const;
  void disconnected(ConnectionId connection, std::string_view reason);
  // The primary has pinged its replicas. Unlike the other events, this may occur at any time.
  void request_announcement() { announcement_requested_ = readiness_requested_ = true; }
  // So may this one, which follows a replica's full or partial sync.
  void replica_synced() {
    request_announcement();
    replica_has_synced_ = true;
  }

  // --- Clients.
  DataAccess data_access() const;
  Readiness readiness() const;
  // Returns whether keys may be evicted or expired now. That is a write, which would turn a sync into a divergence.
  bool may_remove_keys() const;
  // Returns a member that must keep keys which these settings would evict, and has never linked under them.
  std::optional<std::string_view> objector_to(const Eviction& eviction) const;
  // Applies the metadata limit to a client's write. The error for a refusal should name laggard().
  WriteAccess write_access() const;
  // Returns the time that decides whether keys are expired.
  WallTime now() const { return to_wall(site_.state.clock.now(site_.env.wall_now())); }
  // Returns whether there is a site state. Without one, the next eight functions must not be called.
  bool tracks_writes() const { return site_.state.exists(); }
  KeyEditor edit(Key key);
  // Opens the editor for a command that only sets this expiry.
  KeyEditor edit_expiry(Key key, std::optional<WallTime> expiry);
  // Records an eviction, or the removal of one of keys_to_purge(), which no concurrent write may cancel.
  void evict(Key key);
  // Returns whether no site can extend this expired key any more. Removing it needs no editor.
  bool may_remove_expired(Key key, WallTime expiry);
  // Returns whether expired keys should be freed without waiting for that, and records that this happens to one. A site that
  // has extended the key will send it again.
  bool frees_expired(bool memory_is_short) const;
  void free_expired(Key key);
  // Records that all keys of this database are about to be deleted.
  void flush_database(int db);
  // Returns false if a flush of so many keys would need metadata for each, and the limit has no room for that.
  bool has_room_for_flush(uint64_t keys) const;
  // Propagates the records with which every transaction that changes data must end, also without a site state.
  void end_transaction();
  // The store has lost its latest transactions, and their records were not propagated.
  void writes_undone();
  // Returns whether a site that is absent or slow may have extended the expired key with this header.
  bool may_have_missed_extension(const KeyHeader& header) const;
  // Returns whether KEYS and SCAN must therefore list this expired key. If not, it counts as evicted for note_listing().
  bool lists_expired(Key key);
  // A client has read this key, and the eviction policy spares keys that are in use.
  void note_read(Key key) { site_.edits.reads.add(key); }
  // Queues a publication for each peer that can take it now, and drops it for the others. This may occur at any time.
  void forward(const Publication& publication);

  // --- After a cache has taken a peer's data, it evicts the keys that its clients had changed, at all sites.
  // These note a client's write that has no editor, because there is no site state or because it has not found its key.
  void note_change(Key key);
  void note_miss(Key key);
  void note_flush(int db);
  // Notes a client's KEYS or SCAN, which cannot list what a forgotten peer still has.
  void note_listing(int db, std::string_view pattern);
  // Returns a filter of these keys if some can be evicted now.
  const KeyFilter* keys_to_purge();
  void purged();

  // --- Operators.
  // Begins to replace this site's data with the peer's. The attempt ends if the site link fails.
  Result<> join(std::string_view name);
  Result<> forget(std::string_view name);
  // The driver has taken the snapshot that SiteEnvironment::send_snapshot() asked for.
  void snapshot_taken() { site_.mesh.expose(); }
  // Returns the round at which all members have this site's earlier writes, for SITE WAIT.
  Result<Round> begin_wait();
  // Returns whether this site has reached that round, and every configured peer has taken part.
  bool has_reached(Round round) const;
  bool rounds_stalled() const { return site_.rounds.stalled(); }
  std::string_view laggard() const { return site_.rounds.laggard(); }
  // Returns the configured peers, followed by any other members.
  std::vector<PeerInfo> peers() const;
  const PublicationCounts& publication_counts() const { return site_.publications; }
  // Returns the memory for the names of unsent keys and cells, for unsent publications, and for the filters of keys.
  size_t outbox_bytes() const;
  bool relays() const { return site_.edits.relays; }
  const Term& term() const { return site_.rounds.term(); }

  Result<> check_invariants() const;

 private:
  Peer* find_peer(std::string_view name);
  Result<> try_accept(ConnectionId connection, std::string_view greeting);
  bool receive_on_link(Peer& peer, const Message& message);
  void deliver(const Publications& publications);
  void accept_write();
  KeyEditor open_editor(Key key);
  bool members_apply_flushes() const;
  // Applies a slice of the peers' flushes, and returns whether it has done so.
  bool apply_flushes();
  void track_undelivered_keys();
  // Returns null at a site that keeps none.
  UndeliveredKeys* undelivered_keys();
  void prepare_purge(const Peer& donor);
  void poll_peer(Peer& peer);
  void poll_start_wait(bool has_applied_flushes);
  bool syncs_before_serving() const;
  // Returns whether the dataset has other members, but this primary has never had a site-peer.
  bool cannot_catch_up() const;
  void announce_readiness();
  void announce_time();
  void poll_rounds();
  void poll_pruner();
  // Returns how many other members there are, and how many of them have an exchange for which this is true.
  std::pair<size_t, size_t> count_members(bool (*holds)(const Exchange&)) const;
  void choose_relaying();
  bool at_limit() const { return site_.store.metadata_bytes() >= site_.options.metadata_limit; }
  bool at_hard_limit() const;
  std::string_view site_to_forget() const;
  void enforce_limit();
  void close_outdated_links();

  SiteContext site_;
  Peers peers_;
  Handshake handshake_;
  StartWait start_wait_;
  Pruner pruner_{site_};
  Continuity& continuity_ = site_.env.continuity();
  bool awaits_purge_ = continuity_.must_purge;  // Data commands do.
  Eviction usual_eviction_ = continuity_.readiness.usual_eviction().value_or(site_.options.eviction);
  struct FlushScan {
    int db = 0;
    Flush flush;
    uint64_t cursor = 0;
  } flush_scan_;
  Instant readiness_announced_at_;
  bool announcement_requested_ = true, readiness_requested_ = true;
  bool replica_has_synced_ = true;
  bool clients_have_written_ = false;
  bool started_without_peers_ = false;
  bool stopped_ = false;
};

}  // namespace holdfast::node::sites
