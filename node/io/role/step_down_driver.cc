#include "node/io/role/step_down_driver.h"

#include "common/access/login.h"
#include "common/log/log.h"

namespace holdfast::node {

void StepDownDriver::ask(const Endpoint& node, RoleLinks::Answered done) {
  const net::RespLink::Command commands[] = {{"ROLE"}, {"INFO", "replication"}};
  ask(node, commands, std::move(done));
}

void StepDownDriver::ask(const Endpoint& node, std::span<const net::RespLink::Command> commands,
                         RoleLinks::Answered done) {
  constexpr Millis kPatience{1000};  // for connecting and for both replies
  done_ = std::move(done);
  link_ = net::RespLink::open(
      io_, {.address = node, .source_address = config_.bind_source, .encryption = config_.encryption}, *this);
  timer_.start(kPatience, [this] { finish(fail("it does not respond")); });
  access::Login login(config_.primary_user, config_.primary_password, config_.file_passwords);
  link_->send(login.commands(), [node, login](std::span<const resp::Reply> replies) mutable {
    for (const resp::Reply& reply : replies) {
      if (!login.fails_with(reply.is_error() ? reply.text : "")) continue;
      return log::notice("AUTH at {}:{}: {}", node.host, node.port, resp::without_arguments(reply.text));
    }
  });
  link_->send(commands, [this](std::span<const resp::Reply> replies) { finish(replies); });
}

void StepDownDriver::finish(Result<std::span<const resp::Reply>> answers) {
  if (const auto done = std::exchange(done_, nullptr)) done(std::move(answers));
  cancel();  // last, because the answers belong to the link
}

void StepDownDriver::cancel() {
  done_ = nullptr;
  timer_.stop();
  if (link_ != nullptr) link_->close();
  link_.reset();
}

}  // namespace holdfast::node
