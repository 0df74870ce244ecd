#include "node/engine/flush_waits.h"

#include <algorithm>

#include "node/engine/node.h"
#include "node/engine/process_control.h"

namespace holdfast::node {

void FlushWaits::begin(server::Session& session) {
  const Wait wait{PendingGarbage(node_.keys().reclaimer()), node_.clock().now()};
  if (wait.garbage.freed()) return;
  waits_.insert_or_assign(session.id, wait);
  session.withhold_output(true);
  // A proxy's link takes a suspended client for one whose request is still unanswered, so its pipeline continues.
  if (session.link == nullptr) {
    session.deferred = true;
    session.suspend();
  }
  poll_later(wait);
}

void FlushWaits::poll() {
  std::erase_if(waits_, [&](const auto& item) {
    const auto& [client, wait] = item;
    // A long script lets timers run, and its caller must not be resumed in the middle of it.
    if (!wait.garbage.freed() || node_.in_transaction()) return poll_later(wait), false;
    server::Session* session = node_.server().find(client);
    if (session == nullptr) return true;
    session->withhold_output(false);
    if (session->link == nullptr) {
      session->deferred = false;
      session->resume();
    }
    return true;
  });
}

// The pauses grow with the wait, so that a small flush ends soon and a large one costs few wake-ups.
void FlushWaits::poll_later(const Wait& wait) {
  constexpr Nanos kShortest = Micros(100), kLongest = Millis(50);
  constexpr int kPartOfWait = 8;
  const Instant now = node_.clock().now();
  node_.process().wake_at(now + std::clamp<Nanos>((now - wait.begun) / kPartOfWait, kShortest, kLongest));
}

}  // namespace holdfast::node
