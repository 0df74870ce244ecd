#include "sentinel/core/rules/group_history.h"

#include <algorithm>
#include <utility>

#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

// Returns whether the data is from the branch before the primary's, and ends no later than where the two fork.
bool is_just_behind(const History& data, const History& primary) {
  const std::vector<Branch>& branches = primary.branches;
  if (branches.size() < 2 || branches.back().supersedes) return false;
  return data.branch() == branches[branches.size() - 2].id && primary.passes_through(data.branch(), data.offset);
}

}  // namespace

void GroupHistory::learn(const NodeInfo& info) {
  History history = stream_history_of(info);
  if (history.empty()) return;
  const bool same = history.branch() == current_.branch();
  settled_ = keeps_its_branch(info) || (same && settled_);
  if (same) return;
  current_ = std::move(history);
  for (const Branch& branch : current_.branches) {
    std::erase(branches_, branch.id);
    if (branches_.size() == History::kMaxBranches) branches_.erase(branches_.begin());
    branches_.push_back(branch.id);
  }
}

Place GroupHistory::place(const NodeInfo& info) const {
  const History history = stream_history_of(info);
  if (current_.empty() || history.empty()) return Place::current;
  if (history.has(current_.branch()) || is_just_behind(history, current_)) return Place::current;
  if (continued_by(info)) return Place::older;
  if (info.keys == 0 && !info.loading) return Place::empty;
  return settled_ ? Place::foreign : Place::older;
}

bool GroupHistory::continued_by(const NodeInfo& info) const {
  return std::ranges::any_of(branches_, [&](const RunId& branch) { return stems_from(info, branch); });
}

}  // namespace holdfast::sentinel
