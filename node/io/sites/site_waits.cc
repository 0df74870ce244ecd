#include "node/io/sites/site_waits.h"

#include <algorithm>
#include <utility>

#include "common/server/server.h"
#include "node/engine/node.h"
#include "node/engine/statistics.h"

namespace holdfast::node {

void SiteWaits::add(server::Session& session, Millis timeout) {
  const Instant now = node_.clock().now();
  const bool expires = timeout > Millis(0) && timeout.count() < count_ms(Instant::max() - now);
  waits_[session.id] = {.deadline = expires ? now + timeout : Instant::max()};
  next_check_at_ = {};
  session.answer_later();
}

void SiteWaits::interrupt() {
  for (auto& [id, wait] : waits_) wait.interrupted = true;
  next_check_at_ = {};
}

void SiteWaits::poll(sites::SiteMachine* machine, sites::Round round) {
  const Instant now = node_.server().now();
  if (std::exchange(checked_round_, round) == round && now < next_check_at_) return;
  next_check_at_ = now + Millis(100);  // to notice a new machine, and clients that have disconnected
  for (auto entry = waits_.begin(); entry != waits_.end();) {
    server::Session* session = node_.server().find(entry->first);
    if (session == nullptr || session->closing || check(*session, entry->second, machine)) {
      entry = waits_.erase(entry);
    } else {
      next_check_at_ = std::min(next_check_at_, entry->second.deadline);
      ++entry;
    }
  }
}

bool SiteWaits::check(server::Session& session, Wait& wait, sites::SiteMachine* machine) {
  if (wait.interrupted) {
    // A proxy sends the request again, so that its client does not notice a failover.
    constexpr std::string_view kInterrupted = "UNBLOCKED this node has changed its role, its site or its dataset";
    session.link != nullptr ? session.drop() : reply(session, false, kInterrupted);
    return true;
  }
  if (machine != nullptr && !wait.round) {
    const Result<sites::Round> round = machine->begin_wait();
    if (!round) {
      reply(session, false, "ERR " + round.error().text);
      return true;
    }
    wait.round = *round;
  }
  const bool reached = machine != nullptr && machine->has_reached(*wait.round);
  if (!reached && node_.server().now() < wait.deadline) return false;
  reply(session, reached, {});
  return true;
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
