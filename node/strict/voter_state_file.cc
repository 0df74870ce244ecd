#include "node/strict/voter_state_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/log/log.h"
#include "common/process/state_file.h"

namespace holdfast::node {

constexpr std::string_view kSyncedLine = "synced ";

std::string text_of(const VoterState& state) {
  return fmt::format("{}{}\n{}", kSyncedLine, state.synced, text_of(state.copy));
}

std::optional<VoterState> parse_voter_state(std::string_view text) {
  const size_t end = text.find('\n');
  if (!text.starts_with(kSyncedLine) || end == std::string_view::npos) return std::nullopt;
  const auto synced = parse_int64(text.substr(kSyncedLine.size(), end - kSyncedLine.size()));
  const auto copy = parse_kept_copy(text.substr(end + 1));
  if (!synced || !copy) return std::nullopt;
  return VoterState{*copy, *synced};
}

Result<std::optional<EpochPromise::Kept>> VoterStateFile::take_over(const Result<int64_t>& offset) {
  std::string text(member_file_.section(VoterState::kSection));
  // If both exist, the old file is the newer one: that takes a downgrade, or an import that was interrupted.
  if (const auto path = join_path(config_.directory, fmt::format("strict-{}.copy", config_.port));
      files_.exists(path)) {
    old_path_ = path;
    text = fmt::format("{}0\n{}", kSyncedLine, process::StateFile(files_, path).read().value_or(""));
  }
  if (text.empty()) return std::nullopt;
  kept_ = true;
  const auto promise = check(parse_voter_state(text), offset);
  if (!promise) {
    (void)forget();
    return std::unexpected(promise.error());
  }
  (void)keep(*promise);  // completes an import; if it fails, what was found remains true
  return *promise;
}

Result<EpochPromise::Kept> VoterStateFile::check(const std::optional<VoterState>& found,
                                                 const Result<int64_t>& offset) {
  if (!found) return fail("its saved voter state is damaged");
  if (!offset) return std::unexpected(offset.error());
  const auto promise = found->copy.at(*offset);
  if (!promise || *offset < found->synced) {
    return fail("its data ends at replication offset {}, but had been saved up to {}", *offset,
                std::max(found->synced, promise ? 0 : found->copy.marks.front().offset));
  }
  state_ = *found;
  // The crash came before these markers were on disk, and other data may take their place in the stream.
  std::erase_if(state_.copy.marks, [&](const KeptCopy::Mark& mark) { return mark.offset > *offset; });
  return *promise;
}

Result<> VoterStateFile::marked(const EpochPromise::Kept& promise, int64_t offset) {
  const VoterState before = state_;
  state_.copy.mark({promise.marked, offset});
  auto saved = save(promise);
  if (!saved) state_ = before;  // the caller does without the marker
  return saved;
}

void VoterStateFile::synced(int64_t offset) {
  if (!kept_ || offset <= state_.synced || member_file_.section(VoterState::kSection).empty()) return;
  state_.synced = offset;
  member_file_.put_section(VoterState::kSection, text_of(state_));
}

Result<> VoterStateFile::keep(const EpochPromise::Kept& promise, int64_t synced) {
  if (state_.copy.marks.empty()) return fail("the data has no marker yet");
  VoterState next = state_;
  next.copy.promise = promise;
  next.synced = std::max(next.synced, synced);
  std::string before(member_file_.section(VoterState::kSection)), text = text_of(next);
  // Each repeated marker comes here, and must not wait for a write that runs in the background.
  if (kept_ && text == before && old_path_.empty()) return {};
  member_file_.put_section(VoterState::kSection, std::move(text));
  auto done = member_file_.sync();
  if (done) done = remove_old_file();
  if (!done) {
    log::warning("Cannot save this node's voter state: {}", done.error().text);
    member_file_.put_section(VoterState::kSection, std::move(before));
    return done;
  }
  state_ = std::move(next);
  kept_ = true;
  return {};
}

bool VoterStateFile::forget() {
  if (!kept_) return true;
  auto done = member_file_.erase_section(VoterState::kSection);
  if (done) done = remove_old_file();
  if (!done) {
    log::warning("Cannot remove this node's voter state: {}", done.error().text);
    return false;
  }
  state_.synced = 0;
  kept_ = false;
  return true;
}

Result<> VoterStateFile::remove_old_file() {
  if (old_path_.empty()) return {};
  auto removed = process::StateFile(files_, old_path_).remove();
  if (removed) old_path_.clear();
  return removed;
}

}  // namespace holdfast::node
