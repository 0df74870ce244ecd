// Adds up keys by database, prefix and type, in one pass and in bounded memory. Pure; one thread at a time.
// See "Memory analysis" in docs/internals/memory-limits.md.
//
// Each branch is a part of a name (key_pattern.h), and the leaves are types. To fold a branch means to widen its part,
// and to merge it with the sibling that then has the same one. Every key is counted in exactly one row.
//
//   add() some keys, then tidy() while busy(); after the last key finish(), tidy() while busy(), and rows().
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node/analysis/key_pattern.h"
#include "node/analysis/key_usage.h"
#include "node/keyspace/seeded_hash.h"
#include "node/types/object.h"

namespace holdfast::node {

struct PrefixRow {
  int db = 0;
  std::string prefix;
  ValueType type = ValueType::string;
  KeyUsage usage;
};

struct PrefixRows {
  std::vector<PrefixRow> largest;  // by bytes, in descending order
  KeyUsage others;
};

class PrefixTree {
 public:
  static constexpr size_t kMaxBranches = 12 * 1024;

  // The seed prevents names that are chosen to collide.
  explicit PrefixTree(HashSeed seed) : seed_(seed) {}

  void add(int db, std::string_view key, ValueType type, const KeyUsage& usage);
  void finish();
  bool busy() const { return !visits_.empty(); }
  // Does a short step of folding. After the first step, add() must wait until the tree is no longer busy.
  void tidy();

  PrefixRows rows(size_t most) const;
  size_t memory_bytes() const;

 private:
  enum class Kind : uint8_t { unused, database, name, type };

  struct Branch {
    KeyUsage usage;     // of all keys below it
    uint64_t born = 0;  // how many keys the database had by then
    uint64_t hash = 0;
    Branch *parent = nullptr, *first_child = nullptr, *sibling = nullptr;
    Branch* recent = nullptr;   // the child that was found last
    Branch* chained = nullptr;  // the next in the hash table's bucket, or the next unused branch
    uint32_t number = 0, children = 0;
    Kind kind = Kind::unused;
    bool has_id = false;   // It or a branch below it has a `*`.
    bool crowded = false;  // Its children are mostly IDs, so a new one must prove to be more than that.
    bool late = false;     // Its parent was already crowded, so it may have missed some keys.
    KeyPart part;          // For a database or a type, these are the bytes of its number.

    bool is_name() const { return kind == Kind::name && !part.is_any(); }
    bool is_family() const;
  };
  struct Move {
    Branch *branch, *to;
  };
  class Siblings;
  using Block = std::array<Branch, 128>;

  uint64_t hash_of(const Branch& parent, const KeyPart& part) const;
  Branch* find(const Branch& parent, Kind kind, const KeyPart& part, uint64_t hash) const;
  Branch* find(const Branch& parent, Kind kind, const KeyPart& part) const;
  // Returns the child that counts a key with this part, or null if it would need a new one but has no room.
  struct Arrival {
    bool has_room = false, is_large = false;
    uint64_t position = 0;  // in its database
  };
  Branch* child_for(Branch& parent, Kind kind, KeyPart& part, const Arrival& key);
  bool seen_recently(uint64_t hash);
  Branch& create(Branch& parent, Kind kind, const KeyPart& part, uint64_t hash);
  void attach(Branch& branch, Branch& parent, uint64_t hash);
  void start_move(Branch& branch, Branch& to);
  void complete(const Move& move);

  void begin_sweep(size_t most_children);
  void end_sweep();
  bool fold_children(Branch& parent);

  const HashSeed seed_;
  Branch top_;
  std::vector<std::unique_ptr<Block>> blocks_;
  Branch* unused_ = nullptr;
  size_t made_ = 0, used_ = 0;
  std::vector<Branch*> buckets_ = std::vector<Branch*>(16 * 1024);
  std::vector<uint16_t> seen_;  // fingerprints of parts that crowded branches have turned away
  KeyUsage unplaced_;

  std::vector<Branch*> visits_;
  std::vector<Move> moves_;
  size_t most_children_ = 0;  // A sweep that makes room folds only below branches with more children.
  uint64_t next_sweep_ = 0;   // in keys; it postpones the next sweep after one that has failed
  bool finishing_ = false;
};

}  // namespace holdfast::node
