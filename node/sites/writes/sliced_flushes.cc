#include "node/sites/writes/sliced_flushes.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "common/log/log.h"
#include "node/engine/admission.h"
#include "node/engine/node.h"
#include "node/sites/site_machine.h"
#include "node/sites/store/site_dataset.h"
#include "node/sites/writes/held_clients.h"

namespace holdfast::node {

SlicedFlushes::SlicedFlushes(SiteDataset& dataset) : dataset_(dataset), node_(dataset.node()) {}

bool SlicedFlushes::holds(const Request& request) {
  const auto args = request.args;
  if (args.size() > 2 || (args.size() == 2 && !iequals(args[1], "ASYNC") && !iequals(args[1], "SYNC"))) return false;
  const server::Session& session = request.session;
  const auto is_own = [&](const Flush& flush) {
    return flush.client == session.id && flush.request == session.handled_requests;
  };
  if (std::ranges::any_of(finished_, is_own)) return false;
  if (std::ranges::any_of(running_, is_own)) return true;
  const bool all = request.spec().name == "flushall";
  running_.push_back({.client = session.id,
                      .request = session.handled_requests,
                      .term = dataset_.machine()->term(),
                      .db = all ? 0 : session.db,
                      .end_db = all ? node_.keys().database_count() : session.db + 1});
  return true;
}

bool SlicedFlushes::must_abandon(const Flush& flush) const {
  using enum Obstacle;
  const sites::SiteMachine* machine = dataset_.machine();
  if (machine == nullptr || !machine->tracks_writes() || machine->term() != flush.term) return true;
  return node_.admission().write_status().has(loading, read_only, disk, min_replicas, too_few_voters, isolated,
                                              site_limit);
}

void SlicedFlushes::end_turn() {
  running_.remove_if([&](const Flush& flush) {
    if (!must_abandon(flush)) return false;
    if (!resume_held_client(node_.server(), flush.client)) {
      log::warning(
          "The FLUSHDB or FLUSHALL of a disconnected client has ended early, because this node stopped accepting writes. "
          "Run it again to delete the remaining keys");
    }
    return true;
  });
  finished_.remove_if([&](const Flush& flush) {
    const server::Session* session = node_.server().find(flush.client);
    return session == nullptr || session->handled_requests != flush.request;
  });
}

bool SlicedFlushes::wants_slice() const {
  return !running_.empty() && !node_.in_transaction() && !must_abandon(running_.front()) &&
         node_.admission().write_status().accepted_but_for(Obstacle::memory);
}

// The flushes take turns, so that a small database does not wait for a large one.
void SlicedFlushes::slice(Instant until) {
  while (wants_slice()) {
    Flush& flush = running_.front();
    delete_some(flush);
    const bool done = flush.db == flush.end_db;
    if (done) resume_held_client(node_.server(), flush.client);
    std::list<Flush>& next = done ? finished_ : running_;
    next.splice(next.end(), running_, running_.begin());
    if (node_.clock().now() >= until) return;
  }
}

// Expired keys are deleted too, because another site could otherwise revive them.
void SlicedFlushes::delete_some(Flush& flush) {
  constexpr size_t kKeys = 64, kSteps = 1024;
  Keyspace& keys = node_.keys();
  const int db = flush.db;
  std::vector<std::string> found;
  for (size_t step = 0; step < kSteps && found.size() < kKeys && flush.db == db; ++step) {
    flush.cursor = keys.scan(db, flush.cursor, [&](const Entry& entry) { found.emplace_back(entry.key()); });
    if (flush.cursor == 0) ++flush.db;
  }
  if (found.empty()) return;
  keys.begin(dataset_.now(), ExpiryMode::ignore);
  node_.effects().hold();
  std::vector<std::string_view> command{"UNLINK"};
  for (const std::string& key : found) {
    dataset_.machine()->edit({db, key}).clear();
    if (keys.erase(db, key, Keyspace::Free::lazily)) node_.notify(kNotifyGeneric, "del", db, key);
    command.push_back(key);
  }
  node_.effects().push({db, command});
  dataset_.machine()->end_transaction();
  node_.effects().release();
  node_.pass_on_removals();
  node_.server().request_turn_end();
}

}  // namespace holdfast::node
