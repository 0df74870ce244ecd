#include "node/tracking/tracked_keys.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "node/keyspace/seeded_hash.h"

namespace holdfast::node {

namespace {

Dict new_table(HashSeed seed) { return seed.by_slot() ? Dict(seed) : Dict(collection_seed(), Dict::Scale::collection); }

std::string_view numbers_of(const Entry& entry) { return entry.text(); }

Value as_value(const ClientNumbers& numbers) { return Value::borrowed_bytes(numbers.bytes(), false); }

}  // namespace

TrackedKeys::TrackedKeys(HashSeed seed) : keys_(new_table(seed)) {}

TrackedKeys::Client TrackedKeys::enlist() {
  Client client = static_cast<Client>(clients_.size());
  if (free_.empty()) {
    clients_.emplace_back();
  } else {
    std::ranges::pop_heap(free_, std::greater());
    client = free_.back();
    free_.pop_back();
  }
  clients_[client] = {.present = true};
  return client;
}

void TrackedKeys::dismiss(Client client, Client heir) {
  Known& known = clients_[client];
  HOLDFAST_ASSERT(known.present);
  known.present = false;
  known.heir = heir;
  if (heir != kNobody) clients_[heir].inherits = true;
  if (known.inherits) {
    for (Known& other : clients_) {
      if (other.heir == client) other.heir = kNobody;
    }
  }
  ++leaving_;
  if (known.keys == 0) left(client);
}

// A dismissed client has no keys left: its number is free.
void TrackedKeys::left(Client client) {
  --leaving_;
  free_.push_back(client);
  std::ranges::push_heap(free_, std::greater());
}

void TrackedKeys::add(std::string_view key, Client client) {
  const Dict::Place place = keys_.locate(key);
  if (place.entry != nullptr && ClientNumbers::has(numbers_of(*place.entry), client)) return;
  ++clients_[client].keys;
  ++items_;
  ClientNumbers numbers(place.entry == nullptr ? std::string() : std::string(numbers_of(*place.entry)));
  numbers.add(client);
  if (place.entry == nullptr) {
    keys_.insert(place.hash, key, as_value(numbers), Entry::kNoExpiry);
  } else {
    keys_.assign(place, as_value(numbers), Entry::kNoExpiry);
  }
}

std::optional<ClientNumbers> TrackedKeys::take(std::string_view key) {
  const Dict::Place place = keys_.locate(key);
  if (place.entry == nullptr) return std::nullopt;
  ClientNumbers numbers{std::string(numbers_of(*place.entry))};
  keys_.release(place);
  ClientNumbers all = numbers;
  ClientNumbers::for_each(numbers.bytes(), [&](Client client) {
    Known& known = clients_[client];
    --items_;
    --known.keys;
    if (known.present) return;
    if (known.heir != kNobody && !ClientNumbers::has(all.bytes(), known.heir)) all.add(known.heir);
    if (known.keys == 0) left(client);
  });
  return all;
}

// Returns how many keys that client of the entry has which has the fewest; 0 for an entry with many clients.
uint32_t TrackedKeys::fewest_keys(const Entry& entry) const {
  constexpr size_t kFewBytes = 32;
  const std::string_view numbers = numbers_of(entry);
  if (numbers.size() > kFewBytes) return 0;
  uint32_t fewest = UINT32_MAX;
  ClientNumbers::for_each(numbers, [&](Client client) {
    if (clients_[client].present) fewest = std::min(fewest, clients_[client].keys);
  });
  return fewest;
}

std::string TrackedKeys::spare_key(RandomSource& random) const {
  constexpr int kLooks = 5;
  const Entry* spare = keys_.random(random);
  for (int i = 1; i < kLooks; ++i) {
    const Entry* other = keys_.random(random);
    if (fewest_keys(*other) > fewest_keys(*spare)) spare = other;
  }
  return std::string(spare->key());
}

std::vector<std::string> TrackedKeys::some_in_slot(unsigned slot) const {
  constexpr size_t kAtOnce = 32;
  std::vector<std::string> keys;
  keys_.for_slot_while(slot, [&](const Entry& entry) {
    keys.emplace_back(entry.key());
    return keys.size() < kAtOnce;
  });
  return keys;
}

Dict TrackedKeys::clear() {
  for (Client client = 0; client < clients_.size(); ++client) {
    if (std::exchange(clients_[client].keys, 0) > 0 && !clients_[client].present) left(client);
  }
  items_ = 0;
  cursor_ = 0;
  return std::exchange(keys_, new_table(keys_.seed()));
}

void TrackedKeys::sweep() {
  std::vector<std::string> keys;  // the table must not change during a visit
  const auto gone = [&](Client client) { return !clients_[client].present; };
  cursor_ = keys_.scan(cursor_, [&](const Entry& entry) {
    bool any = false;
    ClientNumbers::for_each(numbers_of(entry), [&](Client client) { any |= gone(client); });
    if (any) keys.emplace_back(entry.key());
  });
  for (const std::string& key : keys) {
    const Dict::Place place = keys_.locate(key);
    ClientNumbers numbers{std::string(numbers_of(*place.entry))};
    std::vector<Client> leaving;
    ClientNumbers::for_each(numbers.bytes(), [&](Client client) {
      if (gone(client)) leaving.push_back(client);
    });
    for (const Client client : leaving) {
      numbers.remove(client);
      const Client heir = clients_[client].heir;
      if (heir != kNobody && !ClientNumbers::has(numbers.bytes(), heir)) {
        numbers.add(heir);
        ++clients_[heir].keys;
        ++items_;
      }
      --items_;
      if (--clients_[client].keys == 0) left(client);
    }
    if (numbers.empty()) {
      keys_.release(place);
    } else {
      keys_.assign(place, as_value(numbers), Entry::kNoExpiry);
    }
  }
}

}  // namespace holdfast::node
