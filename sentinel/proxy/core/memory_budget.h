// Keeps the clients' buffers within proxy-max-memory by deciding how much the proxy may read from each socket. Pure.
//
// Above three quarters of the limit, memory is tight. Each client may then still buffer a small share, so small requests
// keep flowing. Larger requests and frames wait in a queue, whose first client may use the last quarter. No client waits
// for long, because a request or frame that gets no memory is streamed instead. Replies that a client leaves unread
// may use the last quarter too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>

#include "sentinel/proxy/core/proxied_client.h"

namespace holdfast::sentinel::proxy {

class MemoryBudget {
 public:
  static constexpr size_t kMaxRead = 64 * 1024, kMinShare = 4 * 1024;
  static constexpr Millis kTick{250};
  static constexpr uint64_t kQueueTicks = Seconds(1) / kTick;  // after which a waiting client is streamed
  static constexpr uint64_t kUnreadTicks = 2;  // after which a client may be sending the rest of a pipeline
  static constexpr uint64_t kStalledTicks = Seconds(10) / kTick;  // after which a client counts as not reading

  // One client's use of the budget. The budget and the client must outlive it.
  class Account {
   public:
    Account(MemoryBudget& budget, uint64_t id, ProxiedClient& client);
    ~Account();
    Account(const Account&) = delete;
    Account& operator=(const Account&) = delete;

    // Return how many bytes may be read now from the client and from its node. Call them only if bytes are waiting.
    size_t admit_input() { return budget_.is_tight() ? ration_input() : kMaxRead; }
    size_t admit_output() { return budget_.is_tight() || client_.arriving_frame() ? ration_output() : kMaxRead; }
    // Call it after the client's buffers have changed.
    void count() {
      const size_t bytes = client_.buffered_bytes();
      budget_.used_ += bytes - bytes_;
      bytes_ = bytes;
      if (place_ && !needs_place()) leave_queue();
    }
    void client_has_read() { stalled_ticks_ = 0; }
    bool was_refused() const { return refused_; }  // since the last tick

   private:
    friend class MemoryBudget;
    struct Place {
      std::list<Account*>::iterator in_queue;
      uint64_t kept_from = 0;  // the client's input, when it entered the queue
      uint64_t ticks = 0;
      bool asked = true;  // since the last tick
    };

    size_t ration_input();
    size_t ration_output();
    bool may_read_ahead() const;
    bool decide(ArrivingFrame& frame);
    bool queue_for(uint64_t bytes);
    bool needs_place() const;
    void leave_queue();
    size_t refuse(uint64_t wanted_bytes = kMaxRead);

    MemoryBudget& budget_;
    const uint64_t id_;
    ProxiedClient& client_;
    const std::list<Account*>::iterator in_accounts_;
    size_t bytes_ = 0;
    std::optional<Place> place_;
    uint64_t stalled_ticks_ = 0;
    bool refused_ = false;
    bool starved_ = false;  // it was refused because the limit is reached, and not only to wait for its turn
  };

  explicit MemoryBudget(uint64_t limit) : limit_(limit), tight_from_(limit / 4 * 3) {}

  uint64_t used() const { return used_; }
  bool has_queue() const { return !queue_.empty(); }
  // Returns the client to serve next, if memory has been freed for it or its turn has come.
  std::optional<uint64_t> take_wakeup();
  // Call it every kTick, and serve the clients that were refused before it. A streamed client does not survive a failover,
  // so the time in the queue counts only while the primary responds, except for readers, which must not wait for a primary.
  void tick(bool primary_responds);
  // Returns a client to disconnect. Call it after tick(), until it returns nothing.
  std::optional<uint64_t> victim() const;

 private:
  bool is_tight() const { return used_ > tight_from_; }
  bool fits(uint64_t bytes) const { return used_ + bytes <= limit_; }
  size_t share() const;

  const uint64_t limit_, tight_from_;
  uint64_t used_ = 0;
  std::list<Account*> accounts_, queue_;
  uint64_t wake_below_ = 0;   // the first in the queue may succeed once less than this is used
  bool has_starved_ = false;  // any client, between the last two ticks
};

}  // namespace holdfast::sentinel::proxy
