// One client as commands see it: identity, protocol, subscriptions and the output buffer. No socket in here, so that
// commands run the same for a connection, for the replication link, for a log replay and in unit tests.
//
// Executor thread only. A session lives until its Server drops it (after RequestHandler::closed()); a plain Session
// (not a Connection) belongs to the code that created it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "common/access/user.h"
#include "common/resp/writer.h"
#include "common/session/counted_state.h"
#include "common/session/shared_message.h"
#include "common/time/clock.h"

namespace holdfast::net {
class PeerCertificate;
}

namespace holdfast::server {

struct ClientTracking;
class SessionLink;

// What a binary keeps for each client beside this (transaction, replica state ...).
class SessionData {
 public:
  virtual ~SessionData() = default;
  virtual size_t queued_bytes() const { return 0; }  // of that: commands queued in MULTI
  virtual size_t memory_bytes() const { return 0; }  // all of it
};

// Bytes that a connection pulls and sends when its own output buffer is empty: the replication stream, a file.
class OutputSource {
 public:
  virtual ~OutputSource() = default;
  // Returns what can be sent now; empty if there is nothing for the moment (call Session::output_ready() when there
  // is). Valid until the next call of either function.
  virtual std::string_view next() = 0;
  virtual void consumed(size_t count) = 0;
};

// A client's place in ClientMemory, which alone changes it.
struct CountedMemory {
  size_t bytes = 0;
  int size_class = -1;  // -1: not counted, or not to be evicted
  size_t place = 0;
};

// A `site` is another site's primary after SITE HELLO. It only receives, and the sender bounds its output.
enum class ClientType : uint8_t { normal, replica, pubsub, primary, site };

enum class ReplyMode : uint8_t { on, off, skip_next, skipping };

class Session {
 public:
  explicit Session(uint64_t id) : id(id), client_id(id), reply_(output_) {}
  virtual ~Session() = default;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Appends to the output buffer, in the protocol the client chose.
  resp::Writer& reply() { return reply_; }
  int protocol() const { return reply_.protocol(); }
  void set_protocol(int protocol) { reply_.set_protocol(protocol); }

  // Sends output that was appended outside of this client's own request (pub/sub, MONITOR, an unblocked command).
  virtual void output_ready() {}
  // The same at once, ahead of the replies of this turn.
  virtual void send_ahead() {}
  // Sends what is in the output buffer, then closes.
  virtual void close_after_reply() { closing = true; }
  // Closes soon without sending more; safe to call anywhere, the session stays valid until the end of the turn.
  virtual void close_now() { closing = leaving = true; }
  // Does the same because of this server's state, not because of the client. A proxy may continue it on another link.
  virtual void drop() { close_now(); }
  // Returns whether the current request may have overtaken the news that this client has disconnected.
  virtual bool may_have_left() const { return false; }
  // To be called by a command whose answer comes later: the client executes no further request until answer().
  void answer_later() {
    blocked = true;
    suspend();
  }
  // Gives the answer that `write(resp::Writer&)` writes, which CLIENT REPLY may drop, and lets the client go on.
  template <class Write>
  void answer(Write&& write) {
    const size_t begin = output_.size();
    write(reply_);
    answered_late(begin);
    go_on();
  }
  // Lets a client go on whose answer has been written, and passed to answered_late().
  void go_on() {
    blocked = false;
    output_ready();
    resume();
  }
  // Executes no further request of this client until resume(). (Commands with a late answer, CLIENT PAUSE.)
  virtual void suspend() { suspended = true; }
  virtual void resume() { suspended = false; }
  // Sends nothing while `on`, unless the client is to be closed after its reply.
  virtual void withhold_output(bool on) { (void)on; }
  // Serves the client from `source` once its own output is sent; null ends that. The source outlives the session or is
  // taken away first.
  virtual void set_output_source(OutputSource* source) { (void)source; }
  // Marks the output from `begin` on as a message, not a reply: CLIENT REPLY OFF and SKIP do not drop it.
  virtual void keep_message(size_t begin) { (void)begin; }
  // The same for a message that is no reply to this client's own request. It waits if the client is `replying`.
  virtual void message_came(size_t begin) { keep_message(begin); }
  // Tells that the output from `begin` on is the answer to a command that had to wait: CLIENT REPLY may drop it.
  virtual void answered_late(size_t begin) { (void)begin; }
  // Returns whether the rest of the reply need not be written, because it has been refused or the client has exceeded its
  // output limit. For replies that may be much longer than the data.
  virtual bool reply_too_long() { return closing || reply_.refused(); }
  // Appends a message that other clients get as well.
  virtual void take_message(const std::shared_ptr<SharedMessage>& message);

  virtual std::string remote_address() const { return "?:0"; }
  virtual std::string local_address() const { return "?:0"; }
  virtual int file_descriptor() const { return -1; }
  virtual bool from_loopback() const { return true; }
  virtual bool from_unix_socket() const { return false; }
  // Returns whether the client is on this machine, for the options that say "local".
  bool is_local() const { return from_loopback() || from_unix_socket(); }
  virtual bool encrypted() const { return false; }
  virtual size_t input_bytes() const { return 0; }
  virtual size_t input_free_bytes() const { return 0; }
  virtual size_t output_bytes() const { return output_.size(); }
  virtual size_t output_blocks() const { return 0; }       // in which it waits, in front of the reply buffer ...
  virtual size_t output_block_bytes() const { return 0; }  // ... and what these take
  virtual size_t reply_buffer_bytes() const { return output_.capacity(); }  // allocated
  virtual size_t reply_buffer_used() const { return output_.size(); }
  virtual size_t reply_buffer_peak() const { return output_.size(); }  // most bytes waiting recently
  virtual size_t object_bytes() const { return sizeof(Session); }      // without its buffers
  // Returns all memory that this client takes: itself, buffers, subscriptions, what the binary keeps for it.
  size_t memory_bytes() const;

  bool subscribed() const { return !channels.empty() || !patterns.empty() || !shard_channels.empty(); }

  const uint64_t id;
  uint64_t client_id;  // The ID that commands show and accept. It differs from `id` only for a client of the proxy.
  std::string name;
  std::string library_name, library_version;  // as CLIENT SETINFO tells
  std::shared_ptr<const access::User> user;   // sets its permissions; null (not a client of a server): may do anything
  std::string_view user_name() const {
    if (user != nullptr) return user->name();
    return type == ClientType::primary ? "(superuser)" : "default";
  }
  // `proven` is false for the default user of a client that must still send AUTH.
  void log_in(std::shared_ptr<const access::User> as, bool proven) {
    user = std::move(as);
    authenticated = proven;
    awaits_certificate_user = false;
  }
  std::string_view last_command;  // full name of the last command's row ("client|list"); empty before the first
  int db = 0;
  uint32_t password_tag = 0;  // of the password with which a user other than the default one has logged in
  ClientType type = ClientType::normal;
  ReplyMode reply_mode = ReplyMode::on;
  bool authenticated = true;
  bool awaits_certificate_user = false;  // see CertificateLogins::retry()
  bool closing = false;
  bool leaving = false;  // closing without sending more: others see it as gone
  bool suspended = false;
  bool deferred = false;  // Its request waits only for its turn, so the end of its input waits too.
  bool monitor = false;
  bool no_evict = false;
  bool takes_redirects = false;   // it follows -REDIRECT to the primary (CLIENT CAPA redirect)
  bool no_touch = false;          // its commands do not count as uses of keys (CLIENT NO-TOUCH)
  bool write_unanswered = false;  // the output may hold the reply to an executed write
  bool replying = false;          // its command is writing the reply
  struct InBlockingCommand;
  CountedState<InBlockingCommand> blocked;  // CLIENT LIST's flag b
  Instant created;
  Instant last_interaction;
  Instant last_heard;  // when its last bytes came
  uint64_t received_bytes = 0, sent_bytes = 0, handled_requests = 0;
  size_t request_bytes = 0;                                         // of the request that is executed, as it came
  using Subscriptions = std::unordered_map<std::string, uint64_t>;  // name, and its number in order of subscription
  Subscriptions channels, patterns, shard_channels;
  uint64_t subscriptions_made = 0;
  size_t subscription_bytes = 0;  // memory of these
  CountedMemory counted_memory;
  std::shared_ptr<ClientTracking> tracking;  // null: it does not use client-side caching. Shared with its scripts.
  static constexpr uint32_t kUntracked = UINT32_MAX;
  uint32_t tracking_number = kUntracked;  // for the handler, which knows by it what the client has read
  std::unique_ptr<SessionData> data;
  SessionLink* link = nullptr;                              // null: the client does not come through the proxy
  std::shared_ptr<const net::PeerCertificate> certificate;  // or null; behind a proxy, it is that of the proxy

 protected:
  std::string output_;

 private:
  resp::Writer reply_;
};

}  // namespace holdfast::server
