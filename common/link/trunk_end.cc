#include "common/link/trunk_end.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "common/link/encoding.h"

namespace holdfast::link {

namespace {

constexpr unsigned kSegmentKindBits = 3;
constexpr size_t kMaxSegmentHead = 2 * Reader::kLongestNumber;
// Small outputs are accepted up to the first backlog, and those whose turn has come up to the second.
constexpr size_t kBacklogForSmall = 256 * 1024, kBacklogForTurns = 1024 * 1024;
constexpr size_t kKeptChannelBuffer = 256;

}  // namespace

TrunkEnd::~TrunkEnd() {
  for (const auto& [id, channel] : channels_) release(*channel);
}

// --- Channels.

TrunkEnd::Channel& TrunkEnd::add_channel(ChannelId id) { return *(channels_[id] = std::make_unique<Channel>(id)); }

TrunkEnd::Channel& TrunkEnd::open() {
  put_head(Kind::open, ++last_id_, 0);
  return add_channel(last_id_);
}

TrunkEnd::Channel* TrunkEnd::accept() {
  if (unaccepted_.empty()) return nullptr;
  Channel* const channel = find(unaccepted_.front());
  unaccepted_.pop_front();
  return channel;
}

TrunkEnd::Channel* TrunkEnd::find(ChannelId id) {
  const auto found = channels_.find(id);
  return found == channels_.end() ? nullptr : found->second.get();
}

void TrunkEnd::close(Channel& channel) {
  const ChannelId id = channel.id_;
  if (!channel.reset_) put_head(Kind::reset, id, 0);
  if (receiver_ == &channel) receiver_ = nullptr;
  release(channel);
  channels_.erase(id);
}

void TrunkEnd::close_unused() {
  std::vector<Channel*> unused;
  for (const auto& [id, channel] : channels_) {
    if (channel->listener == nullptr) unused.push_back(channel.get());
  }
  for (Channel* channel : unused) close(*channel);
}

void TrunkEnd::reset_all() {
  for (const auto& [id, channel] : channels_) (void)take_control(Kind::reset, *channel, 0);
  unaccepted_.clear();
  queue_.clear();
  sent(output().size());
}

// --- Input.

Result<> TrunkEnd::receive(std::string_view bytes) {
  while (!bytes.empty()) {
    if (missing_data_ == 0) {
      const size_t earlier = head_.size();
      const std::string_view text = earlier == 0 ? bytes : head_.append(bytes.substr(0, kMaxSegmentHead));
      Reader reader(text);
      const uint64_t label = reader.number(), value = reader.number();
      if (!reader.ok()) [[unlikely]] {
        if (text.size() >= kMaxSegmentHead) return fail("a segment has an invalid head");
        if (earlier == 0) head_ = bytes;
        break;
      }
      bytes.remove_prefix(text.size() - reader.rest().size() - earlier);
      if (earlier > 0) head_.clear();
      if (const char* violation = take_head(label, value)) return fail("{}", violation);
    }
    const size_t count = std::min(bytes.size(), missing_data_);
    if (count > 0 && receiver_ != nullptr) take_data(*receiver_, {bytes.data(), count});
    bytes.remove_prefix(count);
    missing_data_ -= count;
  }
  if (output().size() > kMaxBacklog) return fail("the peer keeps sending without reading");
  return {};
}

inline const char* TrunkEnd::take_head(uint64_t label, uint64_t value) {
  const auto kind = static_cast<Kind>(label & ((1U << kSegmentKindBits) - 1));
  const ChannelId id = label >> kSegmentKindBits;
  static_assert(kMaxAccepted == 65536 && kSlice == 65536);
  if (kind > Kind::refund) return "a segment has an unknown kind";
  if (kind == Kind::open) {
    if (side_ == Side::proxy || id != last_id_ + 1) return "a channel was opened out of order";
    if (channels_.size() >= kMaxAccepted) return "it has more than 65536 channels";
    unaccepted_.push_back(add_channel(++last_id_).id_);
    return nullptr;
  }
  if (id == 0 || id > last_id_) return "a segment names a channel that was never opened";
  // Segments may still be on their way when this end closes a channel.
  Channel* const channel = receiver_ != nullptr && receiver_->id_ == id ? receiver_ : find(id);
  if (channel != nullptr && channel->reset_) return "a segment follows the reset of its channel";
  if (kind != Kind::data) return channel == nullptr ? nullptr : take_control(kind, *channel, value);
  if (value > kSlice) return "a segment is longer than 65536 bytes";
  if (channel != nullptr && channel->input_ended_) return "data follows the end of a channel's input";
  if (channel != nullptr && value > channel->expected_) return "data exceeds the window of its channel";
  receiver_ = channel;
  missing_data_ = value;
  return nullptr;
}

const char* TrunkEnd::take_control(Kind kind, Channel& channel, uint64_t value) {
  Listener* const listener = channel.listener;
  switch (kind) {
    case Kind::end:
    case Kind::reset:
      channel.input_ended_ = true;
      channel.reset_ = kind == Kind::reset;
      if (listener != nullptr) listener->readable();
      if (listener != nullptr && channel.reset_) listener->writable();
      break;
    case Kind::credit:
      if (value > kMaxWindow - channel.credit_) return "a credit exceeds the largest window";
      channel.credit_ += value;
      if (std::exchange(channel.asked_for_credit_, false) && listener != nullptr) listener->writable();
      break;
    case Kind::blocked:
      channel.wanted_ = std::clamp<uint64_t>(value, 1, kMaxWindow);
      urgent_ = !output().empty();  // A credit may be waiting there.
      grant(channel);
      break;
    case Kind::refund:
      if (value > channel.expected_) return "a refund exceeds the credit of its channel";
      channel.expected_ -= value;
      resize_window(channel, std::max(kInitialWindow, channel.expected_ + channel.unread_bytes()));
      break;
    case Kind::data:
    case Kind::open:
      break;
  }
  return nullptr;
}

inline void TrunkEnd::take_data(Channel& channel, std::string_view bytes) {
  if (channel.read_ > channel.unread_bytes()) channel.input_.erase(0, std::exchange(channel.read_, 0));
  channel.input_ += bytes;
  count_buffer(channel);
  channel.expected_ -= bytes.size();
  if (channel.listener != nullptr) channel.listener->readable();
}

size_t TrunkEnd::read(Channel& channel, std::span<char> to) {
  const size_t count = channel.input_.copy(to.data(), to.size(), channel.read_);
  channel.read_ += count;
  if (channel.read_ == channel.input_.size()) {
    channel.input_.clear();
    channel.read_ = 0;
  }
  if (channel.wanted_ > 0 || channel.expected_ <= channel.window_ - channel.window_ / 4) grant(channel);
  return count;
}

// A window grows only if the peer has run into it although the reader keeps up.
void TrunkEnd::grant(Channel& channel) {
  if (channel.wanted_ > 0 && channel.unread_bytes() == 0 && channel.listener != nullptr &&
      channel.listener->may_buffer_more()) {
    const size_t more = std::min(kMaxWindow, std::bit_ceil(channel.window_ + channel.wanted_)) - channel.window_;
    if (budget_.used + more <= budget_.limit) resize_window(channel, channel.window_ + more);
  }
  const size_t free = channel.window_ - channel.expected_ - channel.unread_bytes();
  if (free < channel.window_ / 4 || channel.input_ended_) return;
  const bool urgent = std::exchange(channel.wanted_, 0) > 0 || channel.window_ > kInitialWindow || urgent_;
  channel.expected_ += free;
  put_head(Kind::credit, channel.id_, free);
  urgent_ = urgent;
}

void TrunkEnd::resize_window(Channel& channel, size_t bytes) {
  budget_.used += bytes;
  budget_.used -= std::exchange(channel.window_, bytes);
}

void TrunkEnd::count_buffer(Channel& channel) {
  const size_t bytes = channel.input_.capacity();
  budget_.buffer_bytes += bytes - std::exchange(channel.counted_bytes_, bytes);
}

void TrunkEnd::release(Channel& channel) {
  resize_window(channel, kInitialWindow);
  budget_.buffer_bytes -= std::exchange(channel.counted_bytes_, 0);
}

// --- Output.

void TrunkEnd::put_head(Kind kind, ChannelId channel, uint64_t value) {
  char head[2 * kMaxNumberBytes];
  const char* const end = put_number(put_number(head, channel << kSegmentKindBits | std::to_underlying(kind)), value);
  for (const char* byte = head; byte != end; ++byte) output_.push_back(*byte);
  urgent_ = true;
}

// The request for credit precedes the data, so that the peer can grant it while the data is still arriving.
[[gnu::flatten]] size_t TrunkEnd::begin_data(Channel& channel, size_t bytes) {
  channel.wrote_much_ |= bytes > kSmallOutput;
  if (bytes > channel.credit_ && !std::exchange(channel.asked_for_credit_, true)) {
    put_head(Kind::blocked, channel.id_, bytes - channel.credit_);
  }
  const size_t count = std::min({bytes, channel.credit_, kSlice});
  if (count == 0 || !takes_turn(channel, count)) return 0;
  channel.credit_ -= count;
  put_head(Kind::data, channel.id_, count);
  return count;
}

// Small outputs pass the queue, in which large ones take turns with a slice each.
inline bool TrunkEnd::takes_turn(Channel& channel, size_t bytes) {
  const size_t backlog = output().size();
  const bool has_turn = std::exchange(channel.has_turn_, false) || channel.has_priority;
  if (has_turn ? backlog < kBacklogForTurns
               : (bytes <= kSmallOutput ? backlog < kBacklogForSmall : backlog < kSlice && queue_.empty())) {
    return true;
  }
  if (std::exchange(channel.queued_bytes_, bytes) == 0) queue_.push_back(channel.id_);
  return false;
}

bool TrunkEnd::give_turns() {
  if (output().size() >= kSlice) return false;
  for (size_t given = 0; given < kSlice && !queue_.empty(); queue_.pop_front()) {
    Channel* const channel = find(queue_.front());
    if (channel == nullptr) continue;
    given += std::exchange(channel->queued_bytes_, 0);
    channel->has_turn_ = true;
    if (channel->listener != nullptr) channel->listener->writable();
  }
  return !queue_.empty();
}

void TrunkEnd::end_output(Channel& channel) { put_head(Kind::end, channel.id_, 0); }

void TrunkEnd::sent(size_t count) {
  sent_ += count;
  if (sent_ == output_.size()) {
    output_.clear();
    sent_ = 0;
    urgent_ = false;
  } else if (sent_ >= output().size()) {
    output_.erase(0, std::exchange(sent_, 0));
  }
}

void TrunkEnd::tend() {
  for (const auto& [id, channel] : channels_) {
    if (channel->input_.empty() && channel->input_.capacity() > kKeptChannelBuffer) channel->input_.shrink_to_fit();
    count_buffer(*channel);
    const bool needs_credit = std::exchange(channel->wrote_much_, false) || channel->has_priority;
    if (needs_credit || channel->reset_ || channel->credit_ <= kInitialWindow) continue;
    put_head(Kind::refund, id, std::exchange(channel->credit_, kInitialWindow) - kInitialWindow);
  }
  if (output_.empty()) output_.shrink_to_fit();
  urgent_ = !output_.empty();
}

// --- Saving. The queue is left out, because the channels' users try to write again.

std::string TrunkEnd::save() const {
  std::string text;
  put_number(text, last_id_);
  put_string(text, head_);
  put_string(text, output());
  put_number(text, missing_data_);
  put_number(text, receiver_ == nullptr ? 0 : receiver_->id_);
  for (const auto& [id, channel] : channels_) {
    for (const uint64_t number : {id, channel->window_, channel->expected_, channel->wanted_, channel->credit_,
                                  uint64_t{channel->input_ended_}, uint64_t{channel->reset_}}) {
      put_number(text, number);
    }
    put_string(text, std::string_view(channel->input_).substr(channel->read_));
  }
  return text;
}

Result<> TrunkEnd::restore(std::string_view text) {
  Reader reader(text);
  last_id_ = reader.number();
  head_ = reader.string();
  output_ = reader.string();
  urgent_ = !output_.empty();
  missing_data_ = reader.number();
  const ChannelId receiver = reader.number();
  Reader head(head_);
  head.number();
  head.number();
  bool valid = !head.ok() && head_.size() < kMaxSegmentHead;  // A complete head would have been taken.
  while (valid && reader.ok() && !reader.finished()) {
    const ChannelId id = reader.number();
    const size_t window = reader.number();
    valid = id > 0 && id <= last_id_ && find(id) == nullptr && window >= kInitialWindow && window <= kMaxWindow;
    if (!valid) break;
    Channel& channel = add_channel(id);
    resize_window(channel, window);
    channel.expected_ = reader.number();
    channel.wanted_ = reader.number();
    channel.credit_ = reader.number();
    channel.input_ended_ = reader.number() != 0;
    channel.reset_ = reader.number() != 0;
    channel.input_ = reader.string();
    valid = channel.expected_ + channel.input_.size() <= window && channel.wanted_ <= kMaxWindow &&
            channel.credit_ <= kMaxWindow && (id != receiver || missing_data_ <= channel.expected_);
  }
  receiver_ = find(receiver);
  if (!valid || !reader.ok()) return fail("the state of a trunk is invalid");
  return {};
}

}  // namespace holdfast::link
