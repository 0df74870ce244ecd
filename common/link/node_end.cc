#include "common/link/node_end.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/link/delivery.h"

namespace holdfast::link {

namespace {

constexpr uint8_t kMaxSecondsWithoutDelivery = 2;

}  // namespace

void NodeEnd::welcome(std::string& output, const RunId& history, int64_t offset, uint64_t tag) {
  std::string notes;
  put_word(notes, tag);
  const size_t begin = output.size();
  output += text_of(Welcome{id_, history});
  wrap_frame(output, begin,
             {.flags = static_cast<uint8_t>(Frame::kWelcome | state_flags()),
              .window = window_,
              .offset = offset,
              .notes = notes});
}

// --- Input.

Result<size_t> NodeEnd::unwrap(std::span<char> bytes) {
  std::string_view rest(bytes.data(), bytes.size());
  size_t count = 0;
  while (!rest.empty()) {
    const bool in_head = chunk_left_ == 0;
    const std::string_view piece = rest.substr(0, in_head ? ChunkHead::kBytes - partial_.size() : chunk_left_);
    rest.remove_prefix(piece.size());
    if (!in_head) chunk_left_ -= piece.size();
    if (!in_head && chunk_kind_ == ChunkHead::Kind::input) {
      std::memmove(bytes.data() + count, piece.data(), piece.size());
      count += piece.size();
      continue;
    }
    partial_ += piece;
    if (in_head ? partial_.size() < ChunkHead::kBytes : chunk_left_ > 0) break;
    if (auto taken = in_head ? begin_chunk(partial_) : set_up(partial_); !taken) return std::unexpected(taken.error());
    partial_.clear();
  }
  received_ += count;
  if (received_ > told_window_ && (told_flags_ & Frame::kRaw) == 0) return fail("the input exceeds the window");
  return count;
}

Result<> NodeEnd::begin_chunk(std::string_view bytes) {
  const auto head = parse_chunk_head(bytes);
  if (!head) return fail("a chunk has an invalid head");
  if ((head->kind == ChunkHead::Kind::setup) != awaits_setup_ || (input_ended_ && head->body_bytes > 0)) {
    return fail("a chunk is out of order");
  }
  if (head->acknowledged > closed_) return fail("a chunk acknowledges a frame that was not sent");
  unheard_seconds_ = 0;
  chunk_kind_ = head->kind;
  chunk_left_ = head->body_bytes;
  input_ended_ |= head->kind == ChunkHead::Kind::last;
  if (head->acknowledged > acknowledged_) acknowledge(head->acknowledged);
  return {};
}

Result<> NodeEnd::set_up(std::string_view text) {
  if (chunk_kind_ == ChunkHead::Kind::patience) {
    busy_patience_ = Millis(static_cast<int64_t>(Reader(text).word()));
    return {};
  }
  if (chunk_kind_ == ChunkHead::Kind::deliveries) {
    deliveries_ += text;
    return {};
  }
  if (chunk_kind_ == ChunkHead::Kind::quarantine) {
    Reader reader(text);
    const size_t count = text.size() / sizeof(Fingerprint) - 1;
    if (reader.word() != count) return fail("the list of quarantined requests is invalid");
    quarantined_.resize(count);
    for (Fingerprint& request : quarantined_) request = reader.word();
    return {};
  }
  const auto setup = parse_setup(text);
  if (!setup) return fail("the setup is invalid");
  setup_ = *setup;
  keep_ = setup_.keep;
  answered_ = told_answered_ = setup_.answered;
  awaits_setup_ = false;
  return {};
}

void NodeEnd::acknowledge(uint64_t number) {
  acknowledged_ = number;
  kept_.acknowledge(number, number == closed_);
}

bool NodeEnd::sent_before(size_t bytes) const {
  return executed_ >= setup_.note_bytes && static_cast<uint64_t>(position()) + bytes <= setup_.sent;
}

bool NodeEnd::add_rejection(const Rejection& rejection) {
  constexpr size_t kMaxRejections = 256;
  if (rejections_.size() == kMaxRejections) return false;
  rejections_.push_back(rejection);
  return true;
}

bool NodeEnd::is_rejected(size_t bytes, bool quick) const {
  return !replaying() && std::ranges::any_of(rejections_, [&](const Rejection& rejection) {
    return rejection.covers(next_request(), bytes, quick);
  });
}

void NodeEnd::answered(bool keep_input) {
  if (position() <= static_cast<int64_t>(answered_)) return;
  answered_ = static_cast<uint64_t>(position());
  if (!keep_input) keep_ = answered_;
}

void NodeEnd::stopped(bool needs_input) {
  window_ = std::max(window_, (needs_input ? received_ : executed_) + kWindow);
  const bool has_all = received_ >= setup_.note_bytes + setup_.sent - setup_.keep;
  caught_up_ |= !replaying() && (has_all || !needs_input);
}

// A proxy that has lost its own link acknowledges only after its input.
bool NodeEnd::may_pause_input() const {
  return received_ - executed_ >= Delivery::kLongInput &&
         (!awaited_ || seconds_without_delivery_ < kMaxSecondsWithoutDelivery);
}

void NodeEnd::take_delivery(uint64_t frames) {
  seconds_without_delivery_ = 0;
  if (awaited_ && frames > acknowledged_ && frames <= closed_) acknowledge(frames);
}

// Counting calls instead of measuring time keeps a stall of this node from looking like the proxy's silence.
void NodeEnd::each_second(bool blocked) {
  if (awaited_ && seconds_without_delivery_ < kMaxSecondsWithoutDelivery) ++seconds_without_delivery_;
  if (blocked && !is_silent()) asks_ |= ++unheard_seconds_ == kProbeAfterSeconds;
}

// --- Frames.

bool NodeEnd::may_write(size_t payload_bytes) {
  // New messages may keep the frames from ever being all acknowledged, so a write waits only once.
  if (awaited_) return wait_is_over() ? (awaited_.reset(), true) : false;
  if (payload_bytes > 0 || closed_ > acknowledged_) kept_.expect_writes();
  if (kept_.last_dropped() <= acknowledged_ && needs_payload(payload_bytes, false) && !is_silent()) return true;
  awaited_ = closed_ + (payload_bytes > 0 || has_progress() ? 1 : 0);
  if (wait_is_over()) return awaited_.reset(), true;
  asks_ = true;
  return false;
}

uint8_t NodeEnd::state_flags() const { return (pinned_ ? Frame::kPinned : 0) | (caught_up_ ? Frame::kCaughtUp : 0); }

bool NodeEnd::has_news() const {
  return has_progress() || asks_ || state_flags() != told_flags_ || window_ - told_window_ >= kWindow / 4;
}

void NodeEnd::close_frame(std::string& output, size_t begin, int64_t offset, uint8_t flags) {
  close(output, begin, offset, flags, false);
}

Receipt NodeEnd::close_frame_with_receipt(std::string& output, size_t begin, int64_t offset, bool wrote, bool logged) {
  close(output, begin, offset, wrote ? Frame::kWrote : 0, true);
  return {id_, acknowledged_, closed_, offset, kept_.unrecorded(logged)};
}

void NodeEnd::close(std::string& output, size_t begin, int64_t offset, uint8_t flags, bool receipt) {
  const size_t omitted = std::exchange(omitted_bytes_, 0);
  const size_t payload_bytes = output.size() - begin;
  secret_ |= omitted > 0;
  const bool numbered = receipt || output.size() + omitted > begin || has_progress();
  // An early acknowledgement spares a long pipeline the wait.
  const bool asks =
      std::exchange(asks_, false) || (receipt && kept_.unacknowledged_bytes() > KeptFrames::kNarrowWindow / 2);
  told_flags_ = state_flags() | (flags & Frame::kRaw);
  Frame frame{.flags = static_cast<uint8_t>(flags | told_flags_ | (asks ? Frame::kAcknowledge : 0)),
              .window = told_window_ = window_,
              .offset = offset};
  if (!numbered) return wrap_frame(output, begin, frame);
  frame.number = ++closed_;
  frame.answered = told_answered_ = answered_;
  frame.keep = keep_;
  frame.notes = notes_;
  wrap_frame(output, begin, frame, omitted);
  if (needs_payload(payload_bytes, receipt)) {
    kept_.keep(std::string_view(output).substr(begin), payload_bytes);
  } else {
    kept_.drop(closed_);
  }
  notes_.clear();
  secret_ = false;
}

void NodeEnd::free_memory() {
  // A blocked or waiting write does not check the frames again, so they must stay until the proxy acknowledges them.
  if (awaited_ || position() > static_cast<int64_t>(answered_)) {
    asks_ |= kept_.uses_budget();
    return;
  }
  if (kept_.uses_budget()) kept_.drop(closed_);
  kept_.rest();
  notes_.shrink_to_fit();
}

}  // namespace holdfast::link
