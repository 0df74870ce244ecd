// Bounds what the kernel buffers for the clients' sockets, where that counts toward the process's memory limit.
//
// By default, one socket can hold megabytes in each direction. With a share of the room instead, unread replies wait in the
// process, where long values are shared and the output limits apply, and unread requests wait at their client.
// Executor thread only.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>

namespace holdfast::server {

class SocketMemory {
 public:
  static constexpr int kUnlimited = 4 << 20;  // The kernel's own limits are about this large.

  // Sets how much all sockets may buffer in each direction. Only this raises the share, so that clients that come and go
  // do not change it all the time.
  void set_room(uint64_t bytes, size_t clients) {
    room_ = bytes;
    share_ = share_among(clients);
  }
  void client_added(size_t clients) {
    share_ = std::min(share_, share_among(clients));
    count(kSocketBytes);
  }
  int share() const { return share_; }

  // Calls `on_growth` once the sockets may have grown by this many bytes.
  void set_allowance(uint64_t bytes) { allowance_ = static_cast<int64_t>(bytes); }
  void count(size_t bytes) {
    allowance_ -= static_cast<int64_t>(bytes);
    if (allowance_ < 0) [[unlikely]]
      on_growth();
  }
  std::function<void()> on_growth;  // may close any client

 private:
  static constexpr uint64_t kLeastShare = 16 << 10, kSocketBytes = 8 << 10;

  int share_among(size_t clients) const {
    const uint64_t share = std::bit_floor(room_ / std::max<size_t>(clients, 1));
    return static_cast<int>(std::clamp<uint64_t>(share, kLeastShare, kUnlimited));
  }

  uint64_t room_ = UINT64_MAX;
  int share_ = kUnlimited;
  int64_t allowance_ = INT64_MAX;
};

}  // namespace holdfast::server
