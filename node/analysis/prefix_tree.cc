#include "node/analysis/prefix_tree.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/base/assert.h"
#include "node/types/quick_hash.h"

namespace holdfast::node {
namespace {

constexpr size_t kBranchesToSweep = 10 * 1024, kBranchesAfterSweep = 7 * 1024;
constexpr size_t kCrowd = 1024;         // children of one branch
constexpr uint64_t kSignificant = 512;  // Making room spares a branch that has this fraction of its database.

KeyPart number_part(int number) { return KeyPart({reinterpret_cast<const char*>(&number), sizeof number}); }

int number_in(const KeyPart& part) {
  int number = 0;
  std::memcpy(&number, part.text().data(), sizeof number);
  return number;
}

}  // namespace

// A prefix such as "session" stands for many keys that differ in an ID. A user's name has only a few.
bool PrefixTree::Branch::is_family() const { return has_id && usage.keys >= 8; }

// Decides which children of one branch are folded.
class PrefixTree::Siblings {
 public:
  Siblings(const PrefixTree& tree, const Branch& parent) : tree_(tree), parent_(parent), database_(&parent) {
    while (database_->kind != Kind::database) database_ = database_->parent;
    if (tree.finishing_) count_names();
  }

  bool are_crowded() const { return parent_.crowded || !tree_.finishing_ || loners_ > (at_start() ? 64 : 24); }

  bool folds(const Branch& name) const {
    if (!tree_.finishing_)
      return !has_significant_bytes(name) && name.usage.keys * kSignificant < database_->usage.keys;
    if (name.late && !has_significant_bytes(name) && !has_missed_little(name)) return true;
    const Branch* wider = wider_sibling(name);
    if (continues_like_others(name, wider)) return true;
    if (wider != nullptr && !wider->part.is_any() && ends_with_digit(name)) return true;  // "job17" beside "job*"
    if (name.usage.bytes * 50 >= parent_.usage.bytes && (name.has_id || at_start())) return false;
    if (name.is_family()) return families_ > (at_start() ? 1000 : 200);
    return are_crowded() || (wider != nullptr && fits_into(name, *wider));
  }

 private:
  static constexpr size_t kFewAlike = 8, kCounters = 8192;

  // The first part of a name is seldom an ID, so it has higher limits.
  bool at_start() const { return &parent_ == database_; }
  static size_t counter_of(const Branch& branch) { return quick_hash(branch.part.text()) % kCounters; }
  static bool ends_with_digit(const Branch& name) {
    return !name.part.text().empty() && name.part.text().back() >= '0' && name.part.text().back() <= '9';
  }

  void count_names() {
    if (parent_.children > kFewAlike) continuations_.resize(kCounters);
    for (const Branch* name = parent_.first_child; name != nullptr; name = name->sibling) {
      if (!name->is_name()) continue;
      ++(name->is_family() ? families_ : loners_);
      if (continuations_.empty()) continue;
      for (const Branch* next = name->first_child; next != nullptr; next = next->sibling) {
        if (next->is_name()) ++continuations_[counter_of(*next)];
      }
    }
  }

  bool has_significant_bytes(const Branch& name) const {
    return name.usage.bytes * kSignificant >= database_->usage.bytes;
  }
  // Keys arrive in random order, so a branch has missed about the share of its keys that came before it was created.
  bool has_missed_little(const Branch& name) const {
    return name.usage.keys >= 100 && name.born * 25 <= database_->usage.keys;
  }

  const Branch* wider_sibling(const Branch& name) const {
    constexpr int kMaxSteps = 2;
    KeyPart part = name.part;
    for (int step = 0; step < kMaxSteps && !part.is_any(); ++step) {
      part = part.widened();
      if (at_start() && part.is_any()) break;
      if (const Branch* sibling = tree_.find(parent_, Kind::name, part)) return sibling;
    }
    return nullptr;
  }

  // Recognizes "alice" in "user:alice:cart" by the many siblings, or the ID, that are also followed by "cart".
  bool continues_like_others(const Branch& name, const Branch* wider) const {
    const size_t many = at_start() ? 64 : name.is_family() ? 24 : kFewAlike;
    uint64_t keys = 0;
    for (const Branch* next = name.first_child; next != nullptr; next = next->sibling) {
      if (!next->is_name()) continue;
      const bool common = (!continuations_.empty() && continuations_[counter_of(*next)] > many) ||
                          (wider != nullptr && tree_.find(*wider, Kind::name, next->part) != nullptr);
      if (common) keys += next->usage.keys;
    }
    return keys * 2 > name.usage.keys;
  }

  // Recognizes the few random tokens that happen to look like words.
  bool fits_into(const Branch& name, const Branch& wider) const {
    for (const Branch* next = name.first_child; next != nullptr; next = next->sibling) {
      if (tree_.find(wider, next->kind, next->part) == nullptr) return false;
    }
    return true;
  }

  const PrefixTree& tree_;
  const Branch& parent_;
  const Branch* database_;
  size_t families_ = 0, loners_ = 0;
  std::vector<uint16_t> continuations_;  // how many of the siblings have a child with each part, by its hash
};

// --- Counting ---

void PrefixTree::add(int db, std::string_view key, ValueType type, const KeyUsage& usage) {
  HOLDFAST_ASSERT(moves_.empty() && !finishing_);
  Arrival arrival{.has_room = used_ + KeyParts::kMaxParts + 2 <= kMaxBranches};
  KeyPart part = number_part(db);
  Branch* branch = child_for(top_, Kind::database, part, arrival);
  if (branch != nullptr) {
    arrival.position = branch->usage.keys;
    arrival.is_large = usage.bytes * branch->usage.keys > 8 * branch->usage.bytes;
  }
  for (KeyParts parts(key); branch != nullptr && parts.next(part);) {
    branch = child_for(*branch, Kind::name, part, arrival);
  }
  part = number_part(static_cast<int>(type));
  if (branch != nullptr) branch = child_for(*branch, Kind::type, part, arrival);
  if (branch == nullptr) unplaced_ += usage;
  for (bool has_id = false; branch != nullptr; branch = branch->parent) {
    branch->usage += usage;
    branch->has_id = has_id = has_id || branch->has_id;
  }
  if (used_ >= kBranchesToSweep && !busy() && top_.usage.keys + unplaced_.keys >= next_sweep_) begin_sweep(kCrowd / 2);
}

PrefixTree::Branch* PrefixTree::child_for(Branch& parent, Kind kind, KeyPart& part, const Arrival& key) {
  for (;; part = part.widened()) {
    Branch* child = parent.recent;
    if (child != nullptr && child->kind == kind && child->part.text() == part.text()) return child;
    const uint64_t hash = hash_of(parent, part);
    child = find(parent, kind, part, hash);
    if (child != nullptr) return parent.recent = child;
    const bool can_widen = kind == Kind::name && !part.is_any();
    const bool late = can_widen && parent.crowded;
    if (key.has_room && (!late || key.is_large || seen_recently(hash))) {
      child = &create(parent, kind, part, hash);
      child->born = key.position;
      child->late = late;
      return child;
    }
    if (!can_widen) return nullptr;
  }
}

bool PrefixTree::seen_recently(uint64_t hash) {
  constexpr size_t kRemembered = size_t{64} * 1024;
  if (seen_.empty()) seen_.resize(kRemembered);
  const auto fingerprint = static_cast<uint16_t>(hash >> 16);
  return std::exchange(seen_[hash % kRemembered], fingerprint) == fingerprint;
}

// --- The branches ---

uint64_t PrefixTree::hash_of(const Branch& parent, const KeyPart& part) const {
  return seeded_hash(part.text(), {seed_.k0 + parent.number, seed_.k1});
}

PrefixTree::Branch* PrefixTree::find(const Branch& parent, Kind kind, const KeyPart& part, uint64_t hash) const {
  for (Branch* branch = buckets_[hash % buckets_.size()]; branch != nullptr; branch = branch->chained) {
    if (branch->hash == hash && branch->parent == &parent && branch->kind == kind && branch->part.text() == part.text())
      return branch;
  }
  return nullptr;
}

PrefixTree::Branch* PrefixTree::find(const Branch& parent, Kind kind, const KeyPart& part) const {
  return find(parent, kind, part, hash_of(parent, part));
}

PrefixTree::Branch& PrefixTree::create(Branch& parent, Kind kind, const KeyPart& part, uint64_t hash) {
  constexpr size_t kBlockSize = std::tuple_size_v<Block>;
  Branch* branch = unused_;
  if (branch != nullptr) {
    unused_ = branch->chained;
  } else {
    if (made_ % kBlockSize == 0) blocks_.push_back(std::make_unique<Block>());
    branch = &(*blocks_.back())[made_ % kBlockSize];
    branch->number = static_cast<uint32_t>(++made_);
  }
  ++used_;
  const bool has_id = kind == Kind::name && part.text().contains('*');
  *branch = {.number = branch->number, .kind = kind, .has_id = has_id, .part = part};
  attach(*branch, parent, hash);
  return *branch;
}

void PrefixTree::attach(Branch& branch, Branch& parent, uint64_t hash) {
  branch.hash = hash;
  branch.chained = std::exchange(buckets_[hash % buckets_.size()], &branch);
  branch.parent = &parent;
  branch.sibling = std::exchange(parent.first_child, &branch);
  if (++parent.children >= kCrowd) parent.crowded = true;
}

// The caller takes the branch out of its parent's list.
void PrefixTree::start_move(Branch& branch, Branch& to) {
  Branch** link = &buckets_[branch.hash % buckets_.size()];
  while (*link != &branch) link = &(*link)->chained;
  *link = branch.chained;
  moves_.push_back({&branch, &to});
}

void PrefixTree::complete(const Move& move) {
  Branch& branch = *move.branch;
  const uint64_t hash = hash_of(*move.to, branch.part);
  Branch* const twin = find(*move.to, branch.kind, branch.part, hash);
  if (twin == nullptr) return attach(branch, *move.to, hash);
  twin->usage += branch.usage;
  twin->born = std::min(twin->born, branch.born);
  twin->has_id |= branch.has_id;
  twin->crowded |= branch.crowded;
  twin->late &= branch.late;
  for (Branch* child = branch.first_child; child != nullptr; child = child->sibling) start_move(*child, *twin);
  branch.kind = Kind::unused;
  branch.chained = std::exchange(unused_, &branch);
  --used_;
}

// --- Folding ---

void PrefixTree::finish() {
  finishing_ = true;
  begin_sweep(1);
}

void PrefixTree::begin_sweep(size_t most_children) {
  HOLDFAST_ASSERT(moves_.empty());
  most_children_ = most_children;
  visits_ = {&top_};
}

void PrefixTree::end_sweep() {
  if (finishing_ || used_ <= kBranchesAfterSweep) return;
  if (most_children_ > 0) return begin_sweep(most_children_ / 4);
  next_sweep_ = 2 * (top_.usage.keys + unplaced_.keys);
}

void PrefixTree::tidy() {
  constexpr int kMovesAtOnce = 32;
  if (!moves_.empty()) {
    for (int i = 0; i < kMovesAtOnce && !moves_.empty(); ++i) {
      const Move move = moves_.back();
      moves_.pop_back();
      complete(move);
    }
    return;
  }
  // A branch is visited until nothing folds any more, because a widened part may still be an ID.
  Branch& branch = *visits_.back();
  if (&branch != &top_ && branch.children > most_children_ && fold_children(branch)) return;
  visits_.pop_back();
  for (Branch* child = branch.first_child; child != nullptr; child = child->sibling) {
    if (child->kind != Kind::type) visits_.push_back(child);
  }
  if (visits_.empty()) end_sweep();
}

bool PrefixTree::fold_children(Branch& parent) {
  const Siblings siblings(*this, parent);
  for (Branch** link = &parent.first_child; *link != nullptr;) {
    Branch& child = **link;
    if (!child.is_name() || !siblings.folds(child)) {
      link = &child.sibling;
      continue;
    }
    *link = child.sibling;
    --parent.children;
    start_move(child, parent);
    child.part = child.part.widened();
    child.has_id = true;
  }
  if (moves_.empty()) return false;
  parent.recent = nullptr;
  parent.crowded = siblings.are_crowded();
  for (Branch* above = &parent; above != nullptr; above = above->parent) above->has_id = true;
  return true;
}

// --- The result ---

PrefixRows PrefixTree::rows(size_t most) const {
  std::vector<std::pair<uint64_t, const Branch*>> leaves;
  for (const auto& block : blocks_) {
    for (const Branch& branch : *block) {
      if (branch.kind == Kind::type) leaves.emplace_back(branch.usage.bytes, &branch);
    }
  }
  std::ranges::stable_sort(leaves, [](const auto& a, const auto& b) { return a.first > b.first; });
  PrefixRows rows{.others = unplaced_};
  for (const auto& [bytes, leaf] : leaves) {
    if (rows.largest.size() == most) {
      rows.others += leaf->usage;
      continue;
    }
    std::string prefix;
    const Branch* above = leaf->parent;
    for (; above->kind == Kind::name; above = above->parent) prefix.insert(0, above->part.text());
    rows.largest.push_back(
        {number_in(above->part), std::move(prefix), static_cast<ValueType>(number_in(leaf->part)), leaf->usage});
  }
  return rows;
}

size_t PrefixTree::memory_bytes() const {
  return blocks_.size() * sizeof(Block) + (buckets_.size() + visits_.capacity()) * sizeof(void*) +
         seen_.size() * sizeof(uint16_t) + moves_.capacity() * sizeof(Move);
}

}  // namespace holdfast::node
