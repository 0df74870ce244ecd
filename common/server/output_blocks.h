// Unsent output of a client that precedes the buffer being written: blocks that are never copied again and are freed
// one by one as they are sent. A block is a former buffer, or a message shared with other clients.
//
// Places are counted in bytes from a start that the connection defines; the blocks lie without a gap from the place
// where the first one was added. Executor thread only.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/session/shared_message.h"

namespace holdfast::server {

class OutputBlocks {
 public:
  // `all`: the memory of all clients' blocks, which must outlive this object.
  OutputBlocks(size_t begin, OutputMemory& all) : begin_(begin), all_(all) {}
  ~OutputBlocks();
  OutputBlocks(const OutputBlocks&) = delete;
  OutputBlocks& operator=(const OutputBlocks&) = delete;

  void add(std::string text);
  void add(std::shared_ptr<SharedMessage> message);

  // These work on the last `bytes` bytes, which must be whole blocks.
  void insert_before_last(size_t bytes, std::string text);
  void copy_last(size_t bytes, std::string& to) const;
  void drop_last(size_t bytes);

  // Fills `pieces` with the blocks' bytes from `begin` up to `end`, as far as they fit, and returns how many pieces are
  // used. `begin` must not be before the first block.
  size_t gather(size_t begin, size_t end, std::span<iovec> pieces) const;
  // Returns what keeps the first `count` blocks alive, on any thread.
  std::vector<std::shared_ptr<const void>> owners(size_t count) const;
  // Frees the blocks that end at or before this place.
  void drop_before(size_t place);

  size_t count() const { return blocks_.size(); }
  size_t memory_bytes() const { return memory_; }

 private:
  struct Block {
    std::shared_ptr<const std::string> own;
    std::shared_ptr<SharedMessage> shared;  // null: `own` is the text
    std::string_view text() const { return shared != nullptr ? shared->text() : std::string_view(*own); }
    size_t memory_bytes() const {
      return sizeof(Block) + (shared != nullptr ? shared->text().size() : own->capacity());
    }
  };

  void release(const Block& block);
  std::deque<Block>::const_iterator start_of_last(size_t bytes) const;

  std::deque<Block> blocks_;
  size_t begin_;       // of the first block
  size_t memory_ = 0;  // with the whole of shared messages
  OutputMemory& all_;
};

}  // namespace holdfast::server
