#include "node/collections/hash_object.h"

#include <unordered_set>

#include "common/base/assert.h"
#include "common/memory/allocation.h"
#include "node/collections/distinct_texts.h"
#include "node/keyspace/seeded_hash.h"
#include "node/keyspace/undo_log.h"

namespace holdfast::node {

namespace {

// The most bytes that a listpack adds to an element's text.
constexpr size_t kMaxOverhead = 10;

Listpack::Position find_field(const Listpack& pack, std::string_view field) {
  return pack.find(pack.first(), field, 2);
}

// Redis leaves its listpack for a long element, but not for an expiry.
FlatTable::Bounds flat_bounds(bool has_long) { return has_long ? FlatTable::kUsual : FlatTable::kWide; }

void set_flat_expiry(FlatTable& fields, size_t index, int64_t expires_ms) {
  if (expires_ms == HashObject::kNoExpiry) {
    if (index < fields.ordered()) fields.unorder(index);
    return;
  }
  if (index < fields.ordered() && fields.word(index) == expires_ms) return;
  // Most new expiries are the latest ones.
  const bool latest = fields.ordered() == 0 || fields.word(fields.ordered() - 1) <= expires_ms;
  const auto not_later = [&](int64_t other_ms, size_t) { return other_ms <= expires_ms; };
  fields.order(index, latest ? fields.ordered() : fields.partition_point(not_later), expires_ms);
}

}  // namespace

HashObject::Table::Table() : dict(collection_seed(), Dict::Scale::collection) {}

bool HashObject::Table::set(std::string_view field, std::string_view value, int64_t expires_ms) {
  const Dict::Place place = dict.locate(field);
  UndoLog::Change::before_element(dict, field, place.entry);
  note_expiry(place.hash, place.entry == nullptr ? kNoExpiry : expiry_of(*place.entry), expires_ms);
  if (place.entry == nullptr) {
    dict.insert(place.hash, field, Value::borrowed_bytes(value, false), expires_ms);
    return true;
  }
  dict.assign(place, Value::borrowed_bytes(value, false), expires_ms);
  return false;
}

HashObject::HashObject(const HashObject& other) : Object(other), form_(std::in_place_type<Listpack>, nullptr) {
  if (PackRoom room; other.is_listpack()) {
    form_ = Listpack::copy_of(other.listpack(room));
  } else if (const FlatTable* fields = other.flat()) {
    form_ = fields->clone();
  } else {
    form_ = other.to_table();
  }
}

std::optional<Packed> HashObject::pack(PackRoom& room) const {
  if (const ShapedFields* fields = shaped()) {
    if (fields->bytes().size() > Packed::kMaxHashBytes) return std::nullopt;
    return Packed{ValueForm::shaped_hash, fields->bytes()};
  }
  if (const FlatTable* fields = flat()) {
    // A hash with a long element gains too little from its key's block to pay for copying many bytes at each change.
    return fields->as(ValueForm::flat_hash, fields->marked() ? Packed::kMaxBytes : Packed::kMaxHashBytes);
  }
  if (packed() == nullptr) return std::nullopt;
  const auto whole = packed()->as(ValueForm::hash, Packed::kMaxHashBytes);
  if (!whole || !may_have_shape_) return whole;
  const auto values = ShapedFields::from_listpack(*packed(), room);
  return values ? Packed{ValueForm::shaped_hash, *values} : whole;
}

void HashObject::own_bytes() {
  if (shaped() != nullptr) unshape();
  if (auto* pack = std::get_if<Listpack>(&form_)) pack->own_bytes();
  if (auto* fields = std::get_if<FlatTable>(&form_)) fields->own_bytes();
}

void HashObject::unshape() {
  PackRoom room;
  form_ = Listpack::copy_of(shaped()->to_listpack(room));
}

std::vector<std::string> HashObject::remove_expired_elements(int64_t before_ms, size_t most) {
  if (auto* fields = std::get_if<FlatTable>(&form_)) return fields->take_below(before_ms, most);
  std::vector<std::string> gone;
  const Table* table = large();
  while (table != nullptr && gone.size() < most && table->expiring.due(before_ms)) {
    const ExpiryQueue::Item due = table->expiring.front();
    const Entry* entry =
        table->dict.find_by_hash(due.hash, [&](const Entry& each) { return expiry_of(each) == due.expires_ms; });
    HOLDFAST_ASSERT(entry != nullptr);
    erase(gone.emplace_back(entry->key()));
  }
  return gone;
}

// --- Reading ---

std::optional<HashObject::Field> HashObject::find(std::string_view field, Scratch& scratch,
                                                  int64_t hidden_before) const {
  if (const ShapedFields* fields = shaped()) {
    const auto at = fields->find(field);
    if (at == ShapedFields::kNone) return std::nullopt;
    return Field{fields->get(at).view(scratch), kNoExpiry};
  }
  if (const Table* table = large()) {
    const Entry* entry = table->dict.find(field);
    if (entry == nullptr) return std::nullopt;
    const int64_t expires_ms = expiry_of(*entry);
    if (hidden(expires_ms, hidden_before)) return std::nullopt;
    return Field{value_of(*entry), expires_ms};
  }
  if (const FlatTable* fields = flat()) {
    const size_t index = fields->find(field);
    if (index == FlatTable::kNone) return std::nullopt;
    const int64_t expires_ms = expiry_of(*fields, index);
    if (hidden(expires_ms, hidden_before)) return std::nullopt;
    return Field{fields->value(index), expires_ms};
  }
  const Listpack& pack = *packed();
  const auto at = find_field(pack, field);
  if (at == Listpack::kEnd) return std::nullopt;
  return Field{pack.get(pack.next(at)).view(scratch), kNoExpiry};
}

std::optional<std::string_view> HashObject::get(std::string_view field, Scratch& scratch, int64_t hidden_before) const {
  const auto found = find(field, scratch, hidden_before);
  if (!found) return std::nullopt;
  return found->value;
}

bool HashObject::contains(std::string_view field, int64_t hidden_before) const {
  if (const ShapedFields* fields = shaped()) return fields->find(field) != ShapedFields::kNone;
  if (const Listpack* pack = packed()) return find_field(*pack, field) != Listpack::kEnd;
  if (const FlatTable* fields = flat()) {
    const size_t index = fields->find(field);
    return index != FlatTable::kNone && !hidden(expiry_of(*fields, index), hidden_before);
  }
  const Entry* entry = large()->dict.find(field);
  return entry != nullptr && !hidden(expiry_of(*entry), hidden_before);
}

size_t HashObject::count_hidden(const FlatTable& fields, int64_t hidden_before) {
  if (!hidden(fields.first_word_or(kNoExpiry), hidden_before)) return 0;
  return fields.partition_point([&](int64_t expires_ms, size_t) { return expires_ms < hidden_before; });
}

size_t HashObject::visible(int64_t hidden_before) const {
  if (!hidden(next_expiry_ms(), hidden_before)) return size();
  if (const FlatTable* fields = flat()) return fields->size() - count_hidden(*fields, hidden_before);
  Table& table = *large();
  if (hidden_before < table.counted_before) {  // a writable replica's own time may differ
    table.hidden_count = 0;
    table.counted_before = kHideNothing;
  }
  table.hidden_count += table.expiring.count(table.counted_before, hidden_before);
  table.counted_before = hidden_before;
  return size() - table.hidden_count;
}

std::pair<std::string_view, std::string_view> HashObject::random(RandomSource& random, Scratch& field, Scratch& value,
                                                                 int64_t hidden_before) const {
  if (const ShapedFields* fields = shaped()) {
    std::pair<std::string_view, std::string_view> chosen;
    uint64_t left = random.below(size());
    fields->for_each([&](std::string_view name, auto at) {
      if (left-- == 0) chosen = {name, fields->get(at).view(value)};
    });
    return chosen;
  }
  if (const Listpack* pack = packed()) {
    const auto at = pack->at(static_cast<int64_t>(random.below(size()) * 2));
    return {pack->get(at).view(field), pack->get(pack->next(at)).view(value)};
  }
  if (const FlatTable* fields = flat()) {
    const size_t first = count_hidden(*fields, hidden_before);
    const size_t index = first + random.below(fields->size() - first);
    return {fields->name(index), fields->value(index)};
  }
  // Limit the random tries: if nearly all fields are hidden, they would take long.
  for (int tries = 0; tries < 100; ++tries) {
    const Entry* entry = large()->dict.random(random);
    HOLDFAST_ASSERT(entry != nullptr);
    if (!hidden(expiry_of(*entry), hidden_before)) return {entry->key(), value_of(*entry)};
  }
  std::pair<std::string_view, std::string_view> chosen;
  uint64_t seen = 0;
  for_each(
      [&](std::string_view name, std::string_view text, int64_t) {
        if (random.below(++seen) == 0) chosen = {name, text};
      },
      hidden_before);
  HOLDFAST_ASSERT(seen > 0);
  return chosen;
}

uint64_t HashObject::scan(uint64_t cursor, const VisitPair& visit, int64_t hidden_before) const {
  if (large() == nullptr) {
    for_each([&](std::string_view field, std::string_view value, int64_t) { visit(field, value); }, hidden_before);
    return 0;
  }
  return large()->dict.scan(cursor, [&](Entry& entry) {
    if (!hidden(expiry_of(entry), hidden_before)) visit(entry.key(), value_of(entry));
  });
}

// --- Changing ---

std::unique_ptr<HashObject::Table> HashObject::to_table() const {
  auto table = std::make_unique<Table>();
  for_each([&](std::string_view field, std::string_view value, int64_t expires_ms) {
    table->set(field, value, expires_ms);
  });
  return table;
}

void HashObject::leave_listpack(bool has_long) {
  if (shaped() != nullptr) unshape();
  if (auto fields = FlatTable::of_pairs(*packed(), flat_bounds(has_long))) {
    form_ = std::move(*fields);
  } else {
    form_ = to_table();
  }
}

void HashObject::note_long_element() {
  if (is_listpack()) leave_listpack(true);
  if (auto* fields = std::get_if<FlatTable>(&form_)) fields->mark();
}

bool HashObject::set_packed(std::string_view field, std::string_view value) {
  if (auto* fields = std::get_if<ShapedFields>(&form_)) {
    const auto at = fields->find(field);
    const bool fresh = at == ShapedFields::kNone;
    if (fresh ? fields->append(field, value) : fields->replace(at, value)) return fresh;
    unshape();
  }
  Listpack& pack = std::get<Listpack>(form_);
  if (const auto at = find_field(pack, field); at != Listpack::kEnd) {
    pack.replace(pack.next(at), value);
    return false;
  }
  pack.append_pair(field, value);
  return true;
}

bool HashObject::set(std::string_view field, std::string_view value, const EncodingLimits& limits, int64_t expires_ms) {
  if (Table* table = large()) return table->set(field, value, expires_ms);
  const bool is_long = field.size() > limits.hash_value_bytes || value.size() > limits.hash_value_bytes;
  if (is_listpack()) {
    const size_t bytes = packed() != nullptr ? packed()->size_bytes() : PackRoom::kBytes;
    if (expires_ms == kNoExpiry && !is_long &&
        bytes + field.size() + value.size() + 2 * kMaxOverhead <= Listpack::kMaxBytes) {
      if (!set_packed(field, value)) return false;
      if (size() > limits.hash_entries) form_ = to_table();
      return true;
    }
    leave_listpack(is_long);
  }
  if (auto* fields = std::get_if<FlatTable>(&form_)) {
    const size_t index = fields->find(field);
    const bool fresh = index == FlatTable::kNone;
    const FlatTable::Bounds bounds = flat_bounds(is_long || fields->marked());
    if (fresh ? fields->size() < limits.hash_entries && fields->append(field, value, bounds)
              : fields->set_value(index, value, bounds)) {
      if (is_long) fields->mark();
      set_flat_expiry(*fields, fresh ? fields->size() - 1 : index, expires_ms);
      return fresh;
    }
    form_ = to_table();
  }
  return large()->set(field, value, expires_ms);
}

bool HashObject::erase(std::string_view field) {
  if (Table* table = large()) {
    const Dict::Place place = table->dict.locate(field);
    if (place.entry == nullptr) return false;
    UndoLog::Change::before_element(table->dict, field, place.entry);
    table->note_expiry(place.hash, expiry_of(*place.entry), kNoExpiry);
    table->dict.release(place);
    return true;
  }
  if (auto* fields = std::get_if<FlatTable>(&form_)) {
    const size_t index = fields->find(field);
    if (index == FlatTable::kNone) return false;
    fields->erase(index);
    return true;
  }
  if (auto* fields = std::get_if<ShapedFields>(&form_)) {
    const auto at = fields->find(field);
    if (at == ShapedFields::kNone) return false;
    if (fields->erase(field, at)) return true;
    unshape();
  }
  Listpack& pack = std::get<Listpack>(form_);
  const auto at = find_field(pack, field);
  if (at == Listpack::kEnd) return false;
  pack.erase(at, 2);
  return true;
}

void HashObject::set_expiry(std::string_view field, int64_t expires_ms) {
  if (is_listpack()) {
    if (expires_ms == kNoExpiry) return;
    leave_listpack(false);
  }
  if (auto* fields = std::get_if<FlatTable>(&form_)) {
    const size_t index = fields->find(field);
    HOLDFAST_ASSERT(index != FlatTable::kNone);
    return set_flat_expiry(*fields, index, expires_ms);
  }
  Table& table = *large();
  const Dict::Place place = table.dict.locate(field);
  HOLDFAST_ASSERT(place.entry != nullptr);
  UndoLog::Change::before_element(table.dict, field, place.entry);
  table.note_expiry(place.hash, expiry_of(*place.entry), expires_ms);
  table.dict.set_expiry(place, expires_ms);
}

void HashObject::restore(const Entry& part, int64_t number, bool existed) {
  existed ? large()->set(part.key(), value_of(part), number) : erase(part.key());
}

bool HashObject::load_packed(Listpack pack, const EncodingLimits& limits) {
  HOLDFAST_ASSERT(packed() != nullptr && packed()->empty());
  const size_t elements = pack.count();
  if (elements == 0 || elements % 2 != 0) return false;
  const auto each_field = [&pack](auto&& visit) {
    Scratch scratch;
    for (auto at = pack.first(); at != Listpack::kEnd; at = pack.next(pack.next(at)))
      visit(pack.get(at).view(scratch), at);
  };
  static thread_local DistinctTexts fields;
  fields.clear();
  bool has_long = false;
  const auto length = [](const Listpack::Element& element) {
    Scratch scratch;
    return element.integer ? element.view(scratch).size() : element.text.size();
  };
  each_field([&](std::string_view field, Listpack::Position at) {
    has_long =
        has_long || field.size() > limits.hash_value_bytes || length(pack.get(pack.next(at))) > limits.hash_value_bytes;
    fields.add(field);
  });
  if (fields.maybe_twice()) {
    std::unordered_set<std::string> exactly;
    bool twice = false;
    each_field([&](std::string_view field, Listpack::Position) { twice = !exactly.emplace(field).second || twice; });
    if (twice) return false;
  }
  form_ = std::move(pack);
  if (elements / 2 > limits.hash_entries) form_ = to_table();
  if (has_long) note_long_element();
  return true;
}

}  // namespace holdfast::node
