// The node's end of a link: takes the client's input out of chunks, numbers the frames, and remembers those that a
// receipt may have to carry. Pure. sentinel/proxy/core/proxied_client.h is the other end.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/link/fingerprint.h"
#include "common/link/kept_frames.h"
#include "common/link/running_notice.h"
#include "common/link/wire.h"

namespace holdfast::link {

class NodeEnd {
 public:
  static constexpr uint64_t kWindow = 1024 * 1024;  // The proxy may send this much input ahead.

  NodeEnd(LinkId id, bool resumed, std::shared_ptr<FrameBudget> budget = std::make_shared<FrameBudget>())
      : id_(id), awaits_setup_(resumed), kept_(std::move(budget)) {}
  LinkId id() const { return id_; }

  // Appends the welcome, which must be the first frame. `tag` identifies the link in a RunningNotice.
  void welcome(std::string& output, const RunId& history, int64_t offset, uint64_t tag = 0);

  // --- Input.
  // Processes received bytes, moves the client's input among them to their front, and returns its length.
  Result<size_t> unwrap(std::span<char> bytes);
  Millis busy_patience() const { return busy_patience_; }
  const std::vector<Fingerprint>& quarantined() const { return quarantined_; }
  bool has_deliveries() const { return !deliveries_.empty(); }
  std::string take_deliveries() { return std::exchange(deliveries_, {}); }
  bool input_ended() const { return input_ended_; }
  // Returns whether the next request only restores state that the client had before a resume. It gets no reply.
  bool replaying() const { return awaits_setup_ || position() < static_cast<int64_t>(setup_.answered); }
  // Returns whether the client's next request, of this length, has been sent to a node before.
  bool sent_before(size_t bytes) const;
  // Returns how long the proxy has held the next request.
  uint64_t waited_ms() const { return position() == static_cast<int64_t>(setup_.answered) ? setup_.waited_ms : 0; }
  uint64_t next_request() const { return static_cast<uint64_t>(position()); }  // its position, unless replaying()
  [[nodiscard]] bool add_rejection(const Rejection& rejection);                // returns false if there are too many
  // Returns whether the proxy has asked to reject the client's next request, of this length.
  bool must_reject(size_t bytes, bool quick) const { return !rejections_.empty() && is_rejected(bytes, quick); }
  void executed(size_t bytes) { executed_ += bytes; }
  // Reports that all executed requests have their replies. `keep_input`: they have left state that no note describes.
  void answered(bool keep_input);
  // Reports that nothing more can be executed now. `needs_input`: more input would change that.
  void stopped(bool needs_input);

  // --- Acknowledgements that overtake the input.
  // Returns whether the rest of the input may stay in the socket while a request waits.
  bool may_pause_input() const;
  void take_delivery(uint64_t frames);     // for this link, from the proxy's own link
  void each_second(bool blocked = false);  // `blocked`: a command of the client is waiting, as BLPOP does

  // --- Silence. A blocked client sends nothing, so the node asks its proxy for an acknowledgement from time to time.
  // Returns whether the proxy has left that request unanswered. An element that is popped for this link may never arrive.
  bool is_silent() const { return unheard_seconds_ >= kSilentAfterSeconds; }

  // --- The open frame, whose payload is in the caller's buffer.
  uint64_t open_frame() const { return closed_ + 1; }  // its number, if it has notes or a payload
  void note(const Note& note) { put_note(notes_, note); }
  void keep_secret() { secret_ = true; }  // it is never recorded
  void set_pinned(bool pinned) { pinned_ = pinned; }
  void add_read(Read read) { kept_.add_read(std::move(read)); }
  const KeptFrames& kept() const { return kept_; }
  // Returns whether a write may run now. If not, it may once the proxy has acknowledged the frames so far and the open
  // one, which the caller must close.
  bool may_write(size_t payload_bytes);
  bool waits_for_proxy() const { return awaited_.has_value(); }
  bool wait_is_over() const { return awaited_ && *awaited_ <= acknowledged_; }
  // Returns whether the proxy needs a frame even if there is no payload.
  bool has_news() const;

  // Returns whether closing a frame needs the bytes of its payload. If not, the caller may omit them from `output`.
  bool needs_payload(size_t bytes, bool receipt) const {
    bytes += notes_.size();
    return !secret_ && (receipt ? bytes < KeptFrames::kMaxFrame : kept_.has_room(bytes, waits_for_proxy()));
  }
  void omit_payload(size_t bytes) { omitted_bytes_ = bytes; }
  // Turns the end of `output`, from `begin` on, into a frame. `flags` may have kEnd or kRaw.
  void close_frame(std::string& output, size_t begin, int64_t offset, uint8_t flags = 0);
  // Does the same for a frame whose requests have put something into the replication stream, and returns their receipt,
  // which is valid until receipt_written(). `wrote`: they changed data. `logged`: the AOF gets the receipt.
  Receipt close_frame_with_receipt(std::string& output, size_t begin, int64_t offset, bool wrote, bool logged);
  void receipt_written(bool logged) { kept_.recorded(closed_, logged); }

  size_t memory_bytes() const { return kept_.memory_bytes() + notes_.capacity(); }
  void free_memory();  // for an idle link

 private:
  static constexpr uint8_t kProbeAfterSeconds = 2, kSilentAfterSeconds = 4;

  // The client's input begins at 0, so the notes that come before it after a resume may lie below 0.
  int64_t position() const { return static_cast<int64_t>(setup_.keep + executed_ - setup_.note_bytes); }
  bool is_rejected(size_t bytes, bool quick) const;
  Result<> begin_chunk(std::string_view head);
  Result<> set_up(std::string_view text);
  void acknowledge(uint64_t number);
  bool has_progress() const { return !notes_.empty() || answered_ != told_answered_; }
  uint8_t state_flags() const;
  void close(std::string& output, size_t begin, int64_t offset, uint8_t flags, bool receipt);

  const LinkId id_;

  std::string partial_;  // of a chunk's head, or of the setup
  ChunkHead::Kind chunk_kind_ = ChunkHead::Kind::input;
  size_t chunk_left_ = 0;
  uint64_t received_ = 0, executed_ = 0;  // bytes of input on this link
  uint64_t window_ = kWindow, told_window_ = kWindow;
  Setup setup_;
  Millis busy_patience_{0};
  std::vector<Rejection> rejections_;
  std::vector<Fingerprint> quarantined_;
  std::string deliveries_;
  bool awaits_setup_;
  bool input_ended_ = false;
  bool caught_up_ = !awaits_setup_;

  uint64_t answered_ = 0, told_answered_ = 0, keep_ = 0;
  std::string notes_;
  size_t omitted_bytes_ = 0;
  bool secret_ = false, pinned_ = false, asks_ = false;
  uint8_t told_flags_ = state_flags();

  uint64_t closed_ = 0, acknowledged_ = 0;  // numbers of frames
  std::optional<uint64_t> awaited_;         // a write waits for the acknowledgement of this frame
  uint8_t seconds_without_delivery_ = 0;    // counted while a write waits
  uint8_t unheard_seconds_ = 0;             // since the last chunk, counted while the client is blocked
  KeptFrames kept_;
};

}  // namespace holdfast::link
