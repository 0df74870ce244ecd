// A stream: entries of fields and values in the order of their IDs, packed into blocks (stream_node.h) under an index
// by each block's ID, and the consumer groups that read it (stream_group.h).
//
// Appending is O(1). Finding an ID takes O(log n) for n blocks, and a walk through a part of one block. Blocks, and
// those of the groups' pending entries, are shared with clones and copied when they change while shared. Executor
// thread only.
//
// To walk in order: `for (StreamRange range(stream, first, last); range.next();)` gives range.id() and
// range.for_each_field(...), and skips deleted entries. DEBUG DIGEST walks like that, then the groups and their pending
// entries. Unlike other values, a stream may be empty.
// While the last block is not shared with a clone, a pointer leads to it directly, so that appending is fast.
// Invariants: a block has no live entries only if trimming by ID left it so, as in Redis; live entries are not before
// their block's ID and not after the next block's ID; first_id() is the ID of the first live entry, or 0-0 if there is
// none.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/memory/clone_account.h"
#include "node/collections/stream_group.h"
#include "node/collections/stream_id_map.h"
#include "node/collections/stream_node.h"
#include "node/collections/stream_producers.h"
#include "node/types/object.h"

namespace holdfast::node {

class StreamObject final : public Object {
 public:
  static constexpr ValueType kType = ValueType::stream;
  using Fields = StreamNode::Fields;
  using Nodes = StreamIdMap<StreamNodeRef>;
  using OwnedGroup = std::unique_ptr<StreamGroup>;
  using Groups =
      std::map<std::string, OwnedGroup, std::less<>, MovableAllocator<std::pair<const std::string, OwnedGroup>>>;
  // Limits of one block; 0: no limit.
  struct Limits {
    uint64_t node_bytes = 4096;   // stream-node-max-bytes
    uint64_t node_entries = 100;  // stream-node-max-entries, deleted ones included
  };

  StreamObject();
  StreamObject(const StreamObject& other);
  StreamObject(StreamObject&& other) noexcept = default;

  ValueType type() const override { return ValueType::stream; }
  bool may_be_empty() const override { return true; }
  std::string_view encoding() const override { return "stream"; }
  size_t size() const override { return length_; }
  size_t memory_bytes() const override { return bytes_; }
  size_t effort() const override;
  std::unique_ptr<Object> clone() const override { return std::make_unique<StreamObject>(*this); }
  void report_to(const memory::CloneAccount& account) override;
  bool restores_parts() const override { return true; }
  Object* relocate(Compaction& work) override;
  bool compact(CompactionCursor& cursor, Compaction& work) override;
  bool prefetch(unsigned step) const override;  // the end of the last block

  StreamId first_id() const { return first_id_; }
  // Returns the ID of the last live entry. The stream must not be empty.
  StreamId last_live_id() const;
  StreamId last_id() const { return last_id_; }                // the greatest ID ever added
  StreamId max_deleted_id() const { return max_deleted_id_; }  // the greatest ID ever deleted by erase()
  uint64_t entries_added() const { return entries_added_; }    // since the stream was created
  void set_last_id(StreamId id);
  // A change of a stream in the keyspace must call set_last_id() before these two.
  void set_max_deleted_id(StreamId id) { max_deleted_id_ = id; }
  void set_entries_added(uint64_t entries) { entries_added_ = entries; }

  // Appends an entry. `id` must be greater than last_id(), and `fields` must be StreamNode::storable().
  void append(StreamId id, Fields fields, const Limits& limits);
  // Returns false if there is no such entry.
  bool erase(StreamId id);
  // The same for an entry that is trimmed out of order. Does not change max_deleted_id().
  bool trim_entry(StreamId id);
  bool contains(StreamId id) const;

  // Removes entries from the beginning: all but the last `keep`, or all before `min_id`.
  struct Trim {
    std::optional<uint64_t> keep;
    StreamId min_id;
    bool whole_blocks = false;  // removes whole blocks only, so more entries may stay
    uint64_t most = 0;          // most entries to remove with whole blocks; 0: no limit
  };
  // Returns the number of entries removed.
  size_t trim(const Trim& rule);

  const Nodes& nodes() const { return nodes_; }
  // Returns how many nodes Redis's radix tree over these blocks' IDs would have. Walks the index.
  size_t radix_nodes() const;

  const Groups& groups() const { return groups_; }
  const StreamGroup* find_group(std::string_view name) const;
  // A handle for changing a group. Its destructor updates the stream's memory count.
  class GroupEdit {
   public:
    GroupEdit(StreamObject& stream, StreamGroup* group)
        : stream_(stream), group_(group), before_(group == nullptr ? 0 : group->memory_bytes()) {}
    ~GroupEdit() {
      if (group_ == nullptr) return;
      stream_.bytes_ = stream_.bytes_ - before_ + group_->memory_bytes();
      if (group_->records_changes()) stream_.keep_changes_of(*group_);
    }
    GroupEdit(const GroupEdit&) = delete;
    GroupEdit& operator=(const GroupEdit&) = delete;
    explicit operator bool() const { return group_ != nullptr; }
    StreamGroup* operator->() const { return group_; }
    StreamGroup& operator*() const { return *group_; }

   private:
    StreamObject& stream_;
    StreamGroup* group_;
    size_t before_;
  };
  GroupEdit edit_group(std::string_view name);
  // Returns false if the group exists already.
  bool create_group(std::string_view name, StreamId last_id, int64_t entries_read);
  bool erase_group(std::string_view name);

  // What producers have added; null if none ever has.
  const StreamProducers* producers() const { return producers_.get(); }
  // Calls change(StreamProducers&), which has these limits if it is new, and updates the memory count.
  template <class Change>
  void change_producers(const ProducerMemory& limits, Change&& change) {
    keep_whole();
    if (producers_ == nullptr) {
      producers_ = std::make_unique<StreamProducers>(limits);
    } else {
      bytes_ -= producers_->memory_bytes();
    }
    change(*producers_);
    bytes_ += producers_->memory_bytes();
  }
  int64_t producer_cleanup_ms() const override {
    return producers_ != nullptr && producers_->has_state() ? producers_->next_cleanup_ms() : kNoProducers;
  }
  void clean_up_producers(int64_t now_ms) override;

  // --- Progress of readers ---
  // Returns whether an entry after `id` may have been deleted by erase().
  bool gaps_after(StreamId id) const;
  // Returns how many entries were ever added up to `id`, or nothing if that is not known without counting.
  std::optional<uint64_t> entries_up_to(StreamId id) const;
  // Returns how many entries a group has still to read, or nothing if that is not known.
  std::optional<uint64_t> lag(const StreamGroup& group) const;
  // Advances a group to `id`, which must be the next entry after those it has read.
  void advance(StreamGroup& group, StreamId id) const;

  // --- Loading ---
  // Call load_node() for each block in the order of their IDs, then load_end() with the file's header, then
  // create_group() for each group (with entries_up_to() its last ID if the file has no entries_read). Fill it through
  // edit_group(): call create_consumer(), and assign() for each pending entry that is not there yet. All input is
  // checked. Wrong values that follow from the entries (their number, the first ID) are corrected.
  Result<bool> load_node(StreamId id, Listpack pack);  // returns whether its counts were corrected
  struct Header {
    uint64_t length = 0;
    StreamId last_id;
    // Only in later versions of the format. If missing, the stream counts as one without deletions.
    std::optional<StreamId> max_deleted_id = {};
    std::optional<uint64_t> entries_added = {};
  };
  std::string load_end(const Header& header);  // returns what was corrected; empty: nothing

 private:
  friend class StreamRange;
  struct WithoutGroups {};
  // Copies neither groups nor producers, although its memory count includes them.
  StreamObject(const StreamObject& other, WithoutGroups);
  // These record what a change is about to overwrite, if there is an undo log.
  void keep_entries();
  void keep_changes_of(StreamGroup& group);
  void keep_whole() const;
  void restore_entries(StreamObject& saved);
  size_t entry_bytes() const;
  StreamNode& writable(const Nodes::Cursor& place);
  // Calls `change` with a block and updates the memory count.
  template <class Change>
  void change_node(const Nodes::Cursor& place, Change&& change);
  void adopt(std::unique_ptr<StreamNode> node);
  void drop(const Nodes::Cursor& place);
  // Call it before a block that is shared is given up.
  void leave(const StreamNode& node) const;
  void begin_node(StreamId id, Fields fields, size_t text, size_t most);
  void drop_empty_from(StreamId id);
  void know_tail();
  void compact_node(StreamNodeRef& ref, Compaction& work);
  void find_first_id();

  // The members that appending and trimming use come first, in one cache line.
  // The last block, if neither it nor the index is shared with a clone; else null.
  mutable StreamNode* tail_ = nullptr;
  size_t length_ = 0;
  StreamId last_id_;
  uint64_t entries_added_ = 0;
  size_t bytes_;
  size_t head_live_ = 0;  // lower bound of the first block's live entries
  Nodes nodes_;
  StreamId first_id_, max_deleted_id_;
  Groups groups_;
  std::unique_ptr<StreamProducers> producers_;
  memory::CloneAccount::Number account_;
};

// Walks the live entries from `first` to `last`, both inclusive, in either direction. Valid until the stream changes.
class StreamRange {
 public:
  enum class Order : uint8_t { forward, backward };
  StreamRange(const StreamObject& stream, StreamId first, StreamId last, Order order = Order::forward);

  // Moves to the next entry. Returns false at the end.
  bool next();
  StreamId id() const { return entry_.id; }
  size_t field_count() const { return entry_.field_count; }
  // Calls visit(field, value), both Listpack::Element, for each of the entry's fields.
  template <class Visit>
  void for_each_field(Visit&& visit) const {
    (*node_)->for_each_field(entry_, visit);
  }

 private:
  StreamObject::Nodes::Cursor node_;
  StreamNode::Entry entry_;
  StreamId first_, last_;
  Order order_;
  bool begun_ = false;
};

}  // namespace holdfast::node
