#include "node/collections/zset_object.h"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstring>
#include <unordered_set>

#include "common/base/assert.h"
#include "common/base/double_format.h"
#include "common/base/text.h"
#include "common/memory/allocation.h"
#include "node/collections/distinct_texts.h"
#include "node/keyspace/undo_log.h"

namespace holdfast::node {

// --- Scores as they are stored ---

static_assert(std::endian::native == std::endian::little);  // the 6 low bytes of an integer come first

ZsetObject::StoredScore::StoredScore(double score) {
  constexpr double kLimit = 140737488355328.0;  // 2^47
  if (score >= -kLimit && score < kLimit) {
    const auto integer = static_cast<int64_t>(score);
    if (static_cast<double>(integer) == score && (integer != 0 || !std::signbit(score))) {
      std::memcpy(bytes, &integer, size = 6);
      return;
    }
  }
  std::memcpy(bytes, &score, size = 8);
}

double ZsetObject::score_of(const Entry& entry) {
  const std::string_view bytes = entry.text();
  if (bytes.size() == 8) {
    double score;
    std::memcpy(&score, bytes.data(), 8);
    return shown(score);
  }
  uint64_t low = 0;
  std::memcpy(&low, bytes.data(), 6);
  return static_cast<double>(static_cast<int64_t>(low << 16) >> 16);
}

double ZsetObject::score_at(const Listpack& pack, Listpack::Position member) {
  const Listpack::Element element = pack.get(pack.next(member));
  if (element.integer) return static_cast<double>(*element.integer);
  return shown(parse_double(element.text).value_or(0));  // from_packed() has checked that it is a number
}

namespace {

// Writes a score's text for the packed form. Redis packs integers of up to 62 bits as such (and so loses the sign of
// -0).
char* write_packed_score(char* to, double score) {
  constexpr double kLimit = 4611686018427387904.0;  // 2^62
  if (score >= -kLimit && score <= kLimit && static_cast<double>(static_cast<int64_t>(score)) == score) {
    return std::to_chars(to, to + kDoubleChars, static_cast<int64_t>(score)).ptr;
  }
  return write_double(to, score);
}

}  // namespace

// --- The forms ---

ZsetObject::ZsetObject(const ZsetObject& other) : Object(other), form_(std::in_place_type<Listpack>, nullptr) {
  if (const Listpack* pack = other.packed()) {
    form_ = pack->clone();
  } else if (const FlatTable* members = other.flat()) {
    form_ = members->clone();
  } else {
    form_ = other.to_large();
  }
}

size_t ZsetObject::memory_bytes() const {
  const size_t own = allocation_size(sizeof *this);
  if (const Large* both = large()) {
    return own + allocation_size(sizeof(Large)) + both->dict.memory_bytes() + both->tree.memory_bytes();
  }
  return own + (packed() != nullptr ? packed()->memory_bytes() : flat()->memory_bytes());
}

void ZsetObject::own_bytes() {
  if (auto* pack = std::get_if<Listpack>(&form_)) pack->own_bytes();
  if (auto* members = std::get_if<FlatTable>(&form_)) members->own_bytes();
}

bool ZsetObject::fits_packed(const Listpack& pack, std::string_view member, const EncodingLimits& limits) {
  constexpr size_t kScoreBytes = 32;  // the longest text of a score, with the element's encoding
  return pack.count() / 2 < limits.zset_entries && member.size() <= limits.zset_value_bytes &&
         pack.has_room_for(Listpack::element_bytes(member) + kScoreBytes);
}

std::unique_ptr<ZsetObject::Large> ZsetObject::to_large() const {
  auto both = std::make_unique<Large>();
  for_each([&](std::string_view member, double score) { both->set(both->dict.locate(member), member, score); });
  return both;
}

void ZsetObject::leave_packed(size_t elements, const EncodingLimits& limits) {
  FlatTable members;
  bool fits = elements <= std::min<size_t>(limits.zset_entries, FlatTable::kMaxElements);
  if (fits) {
    for_each([&](std::string_view member, double score) {
      const size_t index = members.size();
      fits = fits && members.append(member);
      if (fits) members.order(index, index, std::bit_cast<int64_t>(score));
    });
  }
  if (fits) {
    form_ = std::move(members);
  } else {
    form_ = to_large();
  }
}

void ZsetObject::expect(size_t elements, size_t longest_member, const EncodingLimits& limits) {
  const bool too_much = elements > limits.zset_entries || longest_member > limits.zset_value_bytes;
  if (too_much && packed() != nullptr) leave_packed(size() + elements, limits);
}

void ZsetObject::set_packed(Listpack& pack, Listpack::Position found, std::string_view member, double score) {
  if (found != Listpack::kEnd) pack.erase(found, 2);
  auto at = pack.first();
  Listpack::Scratch scratch;
  for (; at != Listpack::kEnd; at = pack.next(pack.next(at))) {
    const double other = score_at(pack, at);
    if (other > score || (other == score && pack.get(at).view(scratch) > member)) break;
  }
  char text[kDoubleChars];
  at = pack.insert(at, member);
  pack.insert(pack.next(at), {text, static_cast<size_t>(write_packed_score(text, score) - text)});
}

void ZsetObject::order_flat(FlatTable& members, size_t index, std::string_view member, double score) {
  const size_t before = members.partition_point([&](int64_t word, size_t at) {
    const auto other = std::bit_cast<double>(word);
    return other != score ? other < score : members.name(at) < member;
  });
  members.order(index, before, std::bit_cast<int64_t>(score));
}

void ZsetObject::add_unpacked(std::string_view member, double score, const EncodingLimits& limits) {
  if (packed() != nullptr) leave_packed(size() + 1, limits);
  if (auto* members = std::get_if<FlatTable>(&form_)) {
    if (members->size() < limits.zset_entries && members->append(member)) {
      return order_flat(*members, members->size() - 1, member, score);
    }
    form_ = to_large();
  }
  large()->set(large()->dict.locate(member), member, score);
}

void ZsetObject::Large::set(const Dict::Place& place, std::string_view member, double score) {
  const StoredScore stored(score);
  UndoLog::Change::before_element(dict, member, place.entry);
  if (place.entry == nullptr) {
    tree.insert(score, dict.insert(place.hash, member, stored.value(), Entry::kNoExpiry));
    return;
  }
  tree.erase(score_of(*place.entry), member);
  tree.insert(score, dict.assign(place, stored.value(), Entry::kNoExpiry));
}

bool ZsetObject::remove(std::string_view member) {
  if (auto* pack = std::get_if<Listpack>(&form_)) {
    const auto found = pack->find(pack->first(), member, 2);
    if (found == Listpack::kEnd) return false;
    pack->erase(found, 2);
    return true;
  }
  if (auto* members = std::get_if<FlatTable>(&form_)) {
    const size_t index = members->find(member);
    if (index == FlatTable::kNone) return false;
    members->erase(index);
    return true;
  }
  Large& both = *large();
  const Dict::Place place = both.dict.locate(member);
  if (place.entry == nullptr) return false;
  UndoLog::Change::before_element(both.dict, member, place.entry);
  both.tree.erase(score_of(*place.entry), place.entry->key());
  both.dict.release(place);
  return true;
}

void ZsetObject::remove_range(size_t rank, size_t count) {
  if (count == 0) return;
  if (auto* pack = std::get_if<Listpack>(&form_)) {
    pack->erase(pack->at(static_cast<int64_t>(rank) * 2), count * 2);
    return;
  }
  if (auto* members = std::get_if<FlatTable>(&form_)) {
    // From the end, because later ranks often have later records, so that fewer bytes move.
    while (count > 0) members->erase(rank + --count);
    return;
  }
  Large& both = *large();
  // The members are scattered in memory, so they are prefetched in groups.
  std::array<std::pair<double, std::string_view>, 16> next;
  std::array<std::string_view, next.size()> members;
  while (count > 0) {
    const size_t some = std::min(count, next.size());
    auto place = both.tree.at(rank);
    for (size_t i = 0; i < some; ++i, place.next()) {
      members[i] = place->member->key();
      next[i] = {place->score, members[i]};
    }
    if (some > 1) prefetch({members.data(), some}, 1);
    for (size_t i = 0; i < some; ++i) {
      const Dict::Place in_dict = both.dict.locate(next[i].second);
      UndoLog::Change::before_element(both.dict, next[i].second, in_dict.entry);
      both.tree.erase(next[i].first, in_dict.entry->key());
      both.dict.release(in_dict);
    }
    count -= some;
  }
}

void ZsetObject::restore(const Entry& part, int64_t /*number*/, bool existed) {
  existed ? large()->set(large()->dict.locate(part.key()), part.key(), score_of(part)) : void(remove(part.key()));
}

// --- Looking ---

std::optional<double> ZsetObject::score(std::string_view member, ListpackSearch* search) const {
  if (const Listpack* pack = packed()) {
    const auto found = search != nullptr ? search->find(*pack, member, 2) : pack->find(pack->first(), member, 2);
    if (found == Listpack::kEnd) return std::nullopt;
    return score_at(*pack, found);
  }
  if (const FlatTable* members = flat()) {
    const size_t index = members->find(member);
    if (index == FlatTable::kNone) return std::nullopt;
    return score_at(*members, index);
  }
  const Entry* entry = large()->dict.find(member);
  if (entry == nullptr) return std::nullopt;
  return score_of(*entry);
}

std::optional<size_t> ZsetObject::rank(std::string_view member) const {
  if (const Listpack* pack = packed()) {
    const auto found = pack->find(pack->first(), member, 2);
    if (found == Listpack::kEnd) return std::nullopt;
    size_t before = 0;
    for (auto at = pack->first(); at != found; at = pack->next(at)) ++before;
    return before / 2;
  }
  if (const FlatTable* members = flat()) {
    const size_t index = members->find(member);
    if (index == FlatTable::kNone) return std::nullopt;
    return index;
  }
  const Large& both = *large();
  const Entry* entry = both.dict.find(member);
  if (entry == nullptr) return std::nullopt;
  return both.tree.rank(score_of(*entry), *entry);
}

size_t ZsetObject::rank_of_score(double score, bool inclusive) const {
  if (const Large* both = large()) return both->tree.count_below(score, inclusive);
  if (const FlatTable* members = flat()) {
    return members->partition_point([&](int64_t word, size_t) {
      const auto here = std::bit_cast<double>(word);
      return here < score || (inclusive && here == score);
    });
  }
  const Listpack& pack = *packed();
  size_t before = 0;
  for (auto at = pack.first(); at != Listpack::kEnd; at = pack.next(pack.next(at)), ++before) {
    const double here = score_at(pack, at);
    if (here > score || (!inclusive && here == score)) break;
  }
  return before;
}

size_t ZsetObject::rank_of_member(std::string_view member, bool inclusive) const {
  if (const Large* both = large()) return both->tree.count_below_member(member, inclusive);
  Listpack::Scratch scratch;
  if (const FlatTable* members = flat()) {
    return members->partition_point([&](int64_t, size_t index) {
      const int order = members->name(index).compare(member);
      return order < 0 || (inclusive && order == 0);
    });
  }
  const Listpack& pack = *packed();
  size_t before = 0;
  for (auto at = pack.first(); at != Listpack::kEnd; at = pack.next(pack.next(at)), ++before) {
    const int order = pack.get(at).view(scratch).compare(member);
    if (order > 0 || (!inclusive && order == 0)) break;
  }
  return before;
}

ZsetObject::Cursor ZsetObject::at(size_t rank) const {
  Cursor cursor;
  if (const Large* both = large()) {
    cursor.in_tree_ = true;
    cursor.place_ = both->tree.at(rank);
  } else if (const Listpack* pack = packed()) {
    cursor.pack_ = pack;
    if (rank < pack->count() / 2) cursor.at_ = pack->at(static_cast<int64_t>(rank) * 2);
  } else {
    cursor.flat_ = flat();
    if (rank < flat()->size()) cursor.at_ = static_cast<uint32_t>(rank + 1);
  }
  return cursor;
}

std::string_view ZsetObject::Cursor::flat_member() const { return flat_->name(at_ - 1); }

double ZsetObject::Cursor::small_score() const {
  return pack_ != nullptr ? score_at(*pack_, at_) : score_at(*flat_, at_ - 1);
}

void ZsetObject::Cursor::small_next() {
  if (pack_ != nullptr) {
    at_ = pack_->next(pack_->next(at_));
  } else {
    at_ = at_ < flat_->size() ? at_ + 1 : kBeyond;
  }
}

void ZsetObject::Cursor::small_previous() {
  if (pack_ != nullptr) {
    at_ = pack_->previous(at_);
    if (at_ != Listpack::kEnd) at_ = pack_->previous(at_);
  } else if (at_ != kBeyond) {
    --at_;
  }
}

uint64_t ZsetObject::scan(uint64_t cursor, const std::function<void(std::string_view, std::string_view)>& visit) const {
  // All versions of Redis and Valkey write 17 digits here, except that they return a packed score as it is stored.
  const auto visit_score = [&](std::string_view member, double score) {
    char text[kDoubleChars];
    visit(member, {text, write_double(text, score, DoubleFormat::seventeen_digits)});
  };
  if (large() != nullptr)
    return large()->dict.scan(cursor, [&](Entry& entry) { visit_score(entry.key(), score_of(entry)); });
  if (const Listpack* pack = packed(); pack != nullptr && !hides_form()) {
    Listpack::Scratch member, score;
    for (auto at = pack->first(); at != Listpack::kEnd; at = pack->next(pack->next(at))) {
      visit(pack->get(at).view(member), pack->get(pack->next(at)).view(score));
    }
  } else {
    for_each(visit_score);
  }
  return 0;
}

void ZsetObject::prefetch(std::span<const std::string_view> members, size_t step) const {
  if (large() == nullptr || members.size() <= step) return;
  const Large& both = *large();
  constexpr size_t kMax = 32;
  uint64_t hashes[kMax];
  const Bucket* buckets[kMax];
  size_t count = 0;
  for (size_t i = 0; i < members.size() && count < kMax; i += step) {
    hashes[count] = both.dict.hash(members[i]);
    buckets[count] = both.dict.prefetch_bucket(hashes[count]);
    ++count;
  }
  for (size_t i = 0; i < count; ++i) Dict::prefetch_entry(buckets[i], hashes[i]);
}

// --- Loading ---

std::unique_ptr<ZsetObject> ZsetObject::from_packed(Listpack pack, const EncodingLimits& limits) {
  const size_t elements = pack.count();
  if (elements % 2 != 0) return nullptr;
  static thread_local DistinctTexts members;
  members.clear();
  double before = 0;
  Listpack::Scratch scratches[2];  // of this member and of the one before
  std::string_view previous;
  size_t number = 0;
  for (auto at = pack.first(); at != Listpack::kEnd; at = pack.next(pack.next(at)), ++number) {
    const Listpack::Element stored = pack.get(pack.next(at));
    if (!stored.integer) {
      const auto parsed = parse_double(stored.text);
      if (!parsed || *parsed != *parsed) return nullptr;
    }
    const double score = score_at(pack, at);
    const std::string_view member = pack.get(at).view(scratches[number % 2]);
    if (number > 0 && (score < before || (score == before && member <= previous))) return nullptr;
    before = score;
    previous = member;
    members.add(member);
  }
  if (members.maybe_twice()) {
    std::unordered_set<std::string> exactly;
    for (auto at = pack.first(); at != Listpack::kEnd; at = pack.next(pack.next(at))) {
      if (!exactly.emplace(pack.get(at).view(scratches[0])).second) return nullptr;
    }
  }
  auto loaded = std::make_unique<ZsetObject>();
  loaded->form_ = std::move(pack);
  if (elements / 2 > limits.zset_entries) loaded->form_ = loaded->to_large();
  return loaded;
}

}  // namespace holdfast::node
