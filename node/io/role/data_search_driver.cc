#include "node/io/role/data_search_driver.h"

#include <list>

#include "common/net/resolver.h"
#include "common/process/process.h"
#include "node/io/role/step_down_driver.h"

namespace holdfast::node {

std::optional<Endpoint> run_search(DataSearch& search, const Identity& own, boost::asio::io_context& io,
                                   const Clock& clock, const ReplicationConfig& config) {
  // A replica's user may be denied INFO, but never REPLCONF.
  const net::RespLink::Command commands[] = {{"REPLCONF", "member", text_of(own)}, {"INFO"}};
  std::optional<Endpoint> found;
  const auto hear = [&](const Endpoint& member, std::span<const resp::Reply> replies) {
    constexpr std::string_view kPrefix = "MEMBER ";
    const std::string_view greeting = replies.front().text;
    const auto identity =
        greeting.starts_with(kPrefix) ? parse_identity(greeting.substr(kPrefix.size())) : std::nullopt;
    if (search.heard(member, identity, replies.back().text)) found = member;
  };
  std::list<StepDownDriver> questions;
  net::Resolver resolver(io);
  net::Timer timer(io);
  while (!found && !io.stopped() && !search.is_over(clock.now())) {
    process::ask_for_time();
    resolver.cancel();
    for (const Endpoint& member : search.members()) {
      resolver.look_up(member.host, [&, member](const net::Resolver::Addresses& addresses) {
        if (!addresses) return;
        for (const auto& address : *addresses) {
          questions.emplace_back(io, config)
              .ask({address.to_string(), member.port}, commands, [&hear, member](const auto& replies) {
                if (replies) hear(member, *replies);
              });
        }
      });
    }
    bool round_is_over = false;
    timer.start(Seconds(1), [&] { round_is_over = true; });
    while (!found && !round_is_over && !io.stopped()) io.run_one();
    timer.stop();
  }
  return found;
}

}  // namespace holdfast::node
