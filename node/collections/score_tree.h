// The order of a large sorted set: a B+tree of (score, member) pairs that stores the number of pairs in each subtree,
// so that it finds a pair's rank, and the pair of a rank, in O(log n).
//
// Pairs are ordered by score, then by the members' bytes; no two are equal. Scores are not NaN. The tree shares its
// members: it retains a member once for each leaf that refers to it. Nodes are shared too: a copy of the tree is one
// reference to its root, and a change copies only the shared nodes on its path (copy-on-write). Snapshots use such
// copies. Nodes are blocks of 1 KB; all operations but clear() and whole walks touch O(log n) of them.
//
// `Member` must have key() (its bytes), and functions retain_member() and release_member() in its namespace. Executor
// thread only.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <new>
#include <string_view>
#include <utility>

#include "common/memory/prefetch.h"
#include "node/types/block_mover.h"

namespace holdfast::node {

template <class Member>
class ScoreTree {
 public:
  struct Item {
    double score = 0;
    const Member* member = nullptr;
  };

 private:
  struct Node {
    uint32_t references = 1;
    uint32_t count = 0;
  };
  static constexpr size_t kNodeBytes = 1024;
  static constexpr unsigned kLeafItems = 63;  // (1024 - 8) / 16
  static constexpr unsigned kChildren = 36;   // (1024 - 8) / 28
  static constexpr unsigned kStride = 8;      // items that a search skips at a time
  static constexpr unsigned kFewItems = kLeafItems / 3, kFewChildren = kChildren / 3;
  struct Leaf : Node {
    Item items[kLeafItems];
  };
  struct Inner : Node {
    Item lowest[kChildren];  // the first pair under each child
    Node* children[kChildren];
    uint32_t sizes[kChildren];  // number of pairs under each child
  };
  static_assert(sizeof(Leaf) <= kNodeBytes && sizeof(Inner) <= kNodeBytes);

 public:
  // A place in the tree, valid until the tree changes. Moves in both directions; false beyond the ends.
  class Cursor {
   public:
    explicit operator bool() const { return depth_ > 0; }
    const Item& operator*() const {
      const Step& last = path_[depth_ - 1];
      return static_cast<const Leaf*>(last.node)->items[last.index];
    }
    const Item* operator->() const { return &**this; }
    void next() { move<1>(); }
    void previous() { move<-1>(); }

   private:
    friend class ScoreTree;
    template <int kDirection>
    void move();
    struct Step {
      const Node* node;
      unsigned index;
    };
    std::array<Step, 12> path_;  // 12 levels of at least 12 children exceed any memory
    unsigned depth_ = 0;         // 0: beyond the ends
  };

  ScoreTree() = default;
  ScoreTree(const ScoreTree& other)
      : root_(other.root_), height_(other.height_), size_(other.size_), bytes_(other.bytes_) {
    if (root_ != nullptr) ++root_->references;
  }
  ScoreTree(ScoreTree&& other) noexcept { swap(other); }
  ScoreTree& operator=(ScoreTree other) noexcept {
    swap(other);
    return *this;
  }
  ~ScoreTree() { clear(); }

  size_t size() const { return size_; }
  // Returns the bytes of all nodes, including shared ones, without the members.
  size_t memory_bytes() const { return bytes_; }

  // The pair must be absent.
  void insert(double score, const Member& member);
  // Returns false if the pair is absent.
  bool erase(double score, std::string_view member);
  void clear();

  // Makes the pair of `score` and `before`, which must exist, refer to `after`, which must have the same bytes.
  void replace(double score, const Member& before, const Member& after);
  // Does a step of compaction: moves nodes out of sparse slabs, starting with the node that has the pair of this rank.
  // Returns the rank for the next step, 0 after the last. Shared nodes stay.
  size_t compact(size_t rank, Compaction& work);

  // Returns how many pairs come before this one, which need not exist.
  size_t rank(double score, std::string_view member) const {
    return count_by([&](const Item* items, unsigned from, unsigned count) {
      return place_of(items, from, count, score, member, false);
    });
  }
  // The same for a pair that exists with this very member. Faster, because it rarely reads other members' bytes.
  size_t rank(double score, const Member& member) const;
  // Prefetches what rank() will touch, using the score alone. Each step, counted from 0, goes one level deeper; returns
  // false after the last. `at` keeps the place between steps. The tree must not change meanwhile.
  bool prefetch(double score, const void*& at, unsigned step) const;
  // Returns how many pairs have a lower score, or with `inclusive` a lower or equal one.
  size_t count_below(double score, bool inclusive) const {
    return count_by([&](const Item* items, unsigned from, unsigned count) {
      return place_of_score(items, from, count, score, inclusive);
    });
  }
  // Returns how many members are less in byte order, or with `inclusive` less or equal. All scores must be equal.
  size_t count_below_member(std::string_view member, bool inclusive) const {
    return count_by([&](const Item* items, unsigned from, unsigned count) {
      return place_of_member(items, from, count, member, inclusive);
    });
  }

  // Returns the place of the pair with this rank; false if there are not as many pairs.
  Cursor at(size_t rank) const;
  Cursor first() const { return at(0); }
  Cursor last() const { return size_ == 0 ? Cursor() : at(size_ - 1); }

  // Returns whether all invariants hold. For tests.
  bool check() const;

 private:
  static bool comes_after(const Item& item, double score, std::string_view member) {
    return item.score != score ? item.score > score : item.member->key() > member;
  }
  // Prefetches a node, because a search touches cache lines all over it, one after the other.
  static void prefetch(const Node* node) {
    for (size_t at = 0; at < kNodeBytes; at += 128) prefetch_line(reinterpret_cast<const char*>(node) + at);
  }
  // These return the first of the sorted items from `from` on that is not less than the given score or member; with
  // `inclusive`, the first that is greater. The search by score has no branches that could be mispredicted.
  static unsigned place_of_score(const Item* items, unsigned from, unsigned count, double score, bool inclusive) {
    return inclusive ? place_of_score<true>(items, from, count, score)
                     : place_of_score<false>(items, from, count, score);
  }
  template <bool kInclusive>
  static unsigned place_of_score(const Item* items, unsigned from, unsigned count, double score) {
    const auto is_before = [&](unsigned i) -> unsigned {
      return kInclusive ? items[i].score <= score : items[i].score < score;
    };
    unsigned place = from;
    if (count - from < kStride) {
      for (unsigned i = from; i < count; ++i) place += is_before(i);
      return place;
    }
    // Compare every eighth item, then the eight items up to the first of these that is not before. All comparisons are
    // independent of each other, so they run in parallel.
    unsigned strides = 0;
#pragma GCC unroll 8
    for (unsigned i = 1; i <= kLeafItems / kStride; ++i) strides += is_before(std::min(from + i * kStride, count) - 1);
    const unsigned first = std::min(from + strides * kStride, count - kStride);
    place = first;
#pragma GCC unroll 8
    for (unsigned i = 0; i < kStride; ++i) place += is_before(first + i);
    return place;
  }
  static unsigned place_of_member(const Item* items, unsigned from, unsigned count, std::string_view member,
                                  bool inclusive) {
    unsigned low = from, high = count;
    while (low < high) {
      const unsigned middle = (low + high) / 2;
      const int order = items[middle].member->key().compare(member);
      if (order < 0 || (inclusive && order == 0)) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }
  static unsigned place_of(const Item* items, unsigned from, unsigned count, double score, std::string_view member,
                           bool inclusive) {
    const unsigned low = place_of_score<false>(items, from, count, score);
    if (low == count || items[low].score != score) return low;
    const unsigned high = place_of_score<true>(items, low, count, score);
    return place_of_member(items, low, high, member, inclusive);
  }
  // Returns how many pairs come before a place. `find(items, from, count)` finds the place in each node on the way.
  template <class Find>
  size_t count_by(Find&& find) const;
  // Returns the sum of the first `count` sizes.
  static uint32_t pairs_before(const Inner& node, unsigned count) {
    using Four [[gnu::vector_size(16)]] = int32_t;
    static_assert(kChildren % 4 == 0);
    Four sum{}, number{0, 1, 2, 3};
    const int most = static_cast<int>(count);
    for (unsigned i = 0; i < kChildren; i += 4, number += 4) {
      Four sizes;
      std::memcpy(&sizes, node.sizes + i, sizeof sizes);
      sum += sizes & (number < most);
    }
    return static_cast<uint32_t>(sum[0] + sum[1] + sum[2] + sum[3]);
  }
  bool contains(double score, std::string_view member) const;
  // Returns the child that holds the pair, or would hold it.
  static unsigned child_for(const Inner& node, double score, std::string_view member) {
    return place_of(node.lowest, 1, node.count, score, member, true) - 1;
  }
  static unsigned place_in(const Leaf& node, double score, std::string_view member) {
    return place_of(node.items, 0, node.count, score, member, false);
  }

  void swap(ScoreTree& other) noexcept {
    std::swap(root_, other.root_);
    std::swap(height_, other.height_);
    std::swap(size_, other.size_);
    std::swap(bytes_, other.bytes_);
  }
  template <class Kind>
  Kind* make() {
    void* block = std::malloc(kNodeBytes);
    if (block == nullptr) throw std::bad_alloc();
    bytes_ += kNodeBytes;
    return new (block) Kind();
  }
  static void release(Node* node, unsigned height);
  // Returns the node for changing it. If it is shared, puts a copy in its place first.
  Node* writable(Node*& place, unsigned height);
  static Leaf& leaf(Node* node) { return *static_cast<Leaf*>(node); }
  static Inner& inner(Node* node) { return *static_cast<Inner*>(node); }
  static const Item& lowest(const Node* node, unsigned height) {
    return height == 0 ? static_cast<const Leaf*>(node)->items[0] : static_cast<const Inner*>(node)->lowest[0];
  }
  static uint32_t pairs(const Node* node, unsigned height) {
    if (height == 0) return node->count;
    uint32_t total = 0;
    for (unsigned i = 0; i < node->count; ++i) total += static_cast<const Inner*>(node)->sizes[i];
    return total;
  }
  // Updates what the parent stores about child `index`.
  static void refresh(Inner& node, unsigned index, unsigned child_height) {
    node.lowest[index] = lowest(node.children[index], child_height);
    node.sizes[index] = pairs(node.children[index], child_height);
  }

  // Inserts under `place`. If that node had to be split, returns its new right neighbour, else null. `last`: the node
  // is the rightmost of its level.
  Node* insert_under(Node*& place, unsigned height, const Item& item, bool last);
  Node* insert_into_leaf(Node*& place, const Item& item, bool last);
  // Inserts `child` at `index`. Returns the new right neighbour of `node` if it had to be split, else null.
  Node* add_child(Inner& node, unsigned index, Node* child, unsigned height);
  // Moves some pairs of leaf `index`, which is full, to a neighbour that has room. This keeps leaves well filled.
  void share_with_neighbour(Inner& node, unsigned index);
  void erase_under(Node*& place, unsigned height, double score, std::string_view member);
  // Balances child `index`, which has few elements, with a neighbour, or merges the two.
  void refill(Inner& node, unsigned index, unsigned child_height);
  // Moves elements from the end of child `index` to the front of the next, or (negative) the other way round.
  void shift(Inner& node, unsigned index, int elements, unsigned child_height);
  // Returns how many pairs of this subtree lie before the place where it stopped.
  size_t compact_under(Node*& place, unsigned height, size_t rank, Compaction& work);
  static bool check_under(const Node* node, unsigned height, const Item*& previous);

  Node* root_ = nullptr;
  unsigned height_ = 0;  // number of inner levels
  size_t size_ = 0;
  size_t bytes_ = 0;
};

}  // namespace holdfast::node

#include "node/collections/score_tree_inl.h"  // IWYU pragma: keep
