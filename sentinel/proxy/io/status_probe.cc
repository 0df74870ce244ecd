#include "sentinel/proxy/io/status_probe.h"

#include <span>

namespace holdfast::sentinel::proxy {

void StatusProbe::ask() {
  constexpr Seconds kReconnectAfter{5};  // TCP would take much longer to notice the end of a partition
  // Asking the same process again would only fill its error statistics.
  if (unsupported_) return;
  const Instant now = clock_.now();
  if (asked_ && now - *asked_ > kReconnectAfter) close();
  ask_again_ = asked_.has_value();
  if (ask_again_) return;
  if (connection_ == nullptr) connection_ = net::RespLink::open(io_, options_, *this);
  asked_ = now;
  chooser_.asked(options_.address, now);
  const net::RespLink::Command status{"PROXY", "STATUS"};
  connection_->send({&status, 1}, [this](std::span<const resp::Reply> replies) { take_reply(replies[0]); });
}

void StatusProbe::take_reply(const resp::Reply& reply) {
  const Instant asked = *std::exchange(asked_, std::nullopt);
  const auto status = link::parse_node_status(reply);
  if (!status) {
    unsupported_ = reply.text.starts_with("ERR unknown") || reply.text.starts_with("NO");
    if (unsupported_) return report_failure("it cannot make a connection read-only");
    close();
    return report_failure(reply.is_error() ? reply.text.substr(0, reply.text.find(". ")) : "its status is malformed");
  }
  has_replied_ = true;
  problem_.clear();
  chooser_.heard(options_.address, *status, asked, clock_.now());
  if (ask_again_) ask();
  reported_();
}

// The sentinels disconnect a healthy node's clients in every failover, so only a second failure counts.
void StatusProbe::on_link_down(net::RespLink& /*link*/, const Error& error) {
  const bool had_replied = has_replied_ || unsupported_;
  close();
  had_replied ? ask() : report_failure(error.text);
}

void StatusProbe::report_failure(std::string problem) {
  problem_ = std::move(problem);
  chooser_.failed(options_.address, unsupported_, clock_.now());
  reported_();
}

void StatusProbe::close() {
  if (const auto connection = std::exchange(connection_, nullptr)) connection->close();
  asked_.reset();
  has_replied_ = unsupported_ = false;
}

}  // namespace holdfast::sentinel::proxy
