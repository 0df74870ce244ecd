#include "node/io/sites/site_waits.h"

#include <algorithm>
#include <utility>

#include "common/server/server.h"
#include "node/engine/node.h"
#include "node/engine/statistics.h"

namespace holdfast::node {

void SiteWaits::add(server::Session& session, sites::Round round, Millis timeout) {
  const Instant now = node_.clock().now();
  const bool expires = timeout > Millis(0) && timeout.count() < count_ms(Instant::max() - now);
  const Instant deadline = expires ? now + timeout : Instant::max();
  waits_[session.id] = {round, deadline};
  next_check_at_ = std::min(next_check_at_, deadline);
  session.answer_later();
}

void SiteWaits::interrupt() {
  for (auto& [id, wait] : waits_) wait.round.reset();
  next_check_at_ = {};
}

void SiteWaits::poll(sites::Round round) {
  constexpr std::string_view kInterrupted = "UNBLOCKED this node has changed its role, its site or its dataset";
  const Instant now = node_.server().now();
  if (std::exchange(checked_round_, round) == round && now < next_check_at_) return;
  next_check_at_ = now + Seconds(1);  // to find the clients that have disconnected
  std::erase_if(waits_, [&](const auto& entry) {
    const auto& [id, wait] = entry;
    server::Session* session = node_.server().find(id);
    if (session == nullptr || session->closing) return true;
    if (wait.round && round < *wait.round && now < wait.deadline) {
      next_check_at_ = std::min(next_check_at_, wait.deadline);
      return false;
    }
    reply(*session, wait.round && round >= *wait.round, wait.round ? std::string_view() : kInterrupted);
    return true;
  });
}

bool SiteWaits::unblock(server::Session& session, std::string_view error) {
  if (waits_.erase(session.id) == 0) return false;
  reply(session, false, error);
  return true;
}

void SiteWaits::reply(server::Session& session, bool reached, std::string_view error) {
  session.answer([&](resp::Writer& out) { error.empty() ? out.integer(reached ? 1 : 0) : out.error(error); });
  if (!error.empty()) node_.statistics().count_error(fmt::format("-{}", error));
}

}  // namespace holdfast::node
