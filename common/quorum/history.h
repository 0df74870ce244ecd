// The history of a dataset: the replication IDs that it has had, and the offsets at which one followed the other.
// Nodes and their supervisors compare histories to tell who has whose writes. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/run_id.h"

namespace holdfast {

// The writes of one primary under one replication ID.
struct Branch {
  static constexpr int64_t kUnknown = -1;

  RunId id;
  int64_t from = 0;              // the last offset that it shares with the previous branch
  int64_t served_ms = kUnknown;  // how long its primary has served it
  // The previous branch's own primary began this one with data that no replica can continue to, as in a restore. It
  // takes the place of the whole previous branch, whatever offset a replica has reached there.
  bool supersedes = false;

  bool operator==(const Branch&) const = default;
};

struct HistoryPosition {
  RunId id;
  int64_t offset = 0;
};

struct History {
  static constexpr size_t kMaxBranches = 64;
  // A value of `written`: a replica's data ends somewhere in the newest branch. It never appears in the text form.
  static constexpr int64_t kSomewhere = -1;

  std::vector<Branch> branches;  // the newest last; empty if the node has no data with a known origin
  int64_t offset = 0;            // of the replication stream
  int64_t written = 0;           // the offset after the last write, which pings and messages do not move

  // Returns what INFO says about a node that keeps no history. `second_offset` is its second_repl_offset.
  static History of_redis(const RunId& id, const RunId& id2, int64_t second_offset, int64_t offset);

  bool operator==(const History&) const = default;
  bool empty() const { return branches.empty(); }
  RunId branch() const { return empty() ? RunId() : branches.back().id; }  // the newest
  HistoryPosition last_write() const;  // in the oldest branch that has all of the writes
  bool has(const RunId& id) const;
  // Returns whether this dataset has, or has deliberately replaced, the writes of that branch up to that offset.
  bool passes_through(const RunId& id, int64_t at) const;
  // Returns whether that is true of all of the other's writes. Every history descends from itself and the empty one.
  bool descends_from(const History& other) const;
  bool related_to(const History& other) const;  // they have a branch in common
  // Returns how long the branches after this one have been served in all. Empty if that is not known.
  std::optional<int64_t> served_since(const RunId& id) const;

  void add(const Branch& branch);  // forgets the oldest branch if there are too many
  // Replaces the branches up to the newest common one with the other's, which may know more about their past.
  void inherit(const History& other);
};

// The text has no spaces: "<offset>/<written>/<id>@<from>[~<served>][!]/...". Parsing returns nothing for any other.
std::string text_of(const History& history);
std::optional<History> parse_history(std::string_view text);

}  // namespace holdfast
