#include "node/engine/unsynced_keys.h"

#include "node/keyspace/keyspace.h"

namespace holdfast::node {

void UnsyncedKeys::switch_on() {
  if (!on()) offsets_ = std::make_unique<uint64_t[]>(size_t{1} << kBits);
  all_ = kThisTurn;
  watch_keys(true);
}

void UnsyncedKeys::switch_off() {
  watch_keys(false);
  offsets_.reset();
  marked_ = {};
  all_ = functions_ = 0;
}

void UnsyncedKeys::before_change(int db, std::string_view key, const Entry*) {
  if (on()) mark(observed().key_hash(db, key));
}

void UnsyncedKeys::end_turn(uint64_t offset) {
  if (!on()) return;
  for (const uint32_t place : marked_) offsets_[place] = offset;
  marked_.clear();
  if (all_ == kThisTurn) all_ = offset;
  if (functions_ == kThisTurn) functions_ = offset;
}

}  // namespace holdfast::node
