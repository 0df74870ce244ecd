#include "node/collections/stream_object.h"

#include <algorithm>
#include <array>
#include <vector>

#include "common/base/assert.h"
#include "common/memory/allocation.h"
#include "common/memory/prefetch.h"
#include "node/keyspace/undo_log.h"

namespace holdfast::node {

namespace {

constexpr size_t kMaxRoomAhead = 4096;   // most bytes that a new block reserves for further entries
constexpr size_t kGroupEntryBytes = 96;  // per entry of the map, including the name's string object

size_t name_bytes(std::string_view name) {
  return kGroupEntryBytes + (name.size() < sizeof(std::string) / 2 ? 0 : allocation_size(name.size() + 1));
}

}  // namespace

StreamObject::StreamObject() : bytes_(allocation_size(sizeof(StreamObject))) {}

StreamObject::StreamObject(const StreamObject& other, WithoutGroups)
    : Object(other),
      length_(other.length_),
      last_id_(other.last_id_),
      entries_added_(other.entries_added_),
      bytes_(other.bytes_),
      head_live_(other.head_live_),
      nodes_(other.nodes_),
      first_id_(other.first_id_),
      max_deleted_id_(other.max_deleted_id_) {
  bytes_ = bytes_ - other.nodes_.memory_bytes() + nodes_.memory_bytes();
  other.tail_ = nullptr;
}

StreamObject::StreamObject(const StreamObject& other) : StreamObject(other, WithoutGroups()) {
  for (const auto& [name, group] : other.groups_) {
    const auto copy = groups_.emplace(name, std::make_unique<StreamGroup>(*group)).first;
    bytes_ = bytes_ - group->memory_bytes() + copy->second->memory_bytes();
  }
  if (other.producers_ != nullptr) producers_ = std::make_unique<StreamProducers>(*other.producers_);
}

void StreamObject::report_to(const memory::CloneAccount& account) {
  account_.set(account);
  // Groups are copied, but for the blocks of pending entries. Reading changes those at once.
  for (const auto& [name, group] : groups_) account_.leave(name_bytes(name) + group->memory_bytes());
  if (producers_ != nullptr) account_.leave(producers_->memory_bytes());
}

void StreamObject::leave(const StreamNode& node) const {
  constexpr size_t kIndexEntry = sizeof(StreamId) + sizeof(StreamNodeRef);
  account_.leave(node.memory_bytes() + kIndexEntry);
}

size_t StreamObject::effort() const {
  size_t blocks = nodes_.size();
  for (const auto& [name, group] : groups_) {
    blocks += 1 + 2 * group->pending().block_count() + 3 * group->consumers().size();
  }
  if (producers_ != nullptr) blocks += producers_->memory_bytes() / 64;
  return blocks;
}

bool StreamObject::prefetch(unsigned step) const {
  if (tail_ == nullptr) return false;
  switch (step) {
    case 0:
      touch(tail_);
      touch(reinterpret_cast<const char*>(tail_ + 1) - 1);
      return true;
    case 1:
      tail_->pack().prefetch(64);
      return true;
    default:
      tail_->pack().prefetch_end();
      return false;
  }
}

// --- Blocks ---

StreamNode& StreamObject::writable(const Nodes::Cursor& place) {
  const size_t index_before = nodes_.memory_bytes();
  StreamNodeRef& ref = nodes_.edit(place);
  bytes_ = bytes_ - index_before + nodes_.memory_bytes();
  if (ref.shared()) {
    leave(*ref);
    StreamNodeRef copy(new StreamNode(*ref));
    bytes_ = bytes_ - ref->memory_bytes() + copy->memory_bytes();
    ref = std::move(copy);
  }
  return ref.own();
}

template <class Change>
void StreamObject::change_node(const Nodes::Cursor& place, Change&& change) {
  StreamNode& node = writable(place);
  head_live_ = 0;
  bytes_ -= node.memory_bytes();
  length_ -= node.live();
  change(node);
  length_ += node.live();
  bytes_ += node.memory_bytes();
}

void StreamObject::adopt(std::unique_ptr<StreamNode> node) {
  tail_ = nullptr;
  bytes_ = bytes_ - nodes_.memory_bytes() + node->memory_bytes();
  length_ += node->live();
  const StreamId id = node->id();
  const bool fresh = nodes_.insert(id, StreamNodeRef(node.release()));
  HOLDFAST_ASSERT(fresh);
  bytes_ += nodes_.memory_bytes();
}

void StreamObject::drop(const Nodes::Cursor& place) {
  if (&**place == tail_) tail_ = nullptr;
  head_live_ = 0;
  if (nodes_.shared(place) || (*place).shared()) leave(**place);
  bytes_ -= (*place)->memory_bytes() + nodes_.memory_bytes();
  length_ -= (*place)->live();
  nodes_.erase(place);
  bytes_ += nodes_.memory_bytes();
}

// Removes the last blocks with IDs not less than `id`. `id` must be after all live entries, so these blocks have none.
// They exist if trimming has left them empty and XSETID has then lowered the last ID.
void StreamObject::drop_empty_from(StreamId id) {
  for (Nodes::Cursor tail = nodes_.last(); tail && tail.id() >= id; tail = nodes_.last()) {
    HOLDFAST_ASSERT((*tail)->live() == 0);
    drop(tail);
  }
}

// Sets tail_ to the last block, after copying it if it is shared.
void StreamObject::know_tail() {
  const Nodes::Cursor tail = nodes_.last();
  tail_ = tail ? &writable(tail) : nullptr;
}

void StreamObject::find_first_id() {
  StreamRange live(*this, kFirstStreamId, kLastStreamId);
  first_id_ = live.next() ? live.id() : StreamId();
}

StreamId StreamObject::last_live_id() const {
  StreamRange live(*this, kFirstStreamId, kLastStreamId, StreamRange::Order::backward);
  const bool found = live.next();
  HOLDFAST_ASSERT(found);
  return live.id();
}

// --- Undoing ---

void StreamObject::keep_entries() {
  UndoLog::Change* const change = UndoLog::Change::of(this);
  if (change == nullptr || !change->is_first_save()) return;
  change->keep_inverse([saved = StreamObject(*this, WithoutGroups())](Object& stream) mutable {
    static_cast<StreamObject&>(stream).restore_entries(saved);
  });
}

void StreamObject::keep_changes_of(StreamGroup& group) {
  auto recorded = group.take_changes();
  UndoLog::Change* const change = UndoLog::Change::of(this);
  if (change == nullptr) return;
  change->keep_inverse([changes = std::move(recorded)](Object& stream) {
    static_cast<StreamObject&>(stream).edit_group(changes->group)->undo(*changes);
  });
}

void StreamObject::keep_whole() const {
  if (UndoLog::Change* change = UndoLog::Change::of(this)) change->keep_whole();
}

size_t StreamObject::entry_bytes() const {
  size_t bytes = nodes_.memory_bytes();
  for (auto at = nodes_.first(); at; at.next()) bytes += (*at)->memory_bytes();
  return bytes;
}

void StreamObject::restore_entries(StreamObject& saved) {
  bytes_ = bytes_ - entry_bytes() + saved.entry_bytes();
  std::destroy_at(&nodes_);
  std::construct_at(&nodes_, std::move(saved.nodes_));
  tail_ = nullptr;
  length_ = saved.length_;
  head_live_ = saved.head_live_;
  entries_added_ = saved.entries_added_;
  first_id_ = saved.first_id_;
  last_id_ = saved.last_id_;
  max_deleted_id_ = saved.max_deleted_id_;
}

// --- Entries ---

void StreamObject::set_last_id(StreamId id) {
  keep_entries();
  // The IDs of deleted entries can now be used again, and those that are still pending become claimable.
  if (id < last_id_) {
    for (const auto& [name, group] : groups_) edit_group(name)->reset_delivery_index();
  }
  last_id_ = id;
}

void StreamObject::append(StreamId id, Fields fields, const Limits& limits) {
  HOLDFAST_ASSERT(id > last_id_ && fields.size() >= 2);
  keep_entries();
  const size_t text = StreamNode::text_bytes(fields);
  const uint64_t most =
      limits.node_bytes == 0 ? StreamNode::kMaxBytes : std::min<uint64_t>(limits.node_bytes, StreamNode::kMaxBytes);
  const auto fits = [&](const StreamNode& node) {
    return node.pack().size_bytes() + text < most && node.has_room_for(text, fields.size()) &&
           (limits.node_entries == 0 || uint64_t{node.live()} + node.deleted() < limits.node_entries);
  };
  if (tail_ == nullptr || tail_->id() >= id) {
    drop_empty_from(id);
    const Nodes::Cursor tail = nodes_.last();
    if (tail && fits(**tail)) know_tail();
  }
  if (tail_ != nullptr && fits(*tail_)) {
    const size_t before = tail_->pack().memory_bytes();
    tail_->append(id, fields, text, most);
    bytes_ = bytes_ - before + tail_->pack().memory_bytes();
    ++length_;
  } else {
    begin_node(id, fields, text, most);
  }
  ++entries_added_;
  last_id_ = id;
  if (length_ == 1) first_id_ = id;
}

void StreamObject::begin_node(StreamId id, Fields fields, size_t text, size_t most) {
  size_t room = 0;
  if (const Nodes::Cursor full = nodes_.last()) {
    const size_t live = head_live_;
    if (!(*full).shared()) change_node(full, [](StreamNode& node) { node.shrink_to_fit(); });
    head_live_ = live;
    room = std::min((*nodes_.last())->pack().size_bytes(), kMaxRoomAhead);  // the new block will likely be as large
  }
  auto fresh = std::make_unique<StreamNode>(id, fields, room);
  fresh->append(id, fields, text, most);
  adopt(std::move(fresh));
  know_tail();
}

bool StreamObject::contains(StreamId id) const { return StreamRange(*this, id, id).next(); }

bool StreamObject::erase(StreamId id) {
  if (!trim_entry(id)) return false;
  max_deleted_id_ = std::max(max_deleted_id_, id);
  return true;
}

bool StreamObject::trim_entry(StreamId id) {
  keep_entries();
  const Nodes::Cursor place = nodes_.last_up_to(id);
  if (!place) return false;
  StreamNode::Entry entry = (*place)->first();
  while (entry && (entry.deleted || entry.id < id)) entry = (*place)->after(entry);
  if (!entry || entry.id != id) return false;
  if ((*place)->live() == 1) {
    drop(place);
  } else {
    change_node(place, [&](StreamNode& node) { node.erase(entry); });
  }
  if (id == first_id_) find_first_id();
  return true;
}

size_t StreamObject::trim(const Trim& rule) {
  keep_entries();
  size_t gone = 0;
  while (!rule.keep || length_ > *rule.keep) {
    if (rule.keep && rule.whole_blocks && length_ < *rule.keep + head_live_) break;
    const Nodes::Cursor head = nodes_.first();
    if (!head) break;
    const size_t live = (*head)->live();
    head_live_ = live;
    if (rule.most > 0 && gone + live > rule.most) break;
    const bool whole = rule.keep ? length_ - live >= *rule.keep : (*head)->last().id < rule.min_id;
    if (whole) {
      drop(head);
      gone += live;
      continue;
    }
    if (!rule.whole_blocks) {
      size_t left = rule.keep ? length_ - *rule.keep : 0;
      const auto stop = [&](const StreamNode::Entry& entry) {
        return rule.keep ? left-- == 0 : entry.id >= rule.min_id;
      };
      // Check first, so that a shared block is copied only if it loses entries.
      const StreamNode::Entry first_live = (*head)->first_live();
      if (first_live && (rule.keep || first_live.id < rule.min_id)) {
        change_node(head, [&](StreamNode& node) { gone += node.erase_front(stop); });
      }
    }
    break;
  }
  if (gone > 0) find_first_id();
  return gone;
}

size_t StreamObject::radix_nodes() const {
  if (nodes_.empty()) return 1;
  std::vector<std::array<char, StreamId::kBytes>> keys;
  keys.reserve(nodes_.size());
  for (auto at = nodes_.first(); at; at.next()) keys.push_back(at.id().key());
  // Each chain of bytes without a branch, each branch and each end is one node.
  const auto count = [&](auto&& self, size_t begin, size_t end, size_t depth) -> size_t {
    if (end - begin == 1) return (depth < StreamId::kBytes ? 1 : 0) + 1;
    const auto& low = keys[begin];
    const auto& high = keys[end - 1];
    size_t common = depth;
    while (low[common] == high[common]) ++common;
    size_t nodes = (common > depth ? 1 : 0) + 1;
    for (size_t from = begin; from < end;) {
      size_t to = from + 1;
      while (to < end && keys[to][common] == keys[from][common]) ++to;
      nodes += self(self, from, to, common + 1);
      from = to;
    }
    return nodes;
  };
  return count(count, 0, keys.size(), 0);
}

// --- Groups ---

const StreamGroup* StreamObject::find_group(std::string_view name) const {
  const auto found = groups_.find(name);
  return found == groups_.end() ? nullptr : found->second.get();
}

StreamObject::GroupEdit StreamObject::edit_group(std::string_view name) {
  const auto found = groups_.find(name);
  if (found != groups_.end() && UndoLog::Change::of(this) != nullptr) found->second->record_changes(name);
  return {*this, found == groups_.end() ? nullptr : found->second.get()};
}

bool StreamObject::create_group(std::string_view name, StreamId last_id, int64_t entries_read) {
  if (groups_.contains(name)) return false;
  keep_whole();
  const auto place = groups_.try_emplace(std::string(name)).first;
  place->second = std::make_unique<StreamGroup>();
  place->second->last_id = last_id;
  place->second->entries_read = entries_read;
  bytes_ += name_bytes(name) + place->second->memory_bytes();
  return true;
}

bool StreamObject::erase_group(std::string_view name) {
  const auto found = groups_.find(name);
  if (found == groups_.end()) return false;
  keep_whole();
  bytes_ -= name_bytes(name) + found->second->memory_bytes();
  groups_.erase(found);
  return true;
}

// --- Producers ---

void StreamObject::clean_up_producers(int64_t now_ms) {
  constexpr size_t kIdsAtOnce = 128;
  change_producers({}, [&](StreamProducers& producers) { producers.clean_up(now_ms, kIdsAtOnce); });
}

// --- Progress of readers ---

bool StreamObject::gaps_after(StreamId id) const {
  return length_ > 0 && first_id_ <= max_deleted_id_ && id < max_deleted_id_;
}

std::optional<uint64_t> StreamObject::entries_up_to(StreamId id) const {
  if (entries_added_ == 0) return 0;
  if (length_ == 0 && id <= last_id_) return entries_added_;
  if (id == last_id_) return entries_added_;
  if (id > last_id_) return std::nullopt;
  // Before the last ID, the count is known only up to the first entry, and only if no entry after it has been deleted.
  if (!max_deleted_id_.is_zero() && max_deleted_id_ >= first_id_) return std::nullopt;
  if (id < first_id_) return entries_added_ - length_;
  if (id == first_id_) return entries_added_ - length_ + 1;
  return std::nullopt;
}

std::optional<uint64_t> StreamObject::lag(const StreamGroup& group) const {
  if (entries_added_ == 0) return 0;
  if (group.entries_read != StreamGroup::kUnknown && !gaps_after(group.last_id)) {
    // What was trimmed before the group had read it is not left to read.
    const auto unread = static_cast<int64_t>(entries_added_ - static_cast<uint64_t>(group.entries_read));
    return static_cast<uint64_t>(std::min(unread, static_cast<int64_t>(length_)));
  }
  if (length_ == 0 || group.last_id >= last_live_id()) return 0;
  const auto read = entries_up_to(group.last_id);
  return read ? std::optional<uint64_t>(entries_added_ - *read) : std::nullopt;
}

void StreamObject::advance(StreamGroup& group, StreamId id) const {
  const bool countable = group.entries_read != StreamGroup::kUnknown && group.entries_read < INT64_MAX;
  // Entries between the two may have been trimmed or deleted.
  if (countable && group.last_id >= first_id_ && !gaps_after(group.last_id)) {
    ++group.entries_read;
  } else if (entries_added_ > 0) {
    const auto read = entries_up_to(id);
    group.entries_read = read ? StreamGroup::known_count(*read) : StreamGroup::kUnknown;
  }
  group.last_id = id;
}

// --- Loading ---

Result<bool> StreamObject::load_node(StreamId id, Listpack pack) {
  const auto mended = StreamNode::mend(id, pack);
  if (!mended) return mended;
  auto node = std::make_unique<StreamNode>(id, std::move(pack));
  const Nodes::Cursor before = nodes_.last();
  const StreamNode::Entry head = node->first_live();
  if ((before && before.id() >= id) || (length_ > 0 && (head ? std::min(head.id, id) : id) <= last_id_)) {
    return fail("a stream's blocks are not in the order of their IDs");
  }
  if (head) {
    last_id_ = node->last_live().id;
    // After XSETID has lowered the last ID, Redis appends to a block without live entries even if the block's ID is
    // greater.
    if (head.id < id) node = node->under(head.id);
    if (node == nullptr) return fail("a stream's block is too large");
    drop_empty_from(head.id);
  }
  adopt(std::move(node));
  return *mended;
}

std::string StreamObject::load_end(const Header& header) {
  std::string corrected;
  const auto correct = [&]<class... Args>(fmt::format_string<Args...> text, Args&&... args) {
    corrected += (corrected.empty() ? "" : "; ") + fmt::format(text, std::forward<Args>(args)...);
  };
  if (header.length != length_) correct("its length was said to be {}, and is {}", header.length, length_);
  last_id_ = header.last_id;
  if (length_ > 0 && last_live_id() > header.last_id) {
    last_id_ = last_live_id();
    correct("its last ID was said to be {}, and is {}", std::string_view(header.last_id.text()),
            std::string_view(last_id_.text()));
  }
  find_first_id();
  max_deleted_id_ = header.max_deleted_id.value_or(StreamId());
  entries_added_ = header.entries_added.value_or(length_);
  if (entries_added_ < length_) {
    correct("{} entries were said to have been added, and there are {}", entries_added_, length_);
    entries_added_ = length_;
  }
  know_tail();
  return corrected;
}

// --- Walking ---

StreamRange::StreamRange(const StreamObject& stream, StreamId first, StreamId last, Order order)
    : first_(first), last_(last), order_(order) {
  const auto& nodes = stream.nodes_;
  node_ = nodes.last_up_to(order == Order::forward ? first : last);
  if (!node_ && order == Order::forward) node_ = nodes.first();
}

bool StreamRange::next() {
  const bool forward = order_ == Order::forward;
  while (node_) {
    const StreamNode& node = **node_;
    if (!begun_) {
      entry_ = forward ? node.first() : node.last();
      begun_ = true;
    } else {
      entry_ = forward ? node.after(entry_) : node.before(entry_);
    }
    if (!entry_) {
      forward ? node_.next() : node_.previous();
      begun_ = false;
      continue;
    }
    // Skip deleted entries before comparing IDs: they may be out of order, because XSETID can lower the last ID.
    if (entry_.deleted) continue;
    if (forward ? entry_.id > last_ : entry_.id < first_) {
      node_ = {};
      break;
    }
    if (entry_.id < first_ || entry_.id > last_) continue;
    return true;
  }
  return false;
}

}  // namespace holdfast::node
