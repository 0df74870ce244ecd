// One end of a trunk, the connection that carries many links as channels. It has the channel table and the windows, and
// decides whose output goes next. Pure. See "Trunks" in docs/internals/proxy.md.
//
// An end takes everything that arrives, so a channel that is not read stops no other. The windows bound what that costs.
//
// The proxy sends PROXY TRUNK 1 as its first command. After +OK, both ends send only segments, and after any other reply
// each link gets its own connection. A segment begins with two numbers (encoding.h): the channel's ID times 8 plus the
// kind, and a value.
//
//   0 data     `value` bytes follow, at most kSlice, and use up as much of the sender's credit
//   1 open     the proxy opens the next channel, counting from 1; each end has a credit of kInitialWindow
//   2 end      the sender has no more data, but still reads
//   3 reset    the sender has closed the channel; its earlier data is still delivered, and no reset is sent in return
//   4 credit   the other end may send `value` more bytes, up to a credit of kMaxWindow
//   5 blocked  the sender has `value` bytes beyond its credit
//   6 refund   the sender returns `value` bytes of credit that it has not needed
//
// An end ignores segments for a channel that it has closed. It closes the trunk if the peer breaks these rules, or exceeds
// kMaxAccepted or kMaxBacklog.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace holdfast::link {

inline constexpr std::string_view kTrunkVersion = "1";

// Limits by how much the windows of a process's channels may exceed their initial size, in total.
struct WindowBudget {
  uint64_t limit = 0, used = 0;
  uint64_t buffer_bytes = 0;  // the memory that the channels' input takes now
};

class TrunkEnd {
 public:
  static constexpr size_t kInitialWindow = 16 * 1024, kMaxWindow = 512 * 1024;
  static constexpr size_t kSlice = 64 * 1024;  // the longest segment
  static constexpr size_t kSmallOutput = 4 * 1024;
  // The node's table also has the channels that the proxy has reset and the node has not yet closed.
  static constexpr size_t kMaxOpened = 30'000, kMaxAccepted = 65'536;
  static constexpr size_t kMaxBacklog = 4 * 1024 * 1024;  // Data alone stays far below this.

  enum class Side : uint8_t { proxy, node };  // Only the proxy opens channels.
  enum class Kind : uint8_t { data, open, end, reset, credit, blocked, refund };
  using ChannelId = uint64_t;

  // The user of a channel. Its functions must not call the TrunkEnd.
  class Listener {
   public:
    virtual void readable() = 0;
    virtual void writable() = 0;  // after begin_data() has returned 0
    virtual bool may_buffer_more() const = 0;

   protected:
    ~Listener() = default;
  };

  class Channel {
   public:
    explicit Channel(ChannelId id) : id_(id) {}

    ChannelId id() const { return id_; }
    size_t unread_bytes() const { return input_.size() - read_; }
    bool input_ended() const { return input_ended_; }  // after the unread bytes
    bool is_reset() const { return reset_; }           // The peer has closed it, or the trunk is lost.
    size_t memory_bytes() const { return sizeof *this + input_.capacity(); }

    Listener* listener = nullptr;
    bool has_priority = false;  // Its output waits for no other channel's, and it keeps its credit while it is idle.

   private:
    friend class TrunkEnd;

    const ChannelId id_;
    std::string input_;
    size_t read_ = 0, counted_bytes_ = 0;
    // The peer may send `expected_` more bytes. Together with the unread ones, they never exceed the window.
    size_t window_ = kInitialWindow, expected_ = kInitialWindow;
    size_t wanted_ = 0;  // by the peer, beyond its credit
    size_t credit_ = kInitialWindow;
    size_t queued_bytes_ = 0;  // that it waits to write while it is in the queue
    bool has_turn_ = false, asked_for_credit_ = false, wrote_much_ = false;
    bool input_ended_ = false, reset_ = false;
  };

  // `budget` must outlive the end.
  TrunkEnd(Side side, WindowBudget& budget) : side_(side), budget_(budget) {}
  ~TrunkEnd();
  TrunkEnd(const TrunkEnd&) = delete;
  TrunkEnd& operator=(const TrunkEnd&) = delete;

  // --- Channels. Each stays valid until close().
  size_t channel_count() const { return channels_.size(); }
  bool may_open() const { return channels_.size() < kMaxOpened; }
  Channel& open();
  bool has_unaccepted() const { return !unaccepted_.empty(); }
  Channel* accept();  // returns the next channel that the proxy has opened, or null
  Channel* find(ChannelId id);
  void close(Channel& channel);
  void close_unused();  // closes those without a listener
  void reset_all();     // The connection is lost. Unread input stays readable.

  // --- Input.
  // Fails if the peer has broken the protocol, after which only reset_all() may follow.
  Result<> receive(std::string_view bytes);
  size_t read(Channel& channel, std::span<char> to);

  // --- Output.
  // Returns how many of these bytes the channel may write now. If any, the caller must pass exactly those to add_data()
  // next, except for a first part that it has sent itself, directly after output().
  size_t begin_data(Channel& channel, size_t bytes);
  void add_data(std::string_view bytes) { output_ += bytes; }
  void end_output(Channel& channel);
  std::string_view output() const { return {output_.data() + sent_, output_.size() - sent_}; }
  // Returns whether the output is worth a packet. A small credit is not, and waits for other segments.
  bool must_send() const { return urgent_; }
  void sent(size_t count);
  // Lets the next channels write that wait for room in the output. Returns whether it should be called again soon.
  bool give_turns();
  bool has_queue() const { return !queue_.empty(); }

  // Returns credit and frees memory that the channels have not needed since the last call.
  void tend();

  // --- For another process, which continues on the same connection. Other releases read this text, so its layout is
  // part of kTrunkVersion.
  std::string save() const;
  Result<> restore(std::string_view text);  // requires a new end

 private:
  Channel& add_channel(ChannelId id);
  // These return how the peer has broken the protocol, or null.
  const char* take_head(uint64_t label, uint64_t value);
  const char* take_control(Kind kind, Channel& channel, uint64_t value);
  void take_data(Channel& channel, std::string_view bytes);
  void grant(Channel& channel);
  void resize_window(Channel& channel, size_t bytes);
  void count_buffer(Channel& channel);
  void release(Channel& channel);
  bool takes_turn(Channel& channel, size_t bytes);
  void put_head(Kind kind, ChannelId channel, uint64_t value);

  const Side side_;
  WindowBudget& budget_;
  boost::unordered_flat_map<ChannelId, std::unique_ptr<Channel>> channels_;
  ChannelId last_id_ = 0;  // No ID is used twice, so a late segment cannot reach another client.
  std::deque<ChannelId> unaccepted_, queue_;

  std::string head_;  // of the next segment, if it has arrived in part
  size_t missing_data_ = 0;
  Channel* receiver_ = nullptr;  // of that data; null if its channel is closed

  std::string output_;
  size_t sent_ = 0;
  bool urgent_ = false;
};

}  // namespace holdfast::link
