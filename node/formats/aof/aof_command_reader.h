// Reads the commands and the `#` lines of an append-only file one by one, and distinguishes a torn tail from
// corruption.
//
// A crash leaves a torn tail: the file ends inside a command, or the rest of the file, from somewhere inside the
// command or from its start, is zeros, which preallocation and some file systems leave. Anything else that is not RESP
// is corrupt, even if a parser would wait for more. Memory grows with the bytes that are read, never because of a length in them. One thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/memory/mutable_text.h"
#include "common/resp/request_parser.h"

namespace holdfast::node {

class AofCommandReader {
 public:
  enum class Item { command, annotation, end, torn, corrupt };

  AofCommandReader(File& file, uint64_t offset) : file_(file), buffer_offset_(offset) {}

  // Returns the next item. Fails only if the file cannot be read. Do not call it again after end, torn or corrupt.
  Result<Item> next();

  // These describe the last item. Views are valid until the next call.
  std::span<const std::string_view> args() const { return batch_.empty() ? args_ : batch_[number_]; }
  std::span<memory::MutableText> long_texts() { return long_texts_; }  // of its long arguments, for a TextOffer
  // Returns the commands that are already parsed, from this one on; empty unless this is the first of them. The others
  // follow in this order, and number() is a command's place among them. The views are valid until the call of next()
  // that follows the last one.
  std::span<const std::span<const std::string_view>> batch() const {
    return number_ == 0 ? std::span<const std::span<const std::string_view>>(batch_)
                        : std::span<const std::span<const std::string_view>>();
  }
  std::optional<size_t> number() const { return batch_.empty() ? std::nullopt : std::optional(number_); }
  std::string_view annotation() const { return annotation_; }  // without '#' and line end
  const std::string& reason() const { return reason_; }        // why the item is corrupt
  // Of a corrupt item: what its line ends have become if only they are wrong (aof::changed_line_end()).
  std::string_view changed_line_end() const { return changed_line_end_; }
  uint64_t offset() const { return buffer_offset_ + start_; }  // where the item starts
  uint64_t end_offset() const { return offset() + item_bytes_; }

 private:
  static constexpr size_t kMaxAnnotation = 1024;
  static constexpr size_t kMaxBatch = 32;

  std::string_view rest() const { return std::string_view(buffer_).substr(start_, filled_ - start_); }
  Result<bool> read_more();  // returns false at the end of the file
  Result<Item> read_annotation();
  Result<Item> read_command();
  Result<Item> torn_command();
  Result<Item> malformed(std::string reason);
  Result<uint64_t> zero_tail_start();
  static std::string_view malformed_command(std::string_view item, std::span<const std::string_view> args);
  void parse_ahead();
  void move_long_arguments();

  File& file_;
  std::string buffer_;
  uint64_t buffer_offset_;  // file offset of buffer_[0]
  size_t start_ = 0;        // of the item in buffer_
  size_t filled_ = 0;
  size_t item_bytes_ = 0;
  resp::RequestParser parser_;
  std::span<const std::string_view> args_;  // of a command outside a batch: the parser's, or moved_args_
  std::vector<std::string_view> moved_args_;
  std::vector<memory::MutableText> long_texts_;
  resp::RequestParser ahead_;  // parses a batch
  std::vector<std::span<const std::string_view>> batch_;
  std::array<size_t, kMaxBatch> batch_bytes_;
  size_t number_ = 0;  // the item's place in batch_
  std::string_view annotation_;
  std::string reason_;
  std::string_view changed_line_end_;
};

}  // namespace holdfast::node
