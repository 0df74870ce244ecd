#include "common/trunk/trunk.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/net/socket.h"
#include "common/trunk/trunks.h"

namespace holdfast::trunk {

namespace {

using link::TrunkEnd;

constexpr int kUnmeasuredReads = 2;  // Most turns need no more, and save the system call that measures the input.
constexpr size_t kWorthNoCopy = 16 * 1024;  // Less is copied, so that it can share a system call.
constexpr size_t kMaxDirectPieces = 64;

}  // namespace

// --- A channel.

Channel::Channel(std::shared_ptr<Trunk> trunk, TrunkEnd::Channel& state)
    : SharedTransport(trunk->fd()), trunk_(std::move(trunk)), state_(state) {
  state_.listener = this;
}

Channel::~Channel() { trunk_->close_channel(state_); }

bool Channel::encrypted() const { return trunk_->encrypted(); }

std::shared_ptr<const net::PeerCertificate> Channel::peer_certificate() const { return trunk_->peer_certificate(); }

void Channel::report_to(Observer* observer) {
  observer_ = observer;
  if (state_.unread_bytes() > 0 || state_.input_ended()) readable();
}

void Channel::readable() {
  if (observer_ != nullptr) observer_->input_arrived();
}

void Channel::writable() {
  if (observer_ != nullptr) observer_->output_possible();
}

net::Transfer Channel::read_some(std::span<char> to) {
  if (state_.unread_bytes() == 0)
    return {.status = state_.input_ended() ? net::IoStatus::ended : net::IoStatus::wants_read};
  const size_t count = trunk_->end_.read(state_, to);
  if (trunk_->end_.must_send()) trunk_->flush_soon();
  return {count, state_.unread_bytes() > 0 || state_.input_ended() ? net::IoStatus::done : net::IoStatus::drained};
}

// A busy trunk always has unread bytes, so only reading them can show whether any are for this channel.
bool Channel::has_unread_input() {
  trunk_->receive();
  return state_.unread_bytes() > 0 || state_.input_ended();
}

net::Transfer Channel::write_some(std::string_view bytes) {
  if (bytes.size() < kWorthNoCopy) return trunk_->write(state_, bytes);
  iovec piece{const_cast<char*>(bytes.data()), bytes.size()};  // NOLINT(cppcoreguidelines-pro-type-const-cast)
  return trunk_->write(state_, {&piece, 1});
}

net::Transfer Channel::write_pieces(std::span<iovec> pieces) { return trunk_->write(state_, pieces); }

net::IoStatus Channel::shutdown() {
  if (state_.is_reset()) return net::IoStatus::failed;
  trunk_->end_.end_output(state_);
  trunk_->flush_soon();
  return net::IoStatus::done;
}

// --- The trunk.

Trunk::Trunk(Trunks& trunks, std::unique_ptr<net::Transport> transport)
    : trunks_(trunks),
      fd_(transport->fd()),
      encrypted_(transport->encrypted()),
      certificate_(transport->peer_certificate()),
      end_(trunks.side_, trunks.windows),
      stream_(trunks.io_, std::move(transport), *this) {
  // Otherwise a small reply would wait in the kernel behind megabytes of a large one.
  if (is_open()) net::limit_unsent_bytes(fd_, TrunkEnd::kSlice);
}

std::unique_ptr<Channel> Trunk::open_channel() {
  idle_ticks_ = 0;
  flush_soon();
  return std::make_unique<Channel>(shared_from_this(), end_.open());
}

std::unique_ptr<Channel> Trunk::accept_channel() {
  TrunkEnd::Channel* const channel = end_.accept();
  if (channel == nullptr) return nullptr;
  idle_ticks_ = 0;
  return std::make_unique<Channel>(shared_from_this(), *channel);
}

void Trunk::close_channel(TrunkEnd::Channel& channel) {
  end_.close(channel);
  flush_soon();
}

void Trunk::retire() {
  retired_ = true;
  flush_soon();
}

void Trunk::close() {
  if (!is_open()) return;
  closed_ = stream_.release();
  end_.reset_all();
  flush_soon();
}

Result<> Trunk::restore(std::string_view text) {
  if (!is_open()) return fail("the event loop has no room for a trunk");
  flush_soon();
  return end_.restore(text);
}

std::unique_ptr<Channel> Trunk::claim_channel(TrunkEnd::ChannelId id) {
  TrunkEnd::Channel* const channel = end_.find(id);
  if (channel == nullptr || channel->listener != nullptr) return nullptr;
  return std::make_unique<Channel>(shared_from_this(), *channel);
}

void Trunk::close_unclaimed() {
  end_.close_unused();
  flush_soon();
}

// --- Input.

void Trunk::readable() {
  if (!std::exchange(to_read_, true)) trunks_.read_soon(*this);
}

// Reads all that has arrived so far, because a small request may be behind the uploads of other channels.
bool Trunk::receive() {
  size_t left = SIZE_MAX;
  for (int reads = 0; is_open(); ++reads) {
    if (reads == kUnmeasuredReads) left = net::unread_bytes(fd_);
    if (left == 0) break;
    const net::Transfer received = stream_.read_some(trunks_.buffer_);
    left -= std::min(left, received.count);
    unconfirmed_ = received.status == net::IoStatus::drained;
    if (received.is_over()) return close(), true;
    if (const auto taken = end_.receive({trunks_.buffer_.data(), received.count}); !taken) {
      trunks_.report_violation(*this, taken.error().text);
      ::shutdown(fd_, SHUT_RDWR);
      return close(), true;
    }
    if (end_.must_send()) flush_soon();
    if (end_.has_unaccepted()) readable();
    if (received.must_wait()) stream_.wait_readable(received.status);
    if (received.status != net::IoStatus::done) return true;
  }
  if (is_open()) readable();
  return !is_open();
}

// --- Output.

// `add` passes on as many of the bytes as it is told.
template <class Add>
net::Transfer Trunk::write(TrunkEnd::Channel& channel, size_t bytes, const Add& add) {
  if (end_.output().size() >= TrunkEnd::kSlice) send();
  if (channel.is_reset()) return {.status = net::IoStatus::failed};
  flush_soon();
  if (bytes == 0) return {};
  const size_t count = end_.begin_data(channel, bytes);
  if (count == 0) return {.status = net::IoStatus::wants_write};
  add(count);
  if (channel.has_priority) send();
  return {.count = count};
}

net::Transfer Trunk::write(TrunkEnd::Channel& channel, std::string_view bytes) {
  return write(channel, bytes.size(), [&](size_t count) { end_.add_data({bytes.data(), count}); });
}

net::Transfer Trunk::write(TrunkEnd::Channel& channel, std::span<iovec> pieces) {
  size_t bytes = 0;
  for (const iovec& piece : pieces) bytes += piece.iov_len;
  return write(channel, bytes, [&](size_t count) {
    size_t skipped = count >= kWorthNoCopy ? send_directly(pieces, count) : 0;
    size_t left = count - skipped;
    for (auto piece = pieces.begin(); left > 0; ++piece) {
      const size_t from = std::min(skipped, piece->iov_len), length = std::min(left, piece->iov_len - from);
      end_.add_data({static_cast<const char*>(piece->iov_base) + from, length});
      skipped -= from;
      left -= length;
    }
  });
}

// Sends the output, and the first `bytes` of the pieces after it. Returns how many of those the socket has taken. If it
// is full or has failed, the next send() finds that out.
size_t Trunk::send_directly(std::span<iovec> pieces, size_t bytes) {
  if (!stream_.is_plain() || stream_.waits_writable()) return 0;
  const std::string_view output = end_.output();
  std::array<iovec, kMaxDirectPieces + 1> all;
  all[0] = {const_cast<char*>(output.data()), output.size()};  // NOLINT(cppcoreguidelines-pro-type-const-cast)
  size_t used = 1;
  for (; bytes > 0 && used < all.size(); ++used) {
    all[used] = {pieces[used - 1].iov_base, std::min(bytes, pieces[used - 1].iov_len)};
    bytes -= all[used].iov_len;
  }
  const size_t count = stream_.write_pieces({all.data(), used}).count;
  end_.sent(std::min(count, output.size()));
  return count - std::min(count, output.size());
}

// A failed write does not close the trunk by itself, because the peer's last segments may still be in the socket.
void Trunk::send() {
  while (!end_.output().empty() && is_open() && !stream_.waits_writable()) {
    const net::Transfer sent = stream_.write_some(end_.output());
    if (sent.must_wait()) return stream_.wait_writable(sent.status);
    end_.sent(sent.is_over() ? end_.output().size() : sent.count);
    if (!sent.is_over()) continue;
    ::shutdown(fd_, SHUT_RDWR);
    readable();
  }
}

void Trunk::writable() { flush_soon(); }

void Trunk::flush_soon() {
  if (!std::exchange(to_flush_, true)) trunks_.flush_soon(*this);
}

void Trunk::flush() {
  to_flush_ = false;
  if (end_.must_send()) send();
  if (end_.has_queue() && end_.give_turns()) flush_soon();
  if (retired_ && is_idle()) close();
}

void Trunk::tick(bool tends) {
  if (std::exchange(unconfirmed_, false)) readable();
  if (is_idle() && ++idle_ticks_ >= trunks_.idle_ticks()) close();
  if (!tends || !is_open()) return;
  end_.tend();
  if (end_.must_send()) flush_soon();
}

}  // namespace holdfast::trunk
