#include "common/net/resp_link.h"

#include <array>
#include <boost/asio/post.hpp>
#include <cerrno>
#include <cstring>
#include <utility>

#include "common/base/text.h"
#include "common/net/socket.h"
#include "common/resp/writer.h"

namespace holdfast::net {

namespace {

constexpr size_t kReadBuffer = 16 * 1024;
constexpr size_t kKeepOutput = 1024;
constexpr int kReadsInTurn = 16;  // then other links get their turn

// Received bytes are parsed at once, so all links of a thread share one buffer.
thread_local std::array<char, kReadBuffer> received;

}  // namespace

std::shared_ptr<RespLink> RespLink::open(boost::asio::io_context& io, Options options, Handler& handler) {
  std::shared_ptr<RespLink> link(new RespLink(io, std::move(options), handler));
  link->start();
  return link;
}

RespLink::RespLink(boost::asio::io_context& io, Options options, Handler& handler)
    : io_(io), options_(std::move(options)), handler_(&handler), parser_(options_.limits) {}

RespLink::~RespLink() { close(); }

void RespLink::start() {
  const auto done = [this](Result<std::unique_ptr<Transport>> transport) {
    const auto self = shared_from_this();
    transport ? open_stream(std::move(*transport)) : die(transport.error());
  };
  connector_ = Connector::start(io_,
                                {.address = options_.address,
                                 .source_address = options_.source_address,
                                 .resolve = options_.resolve,
                                 .timeout = options_.connect_timeout,
                                 .keepalive_seconds = options_.keepalive_seconds,
                                 .encryption = options_.encryption,
                                 .aliases = options_.aliases,
                                 .on_handshake = [this] { handler_->on_link_shakes_hands(*this); }},
                                done);
}

void RespLink::open_stream(std::unique_ptr<Transport> transport) {
  connector_.reset();
  const std::string local = local_name(transport->fd());
  StreamEvents& events = *this;
  stream_ = std::make_unique<Stream>(io_, std::move(transport), events);
  if (stream_->fd() < 0) return fail_later({"connect: could not register the socket with the event loop", ENOSPC});
  state_ = State::up;
  stream_->start();
  flush();
  if (handler_ == nullptr || state_ == State::dead) return;
  std::string host = local.substr(0, local.rfind(':'));
  if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
  handler_->on_link_up(*this, host);
}

void RespLink::readable() {
  if (state_ != State::up || dying_) return;
  const auto self = shared_from_this();
  bool more = true;
  for (int i = 0; i < kReadsInTurn && more; ++i) more = receive();
  if (more) stream_->read_again();
}

bool RespLink::receive() {
  const Transfer got = stream_->read_some(received);
  if (got.count > 0) {
    take_input({received.data(), got.count});
    if (state_ != State::up || dying_) return false;
    if (got.status != IoStatus::drained) return true;
    stream_->check_for_end();
  } else if (got.must_wait()) {
    stream_->wait_readable(got.status);
  } else if (got.status == IoStatus::ended) {
    fail_later({"Server closed the connection", 0});
  } else {
    fail_later(failure_of("read"));
  }
  return false;
}

void RespLink::writable() {
  if (state_ == State::up) flush();
}

void RespLink::take_input(std::string_view bytes) {
  std::string_view rest = bytes;
  if (!input_.empty()) {
    input_.append(bytes);
    rest = input_;
  }
  while (!rest.empty() && state_ != State::dead) {
    auto parsed = parser_.parse(rest);
    if (!parsed) return die({fmt::format("Protocol error: {}", parsed.error().text), EPROTO});
    if (!*parsed) break;
    if (is_push(**parsed)) {
      handler_->on_link_push(*this, **parsed);
    } else if (!answer(std::move(**parsed))) {
      return die({"Protocol error: received a reply without a pending command", EPROTO});
    }
  }
  if (state_ == State::dead) return;
  input_ = std::string(rest);
}

bool RespLink::is_push(const resp::Reply& reply) const {
  const bool marked = reply.type == resp::Reply::Type::push;
  if (!marked && (!options_.pushes || reply.type != resp::Reply::Type::array)) return false;
  if (reply.items.empty() || !reply.items[0].is_text()) return marked;
  const std::string& word = reply.items[0].text;
  if (word == "message" || word == "pmessage" || word == "smessage") return true;
  return marked && !word.ends_with("subscribe");  // confirmations are replies to SUBSCRIBE and similar commands
}

bool RespLink::answer(resp::Reply reply) {
  if (pending_.empty()) return false;
  Pending& first = pending_.front();
  if (first.expected > 1) {
    first.replies.push_back(std::move(reply));
    if (first.replies.size() < first.expected) return true;
  }
  const Pending complete = std::move(first);
  pending_.erase(pending_.begin());
  if (!complete.done) return true;
  if (complete.expected > 1) {
    complete.done(complete.replies);
  } else {
    complete.done({&reply, 1});
  }
  return true;
}

void RespLink::send(std::span<const Command> commands, OnReplies done) {
  if (commands.empty()) return;
  std::string encoded;
  resp::Writer writer(encoded);
  std::vector<std::string_view> words;
  for (const Command& command : commands) {
    words.assign(command.begin(), command.end());
    writer.command(words);
  }
  send_encoded(encoded, commands.size(), std::move(done));
}

void RespLink::send_encoded(std::string_view commands, size_t count, OnReplies done) {
  if (state_ == State::dead) return;
  output_ += commands;
  pending_.push_back({count, {}, std::move(done)});
  if (state_ == State::up) flush();
}

void RespLink::flush() {
  while (sent_ < output_.size() && !stream_->waits_writable() && !dying_) {
    const Transfer sent = stream_->write_some(std::string_view(output_).substr(sent_));
    if (sent.must_wait()) return stream_->wait_writable(sent.status);
    if (sent.status != IoStatus::done) return fail_later(failure_of("write"));
    sent_ += sent.count;
  }
  if (sent_ < output_.size()) return;
  sent_ = 0;
  output_.clear();
  if (output_.capacity() > kKeepOutput) output_.shrink_to_fit();
}

// Only TLS sets EPROTO.
Error RespLink::failure_of(std::string_view call) const {
  const int code = errno;
  return {fmt::format("{}: {}", code == EPROTO ? "TLS" : call, stream_->problem()), code};
}

void RespLink::fail_later(Error error) {
  if (dying_) return;
  dying_ = true;
  boost::asio::post(io_.get_executor(), [self = shared_from_this(), error = std::move(error)] { self->die(error); });
}

void RespLink::die(Error error) {
  if (state_ == State::dead) return;
  Handler* handler = handler_;
  close();
  if (handler != nullptr) handler->on_link_down(*this, error);
}

void RespLink::close() {
  state_ = State::dead;
  handler_ = nullptr;
  // Pending callbacks may refer to objects that the owner is about to destroy. A callback that is running has already
  // left the list.
  pending_.clear();
  stream_.reset();
  if (connector_ != nullptr) std::exchange(connector_, nullptr)->cancel();
}

}  // namespace holdfast::net
