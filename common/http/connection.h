// A client connection of the HTTP endpoint: reads a request, answers it, then reads the next one. Or follows a live page
// until the client leaves.
//
// HTTP thread only. Internal to common/http.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/http/feed.h"
#include "common/http/server.h"
#include "common/net/stream.h"
#include "common/net/timer.h"

namespace holdfast::http {

class Connection final : public std::enable_shared_from_this<Connection>, private net::StreamEvents {
 public:
  struct Host {
    ServerOptions options;
    std::function<bool(std::string_view authorization)> admits;
    std::function<Response(Request, bool anonymous)> answer;
    std::function<std::shared_ptr<Feed>(const Request&)> find_feed;  // null: the path is no live page
    std::function<std::string()> beat;                               // the event that shows followers that we live
    std::function<bool()> takes_followers;                           // false: there are too many
    std::function<void(const std::shared_ptr<Connection>&)> closed;  // closed by itself: the owner must drop it
  };

  // `host` must outlive the connection.
  Connection(boost::asio::io_context& io, std::unique_ptr<net::Transport> transport, const Host& host);

  void start();
  // Returns whether no request is being answered, so that the connection may be closed to make room.
  bool waiting() const { return output_.empty() && feed_ == nullptr; }

  // Of a connection that follows a live page:
  bool follows() const { return feed_ != nullptr; }
  // Sends what has changed. A client that is still receiving the last changes gets the newest when it has them.
  void send_changes();
  // Sends an event as it is, unless others are still on their way.
  void send_event(std::string_view event);
  // Closes the connection if the password with which it opened the page is no longer valid.
  void close_unless_admitted();

 private:
  void readable() override;
  void writable() override;
  void await_request(std::chrono::milliseconds timeout);
  void set_deadline(std::chrono::milliseconds timeout);
  bool read_request(boost::beast::error_code& error);
  void discard_input();
  void answer(boost::beast::error_code error);
  void respond(Response response, bool head, bool no_body, bool keep_alive, bool allow);
  void follow(std::shared_ptr<Feed> feed);
  void send(std::string text);
  void write();
  void close();

  const Host& host_;
  net::Stream stream_;
  net::Timer deadline_;
  std::string input_, output_;
  size_t sent_ = 0;  // bytes of output_ already sent
  std::optional<boost::beast::http::request_parser<boost::beast::http::empty_body>> parser_;
  bool begun_ = false;  // the first byte of a request has arrived
  bool keep_alive_ = false;
  std::string authorization_;  // the header of the last request
  bool anonymous_ = false;     // the server requires a password, and that request did not have it
  unsigned version_ = 11;
  std::shared_ptr<Feed> feed_;  // null: an ordinary connection
  uint64_t feed_version_ = 0;   // what the client has been sent of it
};

}  // namespace holdfast::http
