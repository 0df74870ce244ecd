// The proxy's end of one client: keeps its input until the primary has answered, passes on whole frames, and continues
// on a new link when the old one is lost. For that, it parses neither requests nor replies. Pure.
//
// The driver moves bytes and acts on changes of state(). common/link/node_end.h is the other end.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/link/delivery.h"
#include "common/link/wire.h"
#include "common/time/clock.h"
#include "sentinel/proxy/core/arriving_frame.h"
#include "sentinel/proxy/core/blame.h"
#include "sentinel/proxy/core/byte_queue.h"
#include "sentinel/proxy/core/disconnect.h"
#include "sentinel/proxy/core/known_passwords.h"
#include "sentinel/proxy/core/outage.h"
#include "sentinel/proxy/core/quarantine.h"

namespace holdfast::sentinel::proxy {

class Fields;

class ProxiedClient {
 public:
  enum class State : uint8_t {
    held,      // it needs a connection to the primary; any earlier one must be closed
    greeting,  // it waits for the primary's welcome
    linked,
    relayed,  // the primary knows no links, so bytes pass through as they are
    ended,    // close the connection to the primary, and the client's once to_client() is sent
  };
  struct Greeting {
    std::string_view origin;  // the client's address
    bool local = false;       // it is on this host
    bool may_relay = true;    // false: a relay would get it past the primary's protected mode
    Millis hold_time{0};
    const KnownPasswords* passwords = nullptr;  // must outlive the client
    std::string_view certified_users{};         // from its certificate; see link::text_of_users()
  };

  explicit ProxiedClient(Instant now) : held_since_(now), waiting_since_(now) {}

  State state() const { return state_; }
  bool has_been_linked() const { return claim_.has_value(); }
  // Returns whether the node has ended this link, judging by one that was just made. A node closes all links before its
  // replication ID changes, but a host that has lost its power tells nobody.
  bool is_outdated_by(const ProxiedClient& newest) const {
    return state_ == State::linked && newest.state_ == State::linked && claim_->history != newest.claim_->history;
  }
  bool is_subscriber() const;
  bool waits_for_reply() const { return answered_ < received_; }
  // Returns when the last pause began: with the oldest unanswered request, or otherwise with the loss of the link.
  Instant paused_since() const { return paused_since_; }
  std::optional<Nanos> overdue_for(Instant now) const;  // how long it has waited, if its reply is overdue
  std::optional<Nanos> gave_up_after() const { return gave_up_after_; }  // it has left while a reply was overdue
  bool is_blamed() const { return blamed_; }  // its link began by asking the primary to reject requests
  std::optional<Disconnect> disconnect() const { return disconnect_; }  // why it has ended, if not in the ordinary way
  uint64_t recorded_frames() const { return recorded_frames_; }         // with writes, since the link was lost
  const std::string& last_error() const { return last_error_; }         // why the last greeting failed
  size_t buffered_bytes() const;

  // --- The client.
  bool takes_input() const;
  void take_input(std::string_view bytes, Instant now);
  void end_input(Instant now);  // it sends no more, but may still read
  bool input_ended() const { return input_ended_; }
  ByteQueue& to_client() { return to_client_; }
  // While it uses CLIENT TRACKING, the loss of its link disconnects it. A new process decides this from its own options.
  void pin_while_tracking() { pins_tracking_ = true; }

  // --- The primary.
  void greet(const Greeting& greeting, Instant now);  // a connection has been made
  bool takes_output() const;
  void take_output(std::string_view bytes, Instant now);
  ByteQueue& to_node();
  bool has_bytes_for_node() const { return !to_node_.empty() || has_news_for_link(); }  // or may have
  // The connection has failed or could not be made. `switched`: the proxy has closed it for another primary.
  void link_lost(bool switched, Instant now);
  // Lets requests wait for a busy script beyond the hold time. Returns whether that has added output for the primary.
  bool set_busy_patience(Millis patience);
  // Takes a notice that is_evidence(), about any client. Returns whether it names a request of this one.
  bool take_notice(const link::RunningNotice& notice);
  // The same for a request that may_be_fatal(). It may be only one of many that filled the memory, so other input remains suspected.
  bool take_fatal_request(const link::RunningNotice& notice);
  // Adds the request to the quarantine's suspects. Requires that one of those two functions has just returned true.
  void report_suspect(const link::RunningNotice& notice, Quarantine& quarantine) const;
  // The primary has moved on from the request of that notice, about any client, to another slow one.
  void supersede(const link::RunningNotice& earlier, Millis tolerance);
  // Call it regularly, and before a new link sends anything. Returns whether it has added output for the primary.
  bool enforce(Quarantine& quarantine, Instant now);

  // Ends a client that has waited for too long. Call it regularly.
  void check_hold_time(const Outage& outage, Instant now);
  void end(std::optional<Disconnect> reason);
  void refuse(std::string_view error);  // ends a new client with this line of RESP

  // --- Deliveries, which let the nodes delete receipts.
  // Appends those that are new since the last call. After long input it repeats the last one, which the node may depend on.
  // Once the client has ended, it reports the link as abandoned, because the node may not have noticed its end.
  void collect_deliveries(std::string& deliveries);
  // Returns whether the node has asked for an acknowledgement that it may not read on this link. Ask before to_node().
  bool has_urgent_delivery() const {
    return must_acknowledge_ && has_long_input() && claim_->frames != reported_frames_;
  }
  // Sends the deliveries of any clients on this link. Returns whether that has added output for the primary.
  bool report_deliveries(std::string_view deliveries);

  // --- For the MemoryBudget.
  std::optional<ArrivingFrame>& arriving_frame() { return arriving_; }
  size_t input_bytes() const { return state_ == State::relayed ? to_node_.size() : input_.size(); }
  uint64_t kept_from() const { return keep_; }
  // Stops keeping the current request or transaction. Returns false instead unless the node is waiting for more of it.
  bool stream_input();
  bool is_streaming() const;  // a request or a reply; until its end, the client cannot be resumed

  // --- A client of the read port. Any node may serve it, and none may relay it.
  void make_read_only() { read_only_ = true; }  // before the first greeting
  bool read_only() const { return read_only_; }
  uint64_t tag() const { return tag_; }
  bool can_change_node() const { return state_ != State::ended && survives_link_loss() && !sends_no_more(); }
  bool is_movable() const;                                    // a change of node is unlikely to disconnect it
  void node_failed();                                         // that is why its link was lost
  bool is_named_by(const link::RunningNotice& notice) const;  // and that request is unanswered
  std::optional<link::Fingerprint> fingerprint_of(const link::RunningNotice& notice) const;
  bool enforce(std::vector<link::Fingerprint> requests);
  // Returns the tag of another node's cursor if the client has just asked to continue a scan with it, and otherwise 0.
  uint64_t take_foreign_cursor() { return std::exchange(foreign_cursor_, 0); }

  // --- Draining, and passing the client to another process.
  bool awaits_prompt_reply() const;  // its first unanswered request is complete, and is not a blocking command
  bool has_input_in_flight() const { return sent_ > answered_; }
  bool survives_link_loss() const { return state_ != State::relayed && !is_pinned() && !is_streaming(); }
  Instant active_at() const { return waiting_since_; }
  // Begins with a request, outside a transaction. It is empty if that request is streamed.
  std::string_view kept_input() const { return input_from(keep_); }
  // Asks the node to drop the requests that it cannot execute now, and to end the client after the other replies. Unlike
  // end_input(), it still resumes a lost link, because a blocking command may just have taken an element.
  void withdraw() { withdrawn_ = true; }
  bool sends_no_more() const { return input_ended_ || withdrawn_; }
  void use_passwords(const KnownPasswords& passwords) { passwords_ = &passwords; }  // for a restored greeting
  void describe(Fields& field);                                                     // see saved_state.cc
  bool operator==(const ProxiedClient&) const = default;

 private:
  void take_answer(std::string_view line);
  void take_frames(std::string_view& bytes, Instant now);
  bool take_frame(const link::Frame& frame, Instant now);
  bool take_progress(const link::Frame& frame, Instant now);
  bool take_welcome(const link::Frame& frame, Instant now);
  bool is_next(const link::Frame& frame) const;
  void finish_arriving_frame(Instant now);
  bool has_long_input() const { return state_ == State::linked && sent_ - answered_ >= link::Delivery::kLongInput; }
  uint64_t input_begin() const { return received_ - input_.size(); }
  bool is_site_link() const;
  bool is_pinned() const;
  std::string_view input_from(uint64_t position) const;
  void drop_input_before(uint64_t position);
  void begin_relay();
  void try_again(std::string_view error);
  bool has_news_for_link() const {
    return state_ == State::linked &&
           (next_ < received_ || must_acknowledge_ || sends_no_more() || !replayed_notes_.empty());
  }
  void add_input_chunks();
  void add_chunk(link::ChunkHead::Kind kind, std::string_view body);

  State state_ = State::held;
  std::optional<Disconnect> disconnect_;
  bool read_only_ = false;
  bool may_relay_ = true;
  bool certified_ = false;  // not saved, because a takeover passes no client with TLS
  bool pins_tracking_ = false;
  uint64_t foreign_cursor_ = 0;
  bool accepted_ = false;   // the primary has answered the greeting, and frames follow
  bool raw_ = false;        // the frames have ended, and the rest is for the client
  bool site_link_ = false;  // The client is another site's primary, which expects to dial again.
  bool pinned_ = false, blamed_ = false;
  bool input_ended_ = false, withdrawn_ = false, end_sent_ = false;
  bool must_acknowledge_ = false;
  bool caught_up_ = false;  // the primary has dealt with all that was sent again

  // Offsets in the client's input: keep_ <= answered_ <= sent_ <= received_.
  uint64_t keep_ = 0, answered_ = 0, sent_ = 0, received_ = 0;
  uint64_t next_ = 0;                     // to be sent on this link
  uint64_t link_bytes_ = 0, window_ = 0;  // of input on this link
  ByteQueue input_;                       // from keep_ on, unless it is streamed
  ByteQueue replayed_notes_;              // go before it
  ByteQueue partial_;                     // of a frame's head, or of the answer to the greeting
  ByteQueue to_client_, to_node_;
  std::optional<ArrivingFrame> arriving_;
  bool streams_input_ = false;

  uint64_t reported_frames_ = 0;    // of the current link
  link::Delivery former_delivery_;  // of the link before it, until that is reported

  std::optional<link::Claim> claim_;            // describes the current or last link
  uint64_t tag_ = 0;                            // of that link; 0 if its node sends no notices
  Millis busy_patience_{0};                     // as sent on that link
  std::vector<link::Fingerprint> quarantined_;  // likewise
  uint64_t client_id_ = 0;
  Blame blame_;
  std::map<std::string, std::string, std::less<>> notes_;
  size_t note_bytes_ = 0;
  const KnownPasswords* passwords_ = nullptr;

  Instant held_since_, paused_since_;
  std::optional<Nanos> gave_up_after_;
  Instant waiting_since_;  // the first unanswered request
  uint64_t recorded_frames_ = 0;
  std::string last_error_;
};

}  // namespace holdfast::sentinel::proxy
