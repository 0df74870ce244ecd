#include "node/engine/evictor.h"

#include <algorithm>

#include "common/base/random.h"
#include "common/log/log.h"
#include "node/engine/cluster_control.h"
#include "node/engine/link_control.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"
#include "node/engine/process_control.h"
#include "node/engine/site_control.h"
#include "node/engine/site_data.h"
#include "node/engine/statistics.h"
#include "node/json/path/regexes.h"
#include "node/keyspace/compression_cycle.h"
#include "node/options/notify_events.h"
#include "node/tracking/invalidations.h"

namespace holdfast::node {

namespace {

constexpr int kKeysBetweenLooks = 16;  // keys evicted between two looks at the clock

}  // namespace

MemoryLoad Evictor::memory_load() const {
  const Reclaimer* reclaimer = node_.keys().reclaimer();
  const ReplicationMemory replication = node_.replication().memory();
  const server::OutputMemory& waiting = node_.server().output_memory;
  const uint64_t output = std::min<uint64_t>(waiting.all_waiting(), uncounted_output(node_.config().max_memory_bytes));
  // The log and the replicas need the rest of what the data has left behind.
  const uint64_t left_behind = memory::left_behind_bytes();
  const uint64_t to_be_written = left_behind - std::min<uint64_t>(left_behind, waiting.in_texts);
  const uint64_t on_the_bus = node_.cluster() == nullptr ? 0 : node_.cluster()->unsent_bytes();
  const LinkControl::Memory links = node_.links() == nullptr ? LinkControl::Memory{} : node_.links()->memory();
  const uint64_t backlog = std::max(links.backlog, std::min(backlog_debt_, replication.backlog()));
  const uint64_t for_sites = node_.site().has_state ? node_.site().data->uncounted_bytes() : 0;
  const uint64_t not_counted = node_.persistence().buffered_bytes() + replication.beyond_backlog() + backlog +
                               links.own + node_.script_memory() + output + to_be_written +
                               node_.invalidations().unsent_bytes() + node_.compression().sample_bytes + on_the_bus +
                               for_sites + (reclaimer == nullptr ? 0 : reclaimer->pending_bytes());
  return {node_.process().used_memory(), not_counted};
}

bool Evictor::holds_back() const {
  // A key that only this node evicted would make the sites differ.
  if (node_.site().has_state && !node_.site().data->records_changes()) return true;
  return node_.loading() || node_.server().paused() != server::Server::Pause::none ||
         (node_.is_replica() && node_.config().replica_ignore_max_memory);
}

bool Evictor::may_evict() const {
  return node_.config().eviction_policy != EvictionPolicy::noeviction &&
         !(node_.is_replica() && node_.config().replica_ignore_max_memory);
}

uint64_t Evictor::limit() const {
  return guard_ == nullptr ? node_.config().max_memory_bytes : guard_->budget().eviction_limit();
}

std::string Evictor::hard_limit_text() const {
  const uint64_t bytes = guard_ != nullptr ? guard_->budget().hard_limit() : node_.process().facts().total_system_bytes;
  return fmt::format("the memory limit of the container or machine ({} MB)", bytes >> 20);
}

// Clients take OOM to mean that nothing has happened.
std::string Evictor::request_refusal() const {
  return fmt::format(
      "OOM not enough memory for this command or its reply: it would come too close to {}. This command changed nothing.",
      hard_limit_text());
}

bool Evictor::wanted() const {
  if (guard_ != nullptr && (guard_->measurement_due() || pressure() >= MemoryPressure::high)) return true;
  return excess_time_.running() || node_.process().used_memory() > limit();
}

Evictor::Outcome Evictor::make_room() {
  if (!node_.in_transaction()) outcome_ = make_room_now(left_over_);
  return outcome_;
}

// `tolerated`: bytes above the limit that the caller need not wait for.
Evictor::Outcome Evictor::make_room_now(uint64_t tolerated) {
  if (guard_ == nullptr) return fit_dataset(tolerated);
  if (guard_->measurement_due()) guard_->measure();
  const Outcome outcome = fit_dataset(tolerated);
  if (guard_->budget().refuses_writes() && !holds_back()) return Outcome::no_headroom;
  // A lowered limit asks for evictions. It is no reason to refuse writes if no key may be evicted.
  const uint64_t max_memory = node_.config().max_memory_bytes;
  if (outcome == Outcome::nothing_left && limit() < max_memory && excess(memory_load(), max_memory) == 0)
    return Outcome::fits;
  return outcome;
}

Evictor::Outcome Evictor::fit_dataset(uint64_t tolerated) {
  const uint64_t limit = this->limit();
  uint64_t over = 0;
  if (limit != 0 && node_.process().used_memory() > limit && !holds_back()) over = excess(memory_load(), limit);
  if (over > 0 && json::Regexes::drop_cache()) over = excess(memory_load(), limit);
  if (over > 0 && shed_output(limit)) over = excess(memory_load(), limit);
  if (over == 0) {
    left_over_ = 0;
    excess_time_.under(node_.clock());
    return Outcome::fits;
  }
  const SiteParts& site = node_.site();
  const bool is_forbidden = site.has_state && site.control != nullptr && !site.control->prepare_eviction();
  const Outcome outcome = is_forbidden ? Outcome::nothing_left : evict_until_it_fits(over, tolerated);
  outcome == Outcome::fits ? excess_time_.under(node_.clock()) : excess_time_.over(node_.clock());
  return outcome;
}

// Clients' output goes before keys do, if it is more than what does not count. Returns whether any has gone.
bool Evictor::shed_output(uint64_t limit) {
  constexpr Millis kRest(2);  // this looks at all clients
  server::Server& server = node_.server();
  const uint64_t most = uncounted_output(limit), before = server.output_memory.all_waiting();
  if (before <= most || server.now() < shed_again_) return false;
  server.shed_output(most);
  const uint64_t after = server.output_memory.all_waiting();
  if (after > most) shed_again_ = server.now() + kRest;
  return after < before;
}

Evictor::Outcome Evictor::evict_until_it_fits(uint64_t over, uint64_t tolerated) {
  const NodeConfig& config = node_.config();
  const Instant start = node_.clock().now();
  const auto patience = eviction_time_limit(config.eviction_tenacity);
  const int64_t now_ms = to_unix_ms(node_.clock().wall_now());
  Outcome outcome = Outcome::fits;
  const uint64_t backlog = node_.replication().memory().backlog();
  uint64_t freed = 0;
  for (int count = 1; freed < over; ++count) {
    const auto victim =
        chooser_.choose(node_.keys(), config.eviction_policy, config.eviction_samples, now_ms, node_.random());
    if (!victim) {
      outcome = Outcome::nothing_left;  // what the lazy-free thread will free is not in `over`
      break;
    }
    freed += evict(*victim);
    if (freed >= over) break;
    // One key goes in any case: that shows whether there are any left.
    if (!patience || over - freed > tolerated) {
      if (count % kKeysBetweenLooks != 0) continue;
      // Effects that are not passed on yet take memory as well.
      pass_on_evictions();
      if (!patience || node_.clock().now() - start <= *patience) continue;
    }
    outcome = Outcome::running;
    start_in_background();
    break;
  }
  const uint64_t left = outcome == Outcome::running ? over - freed : 0;
  left_over_ = left_over_ == 0 ? left : std::min(left_over_, left);
  pass_on_evictions();
  note_backlog(backlog, freed);
  // Sets the time anew: the command that waited for this begins now.
  node_.statistics().note_latency("eviction-cycle", node_.server().refresh_now() - start);
  return outcome;
}

void Evictor::discard(int db, std::span<const std::string> keys) {
  for (const std::string& key : keys) evict({db, key});
  pass_on_evictions();
}

void Evictor::pass_on_evictions() {
  if (node_.site().has_state) node_.site().data->end_removals();
  node_.pass_on_removals();
}

// The deletions of keys fill the backlog, until that has its size. If this counted at once, several keys would have to go
// for the deletion of a small one. So it counts little by little, as more keys are evicted.
void Evictor::note_backlog(uint64_t before, uint64_t freed) {
  const uint64_t now = node_.replication().memory().backlog();
  backlog_debt_ -= std::min(backlog_debt_, freed / 8);
  backlog_debt_ = std::min(backlog_debt_ + (now > before ? now - before : 0), now);
}

// Evicts a key. Returns the bytes that this freed, or will free in the background, as for all large values. Ignores the
// memory that the command for the log and the replicas takes.
uint64_t Evictor::evict(const EvictionChooser::Victim& victim) {
  const bool timed = node_.config().latency_threshold_ms > 0;
  const Instant start = timed ? node_.clock().now() : Instant{};
  if (node_.site().has_state) node_.site().data->evicting(victim.db, victim.key);
  const Entry* entry = node_.keys().find_raw(victim.db, victim.key);
  const uint64_t promised = entry != nullptr ? entry->memory_bytes() : 0;
  const uint64_t before = node_.process().used_memory();
  node_.keys().evict(victim.db, victim.key,
                     node_.config().lazyfree_eviction ? Keyspace::Free::lazily : Keyspace::Free::now);
  const uint64_t after = node_.process().used_memory();
  if (timed) node_.statistics().note_latency("eviction-del", node_.clock().now() - start);
  node_.notify(kNotifyEvicted, "evicted", victim.db, victim.key);
  const std::string_view deletion[] = {node_.config().lazyfree_eviction ? "UNLINK" : "DEL", victim.key};
  node_.effects().push({victim.db, deletion});
  return std::max(before > after ? before - after : 0, promised);
}

void Evictor::limit_changed() {
  left_over_ = 0;
  const uint64_t limit = node_.config().max_memory_bytes;
  if (limit == 0) {
    outcome_ = Outcome::fits;
    return excess_time_.under(node_.clock());
  }
  const uint64_t used = node_.process().used_memory();
  if (used <= limit) return;
  log::warning(
      "WARNING: the new maxmemory value set via CONFIG SET ({}) is smaller than the current memory usage ({}). This "
      "will "
      "result in key eviction and/or the inability to accept new write commands depending on the maxmemory-policy.",
      limit, used);
  start_in_background();
}

void Evictor::start_in_background() {
  if (scheduled_) return;
  scheduled_ = true;
  node_.process().run_soon([this] {
    scheduled_ = false;
    if (!node_.in_transaction()) outcome_ = make_room_now(0);  // schedules itself again while there is more to do
  });
}

Nanos Evictor::current_excess_time() const { return excess_time_.current(node_.clock().now()); }

Nanos Evictor::total_excess_time() const { return excess_time_.total(node_.clock().now()); }

}  // namespace holdfast::node
