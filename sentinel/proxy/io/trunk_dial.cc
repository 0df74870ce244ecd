#include "sentinel/proxy/io/trunk_dial.h"

#include <array>
#include <cerrno>
#include <string_view>
#include <utility>

#include "common/link/trunk_end.h"
#include "common/net/socket.h"
#include "common/resp/writer.h"
#include "sentinel/proxy/core/link_silence.h"

namespace holdfast::sentinel::proxy {

TrunkDial::TrunkDial(boost::asio::io_context& io, net::Connector::Options options, Done done)
    : io_(io), done_(std::move(done)) {
  const std::string_view words[] = {"PROXY", "TRUNK", link::kTrunkVersion};
  resp::Writer(request_).command(words);
  options.keepalive_seconds = LinkSilence::kProbeKeepaliveSeconds;
  connector_ = net::Connector::start(io, std::move(options), [this](auto result) { connected(std::move(result)); });
}

TrunkDial::~TrunkDial() {
  if (connector_ != nullptr) connector_->cancel();
}

void TrunkDial::connected(Result<std::unique_ptr<net::Transport>> transport) {
  connector_.reset();
  if (!transport) return finish(std::move(transport));
  net::StreamEvents& events = *this;
  stream_ = std::make_unique<net::Stream>(io_, std::move(*transport), events);
  if (stream_->fd() < 0) return finish(fail("the event loop has no room for the socket"));
  stream_->start();
  writable();
}

// If a write fails, the node may have refused the connection with a reply, which the read finds.
void TrunkDial::writable() {
  while (!request_.empty()) {
    const net::Transfer sent = stream_->write_some(request_);
    if (sent.is_over()) return stream_->read_again();
    if (sent.must_wait()) return stream_->wait_writable(sent.status);
    request_.erase(0, sent.count);
  }
}

// The node sends nothing after its reply until a channel has been opened.
void TrunkDial::readable() {
  constexpr std::string_view kAccepted = "+OK\r\n";
  std::array<char, 256> buffer;
  const net::Transfer received = stream_->read_some(buffer);
  if (received.is_over()) return finish(fail("it closed the connection"));
  if (received.must_wait()) return stream_->wait_readable(received.status);
  reply_.append(buffer.data(), received.count);
  if (!kAccepted.starts_with(reply_)) return finish(nullptr);
  if (reply_ != kAccepted) return stream_->read_again();
  net::set_keepalive(stream_->fd(), LinkSilence::kKeepaliveSeconds);
  net::make_disposable(stream_->fd());
  finish(stream_->release());
}

void TrunkDial::check_silence() {
  if (stream_ != nullptr && net::host_is_silent(stream_->fd(), LinkSilence::kProbePatience))
    finish(std::unexpected(Error{"its host does not respond", ETIMEDOUT}));
}

void TrunkDial::finish(Result<std::unique_ptr<net::Transport>> result) {
  stream_.reset();
  std::exchange(done_, {})(std::move(result));
}

}  // namespace holdfast::sentinel::proxy
