#include "common/server/output_blocks.h"

#include <algorithm>
#include <utility>

namespace holdfast::server {

OutputBlocks::~OutputBlocks() {
  for (const Block& block : blocks_) release(block);
}

void OutputBlocks::release(const Block& block) {
  if (block.shared != nullptr) {
    block.shared->release();
  } else {
    all_.waiting -= block.own->capacity();
  }
}

void OutputBlocks::add(std::string text) { insert_before_last(0, std::move(text)); }

void OutputBlocks::insert_before_last(size_t bytes, std::string text) {
  const Block& block =
      *blocks_.insert(start_of_last(bytes), Block{std::make_shared<const std::string>(std::move(text)), nullptr});
  memory_ += block.memory_bytes();
  all_.waiting += block.own->capacity();
}

void OutputBlocks::add(std::shared_ptr<SharedMessage> message) {
  message->hold();
  memory_ += blocks_.emplace_back(nullptr, std::move(message)).memory_bytes();
}

std::deque<OutputBlocks::Block>::const_iterator OutputBlocks::start_of_last(size_t bytes) const {
  auto block = blocks_.end();
  while (bytes > 0) bytes -= (--block)->text().size();
  return block;
}

void OutputBlocks::copy_last(size_t bytes, std::string& to) const {
  for (auto block = start_of_last(bytes); block != blocks_.end(); ++block) to += block->text();
}

void OutputBlocks::drop_last(size_t bytes) {
  for (; bytes > 0; blocks_.pop_back()) {
    bytes -= blocks_.back().text().size();
    memory_ -= blocks_.back().memory_bytes();
    release(blocks_.back());
  }
}

size_t OutputBlocks::gather(size_t begin, size_t end, std::span<iovec> pieces) const {
  size_t used = 0, at = begin_;
  for (auto block = blocks_.begin(); block != blocks_.end() && used < pieces.size() && at < end; ++block) {
    std::string_view text = block->text();
    const size_t next = at + text.size();
    if (next > begin) {
      text = text.substr(0, end - at);
      text.remove_prefix(begin > at ? begin - at : 0);
      pieces[used++] = {const_cast<char*>(text.data()), text.size()};
    }
    at = next;
  }
  return used;
}

std::vector<std::shared_ptr<const void>> OutputBlocks::owners(size_t count) const {
  std::vector<std::shared_ptr<const void>> owners(count);
  for (size_t i = 0; i < count; ++i) {
    owners[i] = blocks_[i].shared != nullptr ? blocks_[i].shared->owner() : blocks_[i].own;
  }
  return owners;
}

void OutputBlocks::drop_before(size_t place) {
  while (!blocks_.empty()) {
    const Block& block = blocks_.front();
    const size_t end = begin_ + block.text().size();
    if (end > place) return;
    memory_ -= block.memory_bytes();
    release(block);
    begin_ = end;
    blocks_.pop_front();
  }
}

}  // namespace holdfast::server
