#include "node/engine/prefetcher.h"

#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "common/memory/prefetch.h"
#include "node/collections/list_object.h"
#include "node/keyspace/prefetched_lookups.h"
#include "node/keyspace/site_tables.h"

namespace holdfast::node {
namespace {

using ListEnd = ListObject::End;

std::optional<ListEnd> end_of(const command::CommandSpec& spec) {
  if (spec.list_side == command::ListSide::either) return std::nullopt;
  return spec.list_side == command::ListSide::head ? ListEnd::head : ListEnd::tail;
}

constexpr uint32_t kOfObjects =
    command::kList | command::kSet | command::kSortedSet | command::kHash | command::kStream;

}  // namespace

// Prefetches all buckets, then all entries, then what lies behind those.
[[gnu::flatten]] void Prefetcher::prefetch(std::span<const Upcoming> requests) {
  uint32_t categories = 0;
  std::array<const Dict*, server::RequestHandler::kMaxPrefetched> tables;  // null: there is no key to look up
  const KnownHash* object_key = nullptr;  // the last key that a command for collections has named
  for (size_t i = 0; i < requests.size(); ++i) {
    const auto args = requests[i].args;
    const int db = requests[i].session->db;
    Known& known = batch_[i];
    KnownHash& key = known.hashes.key;
    known.client = requests[i].session->id;
    known.command = args.empty() ? nullptr : table_.look_up(args);
    key.data = known.hashes.element.data = nullptr;
    tables[i] = nullptr;
    const size_t first = known.command == nullptr ? 0 : first_key_position(*known.command->spec, args);
    if (first == 0) continue;
    categories |= known.command->spec->categories;
    if ((known.command->spec->categories & kOfObjects) != 0) {
      // Many requests are often for one large value, so its key is hashed only once.
      const KnownHash* before = std::exchange(object_key, &key);
      if (before != nullptr && before->seed == keys_.table(db).seed().k0 &&
          std::string_view(before->data, before->size) == args[first]) {
        key = *before;
        key.data = args[first].data();
        continue;
      }
    }
    key = keys_.hash_ahead(db, args[first]);
    tables[i] = &keys_.table(db);
  }
  // A prefetch waits for its page's address. These waits overlap only if no hashing lies between them.
  std::array<const Bucket*, server::RequestHandler::kMaxPrefetched> buckets;
  for (size_t i = 0; i < requests.size(); ++i) {
    buckets[i] = tables[i] == nullptr ? nullptr : tables[i]->prefetch_bucket(batch_[i].hashes.key.hash);
  }
  std::array<const Entry*, server::RequestHandler::kMaxPrefetched> entries;
  std::array<size_t, server::RequestHandler::kMaxPrefetched> displaced;
  size_t count = 0;
  for (size_t i = 0; i < requests.size(); ++i) {
    entries[i] = Keyspace::prefetch_entry(buckets[i], batch_[i].hashes.key.hash);
    if (entries[i] == nullptr && Dict::may_be_displaced(buckets[i])) displaced[count++] = i;
  }
  for (const size_t i : std::span(displaced).first(count)) {
    entries[i] = keys_.prefetch_displaced(requests[i].session->db, batch_[i].hashes.key.hash);
  }
  if ((categories & kOfObjects) != 0) prefetch_objects(requests, entries);
  if (keys_.site_tables() != nullptr) [[unlikely]]
    prefetch_site_metadata(requests);
}

// At a site, a write also finds or adds its key in the table of metadata, where the key has the same hash.
[[gnu::noinline]] void Prefetcher::prefetch_site_metadata(std::span<const Upcoming> requests) {
  std::array<PrefetchedLookup, server::RequestHandler::kMaxPrefetched> writes;
  size_t count = 0;
  for (size_t i = 0; i < requests.size(); ++i) {
    const KnownHash& key = batch_[i].hashes.key;
    if (key.data == nullptr || !batch_[i].command->spec->has(command::kWrite)) continue;
    const Dict& table = keys_.site_tables()->table(metadata_table(requests[i].session->db));
    writes[count++] = {&table, key.hash, nullptr};
  }
  prefetch_lookups(std::span(writes).first(count));
}

// Goes on from each entry to its object. From there the object itself prefetches the rest, or the table of its elements
// does, and then the object again from the element's entry.
[[gnu::noinline]] void Prefetcher::prefetch_objects(std::span<const Upcoming> requests,
                                                    std::span<const Entry* const> entries) {
  struct Awaited {
    const Object* object;
    Known* known;
    bool again;         // the request before is for this object too
    const Dict* table;  // to look up the element in; null: the object prefetches the rest itself
    Dict::Trail trail;  // of the element
    Object::OrderTrail order_trail;
    std::optional<ListEnd> end;  // of a list
  };
  std::array<Awaited, server::RequestHandler::kMaxPrefetched> awaited;
  size_t count = 0;
  const Known* before = nullptr;
  const Object* object = nullptr;
  for (size_t i = 0; i < requests.size(); ++i) {
    Known& known = batch_[i];
    if (known.hashes.key.data == nullptr || (known.command->spec->categories & kOfObjects) == 0) continue;
    const bool again = before != nullptr && before->hashes.key.hash == known.hashes.key.hash;
    if (!again) object = entries[i] == nullptr ? nullptr : Dict::object_of(*entries[i]);
    before = &known;
    if (object == nullptr) {
      if (!again && entries[i] != nullptr) Dict::prefetch_packed(*entries[i]);
      continue;
    }
    if (!again) prefetch_line(object);
    awaited[count++] = {object, &known, again, nullptr, {}, {}, end_of(*known.command->spec)};
  }
  for (size_t i = 0; i < count; ++i) {
    Awaited& it = awaited[i];
    Known& known = *it.known;
    const auto& args = requests[static_cast<size_t>(&known - batch_.data())].args;
    if (it.end && it.object->type() != ValueType::list) it.end.reset();
    const auto element = static_cast<size_t>(known.command->spec->element);
    if (element == 0 || element >= args.size()) continue;
    it.table = it.object->table();
    if (it.table == nullptr) continue;
    known.hashes.element = it.table->hash_ahead(args[element]);
    it.trail.hash = known.hashes.element.hash;
  }
  // Takes one step. Returns false after the last one.
  const auto advance = [](Awaited& it, unsigned step) {
    if (it.table == nullptr) {
      if (it.again) return false;
      return it.end ? static_cast<const ListObject*>(it.object)->prefetch_end(*it.end, step)
                    : it.object->prefetch(step);
    }
    if (step < Dict::kTrailSteps) return (it.again && step < Dict::kCommonSteps) || it.table->prefetch(it.trail, step);
    return it.known->command->spec->ordered &&
           it.object->prefetch_order(*it.trail.entry, it.order_trail, step - Dict::kTrailSteps);
  };
  for (unsigned step = 0; count > 0; ++step) {
    size_t left = 0;
    for (size_t i = 0; i < count; ++i) {
      if (!advance(awaited[i], step)) continue;
      if (left != i) awaited[left] = awaited[i];
      ++left;
    }
    count = left;
  }
}

}  // namespace holdfast::node
