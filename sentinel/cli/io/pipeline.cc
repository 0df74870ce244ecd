#include "sentinel/cli/io/pipeline.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstdint>
#include <optional>

#include "common/net/connector.h"
#include "common/net/owned_descriptor.h"
#include "common/resp/writer.h"
#include "sentinel/cli/io/group_client.h"
#include "sentinel/cli/io/interruption.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr size_t kPipelineRead = size_t{64} * 1024;
constexpr Millis kPipelineConnectTime{5000};
constexpr int kPipelinePollMs = 100;

short awaited_events(const net::Transfer& transfer) {
  return transfer.status == net::IoStatus::wants_write ? POLLOUT : POLLIN;
}

}  // namespace

void CommandBatch::add(std::span<const std::string_view> command) {
  resp::Writer(bytes_).command(command);
  ++size_;
}

Pipeline::Pipeline(std::unique_ptr<net::Transport> transport)
    : transport_(std::move(transport)),
      parser_(std::make_unique<resp::ReplyParser>(resp::ReplyLimits{.max_bulk = INT64_MAX})) {}

Result<Pipeline> Pipeline::connect(const Endpoint& address, net::Encryption* encryption) {
  std::optional<Result<std::unique_ptr<net::Transport>>> connected;
  boost::asio::io_context& io = event_loop();
  const auto connector = net::Connector::start(
      io, {.address = address, .timeout = kPipelineConnectTime, .encryption = encryption},
      [&](Result<std::unique_ptr<net::Transport>> result) { connected.emplace(std::move(result)); });
  while (!connected) {
    io.restart();
    io.run_one_for(Millis(kPipelinePollMs));
  }
  if (!*connected) return std::unexpected(connected->error());
  return Pipeline(std::move(**connected));
}

Result<Pipeline> Pipeline::connect_to_socket(const std::string& directory, std::string_view name) {
  // The directory's own path may be too long for a socket's address.
  const net::OwnedDescriptor opened(::open(directory.c_str(), O_PATH | O_CLOEXEC));
  sockaddr_un address{.sun_family = AF_UNIX};
  fmt::format("/proc/self/fd/{}/{}", opened.get(), name).copy(address.sun_path, sizeof address.sun_path - 1);
  net::OwnedDescriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    return fail_errno(errno, "connect");
  }
  return Pipeline(std::make_unique<net::SocketTransport>(socket.release()));
}

Result<> Pipeline::take_replies(Replies& replies) {
  std::string_view rest = input_;
  while (!rest.empty()) {
    auto parsed = parser_->parse(rest);
    if (!parsed) return std::unexpected(Error{parsed.error().text, EPROTO});
    if (!*parsed) break;
    replies.push_back(std::move(**parsed));
  }
  input_.erase(0, input_.size() - rest.size());
  return {};
}

Result<Replies> Pipeline::exchange(const CommandBatch& commands, Seconds patience) {
  Replies replies;
  replies.reserve(commands.size());
  std::string_view unsent = commands.bytes();
  Instant last_moved = SystemClock().now();
  while (replies.size() < commands.size()) {
    net::Transfer sent, received;
    if (!unsent.empty()) sent = transport_->write_some(unsent);
    unsent.remove_prefix(sent.count);
    const size_t known = input_.size();
    input_.resize_and_overwrite(known + kPipelineRead, [&](char* data, size_t) {
      received = transport_->read_some({data + known, kPipelineRead});
      return known + received.count;
    });
    // A server that rejects a request may send its error and close the connection while the request is still being sent.
    if (received.count == 0 && sent.is_over()) return std::unexpected(Error{transport_->problem(), EPIPE});
    if (received.count == 0 && received.is_over()) {
      return fail("{}", received.status == net::IoStatus::ended ? "the connection was closed" : transport_->problem());
    }
    if (auto taken = take_replies(replies); !taken) return std::unexpected(taken.error());
    if (sent.count + received.count > 0) {
      last_moved = SystemClock().now();
      continue;
    }
    pollfd awaited{transport_->fd(), static_cast<short>(awaited_events(sent) | awaited_events(received)), 0};
    if (::poll(&awaited, 1, kPipelinePollMs) != 0) continue;
    if (auto going = check_interruption(); !going) return std::unexpected(going.error());
    if (patience != Seconds(0) && SystemClock().now() - last_moved > patience) {
      return std::unexpected(Error{fmt::format("no reply for {} s", patience.count()), ETIMEDOUT});
    }
  }
  if (replies.size() > commands.size()) return std::unexpected(Error{"it sent a reply without a command", EPROTO});
  return replies;
}

}  // namespace holdfast::sentinel::cli
