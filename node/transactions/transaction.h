// One client's transaction: the commands queued since MULTI, and the keys that WATCH observes.
//
// Executor thread only. Commands are copied into the queue, because the input buffer is reused. The WatchTable fills
// and empties the watch list. Call WatchTable::unwatch before destroying a transaction that watches keys.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/memory/mutable_text.h"

namespace holdfast::node {

// Owns the arguments of one command. Long ones stay where they lie, if they can be held there or taken over.
class OwnedCommand {
 public:
  enum class Long : uint8_t {
    held,
    taken  // from a TextOffer. texts() has them
  };
  explicit OwnedCommand(std::span<const std::string_view> argv, Long long_ones = Long::held) {
    size_t total = 0;
    for (const auto word : argv) total += word.size() < memory::MutableText::kHeldFrom ? word.size() : 0;
    bytes_.reserve(total);
    lengths_.reserve(argv.size());
    for (const auto word : argv) {
      if (word.size() >= memory::MutableText::kHeldFrom) [[unlikely]] {
        if (long_ones == Long::taken && word.size() >= memory::MutableText::kMappedFrom) {
          texts_.emplace_back(word);
          held_.push_back({lengths_.size(), nullptr, std::as_const(texts_.back())});
          lengths_.push_back(0);
          continue;
        }
        if (auto owner = memory::hold(word)) {
          held_.push_back({lengths_.size(), std::move(owner), word});
          lengths_.push_back(0);
          continue;
        }
      }
      bytes_ += word;
      lengths_.push_back(word.size());
    }
  }
  size_t memory_bytes() const {
    size_t bytes = sizeof *this + bytes_.capacity() + lengths_.capacity() * sizeof(size_t);
    for (const Held& argument : held_) bytes += argument.bytes.size();
    return bytes;
  }
  // Fills `out` with views of the arguments, valid while this command is not moved.
  void views(std::vector<std::string_view>& out) const {
    out.clear();
    const char* at = bytes_.data();
    for (const size_t length : lengths_) {
      out.emplace_back(at, length);
      at += length;
    }
    for (const Held& argument : held_) out[argument.number] = argument.bytes;
  }
  std::span<memory::MutableText> texts() { return texts_; }  // for a TextOffer

 private:
  struct Held {
    size_t number;
    std::shared_ptr<const void> owner;  // null: one of `texts_`
    std::string_view bytes;
  };
  std::string bytes_;
  std::vector<size_t> lengths_;
  std::vector<Held> held_;
  std::vector<memory::MutableText> texts_;
};

struct WatchedKey;

class Transaction {
 public:
  Transaction() = default;
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  bool open() const { return open_; }
  // MULTI. Returns false if a transaction is already open.
  bool begin() {
    if (open_) return false;
    open_ = true;
    return true;
  }
  void queue(std::span<const std::string_view> argv, uint64_t command_flags) {
    queued_bytes_ += queued_.emplace_back(argv, OwnedCommand::Long::taken).memory_bytes();
    flags_ |= command_flags;
    common_flags_ &= command_flags;
  }
  // The database that the last queued SELECT names, against which a user's permissions are checked while queueing.
  std::optional<int> selected_db() const { return selected_db_; }
  void select_db(int db) { selected_db_ = db; }
  // Records that a command was refused while queueing: EXEC will answer EXECABORT.
  void refuse() {
    if (open_) refused_ = true;
  }
  bool refused() const { return refused_; }
  size_t size() const { return queued_.size(); }
  std::span<const OwnedCommand> queued() const { return queued_; }
  size_t queued_bytes() const { return queued_bytes_; }
  size_t watched_keys() const { return watched_.size(); }
  size_t watched_bytes() const { return watched_bytes_; }
  // Returns the flags that any of the queued commands has.
  uint64_t flags() const { return flags_; }
  // Returns the flags that all queued commands have; every flag if the queue is empty.
  uint64_t common_flags() const { return common_flags_; }
  // Returns whether a watched key has changed: EXEC will answer nil.
  bool stale() const { return stale_; }
  void make_stale() { stale_ = true; }  // for a client whose watched keys this node does not know

  // Closes the transaction and returns its queue for execution. Leaves the watched keys to WatchTable::unwatch.
  std::vector<OwnedCommand> take() {
    std::vector<OwnedCommand> queued = std::move(queued_);
    discard();
    return queued;
  }
  void discard() {
    queued_.clear();
    queued_bytes_ = 0;
    open_ = refused_ = false;
    selected_db_.reset();
    flags_ = 0;
    common_flags_ = UINT64_MAX;
  }

 private:
  friend class WatchTable;

  std::vector<OwnedCommand> queued_;
  size_t queued_bytes_ = 0;
  std::vector<WatchedKey*> watched_;  // of the WatchTable
  size_t watched_bytes_ = 0;          // including the entries in the WatchTable
  uint64_t flags_ = 0;
  uint64_t common_flags_ = UINT64_MAX;
  std::optional<int> selected_db_;
  bool open_ = false;
  bool refused_ = false;
  bool stale_ = false;
};

}  // namespace holdfast::node
