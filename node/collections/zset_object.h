// A sorted set: members with scores, in the order of (score, member's bytes).
//
// Packed form ("listpack"): member, score, member, score ... ascending in one listpack, byte for byte as Redis stores
// and saves it: integer scores as integers, others as text. A small set with a long member is a flat table whose words
// are the scores. That and the large form are called "skiplist", the name that clients know. The large form:
//
//   Dict        member -> entry, which has the score embedded as its value: 6 bytes for an integer of 48 bits, else the
//               8 bytes of the double. A member of up to 18 bytes with such a score takes a block of 32.
//   ScoreTree   the order: pairs (score, entry)
//
// Callers first convert ranges of scores or members into ranges of ranks (rank_of_score, rank_of_member), so that there
// is only one way to walk, count and remove. Scores are never NaN; -0 equals 0. Executor thread only.
#pragma once

#include <atomic>
#include <bit>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/random.h"
#include "node/collections/limits.h"
#include "node/collections/score_tree.h"
#include "node/keyspace/dict.h"
#include "node/types/flat_table.h"
#include "node/types/listpack.h"
#include "node/types/listpack_search.h"
#include "node/types/object.h"

namespace holdfast::node {

// ScoreTree calls these for its members. The set owns its entries, so they do nothing.
inline void retain_member(const Entry&) {}
inline void release_member(const Entry&) {}

class ZsetObject final : public Object {
 public:
  static constexpr ValueType kType = ValueType::zset;

  static constexpr Packed kEmpty{ValueForm::zset, Listpack::kEmptyBytes};

  ZsetObject() = default;
  explicit ZsetObject(const LentBytes& lent)
      : form_(lent.form == ValueForm::zset ? Form(std::in_place_type<Listpack>, lent)
                                           : Form(std::in_place_type<FlatTable>, lent)) {}
  ~ZsetObject() override = default;
  ZsetObject(const ZsetObject& other);
  ZsetObject(ZsetObject&& other) noexcept = default;

  ValueType type() const override { return ValueType::zset; }
  std::string_view encoding() const override { return packed() != nullptr ? "listpack" : "skiplist"; }
  size_t size() const override {
    if (const Large* both = large()) return both->tree.size();
    return packed() != nullptr ? packed()->count() / 2 : flat()->size();
  }
  size_t memory_bytes() const override;
  size_t effort() const override { return large() == nullptr ? 1 : size(); }
  std::unique_ptr<Object> clone() const override { return std::make_unique<ZsetObject>(*this); }
  std::optional<Packed> pack(PackRoom&) const override {
    if (const Listpack* elements = packed()) return elements->as(ValueForm::zset);
    return flat() != nullptr ? flat()->as(ValueForm::flat_zset) : std::nullopt;
  }
  void own_bytes();
  bool clear_some() override { return large() != nullptr && large()->dict.clear_some(); }
  void restore(const Entry& part, int64_t number, bool existed) override;
  Object* relocate(Compaction& work) override;
  bool compact(CompactionCursor& cursor, Compaction& work) override;
  const Dict* table() const override { return large() == nullptr ? nullptr : &large()->dict; }

  bool prefetch(unsigned step) const override {  // of the small forms
    if (step == 0 && packed() != nullptr) packed()->prefetch(Listpack::kPrefetchedBytes);
    if (step == 0 && flat() != nullptr) flat()->prefetch();
    return false;
  }
  bool prefetch_order(const Entry& element, OrderTrail& trail, unsigned step) const override {
    if (step == 0) trail.score = score_of(element);
    return large()->tree.prefetch(trail.score, trail.at, step);
  }

  // As in Redis, a set's form shows in its scores: in the sign of -0, and in the digits that scan() returns. The nodes of
  // sites must agree on every score, so they hide the form of all sets of the process, without rewriting existing ones.
  static void hide_form(bool hidden) { hides_form_.store(hidden, std::memory_order_relaxed); }

  // A command that names many members passes the same `search` to all its calls.
  std::optional<double> score(std::string_view member, ListpackSearch* search = nullptr) const;
  static double score_of(const Entry& element);  // `element` must be an entry of table()
  // Returns how many elements come before the member; nothing if it is absent.
  std::optional<size_t> rank(std::string_view member) const;

  enum class Change : uint8_t { none, added, updated };
  // Adds the member or changes its score.
  Change set(std::string_view member, double score, const EncodingLimits& limits) {
    return change(member, limits, [score](std::optional<double>) { return std::optional(score); });
  }
  // The same with the score that `decide` returns for the present one (nothing if the member is absent). No change if
  // `decide` returns nothing.
  template <class Decide>
  Change change(std::string_view member, const EncodingLimits& limits, Decide&& decide);
  // Announces elements that are about to be added. Leaves the packed form now if they will not fit it.
  void expect(size_t elements, size_t longest_member, const EncodingLimits& limits);
  bool remove(std::string_view member);
  // Removes `count` elements from a rank on, which must exist.
  void remove_range(size_t rank, size_t count);

  // --- Ranges: from a rank to another ---
  // Returns how many elements have a lower score, or with `inclusive` a lower or equal one.
  size_t rank_of_score(double score, bool inclusive) const;
  // Returns how many members are less, or with `inclusive` less or equal. All scores must be equal.
  size_t rank_of_member(std::string_view member, bool inclusive) const;

  // A place in the order; false beyond the ends. Valid until the set changes.
  class Cursor {
   public:
    explicit operator bool() const { return in_tree_ ? static_cast<bool>(place_) : at_ != kBeyond; }
    double score() const { return in_tree_ ? shown(place_->score) : small_score(); }
    // Valid until the cursor moves.
    std::string_view member() const {
      if (in_tree_) return place_->member->key();
      return pack_ != nullptr ? pack_->get(at_).view(scratch_) : flat_member();
    }
    void next() { in_tree_ ? place_.next() : small_next(); }
    void previous() { in_tree_ ? place_.previous() : small_previous(); }

   private:
    friend class ZsetObject;
    static constexpr uint32_t kBeyond = Listpack::kEnd;
    double small_score() const;
    std::string_view flat_member() const;
    void small_next();
    void small_previous();

    const Listpack* pack_ = nullptr;
    const FlatTable* flat_ = nullptr;
    uint32_t at_ = kBeyond;  // a position in the listpack, or one more than an index in the flat table
    bool in_tree_ = false;
    ScoreTree<Entry>::Cursor place_;
    mutable Listpack::Scratch scratch_;
  };
  // Returns the place of the element with this rank; false if there are not as many.
  Cursor at(size_t rank) const;
  Cursor first() const { return at(0); }
  // Calls visit(member, score) for each element in ascending order.
  template <class Visit>
  void for_each(Visit&& visit) const {
    for (Cursor cursor = first(); cursor; cursor.next()) visit(cursor.member(), cursor.score());
  }
  // Returns a random element, each with the same probability. The set must not be empty.
  Cursor random(RandomSource& source) const { return at(source.below(size())); }

  // Visits some members with the text of their scores, and returns the next cursor, 0 after the last. The small forms
  // visit all at once. Guarantees the same as Dict::scan.
  uint64_t scan(uint64_t cursor, const std::function<void(std::string_view, std::string_view)>& visit) const;

  // --- Saving and loading ---
  // Return null in the other forms.
  const Listpack* packed() const { return std::get_if<Listpack>(&form_); }
  const FlatTable* flat() const { return std::get_if<FlatTable>(&form_); }
  // Makes a set from a packed form from outside, which must be a valid listpack. Returns null if it is not a sorted
  // set: if a score is not a number, a member appears twice, or the order is wrong. Above the limits the set gets the
  // large form.
  static std::unique_ptr<ZsetObject> from_packed(Listpack pack, const EncodingLimits& limits);

  // Prefetches the buckets and entries of members for the next look-ups: every `step`th of `members`.
  void prefetch(std::span<const std::string_view> members, size_t step) const;

 private:
  struct Large {
    Large() : dict(collection_seed(), Dict::Scale::collection) {}
    Dict dict;
    ScoreTree<Entry> tree;  // refers to the entries, so it is destroyed first
    void set(const Dict::Place& place, std::string_view member, double score);
  };
  using Form = std::variant<Listpack, FlatTable, std::unique_ptr<Large>>;
  class EntryMoves;
  // A score as stored in an entry's value.
  struct StoredScore {
    char bytes[8];
    size_t size;
    explicit StoredScore(double score);
    Value value() const { return Value::borrowed_bytes({bytes, size}, false); }
  };
  static bool hides_form() { return hides_form_.load(std::memory_order_relaxed); }
  static double shown(double stored) { return stored == 0 && hides_form() ? 0 : stored; }
  static double score_at(const Listpack& pack, Listpack::Position member);
  static double score_at(const FlatTable& members, size_t index) {
    return shown(std::bit_cast<double>(members.word(index)));
  }
  static bool fits_packed(const Listpack& pack, std::string_view member, const EncodingLimits& limits);
  static void set_packed(Listpack& pack, Listpack::Position found, std::string_view member, double score);
  static void order_flat(FlatTable& members, size_t index, std::string_view member, double score);

  Large* large() const {
    const auto* both = std::get_if<std::unique_ptr<Large>>(&form_);
    return both != nullptr ? both->get() : nullptr;
  }
  // Adds an absent member to a set in a small form, unless it fits the packed one.
  void add_unpacked(std::string_view member, double score, const EncodingLimits& limits);
  // Changes the packed form to a flat table, if that may hold `elements`, or else to the large form.
  void leave_packed(size_t elements, const EncodingLimits& limits);
  std::unique_ptr<Large> to_large() const;

  static inline std::atomic<bool> hides_form_ = false;  // The threads that load files read it too.
  Form form_;
};

template <class Decide>
ZsetObject::Change ZsetObject::change(std::string_view member, const EncodingLimits& limits, Decide&& decide) {
  std::optional<double> before;
  if (Large* both = large()) {
    const Dict::Place place = both->dict.locate(member);
    if (place.entry != nullptr) before = score_of(*place.entry);
    const std::optional<double> now = decide(before);
    if (!now || now == before) return Change::none;
    both->set(place, member, *now);
  } else if (auto* pack = std::get_if<Listpack>(&form_)) {
    const auto found = pack->find(pack->first(), member, 2);
    if (found != Listpack::kEnd) before = score_at(*pack, found);
    const std::optional<double> now = decide(before);
    if (!now || now == before) return Change::none;
    if (before || fits_packed(*pack, member, limits)) {
      set_packed(*pack, found, member, *now);
    } else {
      add_unpacked(member, *now, limits);
    }
  } else {
    FlatTable& members = std::get<FlatTable>(form_);
    const size_t index = members.find(member);
    if (index != FlatTable::kNone) before = score_at(members, index);
    const std::optional<double> now = decide(before);
    if (!now || now == before) return Change::none;
    before ? order_flat(members, index, member, *now) : add_unpacked(member, *now, limits);
  }
  return before ? Change::updated : Change::added;
}

}  // namespace holdfast::node
