// Makes a Connection a link of the proxy: its input comes in chunks, its output leaves in frames, and changes of its
// state are reported in notes. The node adds what concerns data and replication in a subclass. Executor thread only.
//
// The output that has not been checked against the reply gate is the payload of the open frame. Closing the frame puts a
// head in front of it, and makes it wait at the gate for everything that its replies depend on.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "common/link/node_end.h"
#include "common/net/transport.h"
#include "common/server/link_notes.h"
#include "common/session/session.h"
#include "common/session/session_link.h"

namespace holdfast::server {

class Connection;

class Link : public SessionLink {
 public:
  struct Opening {
    link::LinkId id = 0;
    uint64_t tag = 0;  // identifies the link in notices, which anyone may read
    std::string origin;
    bool local = false;  // the client is on the proxy's host
    // Of a resumed link: the offset from which its client may have missed messages.
    std::optional<int64_t> resumed_from;
  };
  Link(Connection& connection, Opening opening, std::shared_ptr<link::FrameBudget> budget);

  // Returns whether the running request is the client's first, and nothing follows it.
  static bool may_open(const Connection& connection);
  // Appends the welcome to the reply of the running request, and hands the link over to its connection.
  static void open(std::unique_ptr<Link> link, const RunId& history);

  // --- For Connection.
  // Replaces the received chunks with the input that they carry.
  void unwrap(net::Transfer& received, std::span<char> bytes);
  void input_read();
  bool pauses_input() const { return end_.may_pause_input() && held_input_is_full(); }  // while a request waits
  bool input_ended() const { return end_.input_ended(); }
  bool replaying() const { return resumed_from_.has_value(); }
  // Executes a request. Returns false if it must be handed over again later.
  bool execute(std::span<const std::string_view> args, size_t number);
  void end_batch();
  void woken();  // the connection is no longer suspended
  // Closes the open frame if it has anything to say. Must not be called while a command writes into it.
  void close_frame();
  void tend(Nanos idle);
  void set_lost() { lost_ = true; }  // the client may continue on another link
  size_t memory_bytes() const { return sizeof *this + end_.memory_bytes(); }

  // --- SessionLink.
  std::string_view origin() const override { return origin_; }
  bool is_silent() const override { return silent_; }
  void logged_in(std::string_view user, std::string_view password) override;
  void logged_out() override;
  void subscription_changed(std::string_view command, std::string_view name, bool subscribed) override;

  void take_delivery(uint64_t frames);
  void send_heartbeat();  // The proxy gets a frame with the current offset in this turn.
  // Closes the link after its output and a last heartbeat. The client may resume. Nothing more may be published.
  void retire();

  link::LinkId id() const { return end_.id(); }
  Session& session() const { return session_; }
  // Returns whether the connection was closed to get rid of its client, before the proxy could be told so.
  bool must_not_resume() const;

 protected:
  enum class Next : uint8_t {
    execute,
    skip,  // it has been dealt with
    wait,  // it is handed over again after Session::resume()
    end,   // the client is disconnected
  };
  virtual void begin_login() = 0;  // notes the login with which the link opens
  virtual Next before_request(std::span<const std::string_view> args, size_t number) = 0;
  // Executes the request with run(), or another one in its place.
  virtual bool run_request(std::span<const std::string_view> args, size_t number) = 0;
  virtual void after_request() = 0;  // follows a request that was executed, once its place in the input is recorded
  virtual void after_batch() = 0;
  virtual void input_held() = 0;  // more input is being buffered behind a request that waits
  virtual bool held_input_is_full() const = 0;
  virtual void silence_changed() = 0;  // of is_silent()
  // The client's state is restored after a resume, and it has seen the replication stream up to this offset.
  virtual void restored(int64_t offset) = 0;
  virtual bool in_transaction() const = 0;
  virtual bool pinned() const;
  virtual bool awaits_other_clients() const = 0;  // That is why before_request() has returned `wait`.
  virtual int64_t stream_offset() const = 0;

  bool run(std::span<const std::string_view> args, size_t number);
  void reply_instead(const std::function<void()>& reply);  // of run(); it obeys CLIENT REPLY too
  uint64_t tag() const { return tag_; }
  link::NodeEnd& end() { return end_; }
  size_t payload_bytes() const;
  // Returns whether a write may run now. If not, the link asks for an acknowledgement, and resumes when that comes.
  bool may_write();
  // An empty command deletes the note.
  void note(std::string_view key, std::span<const std::string_view> command);
  void note_state();  // notes what has changed in the session
  link::Receipt close_frame_with_receipt(bool wrote, bool logged);

 private:
  void finish_replay();
  void record_answer();
  void follow_silence();
  void depend_on_gate();
  void pass_gate();
  void drop_payload();
  template <class Close>
  void frame_payload(bool receipt, Close close);

  Connection& connection_;
  Session& session_;  // the same object, for inline functions
  link::NodeEnd end_;
  const uint64_t tag_;
  const std::string origin_;
  const bool local_;
  std::optional<int64_t> resumed_from_;  // until the state is restored
  LinkNotes notes_;
  uint64_t dependence_ = 0;  // the offset of the gate that the open frame waits for
  Instant last_frame_, next_second_;
  bool awaits_answer_ = false;
  bool heartbeat_due_ = false, silent_ = false;
  bool lost_ = false, end_told_ = false, raw_ = false;
  std::string problem_;  // with the input
};

}  // namespace holdfast::server
