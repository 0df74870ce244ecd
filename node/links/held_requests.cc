#include "node/links/held_requests.h"

#include <algorithm>
#include <utility>

#include "common/server/connection.h"
#include "node/engine/admission.h"
#include "node/engine/node.h"
#include "node/engine/running_script.h"

namespace holdfast::node {

namespace {

// What keeps requests of links waiting, as bits.
constexpr uint8_t kLacksReplicas = 1, kStreamPaused = 2, kScriptRuns = 4;
uint8_t obstacles_of(const WriteStatus& status) {
  return (status.has(Obstacle::min_replicas, Obstacle::too_few_voters, Obstacle::isolated) ? kLacksReplicas : 0) |
         (pauses_stream(status) ? kStreamPaused : 0) | (status.has(Obstacle::busy) ? kScriptRuns : 0);
}

}  // namespace

void HeldRequests::hold(server::Session& session) {
  held_.push_back(session.id);
  held_for_ = obstacles_of(node_.admission().write_status());
}

// A new primary lacks replicas for a moment. If that lasts longer than the hold time, requests fail at once, as they do on
// a direct connection.
bool HeldRequests::holds(server::Session& session, bool writes, bool scripts, Millis hold_time) {
  if (!writes && !scripts && !node_.server().gate().holding()) return false;
  const WriteStatus status = node_.admission().write_status();
  const uint8_t obstacles = obstacles_of(status);
  if (obstacles == 0) return false;
  bool waits = scripts && (obstacles & kStreamPaused) != 0;
  if ((obstacles & kLacksReplicas) != 0) {
    observe(status);
    waits =
        (writes || status.has(Obstacle::too_few_voters)) && !shortage_.has_outlasted(hold_time, node_.server().now());
  }
  if (!waits) return false;
  held_.push_back(session.id);
  held_for_ = obstacles;
  return true;
}

// The script ends or the sentinels replace this primary, and either way the client only sees a pause. If neither happens
// within the hold time, BUSY tells it what is wrong.
bool HeldRequests::holds_for_script(server::Session& session, Millis hold_time) {
  const RunningScript* script = node_.running_script();
  if (script == nullptr || node_.server().now() - script->started() >= std::min(hold_time, kMaxHoldTime)) return false;
  hold(session);
  return true;
}

void HeldRequests::release(bool all) {
  if (!all && obstacles_of(node_.admission().write_status()) == held_for_) return;
  for (const uint64_t id : std::exchange(held_, {})) {
    if (server::Session* session = node_.server().find(id)) session->resume();
  }
}

void HeldRequests::observe(const WriteStatus& status) {
  const bool leads = !node_.is_replica() && !status.has(Obstacle::loading, Obstacle::recovering, Obstacle::fenced);
  const bool lacks_replicas = (obstacles_of(status) & kLacksReplicas) != 0 || status.has(Obstacle::partitioned);
  shortage_.observe(lacks_replicas, leads, node_.server().now());
}

void HeldRequests::tick() {
  observe(node_.admission().write_status());
  const std::vector<uint64_t> behind_script = node_.running_script() != nullptr ? held_ : std::vector<uint64_t>();
  release(true);
  // The event loop runs no resumed client until the script has ended, so these would never get their BUSY.
  for (const uint64_t id : behind_script) {
    const auto found = node_.server().connections().find(id);
    if (found != node_.server().connections().end() && !found->second->in_request()) found->second->execute_rest();
  }
}

}  // namespace holdfast::node
