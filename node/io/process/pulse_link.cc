#include "node/io/process/pulse_link.h"

#include <array>
#include <utility>

#include "common/resp/request_parser.h"

namespace holdfast::node {

namespace {

constexpr size_t kLongestPulseRequest = 1024;

}  // namespace

PulseLink::PulseLink(boost::asio::io_context& io, std::unique_ptr<net::Transport> transport, Hooks hooks)
    : stream_(io, std::move(transport), *this), hooks_(std::move(hooks)) {}

void PulseLink::start(const Pulse& first) {
  if (stream_.fd() < 0 || !send(first)) return close();
  stream_.start();
}

void PulseLink::readable() {
  std::array<char, kLongestPulseRequest> bytes{};
  const net::Transfer got = stream_.read_some(bytes);
  if (got.must_wait()) return stream_.wait_readable(got.status);
  input_.append(bytes.data(), got.count);
  if (got.is_over() || !answer_input()) return close();
  stream_.read_again();
}

bool PulseLink::answer_input() {
  using Status = resp::RequestParser::Status;
  while (!input_.empty()) {
    resp::RequestParser parser;
    const Status status = parser.parse(input_, {.authenticated = false});
    if (status == Status::need_more) return input_.size() < kLongestPulseRequest;
    const auto request = status == Status::request ? parse_pulse_request(parser.args()) : std::nullopt;
    if (!request || !send(hooks_.answer(*request))) return false;
    input_.erase(0, parser.consumed());
  }
  return true;
}

// A sentinel waits for each reply, so its socket is never full.
bool PulseLink::send(const Pulse& pulse) {
  const std::string reply = "+" + pulse_text(pulse) + "\r\n";
  return stream_.write_some(reply).count == reply.size();
}

void PulseLink::close() {
  stream_.close();
  hooks_.closed();
}

}  // namespace holdfast::node
