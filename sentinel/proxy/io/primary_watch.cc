#include "sentinel/proxy/io/primary_watch.h"

#include <span>

namespace holdfast::sentinel::proxy {

void PrimaryWatch::keep_open(const Endpoint& primary) {
  if (connection_ != nullptr || unsupported_) return;
  options_.address = primary;
  connection_ = net::RespLink::open(io_, options_, *this);
  const net::RespLink::Command watch{"PROXY", "WATCH"};
  connection_->send({&watch, 1}, [this](std::span<const resp::Reply> replies) {
    if (!replies[0].is_error()) return;
    close();
    // Asking again would only fill the error statistics of Redis or an earlier version.
    unsupported_ = replies[0].text.starts_with("ERR unknown") || replies[0].text.starts_with("NO");
  });
}

void PrimaryWatch::close() {
  if (const auto connection = std::exchange(connection_, nullptr)) connection->close();
  unsupported_ = false;
}

void PrimaryWatch::on_link_down(net::RespLink& /*link*/, const Error& /*error*/) {
  close();
  broken_();
}

void PrimaryWatch::on_link_push(net::RespLink& /*link*/, const resp::Reply& message) {
  if (const auto notice = link::parse_running_notice(message)) noticed_(*notice);
}

}  // namespace holdfast::sentinel::proxy
