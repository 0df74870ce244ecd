#include "node/sites/store/site_dataset.h"

#include "node/collections/zset_object.h"
#include "node/engine/admission.h"
#include "node/engine/evictor.h"
#include "node/engine/execution_unit.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"
#include "node/eviction/policy.h"
#include "node/proxy/stream_record.h"
#include "node/sites/lists/list_positions.h"
#include "node/sites/site_machine.h"
#include "node/sites/state_record.h"
#include "node/sites/store/keyspace_store.h"
#include "node/sites/store/paced_sweep.h"

namespace holdfast::node {

namespace {

uint64_t bytes_to_evict(Node& node) {
  const Evictor& evictor = node.evictor();
  if (node.config().max_memory_bytes == 0 || !evictor.wanted()) return 0;
  return excess(evictor.memory_load(), evictor.limit());
}

// Like a replica, a site cannot refuse merges, so it delays them for as long as that saves memory. It also stops before
// data that it cannot evict gets the process killed, and leaves room for the packets that it still has to send. It never
// waits because of metadata, which only merges can free.
bool merges_wait_for_memory(Node& node) {
  MemoryGuard* guard = node.evictor().guard();
  if (guard == nullptr) return false;
  if (guard->measurement_due()) guard->measure();
  const MemoryBudget& budget = guard->budget();
  if (budget.delays_stream()) return true;
  return budget.pressure() >= MemoryPressure::high &&
         excess(node.evictor().memory_load(), node.config().max_memory_bytes) > budget.headroom() / 4;
}

}  // namespace

struct SiteDataset::Parts {
  Parts(Node& node, const sites::SiteState& state) : positions(node), store(node, state, positions) {}

  ListPositions positions;
  KeyspaceStore store;
  PacedSweep sweep;
  std::string stream_record;
  uint64_t excess_before_merge = 0;
};

SiteDataset::SiteDataset(Node& node) : node_(node) { node_.site().data = this; }

SiteDataset::~SiteDataset() {
  if (parts_ != nullptr) parts_->positions.set_active(false);
  node_.keys().set_expiry_guard(nullptr);
  if (std::exchange(node_.site().has_state, false)) ZsetObject::hide_form(false);
  node_.site().data = nullptr;
}

SiteDataset::Parts& SiteDataset::parts() {
  if (parts_ == nullptr) parts_ = std::make_unique<Parts>(node_, state_);
  return *parts_;
}

sites::SiteStore& SiteDataset::store() { return parts().store; }

ListPositions& SiteDataset::positions() { return parts().positions; }

void SiteDataset::set_machine(sites::SiteMachine* machine) {
  machine_ = machine;
  state_changed();
}

WallTime SiteDataset::now() const { return time_at(node_.clock().wall_now()); }

WallTime SiteDataset::time_at(WallTime wall) const {
  return std::max(wall, expiry_clock_.read(sites::to_wall(state_.clock.latest()), node_.server().now()));
}

void SiteDataset::time_announced(WallTime time) { announced_time_.observe(time, node_.clock().now()); }

// --- Transactions.

void SiteDataset::push_record(std::string_view record) {
  constexpr size_t kLargestKept = 16 * 1024;
  if (!node_.effects().wanted()) return;
  std::string& text = parts().stream_record;
  text.assign(StreamRecord::kTag).push_back(static_cast<char>(StreamRecord::Kind::site_state));
  const std::string_view ping[] = {"PING", text.append(record)};
  node_.effects().push_record({Effect::kNoDb, ping});
  if (text.capacity() > kLargestKept) std::string().swap(text);
}

void SiteDataset::propagate(std::string_view record) {
  state_changed();
  push_record(record);
  if (node_.effects().held()) return;
  node_.effects().flush();
  node_.server().request_turn_end();
}

bool SiteDataset::begin_merge() {
  Effects& effects = node_.effects();
  if (effects.held() || effects.enclosing() || effects.envelope_open()) return false;
  node_.server().refresh_now();
  // Merges are what ends the sites' own obstacles.
  if (!node_.admission().write_status().accepted_but_for(Obstacle::memory, Obstacle::site_limit, Obstacle::site_wait)) {
    return false;
  }
  if (merges_wait_for_memory(node_)) return false;
  parts().excess_before_merge = bytes_to_evict(node_);
  effects.hold();
  node_.keys().begin(now(), ExpiryMode::ignore);
  parts().store.begin_merge();
  return true;
}

void SiteDataset::end_merge() {
  parts().store.end_merge();
  node_.effects().release();
  node_.effects().flush();
  expiry_clock_.adjust(sites::to_wall(state_.clock.latest()), node_.server().refresh_now());
  ExecutionUnit::open_keyspace(node_, Origin::client);
  if (node_.invalidations().any()) node_.invalidations().tell();
  node_.blocking().serve();
  // A packet can hold thousands of writes, so with the eviction time of one command, a catch-up would outrun eviction.
  bool evicts = node_.config().max_memory_bytes != 0 && node_.evictor().wanted();
  while (evicts) {
    const uint64_t evicted = node_.keys().stats().evicted_keys;
    node_.evictor().make_room();
    evicts = node_.keys().stats().evicted_keys != evicted && bytes_to_evict(node_) > parts().excess_before_merge;
  }
  node_.server().request_turn_end();
}

void SiteDataset::writes_undone() {
  parts().store.metadata().recount();
  if (machine_ != nullptr) machine_->writes_undone();
}

// --- The site state.

void SiteDataset::state_changed() {
  const bool exists = state_.exists();
  if (std::exchange(node_.site().has_state, exists) == exists) return;
  node_.keys().set_expiry_guard(exists ? this : nullptr);
  ZsetObject::hide_form(exists);
  positions().set_active(exists);
  undelivered_copy_.reset();
}

void SiteDataset::drop() { loaded({}); }

void SiteDataset::loaded(sites::SiteState state) {
  state_ = std::move(state);
  expiry_clock_ = {};
  announced_time_ = {};
  undelivered_copy_.reset();
  if (state_.exists()) {
    node_.keys().open_site_tables();
  } else {
    node_.keys().drop_site_tables();
  }
  state_changed();
  if (parts_ == nullptr) return;
  parts_->store.metadata().recount();
  parts_->sweep = {};
}

bool SiteDataset::wants_sweep() const {
  if (metadata_bytes() == 0) return false;
  const bool urgent = machine_ != nullptr && machine_->write_access() != sites::WriteAccess::allowed;
  return parts_->sweep.wanted(state_.horizon(), node_.clock().now(), urgent);
}

bool SiteDataset::sweep(Instant until) {
  return state_.exists() && parts().sweep.run(parts().store, state_.horizon(), node_.clock(), until);
}

// --- Memory.

size_t SiteDataset::metadata_keys() const { return parts_ == nullptr ? 0 : parts_->store.metadata().key_count(); }

size_t SiteDataset::metadata_bytes() const { return parts_ == nullptr ? 0 : parts_->store.metadata_bytes(); }

size_t SiteDataset::uncounted_bytes() const {
  const size_t metadata = parts_ == nullptr ? 0 : parts_->store.metadata().bytes();
  const size_t undelivered = undelivered_copy_ ? undelivered_copy_->bytes() : 0;
  return metadata + undelivered + buffer_bytes_ + (machine_ == nullptr ? 0 : machine_->outbox_bytes());
}

// While the primary compares itself with its peers, a write would turn an automatic sync into a divergence.
bool SiteDataset::records_changes() const {
  return machine_ != nullptr && state_.exists() && machine_->may_remove_keys();
}

void SiteDataset::evicting(int db, std::string_view key) {
  machine_->evict({db, key});
  has_evicted_ = true;
}

void SiteDataset::note_listing(int db, std::string_view pattern) {
  if (machine_ != nullptr) machine_->note_listing(db, pattern);
}

bool SiteDataset::lists_expired(int db, std::string_view key) {
  return machine_ != nullptr && machine_->lists_expired({db, key});
}

bool SiteDataset::may_return(sites::Key key, std::string_view header) const {
  if (header.empty() || node_.keys().find_raw(key.db, key.name) != nullptr) return false;
  const sites::KeyHeader loaded = sites::load_header(header, state_.horizon());
  if (!loaded.is_evicted()) return false;
  const bool is_expired = loaded.expiry && *loaded.expiry < node_.keys().now();
  return !is_expired || (machine_ != nullptr && machine_->may_have_missed_extension(loaded));
}

// Linked sites either all evict or all do not, so the others need to search their metadata only for expired keys.
void SiteDataset::for_each_that_may_return(int db, uint64_t from, uint64_t to,
                                           const std::function<void(std::string_view key)>& visit) {
  const NodeConfig& config = node_.config();
  const bool evicts = config.max_memory_bytes != 0 && config.eviction_policy != EvictionPolicy::noeviction;
  if (!evicts && (machine_ == nullptr || !machine_->may_have_missed_extension({}))) return;
  parts().store.metadata().for_each_between(db, from, to, [&](sites::Key key, std::string_view header, bool) {
    if (may_return(key, header)) visit(key.name);
  });
}

void SiteDataset::end_removals() {
  if (std::exchange(has_evicted_, false)) record_removals();
}

// The caller flushes the effects, because these removals do not belong to the request that caused them.
void SiteDataset::record_removals() {
  node_.effects().hold();
  machine_->end_transaction();
  node_.effects().release();
}

// --- Expired keys.

int64_t SiteDataset::kept_from_ms() const {
  if (!records_changes()) return INT64_MIN;
  return frees_expired() ? INT64_MAX : to_unix_ms(sites::to_wall(state_.settled_time));
}

// Even healthy rounds keep expired keys for seconds, which can be many times the live data.
bool SiteDataset::frees_expired() const {
  const uint64_t maxmemory = node_.config().max_memory_bytes;
  return machine_->frees_expired(maxmemory != 0 && node_.process().used_memory() > maxmemory / 4 * 3);
}

void SiteDataset::passed_over(int64_t expires_ms) { parts().store.await_expiry(expires_ms); }

bool SiteDataset::releases(int db, const Entry& entry) {
  if (!records_changes()) return false;
  if (!machine_->may_remove_expired({db, entry.key()}, *entry.expires_at())) {
    if (!frees_expired()) {
      passed_over(to_unix_ms(*entry.expires_at()));
      return false;
    }
    machine_->free_expired({db, entry.key()});
    record_removals();
    return true;
  }
  // A replica drops its site state after a deletion without a state record, and even a read can cause this deletion.
  if (!node_.effects().has_record()) push_record(sites::StateRecordWriter().finish(state_));
  return true;
}

// Other sites still have the expired value, and the write that follows must not revive it there.
void SiteDataset::replacing(int db, std::string_view key) {
  if (machine_ != nullptr) machine_->edit({db, key}).discard();
}

}  // namespace holdfast::node
