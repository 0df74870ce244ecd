#include "common/net/connector.h"

#include <algorithm>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/post.hpp>
#include <cerrno>
#include <utility>

namespace holdfast::net {

namespace {

Error to_error(const boost::system::error_code& code, std::string_view what) {
  return {fmt::format("{}: {}", what, code.message()),
          code.category() == boost::system::system_category() ? code.value() : 0};
}

}  // namespace

std::shared_ptr<Connector> Connector::start(boost::asio::io_context& io, Options options, Encryption::Done done) {
  std::shared_ptr<Connector> connector(new Connector(io, std::move(options), std::move(done)));
  connector->begin();
  return connector;
}

Connector::Connector(boost::asio::io_context& io, Options options, Encryption::Done done)
    : options_(std::move(options)),
      done_(std::move(done)),
      socket_(io.get_executor()),
      resolver_(io),
      timer_(io),
      address_timer_(io) {}

void Connector::begin() {
  if (options_.timeout.count() > 0) {
    timer_.start(options_.timeout, [this] {
      finish(std::unexpected(
          Error{resolving_ ? fmt::format("{} timed out", kDnsError) : "Connection timed out", ETIMEDOUT}));
    });
  }
  boost::system::error_code error;
  const auto numeric = boost::asio::ip::make_address(options_.address.host, error);
  if (!error) {
    candidates_ = {Tcp::endpoint(numeric, options_.address.port)};
    try_next();
  } else if (options_.resolve) {
    resolve();
  } else {
    fail_later({fmt::format("'{}' is not an address", options_.address.host), 0});
  }
}

void Connector::resolve() {
  resolving_ = true;
  resolver_.locate(options_.address.host, [self = shared_from_this()](const Resolver::Addresses& addresses) {
    self->resolving_ = false;
    if (!addresses) return self->finish(fail("{} failed: {}", kDnsError, addresses.error().text));
    for (const auto& address : *addresses) self->candidates_.emplace_back(address, self->options_.address.port);
    std::ranges::reverse(self->candidates_);
    self->try_next();
  });
}

void Connector::try_next() {
  while (!candidates_.empty()) {
    const Tcp::endpoint endpoint = candidates_.back();
    candidates_.pop_back();
    if (auto opened = open_socket(endpoint); !opened) {
      last_error_ = opened.error();
      continue;
    }
    // A vanished host at the head of the list must not use up the time of the other addresses.
    if (options_.timeout.count() > 0 && !candidates_.empty()) {
      address_timer_.start(options_.timeout / 3, [this] {
        boost::system::error_code ignored;
        socket_.cancel(ignored);
      });
    }
    socket_.async_connect(endpoint, [self = shared_from_this()](boost::system::error_code error) {
      if (!self->done_) return;
      self->address_timer_.stop();
      if (!error) return self->connected();
      self->last_error_ = to_error(error, "connect");
      self->try_next();
    });
    return;
  }
  fail_later(last_error_);
}

Result<> Connector::open_socket(const Tcp::endpoint& endpoint) {
  boost::system::error_code error;
  socket_.close(error);
  socket_.open(boost::asio::generic::stream_protocol(endpoint.protocol()), error);
  if (error) return std::unexpected(to_error(error, "socket"));
  socket_.native_non_blocking(true, error);
  set_no_delay(socket_.native_handle(), true);
  set_keepalive(socket_.native_handle(), options_.keepalive_seconds);
  if (!options_.source_address.empty()) bind_source(socket_.native_handle(), options_.source_address);
  return {};
}

void Connector::connected() {
  const int fd = socket_.native_handle();
  // On loopback, a connect to a port without a listener may reach itself through TCP's simultaneous open.
  if (local_name(fd) == peer_name(fd)) {
    last_error_ = {"connect: Connection refused", ECONNREFUSED};
    return try_next();
  }
  boost::system::error_code error;
  socket_.release(error);
  if (options_.encryption == nullptr) return finish(std::make_unique<SocketTransport>(fd));
  const IntendedServer server{options_.address.host, options_.aliases};
  handshake_ =
      options_.encryption->connect(fd, server, [self = shared_from_this()](Result<std::unique_ptr<Transport>> result) {
        self->handshake_.reset();
        self->finish(std::move(result));
      });
  if (options_.on_handshake) options_.on_handshake();
}

void Connector::fail_later(Error error) {
  boost::asio::post(socket_.get_executor(),
                    [self = shared_from_this(), error = std::move(error)] { self->finish(std::unexpected(error)); });
}

void Connector::finish(Result<std::unique_ptr<Transport>> result) {
  const auto self = shared_from_this();
  const Encryption::Done done = std::exchange(done_, nullptr);
  cancel();
  if (done) done(std::move(result));
}

void Connector::cancel_after_handshake() {
  done_ = nullptr;
  if (!handshake_) cancel();
}

void Connector::cancel() {
  done_ = nullptr;
  timer_.stop();
  address_timer_.stop();
  resolver_.cancel();
  boost::system::error_code ignored;
  socket_.close(ignored);
  if (handshake_) options_.encryption->give_up(*std::exchange(handshake_, std::nullopt));
}

}  // namespace holdfast::net
