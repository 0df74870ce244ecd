#include "common/link/kept_frames.h"

#include <algorithm>
#include <utility>

namespace holdfast::link {

namespace {

constexpr size_t kMaxFrameHead = 8 * kMaxNumberBytes;
constexpr size_t kSpareBytes = 256;   // after a large frame, so that the next write's frame does not double the buffer
constexpr size_t kLoggedStep = 4096;  // smaller receipts are counted together

size_t saving_of(const Read& read) { return read.bytes - read.request.size(); }
size_t memory_of(const Read& read) { return 2 * sizeof read + read.request.size(); }

}  // namespace

void KeptFrames::add_read(Read read) {
  if (read.request.size() + Read::kMinBytes / 2 > read.bytes || read.at + read.bytes > kMaxFrame) return;
  saved_ += saving_of(read);
  open_saved_ += saving_of(read);
  read_memory_ += memory_of(read);
  reads_.push_back(std::move(read));
}

bool KeptFrames::has_room(size_t bytes, bool write_waits) const {
  const size_t kept = frames_.size() + bytes;
  const size_t window = kept < budget_->table_room ? kWideWindow : kNarrowWindow;
  if ((write_waits ? 0 : logged_bytes_) + kept > window) return false;
  if (kept <= kAlwaysKept) return true;
  if (credit_ == 0 || bytes >= kMaxFrame) return false;
  if (bytes > open_saved_ + kMaxLiteral || kept > saved_ + kNarrowWindow) return false;
  if (saved_ > kMaxReproduced && reads_.size() >= kManyReads) return false;
  const size_t needed = kept + kMaxFrameHead, capacity = frames_.capacity();
  const size_t grown = needed <= capacity ? capacity : std::max(needed + kSpareBytes, 2 * capacity);
  return budget_->used - charged_ + grown + read_memory_ <= budget_->limit;
}

void KeptFrames::keep(std::string_view frame, size_t payload_bytes) {
  const size_t needed = frames_.size() + frame.size();
  if (needed > kSmallBuffer && needed > frames_.capacity()) frames_.reserve(needed + kSpareBytes);
  frames_ += frame;
  if (trial_frames_ > 0) --trial_frames_;
  credit_ -= std::min(credit_, frame.size());
  for (; closed_reads_ < reads_.size(); ++closed_reads_) reads_[closed_reads_].at += frames_.size() - payload_bytes;
  open_saved_ = 0;
  charge();
}

void KeptFrames::drop(uint64_t number) {
  last_dropped_ = number;
  if (trial_frames_ > 0) --trial_frames_;
  logged_.clear();  // after this gap, the next receipt replaces the entry in the table
  logged_bytes_ = 0;
  closed_reads_ = reads_.size();
  open_saved_ = 0;
  remove_front(frames_.size());
}

std::vector<Read> KeptFrames::unrecorded_reads(bool logged) const {
  const size_t begin = logged ? 0 : replicated_;
  std::vector<Read> reads;
  for (const Read& read : reads_) {
    if (read.at >= begin) reads.push_back({read.at - begin, read.bytes, read.request});
  }
  return reads;
}

void KeptFrames::recorded(uint64_t number, bool logged) {
  if (!logged) {
    replicated_ = frames_.size();
    if (budget_->used > budget_->limit) drop(number);
    return;
  }
  if (logged_.empty() || logged_.back().bytes >= kLoggedStep) logged_.push_back({});
  logged_.back() = {number, logged_.back().bytes + frames_.size()};
  logged_bytes_ += frames_.size();
  remove_front(frames_.size());
}

void KeptFrames::acknowledge(uint64_t number, bool all) {
  auto rest = logged_.begin();
  for (; rest != logged_.end() && rest->last <= number; ++rest) logged_bytes_ -= rest->bytes;
  logged_.erase(logged_.begin(), rest);
  if (!frames_.empty()) remove_front(frames_.size() - (all ? 0 : frames_after(frames_, number).size()));
}

void KeptFrames::rest() {
  credit_ = 0;
  trial_frames_ = kTrialFrames;
  frames_.shrink_to_fit();
  logged_.shrink_to_fit();
}

void KeptFrames::remove_front(size_t bytes) {
  replicated_ -= std::min(replicated_, bytes);
  if (bytes == frames_.size()) {
    frames_.clear();
    if (closed_reads_ > 0) remove_reads(closed_reads_);
    if (charged_ == 0) return;
    frames_.shrink_to_fit();
  } else {
    frames_.erase(0, bytes);
    size_t count = 0;
    while (count < closed_reads_ && reads_[count].at < bytes) ++count;
    remove_reads(count);
    for (Read& read : std::span(reads_).first(closed_reads_)) read.at -= bytes;
    if (charged_ > 0 && frames_.size() < frames_.capacity() / 4) frames_.shrink_to_fit();
  }
  charge();
}

void KeptFrames::remove_reads(size_t count) {
  for (const Read& read : std::span(reads_).first(count)) {
    saved_ -= saving_of(read);
    read_memory_ -= memory_of(read);
  }
  reads_.erase(reads_.begin(), reads_.begin() + static_cast<ptrdiff_t>(count));
  closed_reads_ -= count;
  if (reads_.empty()) reads_.shrink_to_fit();
}

void KeptFrames::charge() {
  const size_t bytes = memory_bytes() > kSmallBuffer ? memory_bytes() : 0;
  budget_->used = budget_->used + bytes - std::exchange(charged_, bytes);
}

}  // namespace holdfast::link
