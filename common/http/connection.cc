#include "common/http/connection.h"

#include <fmt/format.h>
#include <sys/socket.h>

#include <array>
#include <boost/beast/http/write.hpp>
#include <sstream>
#include <utility>

#include "common/base/version.h"

namespace holdfast::http {

namespace beast = boost::beast;
namespace bhttp = boost::beast::http;

namespace {

// Limits what the kernel keeps of data that a follower does not take; else that is megabytes for each.
void limit_send_buffer(int fd) {
  constexpr int kBytes = 64 * 1024;
  (void)::setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &kBytes, sizeof(kBytes));
}

}  // namespace

Connection::Connection(boost::asio::io_context& io, std::unique_ptr<net::Transport> transport, const Host& host)
    : host_(host), stream_(io, std::move(transport), *this), deadline_(io) {}

void Connection::start() {
  if (stream_.fd() < 0) return close();
  await_request(host_.options.request_timeout);
  stream_.start();
}

void Connection::close() {
  stream_.close();
  deadline_.stop();
  host_.closed(shared_from_this());
}

void Connection::set_deadline(std::chrono::milliseconds timeout) {
  deadline_.start(timeout, [this] { close(); });
}

void Connection::await_request(std::chrono::milliseconds timeout) {
  begun_ = false;
  parser_.emplace();
  parser_->header_limit(static_cast<uint32_t>(host_.options.max_header_bytes));
  parser_->body_limit(0);
  parser_->eager(true);
  set_deadline(timeout);
}

// Answers one request at a time, so that other connections get their turn between the requests of a pipeline.
void Connection::readable() {
  const auto self = shared_from_this();
  if (follows()) return discard_input();
  beast::error_code error;
  if (output_.empty() && read_request(error)) answer(error);
}

void Connection::writable() {
  const auto self = shared_from_this();
  write();
}

// Returns true if a whole request has arrived or the input is invalid. A request must arrive within request_timeout
// from its first byte on, however slowly it trickles in.
bool Connection::read_request(beast::error_code& error) {
  for (;;) {
    if (!input_.empty()) {
      if (!std::exchange(begun_, true)) set_deadline(host_.options.request_timeout);
      input_.erase(0, parser_->put(boost::asio::buffer(input_), error));
      if (parser_->is_done() || (error && error != bhttp::error::need_more)) return true;
      error = {};
    }
    std::array<char, 4096> bytes;
    const net::Transfer got = stream_.read_some(bytes);
    if (got.is_over()) close();
    if (got.must_wait()) stream_.wait_readable(got.status);
    if (got.count == 0) return false;
    input_.append(bytes.data(), got.count);
  }
}

// A follower has nothing more to say; its end is to be noticed. One that talks all the same gets its turn like others.
void Connection::discard_input() {
  std::array<char, 4096> bytes;
  const net::Transfer got = stream_.read_some(bytes);
  if (got.is_over()) return close();
  if (got.must_wait()) return stream_.wait_readable(got.status);
  stream_.read_again();
}

void Connection::answer(beast::error_code error) {
  const auto authorization = parser_->get()[bhttp::field::authorization];
  authorization_.assign(authorization.begin(), authorization.end());
  anonymous_ = !host_.admits(authorization_);
  if (error == bhttp::error::header_limit) {
    return respond(error_response(431, "request header too large"), false, false, false, false);
  }
  if (error == bhttp::error::body_limit || error == bhttp::error::unexpected_body) {
    return respond(error_response(413, "request bodies are not accepted"), false, false, false, false);
  }
  if (error) return respond(error_response(400, "malformed request"), false, false, false, false);

  const auto& message = parser_->get();
  version_ = message.version();
  const bool keep_alive = message.keep_alive() && !anonymous_;
  const bhttp::verb method = message.method();
  const bool head = method == bhttp::verb::head, options = method == bhttp::verb::options;
  if (method != bhttp::verb::get && !head && !options) {
    return respond(error_response(405, "only GET, HEAD and OPTIONS are supported"), false, false, keep_alive, true);
  }
  auto request = parse_target({message.target().data(), message.target().size()});
  if (options && message.target() == "*") {
    return respond({200, std::string(kJson), ""}, false, true, keep_alive, true);
  }
  if (!request) return respond(error_response(400, "malformed target"), head, false, false, false);
  if (const auto id = message.find("Last-Event-ID"); id != message.end()) {
    request->last_event_id.assign(id->value().data(), id->value().size());
  }
  if (auto feed = anonymous_ ? nullptr : host_.find_feed(*request)) {
    if (head || options) return respond({200, std::string(kEventStream), ""}, head, options, keep_alive, options);
    if (host_.takes_followers()) return follow(std::move(feed));
    return respond(error_response(503, "too many live pages are open"), false, false, keep_alive, false);
  }
  respond(host_.answer(std::move(*request), anonymous_), head, options, keep_alive, options);
}

void Connection::follow(std::shared_ptr<Feed> feed) {
  feed_ = std::move(feed);
  feed_version_ = feed_->version();
  keep_alive_ = true;
  input_.clear();
  limit_send_buffer(stream_.fd());
  // No length: the end of the connection ends it. nginx must not gather what it passes on.
  send(
      fmt::format("HTTP/1.1 200 OK\r\nServer: holdfast/{}\r\nContent-Type: {}\r\nCache-Control: no-store\r\n"
                  "X-Content-Type-Options: nosniff\r\nX-Accel-Buffering: no\r\nConnection: close\r\n\r\n{}",
                  holdfast_version(), kEventStream, host_.beat() + feed_->events_since(0)));
}

void Connection::send_changes() {
  if (feed_->ended()) return close();
  if (!output_.empty() || feed_version_ == feed_->version()) return;
  send(feed_->events_since(std::exchange(feed_version_, feed_->version())));
}

void Connection::send_event(std::string_view event) {
  if (output_.empty()) send(std::string(event));
}

void Connection::close_unless_admitted() {
  if (!host_.admits(authorization_)) close();
}

void Connection::respond(Response response, bool head, bool no_body, bool keep_alive, bool allow) {
  bhttp::response<bhttp::empty_body> message;
  message.version(version_);
  message.result(response.status);
  message.set(bhttp::field::server, anonymous_ ? "holdfast" : "holdfast/" + std::string(holdfast_version()));
  message.set(bhttp::field::content_type, response.content_type);
  message.set(bhttp::field::cache_control, "no-store");
  message.set("X-Content-Type-Options", "nosniff");
  for (const auto& [name, value] : response.headers) message.set(name, value);
  if (allow) message.set(bhttp::field::allow, "GET, HEAD, OPTIONS");
  message.keep_alive(keep_alive);
  if (no_body) response.body.clear();
  message.content_length(response.body.size());
  if (head) response.body.clear();  // Content-Length still gives its size
  std::ostringstream text;
  text << message.base() << response.body;

  keep_alive_ = keep_alive;
  send(std::move(text).str());
}

void Connection::send(std::string text) {
  output_ = std::move(text);
  set_deadline(host_.options.write_timeout);
  write();
}

void Connection::write() {
  while (sent_ < output_.size()) {
    const net::Transfer sent = stream_.write_some(std::string_view(output_).substr(sent_));
    if (sent.must_wait()) return stream_.wait_writable(sent.status);
    if (sent.is_over()) return close();
    sent_ += sent.count;
  }
  if (!keep_alive_) {
    (void)stream_.shutdown();
    return close();
  }
  output_.clear();
  sent_ = 0;
  if (follows()) {
    deadline_.stop();
    stream_.read_again();
    return send_changes();
  }
  await_request(host_.options.idle_timeout);
  stream_.read_again();
}

}  // namespace holdfast::http
