#include "node/collections/set_object.h"

#include <algorithm>
#include <charconv>

#include "common/base/assert.h"
#include "common/base/text.h"
#include "common/memory/allocation.h"
#include "node/keyspace/seeded_hash.h"
#include "node/keyspace/undo_log.h"

namespace holdfast::node {

namespace {

Dict new_table() { return Dict(collection_seed(), Dict::Scale::collection); }

void insert_absent(Dict& dict, std::string_view member, uint64_t hash) {
  dict.insert(hash, member, Value::borrowed_bytes({}, false), Entry::kNoExpiry);
}

[[gnu::always_inline]] inline Listpack::Position find_member(const Listpack& pack, std::string_view member,
                                                             ListpackSearch* search) {
  return search != nullptr ? search->find(pack, member) : pack.find(pack.first(), member);
}

}  // namespace

std::string_view SetObject::text_of(int64_t number, Scratch& scratch) {
  const char* end = std::to_chars(scratch.text, scratch.text + sizeof scratch.text, number).ptr;
  return {scratch.text, static_cast<size_t>(end - scratch.text)};
}

SetObject::SetObject(const SetObject& other) : Object(other) {
  if (const Intset* integers = other.intset()) {
    form_ = Intset::copy_of(integers->bytes());
    return;
  }
  if (const Listpack* pack = other.packed()) {
    form_ = pack->clone();
    return;
  }
  if (const FlatTable* members = other.flat()) {
    form_ = members->clone();
    return;
  }
  auto copy = std::make_unique<Dict>(new_table());
  other.for_each([&](std::string_view member) { insert_absent(*copy, member, copy->hash(member)); });
  form_ = std::move(copy);
}

size_t SetObject::memory_bytes() const {
  const size_t own = allocation_size(sizeof(SetObject));
  if (const Intset* integers = intset()) return own + integers->memory_bytes();
  if (const Listpack* pack = packed()) return own + pack->memory_bytes();
  if (const FlatTable* members = flat()) return own + members->memory_bytes();
  return own + allocation_size(sizeof(Dict)) + table()->memory_bytes();
}

std::optional<Packed> SetObject::pack(PackRoom&) const {
  if (const Listpack* members = packed()) return members->as(ValueForm::set);
  if (const FlatTable* members = flat()) return members->as(ValueForm::flat_set);
  if (intset() == nullptr || intset()->bytes().size() > Packed::kMaxBytes) return std::nullopt;
  return Packed{ValueForm::intset, intset()->bytes()};
}

void SetObject::own_bytes() {
  if (auto* integers = std::get_if<Intset>(&form_)) integers->own_bytes();
  if (auto* members = std::get_if<Listpack>(&form_)) members->own_bytes();
  if (auto* members = std::get_if<FlatTable>(&form_)) members->own_bytes();
}

bool SetObject::contains(std::string_view member, ListpackSearch* search) const {
  if (const Intset* integers = intset()) {
    const auto number = parse_int64(member);
    return number && integers->contains(*number);
  }
  if (const Listpack* pack = packed()) return find_member(*pack, member, search) != Listpack::kEnd;
  if (const FlatTable* members = flat()) return members->find(member) != FlatTable::kNone;
  return table()->find(member) != nullptr;
}

std::string_view SetObject::random(RandomSource& random, Scratch& scratch) const {
  if (const Intset* integers = intset()) return text_of((*integers)[random.below(integers->size())], scratch);
  if (const Listpack* pack = packed()) {
    return pack->get(pack->at(static_cast<int64_t>(random.below(pack->count())))).view(scratch);
  }
  if (const FlatTable* members = flat()) return members->name(random.below(members->size()));
  return table()->random(random)->key();
}

uint64_t SetObject::scan(uint64_t cursor, const std::function<void(std::string_view)>& visit) const {
  if (table() == nullptr) {
    for_each(visit);
    return 0;
  }
  return table()->scan(cursor, [&](Entry& entry) { visit(entry.key()); });
}

size_t SetObject::most_integers(const EncodingLimits& limits) {
  return std::min<uint64_t>(limits.set_intset_entries, uint64_t{1} << 30);
}

bool SetObject::fits(size_t members, const EncodingLimits& limits) { return members <= limits.set_entries; }

bool SetObject::fits(std::string_view member, const EncodingLimits& limits) {
  return member.size() <= limits.set_value_bytes;
}

// Changes an intset to a listpack, if that may hold `members`, `added` among them, or else to a kind of table.
void SetObject::leave_intset(const EncodingLimits& limits, size_t members, std::string_view added) {
  Intset& integers = std::get<Intset>(form_);
  Scratch scratch;
  // The first or the last integer has the longest text.
  const bool packable = fits(members, limits) && fits(added, limits) &&
                        (integers.size() == 0 || (fits(text_of(integers[0], scratch), limits) &&
                                                  fits(text_of(integers[integers.size() - 1], scratch), limits)));
  if (!packable) return make_flat(limits, members);
  const size_t count = integers.size();
  // A new set begins as an empty intset: its room goes to the listpack.
  const auto room = count == 0 ? integers.give_up({ValueForm::set, Listpack::kEmptyBytes}) : std::nullopt;
  Listpack pack = room ? Listpack(*room) : Listpack();
  for (size_t i = 0; i < count; ++i) pack.append(integers[i]);
  form_ = std::move(pack);
}

void SetObject::make_flat(const EncodingLimits& limits, size_t members) {
  if (!fits(members, limits) || members > FlatTable::kMaxElements) return make_table();
  FlatTable fresh;
  if (!for_each_while([&](std::string_view member) { return fresh.append(member); })) return make_table();
  form_ = std::move(fresh);
}

void SetObject::make_table() {
  auto table = std::make_unique<Dict>(new_table());
  for_each([&](std::string_view member) { insert_absent(*table, member, table->hash(member)); });
  form_ = std::move(table);
}

bool SetObject::add(std::string_view member, const EncodingLimits& limits, ListpackSearch* search) {
  if (auto* integers = std::get_if<Intset>(&form_)) {
    if (const auto number = parse_int64(member)) {
      if (!integers->insert(*number)) return false;
      if (integers->size() > most_integers(limits)) leave_intset(limits, integers->size(), {});
      return true;
    }
    leave_intset(limits, integers->size() + 1, member);
  }
  if (auto* pack = std::get_if<Listpack>(&form_)) {
    if (find_member(*pack, member, search) != Listpack::kEnd) return false;
    if (fits(pack->count() + 1, limits) && fits(member, limits) &&
        pack->has_room_for(Listpack::element_bytes(member))) {
      pack->append(member);
      return true;
    }
    make_flat(limits, pack->count() + 1);
  }
  if (auto* members = std::get_if<FlatTable>(&form_)) {
    if (members->find(member) != FlatTable::kNone) return false;
    if (fits(members->size() + 1, limits) && members->append(member)) return true;
    make_table();
  }
  Dict& dict = large();
  const Dict::Place place = dict.locate(member);
  if (place.entry != nullptr) return false;
  UndoLog::Change::before_element(dict, member, nullptr);
  insert_absent(dict, member, place.hash);
  return true;
}

bool SetObject::remove(std::string_view member) {
  if (auto* integers = std::get_if<Intset>(&form_)) {
    const auto number = parse_int64(member);
    return number && integers->erase(*number);
  }
  if (auto* pack = std::get_if<Listpack>(&form_)) {
    const auto at = pack->find(pack->first(), member);
    if (at == Listpack::kEnd) return false;
    pack->erase(at);
    return true;
  }
  if (auto* members = std::get_if<FlatTable>(&form_)) {
    const size_t index = members->find(member);
    if (index == FlatTable::kNone) return false;
    members->erase(index);
    return true;
  }
  const Dict::Place place = large().locate(member);
  if (place.entry == nullptr) return false;
  UndoLog::Change::before_element(large(), member, place.entry);
  large().release(place);
  return true;
}

void SetObject::rebuild(const EncodingLimits& limits) {
  SetObject fresh;
  for_each([&](std::string_view member) { fresh.add(member, limits); });
  form_ = std::move(fresh.form_);
}

void SetObject::restore(const Entry& part, int64_t /*number*/, bool existed) {
  if (table() == nullptr) make_table();  // rebuild() has followed the change.
  existed ? insert_absent(large(), part.key(), large().hash(part.key())) : void(remove(part.key()));
}

void SetObject::load_intset(Intset set, const EncodingLimits& limits) {
  HOLDFAST_ASSERT(size() == 0);
  form_ = std::move(set);
  if (size() > most_integers(limits)) leave_intset(limits, size(), {});
}

}  // namespace holdfast::node
