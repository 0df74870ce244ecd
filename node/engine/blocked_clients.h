// Records the clients that wait for keys (BLPOP, BZPOPMIN, XREAD BLOCK ...): what they wait for, in which order, and
// which of the keys have been touched since. Pure; executor thread only.
//
// A waiter is identified by its client's id; a client waits at most once. Several waiters for one key are served in
// order of arrival. They stand in one line for each kind of element that the key may come to hold. Clients that take
// elements are returned one by one, so that a push costs the same however many wait. The caller decides how to serve
// them (Blocking::serve() runs their commands again).
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/time/clock.h"
#include "node/collections/stream_id.h"
#include "node/keyspace/observer.h"
#include "node/transactions/transaction.h"
#include "node/types/object.h"

namespace holdfast::node {

// The reply where a client cannot wait. (After a timeout Redis always replies with a null array, whatever the command.)
enum class BlockedReply : uint8_t { null_array, null };

class BlockedClients final : public KeyspaceObserver {
 public:
  BlockedClients() { watch_keys(false); }

  using Key = std::pair<int, std::string>;  // database, name
  // What a client waits for at a key: an element to take, from a list, a sorted set or a stream's group; or, in a
  // stream without a group, an entry behind `after`, which it only reads.
  struct Need {
    ValueType type = ValueType::list;
    std::string group;
    bool reads = false;
    StreamId after;
  };
  struct Wish {
    Key key;
    Need need;
  };
  struct Waiter {
    std::vector<Wish> wishes;
    OwnedCommand command;  // to be run again
    Instant deadline = Instant::max();
    uint64_t ticket = 0;             // the order of arrival, from 1 on; set by add()
    std::optional<Instant> again{};  // when its command is run again; set by run_again_at()
    // CLAIM: it also takes entries of its groups that have been pending for so long.
    std::optional<Millis> claim_idle{};
    std::string_view timeout_error{};  // a literal; if it is empty, a timeout is answered with a null
    bool aside = false;
  };

  bool empty() const { return waiters_.empty(); }
  size_t size() const { return waiters_.size(); }
  size_t with_deadline() const { return deadlines_.size(); }
  size_t key_count() const { return keys_.size(); }  // that somebody waits for
  // Of those, the keys whose end would end a wait: streams that a group reads.
  size_t group_key_count() const { return group_keys_; }
  const Waiter* find(uint64_t client) const;

  void add(uint64_t client, Waiter waiter);
  // Returns false if the client does not wait.
  bool remove(uint64_t client);
  // Takes a client out of its lines, so that it is passed over at no cost. Its timeout still applies.
  void set_aside(uint64_t client);
  // Returns it to its former places. Returns false if it was not set aside.
  bool reinstate(uint64_t client);

  // Records a key that has changed, come or gone, if a client waits for it.
  void touched(int db, std::string_view key) override;
  // Counts all keys of the database as touched.
  void before_flush(int db) override;
  void before_swap(int a, int b) override;
  bool any_ready() const { return !ready_.empty(); }
  // Removes and returns the key that was touched first.
  std::optional<Key> next_ready();
  // Returns the next client behind `ticket` in the line of those that take such elements (for a stream, from `group`),
  // and sets `ticket` to that client's. Returns nullopt after the last one.
  std::optional<uint64_t> next_taker(const Key& key, ValueType type, std::string_view group, uint64_t& ticket) const;
  // Returns the takers from a stream's group that claim pending entries, but for those to be run again anyway.
  std::vector<uint64_t> idle_claimers(const Key& key, std::string_view group) const;
  // Returns the groups of a stream in which clients wait.
  std::vector<std::string> groups(const Key& key) const;
  // Returns the clients that wait for entries behind an earlier one than `last`, in order of arrival.
  std::vector<uint64_t> readers(const Key& key, StreamId last) const;

  // Notes that a client's command is to be run again at this time, even if no key has been touched.
  void run_again_at(uint64_t client, Instant due);
  // Removes and returns the clients whose time has come.
  std::vector<uint64_t> take_due(Instant now);
  // Returns when overdue() or take_due() will have a client.
  Instant deadline() const {
    const Instant end = deadlines_.empty() ? Instant::max() : deadlines_.begin()->first;
    return again_.empty() ? end : std::min(end, again_.begin()->first);
  }
  std::vector<uint64_t> overdue(Instant now) const;
  std::vector<uint64_t> all() const;

 private:
  // Finds lines and keys by a view, without a copy: every write looks up its keys while clients wait.
  struct NameLess {
    using is_transparent = void;
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return a.first != b.first ? a.first < b.first : std::string_view(a.second) < std::string_view(b.second);
    }
  };
  using Line = std::map<uint64_t, uint64_t>;  // clients by ticket
  struct Queue {
    std::map<std::pair<ValueType, std::string>, Line, NameLess> takers;
    std::map<std::pair<StreamId, uint64_t>, uint64_t> readers;  // by `after` and ticket
    bool ready = false;                                         // in ready_
    bool empty() const { return takers.empty() && readers.empty(); }
    bool has_groups() const;
  };

  void join_lines(uint64_t client, const Waiter& waiter);
  void leave_lines(const Waiter& waiter);
  void unschedule(uint64_t client, Waiter& waiter);

  std::map<uint64_t, Waiter> waiters_;  // by client
  std::map<Key, Queue, NameLess> keys_;
  std::set<std::pair<Instant, uint64_t>> deadlines_;
  std::set<std::pair<Instant, uint64_t>> again_;
  size_t claimers_ = 0, scheduled_claimers_ = 0;  // The latter are in again_.
  size_t group_keys_ = 0;
  std::deque<Key> ready_;
  uint64_t next_ticket_ = 1;
};

}  // namespace holdfast::node
