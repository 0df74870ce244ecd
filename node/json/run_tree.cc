#include "node/json/run_tree.h"

#include <algorithm>
#include <cstdlib>
#include <new>
#include <span>

#include "common/memory/allocation.h"
#include "node/json/blocks.h"
#include "node/types/shared_count.h"

namespace holdfast::node::json {

// The records follow this header.
struct Run {
  SharedCount holders;
  uint16_t size = 0;
  Records kind = Records::elements;
  bool has_pointers = false;

  char* begin() { return reinterpret_cast<char*>(this + 1); }
  char* end() { return begin() + size; }
  size_t block_bytes() const { return allocation_size(sizeof(Run) + size); }
};

namespace {

// A run is split only well above its usual size. Otherwise, each insertion into a full run would create a tiny one.
constexpr size_t kUsualRun = kRunBytes - sizeof(Run), kLargestRun = kUsualRun + kRunBytes / 2,
                 kSmallestRun = kRunBytes / 4;
// A smaller record counts as this many bytes, which bounds the number of records that a search must skip.
constexpr size_t kLeastWeight = 5;

size_t record_size(Records kind, const char* record) {
  if (kind == Records::elements) return encoded_size(record);
  if (kind == Records::members) return skip(skip(record + sizeof(Serial))) - record;
  return kind == Records::index ? sizeof(uint64_t) : sizeof(Branch);
}

const char* skip_records(Records kind, const char* record, size_t count) {
  if (kind == Records::index) return record + count * sizeof(uint64_t);
  for (; count > 0; --count) record += record_size(kind, record);
  return record;
}

std::span<Branch> branches_of(Run& run) {
  if (run.kind != Records::branches) return {};
  return {reinterpret_cast<Branch*>(run.begin()), run.size / sizeof(Branch)};
}

// Returns the branch that has `position`, or else the last one, and makes the position relative to it.
const Branch& branch_at(Run& run, size_t& position) {
  const Branch* branch = branches_of(run).data();
  for (; branch != &branches_of(run).back() && position >= branch->count; ++branch) position -= branch->count;
  return *branch;
}

template <class Visit>
void for_each_pointer(Run& run, Visit&& visit) {
  if (!run.has_pointers) return;
  for (char* at = run.begin(); at != run.end(); at += encoded_size(at)) {
    if (run.kind == Records::members) {
      at += sizeof(Serial);
      if (is_pointer(at)) visit(at);
      at += encoded_size(at);
    }
    if (is_pointer(at)) visit(at);
  }
}

void release_run(Run* run) {
  if (!run->holders.let_go()) return;
  for (const Branch& branch : branches_of(*run)) release_run(branch.run);
  for_each_pointer(*run, release);
  std::free(run);
}

// Gives up a run, and appends its records to `records`, which then own what they point to.
void dissolve(Run* run, std::string& records, size_t& unshared) {
  records.append(run->begin(), run->size);
  if (run->holders.alone()) return std::free(run);
  unshared += run->block_bytes();
  for (const Branch& branch : branches_of(*run)) branch.run->holders.share();
  for_each_pointer(*run, share);
  release_run(run);
}

Branch make_run(Records kind, std::string_view records) {
  Run* run = new (allocate_block(sizeof(Run) + records.size())) Run{{}, static_cast<uint16_t>(records.size()), kind};
  std::memcpy(run->begin(), records.data(), records.size());
  Branch total{.run = run, .memory_bytes = run->block_bytes()};
  if (kind == Records::branches) {
    for (const Branch& branch : branches_of(*run)) {
      total.last_key = branch.last_key;
      total.memory_bytes += branch.memory_bytes;
      total.count += branch.count;
    }
  } else if (kind == Records::index) {
    total.last_key = load<uint64_t>(run->end() - sizeof(uint64_t));
    total.count = run->size / sizeof(uint64_t);
  } else {
    for (const char* at = run->begin(); at != run->end(); at = skip(at), ++total.count) {
      if (kind == Records::members) {
        total.last_key = load<Serial>(at);
        total.memory_bytes += block_memory(at + sizeof(Serial));
        at = skip(at + sizeof(Serial));
      }
      total.memory_bytes += block_memory(at);
    }
    run->has_pointers = total.memory_bytes != run->block_bytes();
  }
  return total;
}

size_t first_run_size(Records kind, std::string_view records) {
  if (kind != Records::elements && records.size() <= kLargestRun) return records.size();
  size_t usual = 0;
  for (size_t at = 0, weight = 0; at < records.size();) {
    const size_t size = record_size(kind, records.data() + at);
    at += size;
    weight += std::max(size, kLeastWeight);
    if (weight <= kUsualRun || usual == 0) usual = at;
    if (weight > kLargestRun) return usual;
  }
  return records.size();
}

// Returns the branches of the runs among which it has divided the records.
std::string make_runs(Records kind, std::string_view records) {
  std::string branches;
  while (!records.empty()) {
    const size_t size = first_run_size(kind, records);
    append_word(branches, make_run(kind, records.substr(0, size)));
    records.remove_prefix(size);
  }
  return branches;
}

void merge_with_neighbour(std::string& branches, size_t at, size_t& unshared) {
  if (branches.size() == sizeof(Branch)) return;
  at -= std::min(at, sizeof(Branch));
  const auto pair = load<std::array<Branch, 2>>(branches.data() + at);
  const Records kind = pair[0].run->kind;
  std::string records;
  for (const Branch& branch : pair) dissolve(branch.run, records, unshared);
  branches.replace(at, sizeof pair, make_runs(kind, records));
}

// Returns the branches that replace `run`.
std::string edit_run(Run* run, size_t position, size_t& unshared, const RunTree::Change& change) {
  const Records kind = run->kind;
  const char* record = kind == Records::branches ? reinterpret_cast<const char*>(&branch_at(*run, position))
                                                 : skip_records(kind, run->begin(), position);
  const size_t at = record - run->begin();
  std::string records;
  dissolve(run, records, unshared);
  if (kind != Records::branches) {
    change(records, at);
    return make_runs(kind, records);
  }
  Run* child = load<Branch>(records.data() + at).run;
  const size_t former_size = child->size;
  const std::string replacement = edit_run(child, position, unshared, change);
  records.replace(at, sizeof(Branch), replacement);
  if (replacement.size() == sizeof(Branch)) {
    const auto edited = load<Branch>(replacement.data());
    const size_t size = edited.run->size;
    const size_t weight = edited.run->kind == Records::elements ? std::max(size, edited.count * kLeastWeight) : size;
    if (size < former_size && weight < kSmallestRun) merge_with_neighbour(records, at, unshared);
  }
  return make_runs(kind, records);
}

size_t shared_bytes_of(const Branch& branch) {
  if (!branch.run->holders.alone()) return branch.memory_bytes;
  size_t bytes = 0;
  for (const Branch& child : branches_of(*branch.run)) bytes += shared_bytes_of(child);
  for_each_pointer(*branch.run, [&](const char* pointer) { bytes += shared_memory(pointer); });
  return bytes;
}

bool compact_branch(Branch& branch, CompactionWalk& walk) {
  if (walk.skips(branch.memory_bytes, branch.run->holders)) return false;
  if (walk.pauses()) return true;
  Run& run = *(branch.run = static_cast<Run*>(walk.visit(branch.run, branch.run->block_bytes())));
  bool paused = std::ranges::any_of(branches_of(run), [&](Branch& child) { return compact_branch(child, walk); });
  for_each_pointer(run, [&](char* pointer) { paused = paused || compact_blocks(pointer, walk); });
  return paused;
}

}  // namespace

RunTree::RunTree(Records kind, std::string_view records) { set_root(make_runs(kind, records)); }

RunTree::RunTree(const RunTree& other) : root_(other.root_) {
  if (root_.run != nullptr) root_.run->holders.share();
}

RunTree::~RunTree() {
  if (root_.run != nullptr) release_run(root_.run);
}

size_t RunTree::shared_bytes() const { return root_.run != nullptr ? shared_bytes_of(root_) : 0; }

void RunTree::set_root(std::string branches) {
  while (branches.size() > sizeof(Branch)) branches = make_runs(Records::branches, branches);
  root_ = branches.empty() ? Branch{} : load<Branch>(branches.data());
  while (root_.run != nullptr && branches_of(*root_.run).size() == 1) {
    const Branch only = branches_of(*root_.run).front();
    only.run->holders.share();
    release_run(std::exchange(root_, only).run);
  }
}

std::string_view RunTree::from(Position position) const {
  size_t rest = position;
  Run* run = root_.run;
  while (run->kind == Records::branches) run = branch_at(*run, rest).run;
  return {skip_records(run->kind, run->begin(), rest), run->end()};
}

RunTree::Found RunTree::lower_bound(uint64_t key) const {
  if (root_.run == nullptr || key > root_.last_key) return {size(), nullptr};
  size_t position = 0;
  Run* run = root_.run;
  while (run->kind == Records::branches) {
    const Branch* branch = branches_of(*run).data();
    for (; branch->last_key < key; ++branch) position += branch->count;
    run = branch->run;
  }
  const char* record = run->begin();
  if (run->kind == Records::index) {
    const std::span keys(reinterpret_cast<const uint64_t*>(record), run->size / sizeof(uint64_t));
    const size_t smaller = std::ranges::lower_bound(keys, key) - keys.begin();
    return {static_cast<Position>(position + smaller), record + smaller * sizeof(uint64_t)};
  }
  for (; load<Serial>(record) < key; ++position) record += record_size(Records::members, record);
  return {static_cast<Position>(position), record};
}

void RunTree::edit(Position position, size_t& unshared, const Change& change) {
  set_root(edit_run(root_.run, position, unshared, change));
}

void RunTree::append(Records kind, std::string_view records) {
  if (root_.run == nullptr) return set_root(make_runs(kind, records));
  size_t unshared = 0;
  edit(size(), unshared, [&](std::string& last, size_t /*at*/) { last += records; });
}

bool RunTree::compact(CompactionWalk& walk) { return root_.run != nullptr && compact_branch(root_, walk); }

RunConsumer::RunConsumer(const RunTree& tree) : ahead_{tree.root_.run} { tree.root_.run->holders.share(); }

RunConsumer::~RunConsumer() {
  for (size_t memory_bytes = 0; at_ < records_.size();) release(take(memory_bytes));
  for (Run* run : ahead_) release_run(run);
}

const char* RunConsumer::take(size_t& memory_bytes) {
  while (at_ == records_.size()) {
    if (ahead_.empty()) return nullptr;
    Run* run = ahead_.back();
    ahead_.pop_back();
    for (size_t i = branches_of(*run).size(); i > 0; --i) ahead_.push_back(branches_of(*run)[i - 1].run);
    memory_bytes -= run->block_bytes();
    members_ = run->kind == Records::members;
    at_ = run->kind == Records::branches ? run->size : 0;
    size_t unshared = 0;
    records_.clear();
    dissolve(run, records_, unshared);
  }
  after_name_ = members_ && !after_name_;
  const char* value = &records_[after_name_ ? at_ + sizeof(Serial) : at_];
  at_ = skip(value) - records_.data();
  return value;
}

}  // namespace holdfast::node::json
