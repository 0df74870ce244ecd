#include "sentinel/core/rules/lineage.h"

#include <algorithm>

namespace holdfast::sentinel {

namespace {

constexpr size_t kMaxHistories = History::kMaxBranches;

}  // namespace

bool Lineage::has(const RunId& id) const { return std::find(ids_.begin(), ids_.end(), id) != ids_.end(); }

void Lineage::add(const RunId& id) {
  std::erase(ids_, id);
  if (ids_.size() >= kMaxHistories) ids_.erase(ids_.begin());
  ids_.push_back(id);
}

void Lineage::learn(const NodeInfo& info) {
  if (!info.replication_id) return;
  const bool same = !ids_.empty() && ids_.back() == *info.replication_id;
  const bool has_stream =
      info.role == Role::replica || !info.replicas.empty() || info.previous_id || info.has_whole_history();
  settled_ = has_stream || (same && settled_);
  if (same) return;
  fork_ = 0;
  if (info.member) {
    for (const Branch& branch : info.member->identity.history.branches) add(branch.id);
  }
  if (info.previous_id) {
    add(*info.previous_id);
    fork_ = info.fork_offset;
  }
  add(*info.replication_id);
}

Place Lineage::place(const NodeInfo& info) const {
  if (ids_.empty() || !info.replication_id) return Place::current;
  const RunId& current = ids_.back();
  // The second condition is true for a replica that has already been promoted.
  if (*info.replication_id == current || info.previous_id == current) return Place::current;
  if (info.member && info.member->identity.history.has(current)) return Place::current;
  const uint64_t offset = info.role == Role::primary ? info.primary_offset : info.offset;
  const bool before_current = ids_.size() >= 2 && *info.replication_id == ids_[ids_.size() - 2];
  if (before_current && offset < fork_) return Place::current;  // behind, on the same line
  if (has(*info.replication_id) || (info.previous_id && has(*info.previous_id))) return Place::older;
  if (info.member && continued_by(info)) return Place::older;
  if (info.keys == 0 && !info.loading) return Place::empty;
  return settled_ ? Place::foreign : Place::older;
}

bool Lineage::continued_by(const NodeInfo& info) const {
  const auto is_ours = [&](const std::optional<RunId>& id) { return id && has(*id); };
  if (info.member && std::ranges::any_of(info.member->identity.history.branches, is_ours, &Branch::id)) return true;
  return is_ours(info.replication_id) || is_ours(info.previous_id) || is_ours(info.loaded_id);
}

}  // namespace holdfast::sentinel
