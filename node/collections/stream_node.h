// A block of stream entries: a listpack in the layout of Redis's stream nodes (docs/formats/rdb.md), so that saving
// is a copy. Shared by reference count between a stream and its clones.
//
//   head:  live entries | deleted entries | number of fields | the fields' names | 0
//   entry: flags | milliseconds, number: each less the block's ID | [number of fields] | fields and values, or with
//          kSameFields the values alone | how many elements of the listpack to go back from here to the flags
//
// Deleted entries are flagged and stay until the whole block is removed. Only live entries are in order. Not
// thread-safe. Errors: a block from outside must pass validate(); all other functions require a valid block. It may
// have integers in longer encodings than ours.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "common/base/result.h"
#include "node/collections/stream_id.h"
#include "node/types/listpack.h"
#include "node/types/shared_count.h"

namespace holdfast::node {

class StreamNode {
 public:
  static constexpr int64_t kDeleted = 1, kSameFields = 2;  // flags
  // The most payload bytes in a block, as in Redis.
  static constexpr size_t kMaxBytes = size_t{1} << 30;

  // Fields and values in turn, at least one pair.
  using Fields = std::span<const std::string_view>;
  using Element = Listpack::Element;

  // Makes a block for a first entry with this ID, with the entry's field names in its head and room for `bytes`.
  StreamNode(StreamId id, Fields fields, size_t bytes = 0);
  // Takes over a valid block.
  StreamNode(StreamId id, Listpack pack);
  StreamNode(const StreamNode& other)
      : pack_(other.pack_.clone()),
        id_(other.id_),
        live_(other.live_),
        deleted_(other.deleted_),
        names_(other.names_) {}

  // Checks every element of a block from outside.
  static Result<> validate(StreamId id, const Listpack& pack);
  // The same, but corrects wrong counts in the block's head. Returns whether there were any.
  static Result<bool> mend(StreamId id, Listpack& pack);
  // Returns a block with this ID and the same entries. Returns null if it might become too large.
  std::unique_ptr<StreamNode> under(StreamId id) const;

  StreamId id() const { return id_; }
  uint32_t live() const { return live_; }
  uint32_t deleted() const { return deleted_; }
  const Listpack& pack() const { return pack_; }
  size_t memory_bytes() const { return allocation_bytes() + pack_.memory_bytes(); }

  static size_t text_bytes(Fields fields);
  // Return whether an entry can be stored at all, and whether this block has room for it.
  static bool storable(Fields fields);
  bool has_room_for(size_t text_bytes, size_t elements) const;
  // Appends an entry. `id` must be greater than all live IDs here, and `text` must be the fields' text_bytes(). If the
  // block must grow, it gets room for further entries too, up to `most` bytes in all.
  void append(StreamId id, Fields fields, size_t text, size_t most);
  void shrink_to_fit() { pack_.shrink_to_fit(); }

  // An entry's place.
  struct Entry {
    StreamId id;
    Listpack::Position at = Listpack::kEnd;      // of the flags
    Listpack::Position fields = Listpack::kEnd;  // of the first field, or value with the block's fields
    uint32_t field_count = 0;
    bool deleted = false;
    bool same_fields = false;
    explicit operator bool() const { return at != Listpack::kEnd; }
  };
  // These return deleted entries too, and false at the end.
  Entry first() const { return read(first_at()); }
  Entry last() const { return read_before(Listpack::kEnd); }
  Entry after(const Entry& entry) const;
  Entry before(const Entry& entry) const { return read_before(entry.at); }
  Entry first_live() const;
  Entry last_live() const;

  // Calls visit(field, value), both Element, for each of the entry's fields.
  template <class Visit>
  void for_each_field(const Entry& entry, Visit&& visit) const {
    Listpack::Position name = entry.same_fields ? master_fields() : entry.fields;
    Listpack::Position value = entry.same_fields ? entry.fields : pack_.next(name);
    for (uint32_t i = 0; i < entry.field_count; ++i) {
      visit(pack_.get(name), pack_.get(value));
      if (i + 1 == entry.field_count) break;
      name = entry.same_fields ? pack_.next(name) : pack_.next(value);
      value = entry.same_fields ? pack_.next(value) : pack_.next(name);
    }
  }

  // Deletes a live entry. Invalidates all Entry objects.
  void erase(const Entry& entry);
  // Deletes live entries from the beginning until stop(entry) returns true. Returns how many.
  template <class Stop>
  size_t erase_front(Stop&& stop) {
    size_t gone = 0;
    for (Entry entry = first(); entry; entry = after(entry)) {
      if (entry.deleted) continue;
      if (stop(entry)) break;
      mark_deleted(entry);
      entry = read(entry.at);  // the elements behind the flags may have moved
      ++gone;
    }
    count_deleted(static_cast<uint32_t>(gone));
    return gone;
  }

 private:
  friend class StreamNodeRef;
  StreamNode(StreamNode&& other) noexcept = default;  // with its owners
  friend class Compaction;
  static size_t allocation_bytes();
  void find_names();
  Listpack::Position master_fields() const { return pack_.next(names_); }  // of the first name
  Listpack::Position first_at() const;
  Entry read(Listpack::Position at) const;
  Entry read_before(Listpack::Position at) const;
  bool has_fields(Fields fields) const;
  void mark_deleted(const Entry& entry);
  void count_deleted(uint32_t more);
  int64_t integer(Listpack::Position at) const { return *pack_.get(at).integer; }

  Listpack pack_;
  StreamId id_;
  uint32_t live_ = 0;
  uint32_t deleted_ = 0;
  SharedCount holders_;
  Listpack::Position names_ = 0;  // of the number of field names in the head
};

// Shared ownership of a node.
class StreamNodeRef {
 public:
  StreamNodeRef() = default;
  explicit StreamNodeRef(StreamNode* node) : node_(node) {}  // `node` must not have another owner
  StreamNodeRef(const StreamNodeRef& other) : node_(other.node_) {
    if (node_ != nullptr) node_->holders_.share();
  }
  StreamNodeRef(StreamNodeRef&& other) noexcept : node_(std::exchange(other.node_, nullptr)) {}
  StreamNodeRef& operator=(StreamNodeRef other) noexcept {
    std::swap(node_, other.node_);
    return *this;
  }
  ~StreamNodeRef() {
    if (node_ != nullptr && node_->holders_.let_go()) delete node_;
  }
  const StreamNode& operator*() const { return *node_; }
  const StreamNode* operator->() const { return node_; }
  bool shared() const { return !node_->holders_.alone(); }
  // Returns the node for changing it. It must not be shared.
  StreamNode& own() { return *node_; }
  // Moves the node and its block if they lie in sparse slabs. The node must not be shared.
  void compact(Compaction& work);

 private:
  StreamNode* node_ = nullptr;
};

}  // namespace holdfast::node
