#include "node/io/sites/dialed_connection.h"

#include <array>
#include <utility>

#include "node/sites/messages.h"

namespace holdfast::node {

namespace {

// SiteMachine abandons a dial after three seconds, but cannot say what has failed.
constexpr Millis kLoginTimeout{2800};
// A host that has vanished must not delay the other addresses for long.
constexpr Millis kSharedConnectTimeout{1500};
// After this time, the next address is left to the next dial, so that every address gets enough time.
constexpr Millis kLastAttemptAfter{800};
constexpr size_t kSiteReadBytes = 64 * 1024;
constexpr size_t kSiteInputPerStep = 1024 * 1024;

}  // namespace

DialedConnection::DialedConnection(boost::asio::io_context& io, const Clock& clock,
                                   std::shared_ptr<PeerAddresses> addresses, Options options, std::string greeting,
                                   std::function<void()> wake)
    : io_(io),
      clock_(clock),
      addresses_(std::move(addresses)),
      options_(std::move(options)),
      greeting_(std::move(greeting)),
      wake_(std::move(wake)),
      began_(clock.now()),
      timeout_(io) {
  timeout_.start(kLoginTimeout, [this] { address_failed("the server did not reply in time"); });
  try_next_address();
}

DialedConnection::~DialedConnection() { close(); }

void DialedConnection::close() {
  timeout_.stop();
  connector_->cancel();
  stream_.reset();
}

void DialedConnection::try_next_address() {
  ++attempts_;
  net::Connector::Options socket = options_.socket;
  socket.address = address_ = addresses_->next();
  socket.timeout = addresses_->all().size() > 1 ? kSharedConnectTimeout : kLoginTimeout - Millis(100);
  login_.emplace(options_.login, greeting_);
  connector_ = net::Connector::start(io_, std::move(socket), [this](Result<std::unique_ptr<net::Transport>> transport) {
    transport ? connected(std::move(*transport)) : address_failed(transport.error().text);
  });
}

void DialedConnection::connected(std::unique_ptr<net::Transport> transport) {
  net::StreamEvents& events = *this;
  stream_.emplace(io_, std::move(transport), events);
  if (stream_->fd() < 0) return address_failed("the socket could not be registered with the event loop");
  stream_->start();
  continue_login();
}

void DialedConnection::address_failed(std::string_view problem) {
  addresses_->failed(problem);
  connector_->cancel();
  stream_.reset();
  input_.clear();
  problem_.clear();
  if (attempts_ < addresses_->all().size() && clock_.now() - began_ < kLastAttemptAfter) return try_next_address();
  timeout_.stop();
  problem_ = addresses_->problems();
  wake_();
}

void DialedConnection::continue_login() {
  read_socket(kSiteReadBytes);
  const Result<bool> accepted = login_->receive(input_);
  if (!accepted) return address_failed(accepted.error().text);
  if (*accepted) {
    login_.reset();
    timeout_.stop();
    addresses_->succeeded();
    return wake_();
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
  login_ ? continue_login() : wake_();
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
