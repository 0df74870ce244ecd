// The client side of a RESP connection: resolves, connects, sends commands and returns their replies in order.
//
// Executor thread only; nothing blocks (names are resolved in the background). Callbacks never run inside
// open(), send() or close(), nor after close(). A link is used once: after on_link_down it is dead, and its owner opens
// a new one. Commands may be sent before the link is connected; they leave once it is.
//
// Every error is final and calls on_link_down once: the name does not resolve, the connection is refused or takes
// longer than connect_timeout, the peer closes, does not speak RESP, or sends a reply that answers no command. The code
// EPROTO says that somebody is there, with whom this link cannot speak: TLS fails, or what comes is not RESP.
//
// Built for thousands of mostly silent links: one recv reads what has arrived, into a buffer that all links share.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/result.h"
#include "common/net/connector.h"
#include "common/net/stream.h"
#include "common/resp/reply.h"
#include "common/time/clock.h"

namespace holdfast::net {

class RespLink final : public std::enable_shared_from_this<RespLink>, private StreamEvents {
 public:
  class Handler {
   public:
    virtual ~Handler() = default;
    // The link is connected. `local_address` is the numeric address of this end.
    virtual void on_link_up(RespLink& link, const std::string& local_address) = 0;
    virtual void on_link_down(RespLink& link, const Error& error) = 0;
    // Somebody has accepted the connection, and the TLS handshake begins.
    virtual void on_link_shakes_hands(RespLink& /*link*/) {}
    // Called for messages that answer no command: pub/sub messages (on links with `pushes`) and RESP3 pushes.
    virtual void on_link_push(RespLink& link, const resp::Reply& message) = 0;
  };

  struct Options {
    Endpoint address;
    uint64_t tag = 0;                    // identifies the link to its owner
    std::string source_address;          // numeric address of this end; "" = the system's choice
    bool resolve = true;                 // false: accepts numeric addresses only
    bool pushes = false;                 // the link subscribes: pub/sub messages are not replies
    Millis connect_timeout{0};           // from open() on, including resolving; 0 = the system's
    int keepalive_seconds = 0;           // 0 = off
    Encryption* encryption = nullptr;    // null: the link is not encrypted
    std::vector<std::string> aliases{};  // see IntendedServer
    resp::ReplyLimits limits;
  };

  // Receives one reply for each command that was sent together, in order.
  using OnReplies = std::function<void(std::span<const resp::Reply> replies)>;
  using Command = std::vector<std::string>;

  static std::shared_ptr<RespLink> open(boost::asio::io_context& io, Options options, Handler& handler);
  ~RespLink();
  RespLink(const RespLink&) = delete;
  RespLink& operator=(const RespLink&) = delete;

  // Sends the commands together, without waiting. Calls `done` when all their replies have arrived, or never if the
  // link dies first. If `done` is null, drops the replies. Does nothing on a dead link.
  void send(std::span<const Command> commands, OnReplies done);
  // Like send(), for `count` commands that are already encoded.
  void send_encoded(std::string_view commands, size_t count, OnReplies done);
  void close();  // also ends what it has begun: nothing of it is left a moment later

  uint64_t tag() const { return options_.tag; }
  const Endpoint& address() const { return options_.address; }
  bool up() const { return state_ == State::up; }

 private:
  struct Pending {
    size_t expected;
    std::vector<resp::Reply> replies;
    OnReplies done;
  };
  enum class State : uint8_t { connecting, up, dead };

  RespLink(boost::asio::io_context& io, Options options, Handler& handler);
  void start();
  void open_stream(std::unique_ptr<Transport> transport);
  void readable() override;
  void writable() override;
  bool receive();  // returns whether there may be more to read
  void take_input(std::string_view bytes);
  bool is_push(const resp::Reply& reply) const;
  bool answer(resp::Reply reply);  // returns false if no command awaits a reply
  void flush();
  Error failure_of(std::string_view call) const;
  void die(Error error);
  void fail_later(Error error);

  boost::asio::io_context& io_;
  const Options options_;
  Handler* handler_;  // null after close
  State state_ = State::connecting;
  bool dying_ = false;                    // a failure is on its way to the handler
  std::shared_ptr<Connector> connector_;  // until it is connected
  std::unique_ptr<Stream> stream_;

  std::string output_;
  size_t sent_ = 0;               // bytes of output_ already sent
  std::vector<Pending> pending_;  // the oldest first; few
  std::string input_;             // an incomplete reply
  resp::ReplyParser parser_;
};

}  // namespace holdfast::net
