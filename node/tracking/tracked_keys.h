// Which clients have read which keys, for client-side caching. Databases are not told apart.
//
// A key is an entry of the same kind of table that holds the data, with the numbers of its clients as the value. A
// client has a number while it tracks keys. When it has gone, sweep() takes it off its keys step by step, or puts its
// heir in its place, and then its number is free for another one. Executor thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/random.h"
#include "node/keyspace/dict.h"
#include "node/tracking/client_numbers.h"

namespace holdfast::node {

class TrackedKeys {
 public:
  using Client = ClientNumbers::Number;

  // With the seed of a cluster member's keyspace, the keys can be found by their slot.
  explicit TrackedKeys(HashSeed seed = {});

  static constexpr Client kNobody = UINT32_MAX;

  Client enlist();  // returns a number that no other client has
  // The client's keys become its heir's, or are forgotten by and by.
  void dismiss(Client client, Client heir = kNobody);
  size_t keys_of(Client client) const { return clients_[client].keys; }

  void add(std::string_view key, Client client);
  // Forgets the key, and returns its clients, some of which may have been dismissed; nullopt if nobody has read it.
  std::optional<ClientNumbers> take(std::string_view key);
  // Returns the key to forget when there are too many: of a few at random, one whose clients have the most keys. So who
  // reads very much does not push out what others keep. There must be a key.
  std::string spare_key(RandomSource& random) const;
  // Only with a seed by slot:
  bool any_in_slot(unsigned slot) const { return keys_.keys_in_slot(slot) > 0; }
  std::vector<std::string> some_in_slot(unsigned slot) const;
  // Forgets all keys, and returns their table, whose end may take long.
  Dict clear();

  size_t size() const { return keys_.size(); }
  size_t items() const { return items_; }  // clients over all keys

  // Returns whether dismissed clients are left on some keys.
  bool must_sweep() const { return leaving_ > 0; }
  // Takes dismissed clients off the next few keys.
  void sweep();

 private:
  struct Known {
    uint32_t keys = 0;  // that it has read
    bool present = false;
    bool inherits = false;  // it may be the heir of others
    Client heir = kNobody;  // of one that has gone
  };
  void left(Client client);
  uint32_t fewest_keys(const Entry& entry) const;

  Dict keys_;
  std::vector<Known> clients_;  // by number
  std::vector<Client> free_;    // a heap: low numbers make small sets
  size_t leaving_ = 0;          // dismissed clients with keys
  size_t items_ = 0;
  uint64_t cursor_ = 0;  // of the sweep
};

}  // namespace holdfast::node
