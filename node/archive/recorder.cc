#include "node/archive/recorder.h"

#include <algorithm>
#include <utility>

#include "common/base/first_error.h"

namespace holdfast::node {

namespace {

// A period's times must ascend. They wait for a clock that is set back by up to this, and beyond it a new period begins.
constexpr archive::Second kClockTolerance = 5;
// After a longer step, the archiver was paused or disconnected, and cannot tell what was written when.
constexpr archive::Second kLongestStep = 3;

}  // namespace

std::optional<HistoryPosition> Recorder::position(Second now) const {
  if (open_) return HistoryPosition{open_->name.branch, open_->name.to};
  const auto& saved = spool_.recording();
  if (!saved || malformed_ || saved->end > now + kClockTolerance) return std::nullopt;
  return saved->position;
}

bool Recorder::rests(Second now) const { return position(now) && spool_.recording()->end > now + 1; }

Result<> Recorder::begin_period(const archive::PeriodName& period, const HistoryPosition& at, Second now) {
  const auto size = spool_.complete_base(period, {period.started, at.id, at.offset});
  if (!size) return std::unexpected(size.error());
  Second begin = clock_.read(at, now).time;
  if (position(now)) begin = std::max(begin, spool_.recording()->end);  // No second is in both periods.
  recording_ = {.period = period, .position = at, .end = begin, .base = {period.started, at.offset, *size}};
  base_lost_ = malformed_ = false;
  // An empty segment makes the base restorable at once, and ties it to the period whatever becomes of its replication ID.
  open_segment(at, begin);
  advance(begin + 1);
  return unless_failed(complete_segment());
}

void Recorder::resume(const HistoryPosition& at, Second now) {
  recording_ = spool_.recording().value();
  if (at.id != recording_.position.id && at.offset < recording_.base.offset) recording_.base.time = 0;
  open_segment(at, std::max(clock_.read(at, now).time, recording_.end));
}

void Recorder::open_segment(const HistoryPosition& at, Second begin) {
  open_ = OpenSegment{{recording_.segments + 1, begin, begin, at.id, at.offset, at.offset}};
  scanner_ = TransactionScanner(at.offset);
  clock_.keep_only(at.id);
  held_.clear();
}

Result<> Recorder::feed(std::string_view bytes, Second now) {
  while (!bytes.empty()) {
    const StreamClock::Reading reading = read_clock(now);
    const std::string_view part = bytes.substr(0, static_cast<size_t>(reading.up_to - scanner_.offset()));
    if (auto taken = first_error(move_to(reading.time, now), [&] { return take(part); }); !taken) return taken;
    bytes.remove_prefix(part.size());
  }
  return tick(now);
}

Result<> Recorder::take(std::string_view bytes) {
  const auto found = scanner_.scan(bytes);
  malformed_ = !found;
  if (!found) return unless_failed(fail("The replication stream is malformed"));
  open_->has_write = open_->has_write || found->write;
  if (found->flush && !open_->name.flush) open_->name.flush = {open_->name.end, *found->flush};
  return unless_failed(append(bytes, static_cast<size_t>(scanner_.offset() - scanner_.complete())));
}

Result<> Recorder::append(std::string_view bytes, size_t incomplete) {
  if (incomplete < bytes.size()) {
    const size_t whole = bytes.size() - incomplete;
    auto added =
        first_error(spool_.add_to_segment(held_), [&] { return spool_.add_to_segment(bytes.substr(0, whole)); });
    if (!added) return added;
    held_.clear();
    bytes.remove_prefix(whole);
    open_->name.to = scanner_.complete();
    const bool overdue = std::exchange(open_->within_transaction, false) && due();
    if (overdue || open_->name.to - open_->name.from >= limits_.segment_bytes) {
      if (auto completed = complete_segment(); !completed) return completed;
      open_->has_write = true;  // The writes of the current second can be restored only with the next segment.
    }
  }
  held_ += bytes;
  if (held_.size() <= limits_.held_bytes) return {};
  open_->within_transaction = true;
  return spool_.add_to_segment(std::exchange(held_, {}));
}

Result<> Recorder::tick(Second now) { return open_ ? move_to(read_clock(now).time, now) : Result<>(); }

Result<> Recorder::move_to(Second time, Second now) {
  const Second reached = open_->name.end;
  const bool cannot_skip = open_->within_transaction && time > reached + archive::kLongestAbsence;
  if (now < reached - kClockTolerance || cannot_skip) {
    return first_error(disconnect(reached), []() -> Result<> { return fail("The system's clock has jumped"); });
  }
  if (time <= reached) return {};
  const bool skips = time > reached + kLongestStep && !open_->within_transaction;
  advance(skips ? reached + 1 : time);
  if (open_->within_transaction || (!skips && !due())) return {};
  auto completed = complete_segment();
  open_->name.begin = open_->name.end = time;
  open_->has_write = open_->has_write || skips;  // The skipped seconds are restorable only with the next segment.
  return unless_failed(completed);
}

void Recorder::advance(Second to) {
  archive::SegmentName& name = open_->name;
  if (to <= name.end) return;
  const int64_t indexed = open_->index.empty() ? name.from : open_->index.back().offset;
  if (name.to != indexed) open_->index.push_back({name.end + 1, name.to});
  name.end = to;
}

bool Recorder::due() const {
  // An operator who has flushed by accident will ask for this segment within seconds. The restore also needs to know that no
  // later flush has followed, although the applications may have been stopped.
  const archive::SegmentName& name = open_->name;
  const bool urgent = open_->has_write || name.end < last_flush_ + limits_.after_flush;
  return name.flush || name.end - name.begin >= (urgent ? limits_.with_write : limits_.idle);
}

Result<> Recorder::disconnect(Second now) {
  if (!open_) return {};
  // The segment includes the current second, because there may never be another one.
  const Second current = open_->name.end;
  const Second time = std::min(read_clock(now).time, current + kLongestStep);
  advance(std::max(time + 1, open_->has_write ? current + 1 : current));
  auto completed = unless_failed(complete_segment());
  open_.reset();
  return completed;
}

Result<> Recorder::complete_segment() {
  const archive::SegmentName name = open_->name;
  recording_.segments = name.number;
  recording_.position = {name.branch, name.to};
  recording_.end = name.end;
  if (name.flush) last_flush_ = name.flush->time;
  auto completed = spool_.complete_segment(name, open_->index, recording_);
  open_ = OpenSegment{{name.number + 1, name.end, name.end, name.branch, name.to, name.to}};
  open_->has_write = name.from < recording_.base.offset;  // A base serves only the segments that begin after it.
  return completed;
}

Result<> Recorder::unless_failed(Result<> result) {
  if (result) return result;
  open_.reset();
  spool_.discard_segment();
  return result;
}

bool Recorder::wants_base(Second now) const {
  if (!open_) return false;
  const Recording::LastBase& base = recording_.base;
  return base_lost_ || base.time == 0 || now - base.time >= limits_.base_age ||
         open_->name.to - base.offset > std::max(limits_.bytes_after_base, 4 * base.size);
}

Result<> Recorder::add_base(const HistoryPosition& at, Second time) {
  if (!open_ || at.id != open_->name.branch) return fail("The node's replication ID has changed");
  const auto size = spool_.complete_base(recording_.period, {time, at.id, at.offset});
  if (!size) return std::unexpected(size.error());
  recording_.base = {time, at.offset, *size};
  base_lost_ = false;
  open_->has_write = true;  // The base is of use only with the segment that reaches its offset.
  return {};
}

}  // namespace holdfast::node
