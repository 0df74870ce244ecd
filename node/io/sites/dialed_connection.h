// A connection to another site's primary, on which this node receives messages. Executor thread only.
//
// It connects to one address and logs in. From then on, it reads only when its owner asks for a message, so TCP slows the
// sender down while this node cannot merge.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/net/connector.h"
#include "common/net/stream.h"
#include "node/io/sites/site_login.h"

namespace holdfast::node {

class DialedConnection final : private net::StreamEvents {
 public:
  struct Options {
    net::Connector::Options socket;  // Its timeout includes the login.
    access::Login login;
    size_t max_message_bytes = 0;
    bool asks_first = false;  // see SiteLogin
  };

  // The event loop calls these. They must not destroy the connection.
  class Events {
   public:
    virtual void ready(DialedConnection& connection) = 0;  // It is about to send the greeting.
    // It has closed before the peer has accepted the greeting.
    virtual void failed(DialedConnection& connection, std::string_view problem) = 0;
    virtual void has_input() = 0;  // read() or front() may have a new result.

   protected:
    ~Events() = default;
  };

  DialedConnection(boost::asio::io_context& io, Options options, std::string greeting, Events& events);
  ~DialedConnection();
  DialedConnection(const DialedConnection&) = delete;
  DialedConnection& operator=(const DialedConnection&) = delete;

  // Reads a bounded amount, unless a whole message is waiting, and returns the number of bytes.
  size_t read();
  // Returns the next message, or an empty view if it is incomplete. Fails once no further message can arrive. The view
  // stays valid until pop() or read(), even after close().
  Result<std::string_view> front() const;
  void pop(size_t bytes);
  void close();
  const Endpoint& address() const { return options_.socket.address; }
  size_t buffer_bytes() const { return input_.capacity(); }

 private:
  void connected(std::unique_ptr<net::Transport> transport);
  void address_failed(std::string_view problem);
  void continue_login();
  size_t read_socket(size_t most);
  void readable() override;
  void writable() override;

  boost::asio::io_context& io_;
  const Options options_;
  Events& events_;
  net::Timer timeout_;
  std::shared_ptr<net::Connector> connector_;
  std::optional<net::Stream> stream_;
  std::optional<SiteLogin> login_;  // until the peer has accepted SITE HELLO
  std::string input_;
  size_t taken_ = 0;  // bytes of the input
  bool has_unread_input_ = false;
  bool ready_ = false;
  bool greeted_ = false;
  std::string problem_;  // why the input has ended
};

}  // namespace holdfast::node
