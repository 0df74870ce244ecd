// Shows other threads which command the executor is running. A command pays four plain stores for this.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <string>

#include "common/command/command_table.h"
#include "common/session/session.h"
#include "common/time/clock.h"

namespace holdfast::server {

class Activity {
 public:
  // An event loop that has turned more recently is not the reason for an overdue reply.
  static constexpr Millis kLongTurn{20};

  // --- Executor thread only.
  // Names the source of the next commands. closed() must be called before the session is destroyed.
  void serve(const Session& client) {
    client_.store(&client, std::memory_order_release);
    link_.store(client.link, std::memory_order_release);
  }
  void serve_primary() {
    client_.store(nullptr, std::memory_order_relaxed);
    link_.store(nullptr, std::memory_order_relaxed);
  }
  void begin(const command::CommandInfo& command) { command_.store(&command, std::memory_order_release); }
  void end() { command_.store(nullptr, std::memory_order_relaxed); }
  void turn_ended(Instant now) { turn_ended_.store(now, std::memory_order_relaxed); }
  void closed(const Session& client);

  // --- Any thread.
  struct Running {
    int command = 0;  // CommandInfo::id
    std::string client;
  };
  // Returns the current command, if commands have kept the event loop from turning for kLongTurn.
  std::optional<Running> long_running(Instant now) const;

 private:
  std::atomic<const command::CommandInfo*> command_ = nullptr;
  std::atomic<const Session*> client_ = nullptr;
  std::atomic<const SessionLink*> link_ = nullptr;
  std::atomic<Instant> turn_ended_{};
  mutable std::mutex reading_;  // keeps a client alive while another thread reads its address, which never changes
};

}  // namespace holdfast::server
