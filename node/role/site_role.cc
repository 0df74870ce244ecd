#include "node/role/site_role.h"

#include <algorithm>
#include <utility>

#include "node/role/membership.h"
#include "node/strict/strict_machine.h"

namespace holdfast::node {

// A replica that an operator has detached must not outrank the primary of a group that has never failed over.
uint64_t SiteRole::epoch() const {
  const std::optional<uint64_t> told = membership_.group_epoch();
  if (!told && !strict_.voters()) return 0;
  return 1 + std::max(told.value_or(0), strict_.voters() ? strict_.voters()->record().epoch : 0);
}

bool SiteRole::is_cache() const { return membership_.is_cache(); }

bool SiteRole::has_sent_writes_of(const RunId& id) const {
  return env_.config.site_name.empty() || id == env_.stream.id() || std::ranges::count(whole_branches_, id) > 0;
}

bool SiteRole::repeats_writes() const { return strict_.on() && !whole_branches_.empty(); }

void SiteRole::start(bool complete) {
  if (!std::exchange(leads_, true)) env_.host.start_site(complete);
}

void SiteRole::stop() {
  if (std::exchange(leads_, false)) env_.host.stop_site();
}

void SiteRole::loaded() {
  const auto& position = env_.stream.loaded_position();
  if (!position) return;
  note_committed(position->id);
  const MemberState& before = membership_.before();
  if (!env_.stream.is_replica() || membership_.describe().role == Identity::Role::unconfirmed) {
    const bool saved_all = before.primary && before.end == MemberState::End::saved &&
                           position->id == before.history.branch() && position->offset >= before.history.written;
    if (saved_all) whole_branches_ = {position->id};
  }
}

// The previous primary's own takeover may have been incomplete, so a handover says nothing about earlier IDs.
void SiteRole::end_branch(bool whole) {
  whole_branches_.clear();
  if (whole) whole_branches_.push_back(env_.stream.id());
}

void SiteRole::note_committed(const RunId& id) {
  constexpr size_t kMaxBranches = 16;  // A client may miss several primaries in a row.
  if (env_.config.site_name.empty() || !strict_.on() || strict_.kept().marked == 0) return;
  std::erase_if(strict_branches_, [&](const StrictBranch& branch) { return branch.id == id; });
  if (strict_branches_.size() == kMaxBranches) strict_branches_.erase(strict_branches_.begin());
  strict_branches_.push_back({id, strict_.copy(), strict_.kept().marked});
}

// ACCEPT-LOSS begins a generation, and an ordinary election may finish it. Committed writes are therefore certain to
// have survived only from the epochs of the record's own generation, and not from before a recovery.
bool SiteRole::elected(const PromoteOrder& order) {
  const uint64_t first_epoch = std::max<uint64_t>({order.record.generation, recovered_in_, 1});
  whole_branches_.clear();
  for (const StrictBranch& branch : strict_branches_) {
    if (branch.voter == strict_.copy() && branch.epoch >= first_epoch) whole_branches_.push_back(branch.id);
  }
  // An election cannot tell whether all voters have restarted from old copies of their volumes.
  const auto& loaded = env_.stream.loaded_position();
  const bool has_only_its_files = loaded && loaded->offset == order.at.offset;
  return order.at.epoch >= first_epoch && !has_only_its_files;
}

}  // namespace holdfast::node
