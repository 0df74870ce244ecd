// Keeps the latest published messages with their replication offsets, so that a subscriber whose proxy link is resumed
// gets those that it has missed. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <ranges>
#include <string>
#include <string_view>

#include "common/link/delivery.h"
#include "common/time/clock.h"

namespace holdfast::node {

class RecentMessages {
 public:
  static constexpr Seconds kLifetime = link::kResumableFor;
  static constexpr size_t kMaxBytes = 8 * 1024 * 1024;
  static constexpr int64_t kUnknown = INT64_MAX;

  enum class Kind : uint8_t { message, shard_message, notification };
  struct Message {
    int64_t offset = 0;  // before the message entered the stream, or before its transaction did
    Instant published;
    Kind kind = Kind::message;
    std::string channel, text;
  };

  // Offsets must not decrease.
  void add(int64_t offset, Kind kind, std::string_view channel, std::string_view text, Instant now);
  // Returns whether all messages from this offset on are here, apart from keyspace notifications.
  bool reach_back_to(int64_t offset) const { return complete_from_ <= offset; }
  bool reach_back_with_notifications_to(int64_t offset) const { return all_from_ <= offset; }
  std::ranges::subrange<std::deque<Message>::const_iterator> since(int64_t offset) const;

  void expire(Instant now);
  void limit_memory(size_t bytes);  // kMaxBytes still applies
  // Forgets all messages. Those from this offset on, which may be kUnknown, will be added.
  void reset(int64_t offset);
  // Reports the offset of the data. Forgets all messages if they speak of later offsets.
  void limit_to(int64_t offset);

  int64_t quiet_since() const;                           // There has been no message from this offset on.
  uint64_t added_bytes() const { return added_bytes_; }  // since the start
  size_t max_bytes() const { return max_bytes_; }
  size_t memory_bytes() const { return bytes_; }

 private:
  void drop_oldest();
  void note_dropped(int64_t offset, Kind kind);

  std::deque<Message> messages_;
  int64_t complete_from_ = kUnknown, all_from_ = kUnknown;  // without and with notifications
  uint64_t added_bytes_ = 0;
  size_t bytes_ = 0, max_bytes_ = kMaxBytes;
};

}  // namespace holdfast::node
