// A list: a sequence of nodes, each a listpack of many elements, or one large element by itself.
//
// Pushing and popping at the ends is O(1). An index is found by walking the nodes from the nearer end. Nodes are shared
// with clones and copied when they are changed while shared. Text that is an integer is stored as one (listpack.h).
// Executor thread only. list-max-listpack-size, which limits the nodes, is passed with each change, so that it can
// change at any time; existing nodes stay as they are until they change.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/memory/clone_account.h"
#include "common/memory/mutable_text.h"
#include "node/types/listpack.h"
#include "node/types/object.h"
#include "node/types/shared_count.h"

namespace holdfast::node {

class ListObject final : public Object {
 public:
  struct Limits {
    int64_t fill = -2;  // list-max-listpack-size: elements in a node, or -1 to -5 for 4, 8, 16, 32, 64 KB
    // An element of this size gets a node without a listpack, as does one that need not be copied then.
    uint64_t plain_bytes = uint64_t{1} << 30;
  };
  using Element = Listpack::Element;
  static constexpr ValueType kType = ValueType::list;

  static constexpr Packed kEmpty{ValueForm::list, Listpack::kEmptyBytes};

  ListObject();
  explicit ListObject(const LentBytes& lent);
  ~ListObject() override;
  ListObject(const ListObject& other);
  ListObject(ListObject&& other) noexcept;

  ValueType type() const override { return ValueType::list; }
  std::string_view encoding() const override { return "quicklist"; }
  size_t size() const override { return size_; }
  size_t memory_bytes() const override;
  size_t effort() const override { return nodes_.count; }
  std::unique_ptr<Object> clone() const override { return std::make_unique<ListObject>(*this); }
  std::optional<Packed> pack(PackRoom& room) const override;
  void own_bytes();
  void report_to(const memory::CloneAccount& account) override;
  bool restores_parts() const override { return true; }
  void restore(const Entry& part, int64_t number, bool existed) override;
  Object* relocate(Compaction& work) override;
  bool compact(CompactionCursor& cursor, Compaction& work) override;
  enum class End : uint8_t { head, tail };
  bool prefetch(unsigned step) const override;  // both ends
  bool prefetch_end(End end, unsigned step) const;
  void push(End end, std::string_view value, const Limits& limits);
  // Returns the element at an end. For this and the calls that remove it, the list must not be empty.
  Element peek(End end) const;
  void drop_end(End end);
  std::string pop(End end);
  // Calls `take` with the element's text, then removes the element.
  template <class Take>
  void pop(End end, Take&& take) {
    Listpack::Scratch scratch;
    take(peek(end).view(scratch));
    drop_end(end);
  }

  // An element's place, which can move in both directions. Valid until the list changes.
  class Cursor {
   public:
    explicit operator bool() const { return list_ != nullptr; }
    Element operator*() const;
    void next();
    void previous();

   private:
    friend class ListObject;
    const ListObject* list_ = nullptr;
    uint32_t node_ = 0;
    uint32_t skipped_ = 0;       // elements before it in its node; not updated by next() and previous()
    Listpack::Position at_ = 0;  // kEnd in a node with a large element
  };
  // Returns the place of element `index`; negative counts from the end. False if there is no such element.
  Cursor at(int64_t index) const;
  // Returns whichever element is now stored where at() once returned `earlier`, without walking the nodes. That may
  // have been before any change, or in another list, so the caller must recognize the element. False if there is none.
  Cursor at_place_of(const Cursor& earlier) const;
  // Searches a list that is sorted by its elements' bytes. The index is that of the first element not less than `value`.
  struct Bound {
    size_t index = 0;
    bool found = false;
  };
  Bound lower_bound(std::string_view value) const;

  void replace(const Cursor& place, std::string_view value, const Limits& limits);
  void insert(const Cursor& place, bool after, std::string_view value, const Limits& limits);
  // Removes the first `most` elements that are equal to `value` (with `backwards`: the last ones). Returns how many.
  size_t erase_equal(std::string_view value, size_t most, bool backwards);
  // Removes `count` elements from `start` on, which must exist.
  void erase_range(size_t start, size_t count, const Limits& limits);
  // Replaces `removed` elements from `index` on. The inserted texts must not point into the list.
  struct Splice {
    size_t index = 0, removed = 0;
    std::vector<std::string_view> inserted;
    size_t end() const { return index + removed; }
  };
  // Makes many changes in one pass. They must be in ascending order, with at least one element between any two, and
  // their indexes refer to the list before the call.
  void splice(std::span<const Splice> splices, const Limits& limits);

  // Consecutive elements in one node: `count` elements of a listpack from a position on, or one large element.
  struct Stretch {
    const Listpack* pack = nullptr;  // null: the element is `plain`
    Listpack::Position from = Listpack::kEnd;
    size_t count = 1;
    std::string_view plain;
  };
  // Calls visit(Stretch) for `count` elements from `start` on, which must exist.
  template <class Visit>
  void for_stretches(size_t start, size_t count, Visit&& visit) const {
    if (count == 0) return;
    const Cursor first = at(static_cast<int64_t>(start));
    auto from = first.at_;
    size_t before = first.skipped_;
    for (size_t index = first.node_; count > 0; ++index) {
      const Node& node = *nodes_[index];
      if (!node.pack) {
        visit(Stretch{.plain = node.text});
        --count;
      } else {
        const size_t here = std::min<size_t>(count, node.count - before);
        visit(Stretch{&node.pack, from == Listpack::kEnd ? node.pack.first() : from, here, {}});
        count -= here;
      }
      from = Listpack::kEnd;
      before = 0;
    }
  }

  // A node as it is saved: a listpack's block, or the bytes of one large element.
  struct NodeView {
    bool plain;
    std::string_view bytes;
  };
  size_t node_count() const { return nodes_.count; }
  // Returns whether the whole list is one node within these limits.
  bool is_one_pack(const Limits& limits) const { return nodes_.count == 1 && fits(*nodes_[0], 0, 0, limits); }
  NodeView node(size_t index) const;
  // Append a node while loading. `pack` must be valid and not empty.
  void load_packed(Listpack pack, const Limits& limits);
  void load_plain(std::string_view text);

 private:
  struct Node {
    SharedCount holders;
    uint32_t count = 0;
    Listpack pack{nullptr};  // false: the node is one large element, in `text`
    memory::MutableText text;
    size_t memory_bytes() const;
  };
  static_assert(sizeof(Node) == 32);
  // A ring buffer of node pointers. The first and last pointers are stored here too; up to two nodes need no buffer.
  struct Ring {
    Node* ends[2] = {};              // equal if there is one node, null if there is none
    std::unique_ptr<Node*[]> slots;  // null: up to two nodes so far
    uint32_t capacity = 0, head = 0, count = 0;
    Node*& slot(size_t i) const { return slots[(head + i) & (capacity - 1)]; }
    Node*& place(size_t i) { return slots ? slot(i) : ends[i]; }
    Node* operator[](size_t i) const { return slots ? slot(i) : ends[i]; }
    Node* at(End end) const { return ends[static_cast<size_t>(end)]; }
    void set(size_t i, Node* node);
    void insert(size_t i, Node* node);
    void erase(size_t first, size_t number);
    void close_gaps();  // removes null pointers
    void grow();
    void find_ends();
  };

  static bool fits(const Node& node, size_t more_bytes, size_t more_elements, const Limits& limits);
  static bool is_plain(std::string_view value, const Limits& limits) {
    return value.size() >= std::min<uint64_t>(limits.plain_bytes, memory::MutableText::kMappedFrom);
  }
  static Node* make_node(std::string_view value, const Limits& limits);
  size_t end_index(End end) const { return end == End::head ? 0 : nodes_.count - 1; }
  Node& writable(size_t index);
  void adopt(size_t index, Node* node);  // inserts a new node
  void drop(size_t index);
  // Frees a node, and leaves its pointer to the caller.
  void clear(size_t index);
  // Calls `change` with node `index` and updates the counts. The node is copied first if it is shared.
  template <class Change>
  void change_node(size_t index, Change&& change);
  void insert_in_full_node(const Cursor& place, bool after, std::string_view value, const Limits& limits);
  void splice_in_place(const Splice& splice, const Limits& limits);
  void splice_by_rebuilding(std::span<const Splice> splices, const Limits& limits);
  // Finds up to `most` elements of a node that are equal to `value`, the first or the last ones.
  static void find_equal(const Node& node, std::string_view value, size_t most, bool backwards,
                         std::vector<Listpack::Position>& found);
  // Merges node `index` with a neighbour if both fit into one node.
  void merge_around(size_t index, const Limits& limits);
  void release(Node* node);
  // Finds the index of a node that had number `index` before some changes. Returns `index` if it is not found nearby.
  size_t find_again(size_t index, const Node* node) const;
  void compact_ring(Compaction& work);
  void compact_nodes(size_t first, size_t end, Compaction& work);

  // The node of the last list that worked on lent bytes, for the next one.
  static thread_local std::unique_ptr<Node> spare_node_;

  [[no_unique_address]] Ring nodes_;  // leaves room for the next member in its last bytes
  memory::CloneAccount::Number account_;
  size_t size_ = 0;
  size_t node_bytes_ = 0;
};
static_assert(sizeof(ListObject) == 64);  // the pointers to both ends are in one cache line

}  // namespace holdfast::node
