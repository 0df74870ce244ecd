// The output for a client: the buffer that commands write into, blocks in front of it if the client does not take the
// output at once (output_blocks.h), the place up to which it is sent, and marks for parts that wait at the reply gate.
// Executor thread only.
//
// Places in the output are counted in bytes, starting anew whenever all output has been sent.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "common/net/transport.h"
#include "common/server/output_blocks.h"
#include "common/server/server_settings.h"
#include "common/time/clock.h"

namespace holdfast::server {

class ClientSocket;

class ReplyOutput {
 public:
  // `buffer` belongs to the session, which goes on writing into it.
  // For `all` see OutputBlocks.
  ReplyOutput(std::string& buffer, OutputMemory& all, Instant now) : buffer_(buffer), all_(all), peak_reset_(now) {}

  size_t end() const { return begin_ + buffer_.size(); }
  size_t sent() const { return sent_; }
  size_t waiting_bytes() const { return end() - sent_; }
  size_t buffer_used() const { return end() - std::max(sent_, begin_); }
  size_t buffer_peak() const { return peak_; }  // most bytes that recently waited in the buffer
  size_t blocks() const { return blocks_ == nullptr ? 0 : blocks_->count(); }
  size_t block_bytes() const { return blocks_ == nullptr ? 0 : blocks_->memory_bytes(); }

  // Returns whether the buffer holds enough to be worth a block.
  bool worth_block() const { return buffer_.size() >= kFullBlock; }
  // Moves the buffer's content into a block, so that it is not copied again when more output follows. Nobody may
  // remember places in the buffer.
  void make_block();
  void add(const std::shared_ptr<SharedMessage>& message);
  // Adds what the buffer lacks, and leaves `parts` empty. Nobody may remember places in the buffer.
  void add_parts(resp::LongParts& parts, OutputMemory& memory);

  // Holds back what was written since set_checked(), and all output after it, until the gate releases this offset.
  void hold(uint64_t offset);
  void set_checked() { checked_ = end(); }
  bool checked() const { return checked_ == end(); }
  size_t unchecked_bytes() const { return end() - checked_; }
  bool held() const { return marks_ != nullptr && !marks_->empty(); }
  // Returns the place up to which output may be sent once the gate has released this offset.
  size_t sendable_end(uint64_t released);

  // For a proxy link, whose unchecked output still needs the head of its frame. After set_framed(), no block has both
  // checked and unchecked output.
  void set_framed() { framed_ = true; }
  bool has_unchecked_blocks() const { return checked_ < begin_; }
  std::string copy_unchecked() const;           // requires has_unchecked_blocks()
  void prepend_to_unchecked(std::string text);  // likewise
  void drop_unchecked();

  // Sends unsent output before `end`, in one write. An I/O thread borrows the blocks instead, so the write has to wait,
  // and count_sent() follows when they are returned.
  net::Transfer send(ClientSocket& socket, size_t end);
  // For a send that is made elsewhere: returns the same bytes, or none if there are blocks, and records what was sent.
  std::string_view unsent(size_t end) const;
  void count_sent(size_t count) {
    sent_ += count;
    if (blocks_ != nullptr) blocks_->drop_before(sent_);
  }
  // Starts anew with a buffer of suitable size. Requires that all output is sent.
  void restart();

  void note_peak() { peak_ = std::max(peak_, buffer_.size()); }
  // Adapts the buffer's size to the most it held recently. To be called now and then.
  void tend(const ReplyBufferSettings& settings, Nanos idle, Instant now, ServerStats& stats);
  // Drops all output and frees its memory.
  void clear();

 private:
  static constexpr size_t kFullBlock = 12 * 1024;

  net::Transfer send_blocks(ClientSocket& socket, size_t end);
  net::Transfer lend_blocks(ClientSocket& socket, size_t end);

  std::string& buffer_;
  OutputMemory& all_;
  std::unique_ptr<OutputBlocks> blocks_;  // null: there has been none
  size_t begin_ = 0;                      // place of the buffer's first byte
  size_t sent_ = 0;                       // what is before this place is sent
  struct Mark {
    size_t begin;     // the output from this place on ...
    uint64_t offset;  // ... waits for this offset of the gate
  };
  std::unique_ptr<std::deque<Mark>> marks_;  // ascending in both; made when the gate first holds
  size_t checked_ = 0;                       // checked against the gate up to this place
  size_t peak_ = 0;                          // since peak_reset_
  Instant peak_reset_;
  size_t capacity_ = 0;  // of the buffer when tend() looked last
  bool framed_ = false;
};

}  // namespace holdfast::server
