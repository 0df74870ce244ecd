// The unacknowledged frames of a link that its next receipt would have to carry. Pure.
//
// Dropping them is always safe, because a write then waits until the proxy has acknowledged them. Most clients read their
// replies before they write, so that the acknowledgement arrives with the write. A link therefore keeps more than a few
// bytes only if one of its recent writes has come ahead of the acknowledgement.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/link/reproduced_reads.h"

namespace holdfast::link {

// Shared by all links of a node.
struct FrameBudget {
  static constexpr size_t kMaxBytes = 8 * 1024 * 1024;

  size_t limit = kMaxBytes;
  size_t used = 0;        // by buffers above KeptFrames::kSmallBuffer
  size_t table_room = 0;  // what links may add to the receipt table beyond their narrow windows
};

class KeptFrames {
 public:
  // A write waits while more than this is unacknowledged, which bounds a link's entry in the receipt table. The wide
  // window applies while the table has room.
  static constexpr size_t kNarrowWindow = 64 * 1024, kWideWindow = 2 * 1024 * 1024;
  static constexpr size_t kMaxFrame = 1024 * 1024;  // a larger one is never recorded
  // If a frame without writes has more bytes that no Read covers, a round trip costs less than replicating them.
  static constexpr size_t kMaxLiteral = 8 * 1024;
  // The same holds if every node would have to reproduce this many reads and bytes for one write, as on a connection that
  // an application's threads share. A few large reads are exempt, so that GET and EXPIRE can alternate without a wait.
  static constexpr size_t kManyReads = 4, kMaxReproduced = 256 * 1024;
  static constexpr size_t kAlwaysKept = 256, kSmallBuffer = 1024;

  explicit KeptFrames(std::shared_ptr<FrameBudget> budget) : budget_(std::move(budget)) {}
  ~KeptFrames() { budget_->used -= charged_; }
  KeptFrames(const KeptFrames&) = delete;
  KeptFrames& operator=(const KeptFrames&) = delete;

  // --- The open frame. `bytes` is the size of its payload and notes.
  void expect_writes() { credit_ = kWideWindow; }  // a write has come ahead of an acknowledgement
  bool wants_reads() const { return credit_ > 0 || trial_frames_ > 0; }
  void add_read(Read read);  // its position refers to the payload
  // Returns whether the frame is to be kept if it closes without a receipt.
  // While a write waits, recorded frames do not count, because they are acknowledged before it runs.
  bool has_room(size_t bytes, bool write_waits) const;
  // Each of these closes the frame.
  void keep(std::string_view frame, size_t payload_bytes);
  void drop(uint64_t number);  // with all frames before it

  // --- Receipts.
  uint64_t last_dropped() const { return last_dropped_; }
  // Returns the frames that the AOF, or otherwise the replicas, have not got in a receipt yet.
  std::string_view unrecorded(bool logged) const { return std::string_view(frames_).substr(logged ? 0 : replicated_); }
  std::vector<Read> unrecorded_reads(bool logged) const;  // with their positions in those frames
  std::span<const Read> reads() const { return reads_; }  // of all kept frames and the open one
  void recorded(uint64_t number, bool logged);            // a receipt has the frames up to this one, which is the last
  void acknowledge(uint64_t number, bool all);
  size_t unacknowledged_bytes() const { return logged_bytes_ + frames_.size(); }

  // --- Memory.
  size_t memory_bytes() const { return frames_.capacity() + read_memory_; }
  bool uses_budget() const { return charged_ > 0; }
  void rest();  // the link is idle

 private:
  // A short connection may send only one pipeline, so a link notes the reads in its first frames in any case.
  static constexpr uint32_t kTrialFrames = 32;
  struct Logged {
    uint64_t last;  // frame
    size_t bytes;
  };

  void remove_front(size_t bytes);
  void remove_reads(size_t count);
  void charge();

  const std::shared_ptr<FrameBudget> budget_;
  size_t charged_ = 0;
  size_t credit_ = 0;  // how many more bytes are worth keeping without another write
  uint32_t trial_frames_ = kTrialFrames;
  uint64_t last_dropped_ = 0;

  std::string frames_;
  size_t replicated_ = 0;  // bytes of these that are in receipts for messages, which the AOF does not get
  std::vector<Read> reads_;
  size_t closed_reads_ = 0;  // these lie in frames_, and the rest in the open frame
  size_t read_memory_ = 0;
  size_t saved_ = 0, open_saved_ = 0;  // by all reads, and by those of the open frame

  std::vector<Logged> logged_;  // unacknowledged frames that only the receipt table still has
  size_t logged_bytes_ = 0;
};

}  // namespace holdfast::link
