#include "node/proxy/resume_verdict.h"

#include <algorithm>
#include <ranges>

namespace holdfast::node {

HistoryPosition shared_with(const History& history, const RunId& id) {
  int64_t shared = history.offset;
  for (const Branch& branch : std::views::reverse(history.branches)) {
    if (branch.id == id) return {id, shared};
    if (branch.supersedes) break;
    shared = std::min(shared, branch.from);
  }
  return {};
}

std::expected<Resumption, link::Refusal> judge_resume(const link::Claim& claim, const HistoryPosition& present,
                                                      const HistoryPosition& former, const ReceiptTable& receipts,
                                                      bool has_sent_writes) {
  using link::Refusal;
  const bool same_history = claim.history == present.id;
  if (!same_history && (former.id.is_zero() || claim.history != former.id)) {
    return std::unexpected(Refusal::unknown_history);
  }
  // The offset of a frame that wrote lies inside its transaction, and histories part only between transactions.
  const int64_t shared = same_history ? present.offset : former.offset;
  if (claim.written > shared) return std::unexpected(Refusal::write_lost);
  // A write without a receipt here could run again, and also return from another site.
  if (claim.in_flight && !has_sent_writes) return std::unexpected(Refusal::receipt_gone);
  const Resumption without_frames{{}, std::min(claim.offset, shared), claim.offset > shared};
  const ReceiptTable::Entry* entry = receipts.find(claim.link);
  if (entry == nullptr) {
    if (claim.in_flight && claim.offset < receipts.horizon()) return std::unexpected(Refusal::receipt_gone);
    return without_frames;
  }
  if (entry->last <= claim.frames) return without_frames;
  const std::string_view frames = link::frames_after(entry->frames, claim.frames);
  if (link::first_number(frames, 0) != claim.frames + 1) return std::unexpected(Refusal::receipt_gone);
  return Resumption{frames, entry->offset, without_frames.was_ahead};
}

}  // namespace holdfast::node
