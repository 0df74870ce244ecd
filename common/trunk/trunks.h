// The trunks of a process. Its turn begins with read() and ends with flush(), so each trunk takes one system call in each
// direction for all of its channels. Executor thread only. It must outlive the channels.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "common/link/trunk_end.h"
#include "common/net/timer.h"
#include "common/net/transport.h"
#include "common/trunk/trunk.h"

namespace holdfast::trunk {

class Trunks {
 public:
  using Accept = std::function<void(std::unique_ptr<net::Transport>)>;

  // `request_turn` must lead to calls of read() and flush(). Only a node has `accept`, which gets each new channel.
  Trunks(boost::asio::io_context& io, std::function<void()> request_turn, Accept accept = {});

  // The trunk exists until it is closed and has no channels.
  std::shared_ptr<Trunk> add(std::unique_ptr<net::Transport> transport);
  size_t count() const;
  size_t count_idle() const;  // without channels

  // These call the channels' observers, and read() also calls `accept`.
  void read() {
    if (!to_read_.empty()) read_listed();
  }
  void flush() {
    if (!to_flush_.empty()) flush_listed();
  }

  bool has_work() const { return !to_read_.empty() || !to_flush_.empty(); }

  link::WindowBudget windows;

 private:
  friend class Trunk;

  void read_soon(Trunk& trunk) {
    to_read_.push_back(&trunk);
    request_turn_();
  }
  void flush_soon(Trunk& trunk) {
    to_flush_.push_back(&trunk);
    request_turn_();
  }
  void remove_closed();
  void read_listed();
  void flush_listed();
  void tick();
  uint32_t idle_ticks() const;
  void report_violation(const Trunk& trunk, std::string_view problem);

  boost::asio::io_context& io_;
  const std::function<void()> request_turn_;
  const Accept accept_;
  const link::TrunkEnd::Side side_;
  std::vector<char> buffer_;  // for every read
  std::vector<std::shared_ptr<Trunk>> all_;
  std::vector<Trunk*> to_read_, to_flush_, working_;  // of all_
  net::Timer timer_;
  uint64_t ticks_ = 0;
  std::optional<uint64_t> warned_at_;  // in ticks
};

}  // namespace holdfast::trunk
