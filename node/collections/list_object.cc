#include "node/collections/list_object.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "common/base/assert.h"
#include "common/memory/allocation.h"
#include "common/memory/prefetch.h"
#include "node/keyspace/undo_log.h"

namespace holdfast::node {

namespace {

constexpr size_t kMaxPackedBytes = 8192;  // for a node limited by its number of elements
// From this size on a node's block doubles when it is full, up to the node's limit, instead of being copied for every
// few elements.
constexpr size_t kGrowing = 1024;
// A node added at an end next to a full one starts with 1/kFirstShare of the node's limit.
constexpr size_t kFirstShare = 4;

// Only changes at the ends have a cheap inverse. Before any other, the undo log clones the list, which shares its nodes.
void keep_whole_list(const ListObject& list) {
  if (UndoLog::Change* change = UndoLog::Change::of(&list)) change->keep_whole();
}

size_t most_bytes(const ListObject::Limits& limits) {
  if (limits.fill >= 0) return kMaxPackedBytes;
  return size_t{4096} << (static_cast<unsigned>(std::min<int64_t>(-limits.fill, 5)) - 1);
}

}  // namespace

// --- Nodes ---

size_t ListObject::Node::memory_bytes() const {
  return allocation_size(sizeof(Node)) + (pack ? pack.memory_bytes() : text.memory_bytes());
}

void ListObject::Ring::grow() {
  const uint32_t larger = std::max<uint32_t>(4, capacity * 2);
  auto fresh = std::make_unique<Node*[]>(larger);
  for (uint32_t i = 0; i < count; ++i) fresh[i] = (*this)[i];
  slots = std::move(fresh);
  capacity = larger;
  head = 0;
}

void ListObject::Ring::find_ends() {
  ends[0] = count == 0 ? nullptr : (*this)[0];
  ends[1] = count == 0 ? nullptr : (*this)[count - 1];
}

void ListObject::Ring::set(size_t i, Node* node) {
  if (slots) slot(i) = node;
  if (i == 0) ends[0] = node;
  if (i + 1 == count) ends[1] = node;
}

void ListObject::Ring::insert(size_t i, Node* node) {
  if (!slots && count < 2) {
    if (i == 0) ends[0] = node;
    if (i == count) ends[1] = node;
    ++count;
    return;
  }
  if (!slots || count == capacity) grow();
  ++count;
  if (i < count / 2) {
    head = (head - 1) & (capacity - 1);
    for (size_t k = 0; k < i; ++k) slot(k) = slot(k + 1);
  } else {
    for (size_t k = count - 1; k > i; --k) slot(k) = slot(k - 1);
  }
  slot(i) = node;
  find_ends();
}

void ListObject::Ring::erase(size_t first, size_t number) {
  const size_t behind = count - first - number;
  if (slots && first < behind) {
    for (size_t k = first; k > 0; --k) slot(k - 1 + number) = slot(k - 1);
    head = static_cast<uint32_t>(head + number) & (capacity - 1);
  } else {
    for (size_t k = first; k < first + behind; ++k) place(k) = place(k + number);
  }
  count -= static_cast<uint32_t>(number);
  find_ends();
}

void ListObject::Ring::close_gaps() {
  uint32_t kept = 0;
  for (uint32_t i = 0; i < count; ++i) {
    if (Node* const node = place(i); node != nullptr) place(kept++) = node;
  }
  count = kept;
  find_ends();
}

constinit thread_local std::unique_ptr<ListObject::Node> ListObject::spare_node_;

ListObject::ListObject() = default;

ListObject::ListObject(const LentBytes& lent) {
  if (lent.size == Listpack::kEmptyBytes.size()) return;
  Node* node = spare_node_.release();
  if (node == nullptr) node = new Node;
  node->pack = Listpack(lent);
  size_ = node->count = static_cast<uint32_t>(node->pack.count());
  node_bytes_ = node->memory_bytes();
  nodes_.ends[0] = nodes_.ends[1] = node;
  nodes_.count = 1;
}

ListObject::ListObject(const ListObject& other) : Object(other), size_(other.size_), node_bytes_(other.node_bytes_) {
  for (uint32_t i = 0; i < other.nodes_.count; ++i) {
    other.nodes_[i]->holders.share();
    nodes_.insert(i, other.nodes_[i]);
    if (nodes_[i]->pack.lent()) writable(i);  // copies it
  }
}

std::optional<Packed> ListObject::pack(PackRoom&) const {
  if (nodes_.count != 1 || !nodes_.at(End::head)->pack) return std::nullopt;
  return nodes_.at(End::head)->pack.as(ValueForm::list);
}

void ListObject::own_bytes() {
  for (uint32_t i = 0; i < nodes_.count; ++i) {
    if (nodes_[i]->pack.lent()) change_node(i, [](Node& node) { node.pack.own_bytes(); });
  }
}

ListObject::ListObject(ListObject&& other) noexcept
    : Object(other),
      nodes_(std::exchange(other.nodes_, {})),
      account_(std::move(other.account_)),
      size_(std::exchange(other.size_, 0)),
      node_bytes_(std::exchange(other.node_bytes_, 0)) {}

ListObject::~ListObject() {
  account_.leave_all();
  for (uint32_t i = 0; i < nodes_.count; ++i) release(nodes_[i]);
}

void ListObject::release(Node* node) {
  if (node->pack.lent() && node->holders.alone()) return spare_node_.reset(node);
  if (account_ && !node->holders.alone()) account_.leave(node->memory_bytes());
  if (node->holders.let_go()) delete node;
}

void ListObject::report_to(const memory::CloneAccount& account) {
  account_.set(account);
  account_.leave(memory_bytes() - node_bytes_);  // these were never shared
}

size_t ListObject::memory_bytes() const {
  return allocation_size(sizeof(ListObject)) +
         (nodes_.capacity > 0 ? allocation_size(nodes_.capacity * sizeof(Node*)) : 0) + node_bytes_;
}

ListObject::Node& ListObject::writable(size_t index) {
  Node* const place = nodes_[index];
  if (place->holders.alone()) return *place;
  auto* copy = new Node;
  copy->count = place->count;
  if (place->pack) {
    copy->pack = place->pack.clone();
  } else {
    copy->text = memory::MutableText(std::string_view(place->text));
  }
  node_bytes_ = node_bytes_ - place->memory_bytes() + copy->memory_bytes();
  nodes_.set(index, copy);
  release(place);
  return *copy;
}

template <class Change>
void ListObject::change_node(size_t index, Change&& change) {
  Node& node = writable(index);
  node_bytes_ -= node.memory_bytes();
  const uint32_t before = node.count;
  change(node);
  node_bytes_ += node.memory_bytes();
  size_ = size_ - before + node.count;
}

void ListObject::adopt(size_t index, Node* node) {
  nodes_.insert(index, node);
  size_ += node->count;
  node_bytes_ += node->memory_bytes();
}

void ListObject::clear(size_t index) {
  Node* node = nodes_[index];
  size_ -= node->count;
  node_bytes_ -= node->memory_bytes();
  release(node);
}

void ListObject::drop(size_t index) {
  clear(index);
  nodes_.erase(index, 1);
}

bool ListObject::fits(const Node& node, size_t more_bytes, size_t more_elements, const Limits& limits) {
  if (!node.pack || !node.pack.has_room_for(more_bytes)) return false;
  if (node.pack.size_bytes() + more_bytes > most_bytes(limits)) return false;
  return limits.fill < 0 || node.count + more_elements <= static_cast<size_t>(std::max<int64_t>(limits.fill, 1));
}

ListObject::Node* ListObject::make_node(std::string_view value, const Limits& limits) {
  auto* node = new Node;
  node->count = 1;
  if (is_plain(value, limits)) {
    node->text = memory::MutableText(value);
  } else {
    node->pack = Listpack();
    node->pack.append(value);
  }
  return node;
}

bool ListObject::prefetch(unsigned step) const {
  const bool more = prefetch_end(End::tail, step);
  return (nodes_.count > 1 && prefetch_end(End::head, step)) || more;
}

bool ListObject::prefetch_end(End end, unsigned step) const {
  const Node* node = nodes_.at(end);
  if (node == nullptr) return false;
  switch (step) {
    case 0:
      touch(node);
      return true;
    case 1:
      if (node->pack) node->pack.prefetch_front();
      return end == End::tail;
    default:
      if (node->pack) node->pack.prefetch_end();
      return false;
  }
}

// --- The ends ---

void ListObject::push(End end, std::string_view value, const Limits& limits) {
  if (UndoLog::Change* change = UndoLog::Change::of(this)) change->keep_part({}, std::to_underlying(end), false);
  const Node* beside = nodes_.at(end);
  if (beside == nullptr || is_plain(value, limits)) {
    return adopt(end == End::head ? 0 : nodes_.count, make_node(value, limits));
  }
  const bool in_front = end == End::head;
  const Listpack::Form form(value);
  if (fits(*beside, form.bytes, 1, limits)) {
    Node& node = writable(end_index(end));
    const size_t before = node.pack.memory_bytes();
    if (node.pack.size_bytes() >= kGrowing) node.pack.make_room(form.bytes, in_front, most_bytes(limits));
    node.pack.push(in_front, value, form);
    ++node.count;
    ++size_;
    node_bytes_ += node.pack.memory_bytes() - before;
    return;
  }
  Node* fresh = make_node(value, limits);
  // Next to a full node, this one is likely to become as large: reserve room now.
  if (limits.fill < 0 && beside->pack && beside->pack.size_bytes() >= most_bytes(limits) / 2) {
    const size_t share = most_bytes(limits) / kFirstShare;
    if (form.bytes < share / 2) fresh->pack.make_room(share - fresh->pack.size_bytes(), in_front, share);
  }
  adopt(in_front ? 0 : nodes_.count, fresh);
}

ListObject::Element ListObject::peek(End end) const {
  HOLDFAST_ASSERT(size_ > 0);
  const Node& node = *nodes_.at(end);
  if (!node.pack) return {std::nullopt, node.text};
  return node.pack.get(end == End::head ? node.pack.first() : node.pack.last());
}

void ListObject::drop_end(End end) {
  if (UndoLog::Change* change = UndoLog::Change::of(this)) [[unlikely]] {
    Listpack::Scratch scratch;
    const std::string_view text = peek(end).view(scratch);
    text.size() < memory::MutableText::kHeldFrom ? change->keep_part(text, std::to_underlying(end), true)
                                                 : change->keep_whole();
  }
  const size_t index = end_index(end);
  if (nodes_.at(end)->count == 1) return drop(index);
  change_node(index, [&](Node& node) {
    node.pack.erase(end == End::head ? node.pack.first() : node.pack.last());
    --node.count;
  });
}

std::string ListObject::pop(End end) {
  std::string taken;
  pop(end, [&](std::string_view value) { taken = value; });
  return taken;
}

void ListObject::restore(const Entry& part, int64_t number, bool existed) {
  const auto end = static_cast<End>(number);
  existed ? push(end, part.text(), {}) : drop_end(end);
}

// --- Places ---

ListObject::Element ListObject::Cursor::operator*() const {
  const Node& node = *list_->nodes_[node_];
  if (!node.pack) return {std::nullopt, node.text};
  return node.pack.get(at_);
}

void ListObject::Cursor::next() {
  const Node& node = *list_->nodes_[node_];
  if (node.pack && (at_ = node.pack.next(at_)) != Listpack::kEnd) return;
  if (++node_ == list_->nodes_.count) {
    list_ = nullptr;
    return;
  }
  const Node& following = *list_->nodes_[node_];
  at_ = following.pack ? following.pack.first() : Listpack::kEnd;
}

void ListObject::Cursor::previous() {
  const Node& node = *list_->nodes_[node_];
  if (node.pack && (at_ = node.pack.previous(at_)) != Listpack::kEnd) return;
  if (node_ == 0) {
    list_ = nullptr;
    return;
  }
  const Node& preceding = *list_->nodes_[--node_];
  at_ = preceding.pack ? preceding.pack.last() : Listpack::kEnd;
}

ListObject::Cursor ListObject::at(int64_t index) const {
  const auto size = static_cast<int64_t>(size_);
  if (index < 0) index += size;
  if (index < 0 || index >= size) return {};
  Cursor cursor;
  cursor.list_ = this;
  if (index <= size / 2) {
    while (index >= nodes_[cursor.node_]->count) index -= nodes_[cursor.node_++]->count;
  } else {
    int64_t behind = size - index;  // elements from here to the end
    cursor.node_ = nodes_.count - 1;
    while (behind > nodes_[cursor.node_]->count) behind -= nodes_[cursor.node_--]->count;
    index = nodes_[cursor.node_]->count - behind;
  }
  const Node& node = *nodes_[cursor.node_];
  cursor.at_ = node.pack ? node.pack.at(index) : Listpack::kEnd;
  cursor.skipped_ = static_cast<uint32_t>(index);
  return cursor;
}

ListObject::Cursor ListObject::at_place_of(const Cursor& earlier) const {
  if (!earlier || earlier.node_ >= nodes_.count) return {};
  const Node& node = *nodes_[earlier.node_];
  if (earlier.skipped_ >= node.count) return {};
  Cursor cursor = earlier;
  cursor.list_ = this;
  cursor.at_ = node.pack ? node.pack.at(earlier.skipped_) : Listpack::kEnd;
  return cursor;
}

ListObject::Bound ListObject::lower_bound(std::string_view value) const {
  Listpack::Scratch scratch;
  const auto last_of = [&](uint32_t index) {
    const Node& node = *nodes_[index];
    return node.pack ? node.pack.get(node.pack.last()).view(scratch) : std::string_view(node.text);
  };
  const auto indexes = std::views::iota(uint32_t{0}, nodes_.count);
  const auto found = std::ranges::lower_bound(indexes, value, {}, last_of);
  if (found == indexes.end()) return {size_, false};

  size_t before = 0;
  if (*found <= nodes_.count / 2) {
    for (uint32_t i = 0; i < *found; ++i) before += nodes_[i]->count;
  } else {
    before = size_;
    for (uint32_t i = *found; i < nodes_.count; ++i) before -= nodes_[i]->count;
  }
  const Node& node = *nodes_[*found];
  if (last_of(*found) == value) return {before + node.count - 1, true};
  if (!node.pack) return {before, false};
  for (auto at = node.pack.first(); at != Listpack::kEnd; at = node.pack.next(at), ++before) {
    if (const auto order = node.pack.get(at).view(scratch) <=> value; order >= 0) return {before, order == 0};
  }
  return {before, false};
}

// --- Changes inside ---

void ListObject::insert(const Cursor& place, bool after, std::string_view value, const Limits& limits) {
  keep_whole_list(*this);
  if (is_plain(value, limits) || !fits(*nodes_[place.node_], Listpack::element_bytes(value), 1, limits)) {
    return insert_in_full_node(place, after, value, limits);
  }
  change_node(place.node_, [&](Node& node) {
    node.pack.insert(after ? node.pack.next(place.at_) : place.at_, value);
    ++node.count;
  });
}

void ListObject::insert_in_full_node(const Cursor& place, bool after, std::string_view value, const Limits& limits) {
  const size_t index = place.node_;
  const Node& full = *nodes_[index];
  const auto split = !full.pack ? Listpack::kEnd : after ? full.pack.next(place.at_) : place.at_;
  const bool at_front = full.pack ? split == full.pack.first() : !after;
  const bool at_back = full.pack ? split == Listpack::kEnd : after;
  if (at_front || at_back) {
    // At an end of the node: try the neighbour first.
    const size_t neighbour = at_front ? index - 1 : index + 1;
    const bool exists = at_front ? index > 0 : index + 1 < nodes_.count;
    if (exists && !is_plain(value, limits) && fits(*nodes_[neighbour], Listpack::element_bytes(value), 1, limits)) {
      change_node(neighbour, [&](Node& node) {
        at_front ? node.pack.append(value) : node.pack.prepend(value);
        ++node.count;
      });
      return;
    }
    return adopt(at_front ? index : index + 1, make_node(value, limits));
  }
  // In the middle: move the elements behind the place into a new node.
  auto* rest = new Node;
  rest->pack = Listpack();
  Listpack::Scratch scratch;
  for (auto at = split; at != Listpack::kEnd; at = full.pack.next(at)) {
    rest->pack.append(full.pack.get(at).view(scratch));
    ++rest->count;
  }
  const uint32_t moved = rest->count;
  change_node(index, [&](Node& node) {
    node.pack.erase(split, moved);
    node.count -= moved;
  });
  adopt(index + 1, rest);
  // Repeated insertions near the end of a node would otherwise leave a tiny node each.
  merge_around(index + 1, limits);
  if (!is_plain(value, limits) && fits(*nodes_[index], Listpack::element_bytes(value), 1, limits)) {
    change_node(index, [&](Node& node) {
      node.pack.append(value);
      ++node.count;
    });
  } else {
    adopt(index + 1, make_node(value, limits));
  }
}

void ListObject::replace(const Cursor& place, std::string_view value, const Limits& limits) {
  keep_whole_list(*this);
  const Node& node = *nodes_[place.node_];
  if (node.pack && !is_plain(value, limits)) {
    const Element old = node.pack.get(place.at_);
    Listpack::Scratch scratch;
    const size_t before = Listpack::element_bytes(old.view(scratch)), now = Listpack::element_bytes(value);
    if (node.count == 1 || now <= before || fits(node, now - before, 0, limits)) {
      change_node(place.node_, [&](Node& changed) { changed.pack.replace(place.at_, value); });
      return;
    }
  }
  if (node.count == 1) {
    adopt(place.node_ + 1, make_node(value, limits));
    drop(place.node_);
    return;
  }
  insert(place, true, value, limits);
  // insert() may have split the node, but only behind this place, which is still valid.
  change_node(place.node_, [&](Node& changed) {
    changed.pack.erase(place.at_);
    --changed.count;
  });
  if (nodes_[place.node_]->count == 0) drop(place.node_);
}

size_t ListObject::erase_equal(std::string_view value, size_t most, bool backwards) {
  size_t gone = 0;
  bool gaps = false;
  std::vector<Listpack::Position> found;  // in one node
  for (size_t i = 0; i < nodes_.count && gone < most; ++i) {
    const size_t index = backwards ? nodes_.count - 1 - i : i;
    find_equal(*nodes_[index], value, most - gone, backwards, found);
    gone += found.size();
    if (!found.empty()) keep_whole_list(*this);
    if (found.size() == nodes_[index]->count) {
      clear(index);
      nodes_.set(index, nullptr);
      gaps = true;
    } else if (!found.empty()) {
      std::ranges::sort(found, std::greater());  // the last first, so that the others stay where they are
      change_node(index, [&](Node& node) {
        for (const auto at : found) node.pack.erase(at);
        node.count -= static_cast<uint32_t>(found.size());
      });
    }
  }
  if (gaps) nodes_.close_gaps();
  return gone;
}

void ListObject::find_equal(const Node& node, std::string_view value, size_t most, bool backwards,
                            std::vector<Listpack::Position>& found) {
  found.clear();
  if (!node.pack) {
    if (std::string_view(node.text) == value) found.push_back(Listpack::kEnd);
    return;
  }
  const Listpack& pack = node.pack;
  auto at = backwards ? pack.last() : pack.first();
  while (at != Listpack::kEnd && found.size() < most) {
    if (pack.get(at).equals(value)) found.push_back(at);
    at = backwards ? pack.previous(at) : pack.next(at);
  }
}

void ListObject::erase_range(size_t start, size_t count, const Limits& limits) {
  constexpr size_t kFewAtEnd = 32;
  if (count == 0) return;
  if (UndoLog::Change::of(this) != nullptr && count <= kFewAtEnd && (start == 0 || start + count == size_)) {
    for (; count > 0; --count) drop_end(start == 0 ? End::head : End::tail);
    return;
  }
  keep_whole_list(*this);
  const Cursor first = at(static_cast<int64_t>(start));
  size_t index = first.node_;
  auto from = first.at_;
  while (count > 0) {
    const Node& node = *nodes_[index];
    const bool from_front = !node.pack || from == node.pack.first();
    if (from_front && node.count <= count) {
      size_t end = index;
      for (; end < nodes_.count && nodes_[end]->count <= count; ++end) {
        count -= nodes_[end]->count;
        clear(end);
      }
      nodes_.erase(index, end - index);
    } else {
      change_node(index, [&](Node& changed) {
        const size_t before = changed.pack.count();
        changed.pack.erase(from, count);
        const size_t gone = before - changed.pack.count();
        changed.count -= static_cast<uint32_t>(gone);
        count -= gone;
      });
      ++index;
    }
    if (count > 0) from = nodes_[index]->pack ? nodes_[index]->pack.first() : Listpack::kEnd;
  }
  if (index > 0) merge_around(index - 1, limits);
}

void ListObject::merge_around(size_t index, const Limits& limits) {
  if (index + 1 >= nodes_.count) return;
  const Node& left = *nodes_[index];
  const Node& right = *nodes_[index + 1];
  if (!right.pack || !fits(left, right.pack.size_bytes(), right.count, limits)) return;
  change_node(index, [&](Node& node) {
    node.pack.append_all(right.pack);
    node.count += right.count;
  });
  drop(index + 1);
}

void ListObject::splice(std::span<const Splice> splices, const Limits& limits) {
  constexpr size_t kFew = 4;
  const auto is_cheap = [&](const Splice& splice) {
    return splice.inserted.size() <= kFew || splice.index == 0 || splice.end() == size_;
  };
  if (splices.size() > kFew || !std::ranges::all_of(splices, is_cheap)) return splice_by_rebuilding(splices, limits);
  for (const Splice& splice : splices | std::views::reverse) splice_in_place(splice, limits);
}

void ListObject::splice_in_place(const Splice& splice, const Limits& limits) {
  erase_range(splice.index, splice.removed, limits);
  if (splice.index == size_) {
    for (const std::string_view value : splice.inserted) push(End::tail, value, limits);
    return;
  }
  const auto index = static_cast<int64_t>(splice.index);
  for (const std::string_view value : splice.inserted | std::views::reverse) {
    index == 0 ? push(End::head, value, limits) : insert(at(index), false, value, limits);
  }
}

void ListObject::splice_by_rebuilding(std::span<const Splice> splices, const Limits& limits) {
  keep_whole_list(*this);
  const Cursor start = at(static_cast<int64_t>(splices.front().index));
  size_t node = start.node_, index = splices.front().index - start.skipped_, to_remove = 0;
  ListObject built;
  const auto begin_splice = [&] {
    if (splices.empty() || splices.front().index != index) return;
    for (const std::string_view value : splices.front().inserted) built.push(End::tail, value, limits);
    to_remove = splices.front().removed;
    splices = splices.subspan(1);
  };
  const auto take = [&](const Element& element) {
    Listpack::Scratch scratch;
    if (to_remove > 0) {
      --to_remove;
    } else {
      built.push(End::tail, element.view(scratch), limits);
    }
    ++index;
    begin_splice();
  };
  const auto is_affected = [&] {
    return to_remove > 0 || (!splices.empty() && splices.front().index <= index + nodes_[node]->count);
  };

  std::vector<size_t> seams;  // the last of each series of new nodes, which may be almost empty
  while (!splices.empty()) {
    while (!is_affected()) index += nodes_[node++]->count;
    const size_t first = node;
    begin_splice();
    do {
      const Node& old = *nodes_[node];
      old.pack ? old.pack.walk(old.pack.first(), old.count, take) : take({std::nullopt, old.text});
      clear(node++);
    } while (is_affected());
    nodes_.erase(first, node - first);
    for (node = first; node < first + built.nodes_.count; ++node) adopt(node, built.nodes_[node - first]);
    built.nodes_ = {};
    if (node > 0) seams.push_back(node - 1);
  }
  for (const size_t seam : seams | std::views::reverse) merge_around(seam, limits);
}

// --- Saving and loading ---

ListObject::NodeView ListObject::node(size_t index) const {
  const Node& node = *nodes_[index];
  return node.pack ? NodeView{false, node.pack.bytes()} : NodeView{true, node.text};
}

void ListObject::load_packed(Listpack pack, const Limits& limits) {
  if (pack.empty()) return;
  auto* node = new Node;
  node->count = static_cast<uint32_t>(pack.count());
  node->pack = std::move(pack);
  adopt(nodes_.count, node);
  if (nodes_.count > 1) merge_around(nodes_.count - 2, limits);
}

void ListObject::load_plain(std::string_view text) {
  auto* node = new Node;
  node->count = 1;
  node->text = memory::MutableText(text);
  adopt(nodes_.count, node);
}

}  // namespace holdfast::node
