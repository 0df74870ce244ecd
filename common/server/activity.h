// Shows other threads which command the executor is running. A command pays three plain stores for this.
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
  // The command stays visible until the end of the turn, because copying its effects and its reply may take long too.
  void begin(const command::CommandInfo& command) { command_.store(&command, std::memory_order_release); }
  void end() {
    command_.store(nullptr, std::memory_order_relaxed);
    show_task(nullptr);
  }
  // Names work that no command has started, until the end of the turn. `name` is a string literal, or null.
  void show_task(const char* name) { task_.store(name, std::memory_order_relaxed); }
  void note_progress() { progress_.store(progress() + 1, std::memory_order_relaxed); }
  void turn_ended(Instant now) { turn_ended_.store(now, std::memory_order_relaxed); }
  void closed(const Session& client);

  // --- Any thread.
  struct Running {
    int command = 0;  // CommandInfo::id
    std::string client;
  };
  bool is_stalled(Instant now) const { return now - turn_ended_.load(std::memory_order_relaxed) >= kLongTurn; }
  std::optional<Running> running() const;
  const char* task() const { return task_.load(std::memory_order_relaxed); }
  // Changes whenever a slow request has finished.
  uint64_t progress() const { return progress_.load(std::memory_order_relaxed); }

 private:
  std::atomic<const command::CommandInfo*> command_ = nullptr;
  std::atomic<const char*> task_ = nullptr;
  std::atomic<const Session*> client_ = nullptr;
  std::atomic<const SessionLink*> link_ = nullptr;
  std::atomic<Instant> turn_ended_{};
  std::atomic<uint64_t> progress_ = 0;
  mutable std::mutex reading_;  // keeps a client alive while another thread reads its address, which never changes
};

}  // namespace holdfast::server
