// Knows which keys have changed since the offset that the reply gate has released: reads of other keys need not wait.
//
// Stores log offsets, indexed by key hash, in a table of fixed size: for each key the offset after its last change. Two
// keys may share a place, which costs a wait but never sends a reply too early. Changes of the current turn have no
// offset yet; end_turn() fills in the one that covers the whole turn. Nothing needs to be cleared, since released
// offsets cause no wait.
//
// Costs nothing when it is off (the default). Executor thread only. See docs/internals/event-loop.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "node/keyspace/observer.h"

namespace holdfast::node {

class UnsyncedKeys final : public KeyspaceObserver {
 public:
  UnsyncedKeys() { watch_keys(false); }
  static constexpr uint64_t kThisTurn = UINT64_MAX;

  bool on() const { return offsets_ != nullptr; }
  // Counts every key as changed in this turn.
  void switch_on();
  void switch_off();

  void before_change(int db, std::string_view key, const Entry* before) override;
  void before_flush(int) override { changed_all(); }
  void before_swap(int, int) override { changed_all(); }
  void changed_functions() {
    if (on()) functions_ = kThisTurn;
  }
  // Ends a turn: all its changes lie before this offset of the log.
  void end_turn(uint64_t offset);

  // Returns the offset that must be safe before a reply may show this key; kThisTurn: all that is logged by now.
  uint64_t needed(uint64_t hash) const { return std::max(all_, offsets_[place(hash)]); }
  // The same for the libraries of functions.
  uint64_t needed_for_functions() const { return std::max(all_, functions_); }

 private:
  // 128 KB: with a hundred changed keys in flight, one read in 160 waits needlessly.
  static constexpr unsigned kBits = 14;
  static size_t place(uint64_t hash) { return hash * 0x9e37'79b9'7f4a'7c15 >> (64 - kBits); }
  // Counts all keys as changed in this turn.
  void changed_all() {
    if (on()) all_ = kThisTurn;
  }
  void mark(uint64_t hash) {
    uint64_t& offset = offsets_[place(hash)];
    if (offset == kThisTurn) return;
    offset = kThisTurn;
    marked_.push_back(static_cast<uint32_t>(place(hash)));
  }

  std::unique_ptr<uint64_t[]> offsets_;
  std::vector<uint32_t> marked_;  // places that hold kThisTurn
  uint64_t all_ = 0, functions_ = 0;
};

}  // namespace holdfast::node
