#include "common/server/reply_output.h"

#include <array>
#include <utility>

#include "common/memory/pages.h"
#include "common/server/client_socket.h"
#include "common/server/loan.h"

namespace holdfast::server {

namespace {

constexpr size_t kReplyBufferMin = 1024;         // an empty buffer shrinks no further while its client is there
constexpr size_t kReplyBufferKept = 16 * 1024;   // an emptied one that is larger than twice this shrinks to it at once
constexpr size_t kReplyBurst = 256 * 1024;       // sent to one client in one go, then others get their turn
constexpr size_t kReplyPiecesMax = 64;           // blocks, likewise
constexpr size_t kBurstsInLoan = 4;              // because a loan takes a round trip to the I/O thread
constexpr Nanos kReplyBufferIdle = Seconds(10);  // an unused buffer is freed after so long

// Returns an empty string that allocates this many bytes, one of them for its terminator.
std::string buffer_of(size_t bytes) {
  std::string buffer;
  buffer.reserve(bytes - 1);
  return buffer;
}

}  // namespace

// Copies the content if the buffer is less than three quarters full, to save memory, unless it is so long that the copy
// would delay other clients.
void ReplyOutput::make_block() {
  if (blocks_ == nullptr) blocks_ = std::make_unique<OutputBlocks>(begin_, all_);
  if (buffer_.empty()) return;
  if (framed_ && checked_ > begin_ && !checked()) {
    blocks_->add(buffer_.substr(0, checked_ - begin_));
    buffer_.erase(0, checked_ - begin_);
    begin_ = checked_;
  }
  begin_ += buffer_.size();
  note_peak();
  if (buffer_.size() < buffer_.capacity() / 4 * 3 && buffer_.size() <= kReplyBurst) {
    blocks_->add(std::string(buffer_));
    buffer_.clear();
  } else {
    blocks_->add(std::exchange(buffer_, buffer_of(kReplyBufferKept)));
  }
}

void ReplyOutput::add(const std::shared_ptr<SharedMessage>& message) {
  make_block();
  blocks_->add(message);
  begin_ += message->text().size();
}

// A long text is moved in pieces, so that it is never resident twice.
void ReplyOutput::add_parts(resp::LongParts& parts, OutputMemory& memory) {
  constexpr size_t kPiece = size_t{1} << 20;
  std::string text = std::exchange(buffer_, {});
  size_t from = 0, discarded = 0;
  const auto move_until = [&](size_t end) {
    for (;;) {
      const size_t most = kPiece + (checked_ > begin_ ? checked_ - begin_ : 0);
      buffer_.assign(text, from, std::min(end - from, most));
      from += buffer_.size();
      if (from - discarded >= kPiece) {
        memory::discard_pages({text.data() + discarded, from - discarded});
        discarded = from;
      }
      if (from == end) return;
      make_block();
    }
  };
  for (resp::LongPart& part : parts) {
    peak_ = std::max(peak_, part.bytes.size());
    move_until(part.at);
    add(std::make_shared<SharedMessage>(std::move(part), memory));
  }
  buffer_.reserve(kReplyBufferKept - 1);  // as after a large reply that was copied
  move_until(text.size());
  parts.clear();
  if (parts.capacity() > kReplyPiecesMax) parts.shrink_to_fit();
}

std::string ReplyOutput::copy_unchecked() const {
  std::string text;
  text.reserve(unchecked_bytes() + kReplyBufferMin);  // leaves room for the frame's head
  blocks_->copy_last(begin_ - checked_, text);
  text += buffer_;
  return text;
}

void ReplyOutput::prepend_to_unchecked(std::string text) {
  const size_t bytes = text.size();
  blocks_->insert_before_last(begin_ - checked_, std::move(text));
  begin_ += bytes;
}

void ReplyOutput::drop_unchecked() {
  if (has_unchecked_blocks()) {
    blocks_->drop_last(begin_ - checked_);
    begin_ = checked_;
  }
  buffer_.resize(checked_ - begin_);
}

void ReplyOutput::hold(uint64_t offset) {
  if (marks_ == nullptr) marks_ = std::make_unique<std::deque<Mark>>();
  if (marks_->empty() || marks_->back().offset < offset) marks_->push_back({checked_, offset});
}

size_t ReplyOutput::sendable_end(uint64_t released) {
  if (marks_ == nullptr) return end();
  while (!marks_->empty() && marks_->front().offset <= released) marks_->pop_front();
  return marks_->empty() ? end() : marks_->front().begin;
}

net::Transfer ReplyOutput::send(ClientSocket& socket, size_t end) {
  if (blocks_ != nullptr && socket.writes_on_thread()) return lend_blocks(socket, end);
  end = std::min(end, sent_ + kReplyBurst);
  if (blocks_ != nullptr) return send_blocks(socket, end);
  const net::Transfer sent = socket.write_some({buffer_.data() + sent_, end - sent_});
  sent_ += sent.count;
  return sent;
}

std::string_view ReplyOutput::unsent(size_t end) const {
  if (blocks_ != nullptr) return {};
  return {buffer_.data() + sent_, std::min(end - sent_, kReplyBurst)};
}

// Sends from the blocks and from the buffer behind them.
net::Transfer ReplyOutput::send_blocks(ClientSocket& socket, size_t end) {
  std::array<iovec, kReplyPiecesMax> pieces;
  size_t used = blocks_->gather(sent_, end, pieces);
  if (used < pieces.size() && end > begin_) {
    const size_t from = std::max(sent_, begin_);
    pieces[used++] = {buffer_.data() + (from - begin_), end - from};
  }
  const net::Transfer sent = socket.write_pieces({pieces.data(), used});
  count_sent(sent.count);
  return sent;
}

// The part in the buffer is copied, because commands go on writing there.
net::Transfer ReplyOutput::lend_blocks(ClientSocket& socket, size_t end) {
  if (const net::IoStatus status = socket.lending_status(); status != net::IoStatus::done) return {.status = status};
  end = std::min(end, sent_ + kBurstsInLoan * kReplyBurst);
  blocks_->drop_before(sent_);
  Loan loan;
  loan.pieces.resize(std::min(blocks_->count(), kBurstsInLoan * kReplyPiecesMax));
  loan.pieces.resize(blocks_->gather(sent_, end, loan.pieces));
  loan.owners = blocks_->owners(loan.pieces.size());
  if (loan.pieces.size() == blocks_->count() && end > begin_) {
    const size_t from = std::max(sent_, begin_);
    auto copy = std::make_shared<std::string>(buffer_, from - begin_, end - from);
    loan.pieces.push_back({copy->data(), copy->size()});
    loan.owners.push_back(std::move(copy));
  }
  socket.lend(std::move(loan));
  return {.status = net::IoStatus::wants_write};
}

void ReplyOutput::restart() {
  if (blocks_ != nullptr) {
    blocks_.reset();
    begin_ = 0;
  }
  sent_ = checked_ = 0;
  if (buffer_.capacity() >= 2 * kReplyBufferKept) {
    buffer_ = buffer_of(kReplyBufferKept);
  } else if (buffer_.capacity() + 1 < kReplyBufferMin && !buffer_.empty()) {
    buffer_ = buffer_of(kReplyBufferMin);
  } else {
    buffer_.clear();
  }
}

// Halves the buffer if half of it would have been enough.
void ReplyOutput::tend(const ReplyBufferSettings& settings, Nanos idle, Instant now, ServerStats& stats) {
  if (buffer_.empty() && settings.resizing) {
    const size_t size = buffer_.capacity() + 1;
    if (idle > kReplyBufferIdle && size > 16) {
      std::string().swap(buffer_);
    } else if (size > kReplyBufferMin && peak_ < size / 2) {
      buffer_ = buffer_of(std::max(kReplyBufferMin, size / 2));
    }
  }
  if (buffer_.capacity() < capacity_) ++stats.reply_buffer_shrinks;
  if (buffer_.capacity() > capacity_) ++stats.reply_buffer_expands;
  capacity_ = buffer_.capacity();
  if (settings.peak_reset.count() >= 0 && now - peak_reset_ >= settings.peak_reset) {
    peak_ = buffer_.size();
    peak_reset_ = now;
  }
}

void ReplyOutput::clear() {
  std::string().swap(buffer_);
  blocks_.reset();
  begin_ = sent_ = checked_ = 0;
  if (marks_ != nullptr) marks_->clear();
}

}  // namespace holdfast::server
