#include "node/io/sites/dialed_connection.h"

#include <array>
#include <utility>

#include "node/sites/messages.h"

namespace holdfast::node {

namespace {

constexpr size_t kSiteReadBytes = 64 * 1024;
constexpr size_t kSiteInputPerStep = 1024 * 1024;

}  // namespace

DialedConnection::DialedConnection(boost::asio::io_context& io, Options options, std::string greeting, Events& events)
    : io_(io),
      options_(std::move(options)),
      events_(events),
      timeout_(io),
      login_(std::in_place, options_.login, std::move(greeting), options_.asks_first) {
  net::Connector::Options socket = options_.socket;
  timeout_.start(socket.timeout, [this] { address_failed("the server did not reply in time"); });
  socket.timeout -= Millis(100);  // The connector's error is more specific.
  connector_ = net::Connector::start(io_, std::move(socket), [this](Result<std::unique_ptr<net::Transport>> transport) {
    transport ? connected(std::move(*transport)) : address_failed(transport.error().text);
  });
}

DialedConnection::~DialedConnection() { close(); }

void DialedConnection::close() {
  timeout_.stop();
  connector_->cancel_after_handshake();
  stream_.reset();
}

void DialedConnection::connected(std::unique_ptr<net::Transport> transport) {
  net::StreamEvents& events = *this;
  stream_.emplace(io_, std::move(transport), events);
  if (stream_->fd() < 0) return address_failed("the socket could not be registered with the event loop");
  stream_->start();
  continue_login();
}

void DialedConnection::address_failed(std::string_view problem) {
  close();
  events_.failed(*this, problem);
}

void DialedConnection::continue_login() {
  read_socket(kSiteReadBytes);
  const Result<bool> accepted = login_->receive(input_);
  if (!accepted) return address_failed(accepted.error().text);
  if (login_->sends_greeting() && !std::exchange(ready_, true)) events_.ready(*this);
  if (*accepted) {
    login_.reset();
    timeout_.stop();
    return events_.has_input();
  }
  if (!problem_.empty())
    return address_failed(problem_ + " before a reply. If the peer is running, check tls-replication");
  for (std::string& output = login_->output(); !output.empty() && !stream_->waits_writable();) {
    const net::Transfer sent = stream_->write_some(output);
    if (sent.is_over()) return address_failed(stream_->problem());
    if (sent.must_wait()) return stream_->wait_writable(sent.status);
    output.erase(0, sent.count);
  }
}

void DialedConnection::readable() {
  has_unread_input_ = true;
  login_ ? continue_login() : events_.has_input();
}

void DialedConnection::writable() {
  if (login_) continue_login();
}

// Reads until the socket has to wait, because an end that arrives together with the last bytes raises no event.
size_t DialedConnection::read_socket(size_t most) {
  std::array<char, kSiteReadBytes> buffer;
  size_t count = 0;
  while (has_unread_input_ && problem_.empty()) {
    if (count >= most) {
      stream_->read_again();
      break;
    }
    const net::Transfer received = stream_->read_some(buffer);
    if (received.is_over()) {
      problem_ = received.status == net::IoStatus::ended ? "the peer has closed the connection" : stream_->problem();
    } else if (received.must_wait()) {
      has_unread_input_ = false;
      stream_->wait_readable(received.status);
    }
    input_.append(buffer.data(), received.count);
    count += received.count;
  }
  return count;
}

size_t DialedConnection::read() {
  if (login_ || !stream_) return 0;
  if (const auto message = front(); !message || !message->empty()) return 0;
  if (taken_ > 0) {
    input_.erase(0, std::exchange(taken_, 0));
    if (input_.capacity() > 2 * (input_.size() + kSiteReadBytes)) input_.shrink_to_fit();
  }
  return read_socket(kSiteInputPerStep);
}

Result<std::string_view> DialedConnection::front() const {
  const std::string_view rest = login_ ? std::string_view() : std::string_view(input_).substr(taken_);
  const auto size = sites::complete_message_size(rest, greeted_ ? options_.max_message_bytes : sites::kMaxControlBytes);
  if (!size) return std::unexpected(size.error());
  if (*size == 0 && !problem_.empty()) return fail("{}", problem_);
  return rest.substr(0, *size);
}

void DialedConnection::pop(size_t bytes) {
  taken_ += bytes;
  greeted_ = true;
}

}  // namespace holdfast::node
