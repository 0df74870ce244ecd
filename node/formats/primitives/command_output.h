// Writes commands for the base of an append-only file when aof-use-rdb-preamble is off.
//
// Collections are written in batches of kItemsPerCommand elements, as in Redis. Output goes to the sink block by block,
// so that a value of any size needs no more memory. The first error of the sink is latched. One thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/resp/writer.h"
#include "node/formats/primitives/byte_stream.h"

namespace holdfast::node {

class CommandOutput {
 public:
  static constexpr size_t kItemsPerCommand = 64;

  explicit CommandOutput(ByteSink& sink) : sink_(sink), writer_(block_) {}

  void put(std::span<const std::string_view> argv);
  void put_raw(std::string_view bytes);
  void select(int db);  // writes SELECT, unless this database is already selected
  // Write a command word by word: first the number of words, then each word.
  void begin(size_t words) { writer_.array(words); }
  void word(std::string_view text) { writer_.bulk(text); }
  // Write a long argument in pieces: begin_word(), put_raw() for each piece, and end_word().
  void begin_word(uint64_t size) { put_raw("$" + std::to_string(size) + "\r\n"); }
  void end_word() { put_raw("\r\n"); }
  void end() {
    if (block_.size() >= kBlockBytes) (void)flush();
  }

  Result<> flush();
  const Result<>& status() const { return status_; }
  uint64_t bytes_put() const { return flushed_ + block_.size(); }

 private:
  static constexpr size_t kBlockBytes = 64 * 1024;
  ByteSink& sink_;
  std::string block_;
  resp::Writer writer_;
  uint64_t flushed_ = 0;
  int db_ = -1;
  Result<> status_;
};

// Writes `command key item item ...` for a known number of items, split into commands of kItemsPerCommand.
class CommandBatch {
 public:
  CommandBatch(CommandOutput& out, std::string_view command, std::string_view key, size_t items)
      : out_(out), command_(command), key_(key), left_(items) {}

  // Adds an item. All items must have the same number of words.
  template <size_t kWords>
  void add(const std::array<std::string_view, kWords>& words) {
    if (open_ == 0) {
      open_ = left_ < CommandOutput::kItemsPerCommand ? left_ : CommandOutput::kItemsPerCommand;
      left_ -= open_;
      out_.begin(2 + open_ * kWords);
      out_.word(command_);
      out_.word(key_);
    }
    for (const std::string_view word : words) out_.word(word);
    if (--open_ == 0) out_.end();
  }
  // Returns whether a command is still incomplete.
  bool open() const { return open_ > 0; }

 private:
  CommandOutput& out_;
  std::string_view command_, key_;
  size_t left_;      // items of later commands
  size_t open_ = 0;  // items that the current command still expects
};

}  // namespace holdfast::node
