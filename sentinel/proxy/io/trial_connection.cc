#include "sentinel/proxy/io/trial_connection.h"

#include <optional>
#include <span>
#include <utility>

#include "common/net/timer.h"

namespace holdfast::sentinel::proxy {

namespace {

constexpr Seconds kTrialTime{3};

struct Trial final : net::RespLink::Handler {
  void on_link_up(net::RespLink& /*link*/, const std::string& /*local_address*/) override {}
  void on_link_down(net::RespLink& /*link*/, const Error& error) override { outcome = std::unexpected(error); }
  void on_link_push(net::RespLink& /*link*/, const resp::Reply& /*message*/) override {}

  std::optional<Result<>> outcome;
};

}  // namespace

// With TLS 1.3, a node rejects a certificate only after the handshake, so the trial waits for a reply.
Result<> try_connection(boost::asio::io_context& io, net::RespLink::Options options) {
  Trial trial;
  const auto connection = net::RespLink::open(io, std::move(options), trial);
  const net::RespLink::Command status{"PROXY", "STATUS"};
  connection->send({&status, 1}, [&](std::span<const resp::Reply> replies) {
    trial.outcome = replies[0].text.starts_with("DENIED") ? fail("it is in protected mode") : Result<>();
    connection->close();
  });
  net::Timer timer(io);
  timer.start(kTrialTime, [&] { trial.outcome = connection->up() ? Result<>() : fail("the connection timed out"); });
  while (!trial.outcome) io.run_one();
  connection->close();
  return *trial.outcome;
}

}  // namespace holdfast::sentinel::proxy
