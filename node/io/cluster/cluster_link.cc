#include "node/io/cluster/cluster_link.h"

#include <algorithm>
#include <array>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/post.hpp>
#include <cerrno>
#include <utility>

namespace holdfast::node {

using cluster::LinkEnd;
using cluster::Parsed;
using net::IoStatus;

namespace {

constexpr size_t kBusReadBuffer = 64 * 1024;
constexpr int kReadsInTurn = 16;  // then others get their turn
constexpr size_t kPiecesAtOnce = 32;
constexpr size_t kKeptInput = 16 * 1024;
// Whoever has not said who it is can say that in less: gossip of 65535 members is 7 MB.
constexpr size_t kMaxFirstMessage = 16 * 1024 * 1024;

// Bytes are moved on at once, so all links of a thread share one buffer.
thread_local std::array<char, kBusReadBuffer> received;

}  // namespace

ClusterLink::ClusterLink(boost::asio::io_context& io, cluster::LinkId id, Owner& owner)
    : io_(io), id_(id), owner_(&owner), resolver_(io), socket_(io.get_executor()) {}

ClusterLink::~ClusterLink() = default;

void ClusterLink::connect(const std::string& host, uint16_t port, const std::string& source_ip,
                          net::Encryption* encryption) {
  encryption_ = encryption;
  host_ = host;
  source_ip_ = source_ip;
  boost::system::error_code error;
  const auto address = boost::asio::ip::make_address(host, error);
  if (error) return resolve(host, port);
  endpoints_.emplace_back(address, port);
  try_next(LinkEnd::lost);
}

void ClusterLink::resolve(const std::string& host, uint16_t port) {
  if (host.empty()) return end(LinkEnd::lost);
  resolver_.look_up(host, [this, port](const net::Resolver::Addresses& found) {
    if (!found) return end(LinkEnd::lost);
    for (const auto& address : *found) endpoints_.emplace_back(address, port);
    std::ranges::reverse(endpoints_);
    try_next(LinkEnd::lost);
  });
}

// Connects to the last one of `endpoints_`, and to the others if that fails. `how`: the failure so far.
void ClusterLink::try_next(LinkEnd how) {
  if (endpoints_.empty()) return end(how);
  const Tcp::endpoint endpoint = endpoints_.back();
  endpoints_.pop_back();
  boost::system::error_code error;
  socket_.close(error);
  socket_.open(boost::asio::generic::stream_protocol(endpoint.protocol()), error);
  if (error) return try_next(LinkEnd::lost);
  socket_.native_non_blocking(true, error);
  net::set_no_delay(socket_.native_handle(), true);
  if (!source_ip_.empty()) net::bind_source(socket_.native_handle(), source_ip_);
  socket_.async_connect(endpoint, [self = shared_from_this()](boost::system::error_code failed) {
    if (self->owner_ == nullptr) return;
    if (!failed) return self->connected();
    self->try_next(failed == boost::asio::error::connection_refused ? LinkEnd::refused : LinkEnd::lost);
  });
}

void ClusterLink::connected() {
  const int fd = socket_.native_handle();
  const std::string local = net::local_name(fd);
  // On loopback, a connect to a port without a listener may reach itself through TCP's simultaneous open.
  if (local == net::peer_name(fd)) return end(LinkEnd::refused);
  up_at_ = local.substr(0, local.rfind(':'));
  if (up_at_->starts_with('[')) up_at_ = up_at_->substr(1, up_at_->size() - 2);
  boost::system::error_code error;
  socket_.release(error);
  if (encryption_ != nullptr) return encrypt(fd, *encryption_);
  open_stream(std::make_unique<net::SocketTransport>(fd));
}

void ClusterLink::encrypt(int fd, net::Encryption& encryption) {
  const auto done = [self = shared_from_this()](Result<std::unique_ptr<net::Transport>> transport) {
    self->handshake_.reset();
    if (self->owner_ == nullptr) return;
    if (!transport) return self->end(LinkEnd::lost);
    self->open_stream(std::move(*transport));
  };
  handshake_ = encryption.connect(fd, {host_}, done);
}

void ClusterLink::adopt(std::unique_ptr<net::Transport> transport) {
  net::set_no_delay(transport->fd(), true);
  open_stream(std::move(transport));
}

void ClusterLink::open_stream(std::unique_ptr<net::Transport> transport) {
  net::StreamEvents& events = *this;
  stream_ = std::make_unique<net::Stream>(io_, std::move(transport), events);
  if (stream_->fd() < 0) return end(LinkEnd::lost);  // no room to watch the socket
  stream_->start();
  go_on_later();
}

void ClusterLink::end(LinkEnd how) {
  if (end_) return;
  end_ = how;
  go_on_later();
}

void ClusterLink::go_on_later() {
  boost::asio::post(io_.get_executor(), [self = shared_from_this()] { self->go_on(); });
}

void ClusterLink::go_on() {
  if (owner_ == nullptr) return;
  const auto self = shared_from_this();
  if (stream_ != nullptr && up_at_) {
    const std::string local_ip = *std::exchange(up_at_, std::nullopt);
    owner_->link_up(*this, local_ip);
    flush();
  }
  readable();
}

void ClusterLink::readable() {
  const auto self = shared_from_this();
  quiet_ = false;
  int reads = 0;
  while (owner_ != nullptr) {
    if (take_message()) continue;
    if (owner_ == nullptr || end_ || stream_ == nullptr || quiet_) break;
    if (++reads > kReadsInTurn) return stream_->read_again();
    if (!receive()) break;
  }
  if (end_ && owner_ != nullptr) {
    Owner& owner = *owner_;
    const LinkEnd how = *end_;
    close();
    owner.link_down(*this, how);
  }
}

// Returns whether something has come.
bool ClusterLink::receive() {
  const net::Transfer got = stream_->read_some(received);
  quiet_ = got.status == IoStatus::drained;
  if (got.count > 0) {
    input_.append(received.data(), got.count);
    owner_->heard(*this);
    return true;
  }
  if (got.must_wait()) {
    stream_->wait_readable(got.status);
  } else {
    end(LinkEnd::lost);
  }
  return false;
}

// Takes one message from the input, if it is whole. Returns false if more bytes are needed.
bool ClusterLink::take_message() {
  const std::string_view rest = std::string_view(input_).substr(taken_);
  if (rest.size() < std::max<size_t>(needed_, 1)) {
    if (rest.empty()) {
      input_.clear();
      taken_ = 0;
      if (input_.capacity() > kKeptInput) input_.shrink_to_fit();
    } else if (taken_ > 0) {
      input_.erase(0, std::exchange(taken_, 0));
    }
    return false;
  }
  const Parsed parsed = cluster::parse(rest);
  const bool too_long = !greeted_ && parsed.bytes > kMaxFirstMessage;
  if (parsed.status == Parsed::Status::broken || too_long) {
    if (!end_) owner_->no_message(net::peer_name(stream_->fd()));
    input_.clear();
    taken_ = needed_ = 0;
    end(LinkEnd::lost);
    return false;
  }
  if (parsed.status == Parsed::Status::incomplete) {
    needed_ = std::max(parsed.bytes, rest.size() + 1);
    return taken_ > 0;  // once more, to make room
  }
  taken_ += parsed.bytes;
  needed_ = 0;
  if (parsed.status != Parsed::Status::whole) return true;
  greeted_ = true;
  owner_->received(*this, parsed.message);
  return true;
}

void ClusterLink::look_for_end() {
  if (quiet_ && !end_) readable();
}

void ClusterLink::send(std::shared_ptr<const std::string> bytes) {
  if (owner_ == nullptr) return;
  unsent_bytes_ += bytes->size();
  output_.push_back(std::move(bytes));
}

void ClusterLink::flush() {
  while (stream_ != nullptr && !output_.empty() && !stream_->waits_writable() && !end_) {
    std::array<iovec, kPiecesAtOnce> pieces;
    size_t count = 0;
    for (const auto& bytes : output_) {
      if (count == pieces.size()) break;
      const size_t skipped = count == 0 ? sent_ : 0;
      pieces[count++] = {const_cast<char*>(bytes->data()) + skipped, bytes->size() - skipped};
    }
    const net::Transfer written = stream_->write_pieces({pieces.data(), count});
    if (written.must_wait()) return stream_->wait_writable(written.status);
    if (written.status != IoStatus::done) return end(LinkEnd::lost);
    unsent_bytes_ -= written.count;
    sent_ += written.count;
    while (!output_.empty() && sent_ >= output_.front()->size()) {
      sent_ -= output_.front()->size();
      output_.pop_front();
    }
  }
}

void ClusterLink::close() {
  owner_ = nullptr;
  resolver_.cancel();
  boost::system::error_code ignored;
  socket_.close(ignored);
  if (handshake_) encryption_->give_up(*std::exchange(handshake_, std::nullopt));
  stream_.reset();
  output_.clear();
  unsent_bytes_ = sent_ = 0;
}

size_t ClusterLink::memory_bytes() const {
  return sizeof *this + input_.capacity() + unsent_bytes_ + (stream_ == nullptr ? 0 : stream_->memory_bytes());
}

}  // namespace holdfast::node
