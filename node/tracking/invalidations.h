// Client-side caching: tells clients which keys have changed since they read them.
//
// Like effects for the log, changes are gathered over one execution unit (or one slice of expiry or eviction) and told
// when it ends: a client hears of its own changes behind its reply, and never in the middle of one. Messages go through
// the reply gate, as all output does. Broadcasts are told once a turn. FLUSHALL, SWAPDB and a full sync tell every
// client that tracks keys to forget everything.
//
// A client that caches what others read for it (REDIRECT) goes on hearing of that when these have gone: it is their
// heir. A table without room for another key forgets one, and tells the key's clients so. Executor thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/base/random.h"
#include "common/command/command_spec.h"
#include "common/server/server.h"
#include "common/time/clock.h"
#include "node/cluster/slots/slot_set.h"
#include "node/keyspace/keyspace.h"
#include "node/tracking/broadcasts.h"
#include "node/tracking/tracked_keys.h"

namespace holdfast::node {

class Invalidations final : public KeyspaceObserver {
 public:
  // Must observe `keys`.
  Invalidations(Keyspace& keys, RandomSource& random);
  // `used_memory` returns the bytes in use.
  void attach(server::Server& server, std::function<uint64_t()> used_memory);

  // Sets the most keys that are tracked (tracking-table-max-keys); 0: no limit. Forgets the first keys above it at once,
  // tidy() the others.
  void limit_keys(uint64_t most);

  // Returns whether any client has used client-side caching.
  bool on() const { return enlisted_ > 0; }
  // To be called when a client's `tracking` has been set or changed, and before it ends. The client may begin anew, and
  // still hears of what it has read before.
  void enlist(server::Session& client);
  void pause(server::Session& client);
  // To be called when a client goes, or becomes like a new one (RESET).
  void dismiss(server::Session& client);

  // Records that this client has read the keys of a command, if it tracks them.
  void note_read(const server::Session& client, const command::CommandSpec& spec,
                 std::span<const std::string_view> args);

  // Invalidates what clients have cached from these slots, including keys that do not exist, because their changes will
  // happen on another shard. Invalidates the first keys immediately, and tidy() the others. Only for cluster mode.
  void forget_slots(const cluster::SlotSet& slots);

  // Returns whether tell() has anything to do.
  bool any() const { return any_; }
  // Tells of the changes since the last call.
  void tell();
  // Tells what is left, and the clients with prefixes. To be called at the end of a turn.
  void end_turn();

  // Returns whether tidy() has work: keys of clients that have gone, above a lowered limit, or in slots that have moved.
  bool must_tidy() const { return keys_.must_sweep() || over_limit() || !moved_.empty(); }
  // Works until about `until`, and returns whether there is more to do.
  bool tidy(const Clock& clock, Instant until);

  // Returns the memory of messages that this turn will send. Eviction must not count it: each evicted key would cause
  // messages, and these the next eviction.
  uint64_t unsent_bytes() const { return unsent_bytes_ + broadcasts_.changed_bytes(); }

  size_t tracked_keys() const { return keys_.size(); }
  size_t tracked_items() const { return keys_.items(); }
  size_t prefixes() const { return broadcasts_.size(); }

  // KeyspaceObserver
  static_assert(KeyContext{}.author == Broadcasts::kNobody);
  void touched(int db, std::string_view key) override { changed(db, key, KeyScope::current().author); }
  void expired(int db, std::string_view key) override {
    if (on()) changed(db, key, Broadcasts::kNobody);  // whoever found it expired
  }
  // Comes behind touched().
  void elements_expired(int db, std::string_view key, std::span<const std::string> fields, bool gone) override;
  void before_flush(int) override { change_all(); }
  void before_swap(int, int) override { change_all(); }

 private:
  struct Change {
    int db;
    std::string key;
    ClientNumbers clients;
    uint64_t author;
    void add(const Change& other);  // of the same key
  };
  // What a client hears for others that have gone. The notes of their keys have a number of its own.
  struct Heir {
    TrackedKeys::Client number = TrackedKeys::kNobody;
    std::set<std::string, std::less<>> prefixes;
  };
  static constexpr size_t kFewChanges = 1024;
  static constexpr size_t kMaxInheritedPrefixes = 1000;
  using Clients = Broadcasts::Clients;
  using Keys = Broadcasts::Keys;
  bool over_limit() const { return most_keys_ != 0 && keys_.size() > most_keys_; }
  void changed(int db, std::string_view key, uint64_t author);
  void forget(int db, std::string_view key, uint64_t author);
  void forget_spare_key() { forget(0, keys_.spare_key(random_), Broadcasts::kNobody); }
  void forget_moved_keys();
  TrackedKeys::Client enlist_number(server::Session& client);
  void dismiss_number(TrackedKeys::Client number, TrackedKeys::Client heir = TrackedKeys::kNobody);
  void hand_over(server::Session& client);
  void inherit_prefixes(server::Session& listener, Heir& heir, const server::ClientTracking& from);
  void dismiss_heir(server::Session& client);
  void merge_changes();
  void change_all();
  void clear();
  void tell_to_flush(bool only_broadcasts);
  void tell_of(std::span<const Change> changes);
  Clients receivers(const Clients& clients, const Clients& heirs = {}) const;
  server::Session* receiver(server::Session& client) const;

  Keyspace& data_;
  RandomSource& random_;
  server::Server* server_ = nullptr;
  std::function<uint64_t()> used_memory_;
  uint64_t unsent_bytes_ = 0;
  TrackedKeys keys_;
  Broadcasts broadcasts_;
  Clients clients_;                           // by number; null: free
  std::unordered_map<uint64_t, Heir> heirs_;  // by the client's id
  size_t enlisted_ = 0;
  uint64_t most_keys_ = 0;

  std::vector<Change> changes_;
  size_t merge_at_ = kFewChanges;
  std::vector<uint16_t> moved_;  // slots whose tracked keys are still to be invalidated
  bool prefixes_moved_ = false;  // clients with prefixes may cache keys of slots that have moved
  bool all_changed_ = false;
  bool any_ = false;
};

}  // namespace holdfast::node
