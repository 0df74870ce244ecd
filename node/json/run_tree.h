// A long sequence of records, stored as runs of about 1 KB under a B-tree that counts them.
//
// The tree's inner nodes are runs too, whose records are branches, so one piece of code splits, merges and copies all
// levels. Copies of a tree share their runs. An edit replaces the runs on one path, and never changes a shared one.
// Records own the blocks to which they point (blocks.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/json/view.h"

namespace holdfast::node::json {

struct CompactionWalk;
struct Run;

inline constexpr size_t kRunBytes = 1024;

// Members are numbered in ascending order. Unlike a position, a member's serial number survives deletions.
using Serial = uint32_t;

enum class Records : uint8_t {
  elements,  // a value
  members,   // a Serial, which is the record's key, a name and a value
  index,     // a key of 8 bytes
  branches,  // a Branch
};

// A run with the totals of everything below it.
struct Branch {
  Run* run = nullptr;
  uint64_t last_key = 0;
  size_t memory_bytes = 0;
  size_t count = 0;
};

class RunTree {
 public:
  RunTree() = default;
  RunTree(Records kind, std::string_view records);
  RunTree(const RunTree& other);
  RunTree(RunTree&& other) noexcept : root_(std::exchange(other.root_, {})) {}
  RunTree& operator=(const RunTree&) = delete;
  ~RunTree();

  Position size() const { return static_cast<Position>(root_.count); }
  uint64_t last_key() const { return root_.last_key; }
  size_t memory_bytes() const { return root_.memory_bytes; }
  size_t shared_bytes() const;

  // Returns the records from `position` to the end of their run.
  std::string_view from(Position position) const;
  struct Found {
    Position position;
    const char* record;  // null if all keys are smaller
  };
  Found lower_bound(uint64_t key) const;

  // Lets `change` rewrite the run in which `position` lies at the offset `at`. The position may be size(), but the tree
  // must not be empty. Adds the size of the shared runs that it replaces to `unshared`.
  using Change = std::function<void(std::string& records, size_t at)>;
  void edit(Position position, size_t& unshared, const Change& change);

  void append(Records kind, std::string_view records);

  bool compact(CompactionWalk& walk);

 private:
  friend class RunConsumer;
  void set_root(std::string branches);

  Branch root_;
};

// Reads the names and values of a tree in their order, and shares only the runs that it has not reached yet.
class RunConsumer {
 public:
  explicit RunConsumer(const RunTree& tree);
  RunConsumer(const RunConsumer&) = delete;
  RunConsumer& operator=(const RunConsumer&) = delete;
  ~RunConsumer();

  // Returns the next name or value, which the caller must release before the next call, or null at the end. Subtracts the
  // runs that it gives up from `memory_bytes`.
  const char* take(size_t& memory_bytes);

 private:
  std::vector<Run*> ahead_;  // The next one is the last.
  std::string records_;
  size_t at_ = 0;
  bool members_ = false, after_name_ = false;
};

}  // namespace holdfast::node::json
