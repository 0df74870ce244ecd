#include "node/io/sites/site_driver.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <utility>

#include "common/log/log.h"
#include "node/engine/evictor.h"
#include "node/engine/link_control.h"
#include "node/eviction/policy.h"
#include "node/io/replication/replication_host.h"
#include "node/proxy/stream_record.h"
#include "node/replication/replication_log.h"
#include "node/sites/state_record.h"

namespace holdfast::node {

namespace {

// Writes within this time share a packet. One packet for each turn would cost both sites a system call for each write.
constexpr Millis kShortestStepInterval{1};
constexpr Millis kLongestStepInterval{25};
constexpr uint64_t kDefaultMetadataLimit = 1ULL << 30;
// A key that was written whole travels in one packet, so a limit that suits clients could stall a site link for good.
constexpr uint64_t kLowestMessageLimit = 1ULL << 30;
constexpr double kSiteTaskShare = 0.5;  // of the executor's time, for a sweep

}  // namespace

// One large key can take seconds. As with a slow command, the sentinels and the voters must wait for it, because a
// successor would only have to repeat the work.
template <class Work>
bool SiteDriver::run_as_task(const Work& work) {
  server::Activity& activity = node_.activity();
  const Instant began = parts_.server.refresh_now();
  activity.show_task("site-replication");
  const bool has_more = work();
  if (const Nanos took = parts_.server.refresh_now() - began; took >= server::Activity::kLongTurn) {
    slow_task_time_ += took;
    activity.note_progress();
    parts_.server.request_turn_end();
  } else if (slow_task_time_ == Nanos(0)) {
    activity.show_task(nullptr);
  }
  return has_more;
}

SiteDriver::SiteDriver(const Parts& parts)
    : parts_(parts),
      node_(parts.node),
      settings_(parts.options.site),
      group_(node_, parts.role, parts.host, {.start = [this] { promoted(); }, .stop = [this] { demoted(); }}),
      connections_(parts.server, [this] { wake(); }),
      sync_({.io = parts.server.io(),
             .files = parts.files,
             .options = parts.options,
             .node = node_,
             .persistence = parts.persistence,
             .snapshots = parts.snapshots,
             .links = *this,
             .wake = [this] { wake(); },
             .snapshot_taken =
                 [this] {
                   if (machine_ != nullptr) machine_->snapshot_taken();
                 },
             .failed =
                 [this](sites::ConnectionId id, std::string_view reason) {
                   if (machine_ != nullptr) machine_->disconnected(id, reason);
                 },
             .installed = [this](const Result<>& result) { sync_installed(result); }}),
      sweep_task_(parts.background.add([this](Instant until) {
        return !within_command() && !node_.loading() && run_as_task([&] { return dataset_.sweep(until); });
      })),
      timer_(parts.server.io()) {
  node_.site().control = this;
  parts.host.on_ping_or_sync([this](bool synced) {
    if (machine_ == nullptr) return;
    synced ? machine_->replica_synced() : machine_->request_announcement();
    wake();
  });
}

// The rest waits for the next step. A CONFIG SET that fails calls this twice, and must not have dropped the site state.
void SiteDriver::configure() {
  node_.site().configured |= !settings_.name.empty();
  options_changed_ = true;
  if (node_.site().configured || node_.site().has_state) wake();
}

Result<> SiteDriver::check_name() const {
  const sites::SiteState& state = dataset_.state();
  if (!is_named_primary() || !state.exists() || state.name == settings_.name || settings_.leave) return {};
  return fail(
      "the data belongs to site {}, and would diverge under another name. To leave that site, set site-name to '' first",
      state.name);
}

void SiteDriver::tick() {
  if (!node_.site().has_state) return;
  // Without a site-name there are no steps, but a replica still sweeps the metadata that its primary sends.
  if (!node_.site().configured) wake();
  // A container can be resized while it runs.
  options_changed_ |= applied_.metadata_limit != metadata_limit();
  if (!within_command() && !node_.loading()) hidden_keys_.tick(node_, dataset_.now());
}

// --- Steps.

void SiteDriver::wake() { schedule(stepped_at_ + kShortestStepInterval); }

void SiteDriver::schedule(Instant due) {
  if (due >= step_due_) return;
  step_due_ = due;
  if (const Nanos delay = due - now(); delay > Nanos(0)) return timer_.start(delay, [this] { step(); });
  step_due_ = Instant::min();
  boost::asio::post(parts_.server.io().get_executor(), [this] {
    if (step_due_ == Instant::min()) step();
  });
}

void SiteDriver::step() {
  step_due_ = Instant::max();
  stepped_at_ = parts_.server.refresh_now();
  const bool postponed = stepping_ || within_command();
  if (!postponed) {
    stepping_ = true;
    if (run_as_task([this] { return run_parts(); })) schedule(stepped_at_);
    stepping_ = false;
  }
  if (postponed || node_.site().configured || must_propagate_drop_ || sync_.installing())
    schedule(stepped_at_ + kLongestStepInterval);
}

// Returns whether there is more to send immediately.
bool SiteDriver::run_parts() {
  bool has_more = false;
  update_machine();
  if (node_.is_replica() && !node_.loading()) {
    has_been_replica_ = true;
    continuity_.readiness.poll_replica(node_.role_control().link_up(), settings_.start_timeout, now());
  }
  if (machine_ != nullptr && may_propagate()) {
    connections_.deliver(*machine_);
    has_more = outdated_keys_.purge_some(node_, *machine_);
    has_more |= machine_->poll();
    dataset_.state_changed();
  }
  // Packets leave free pages behind, which a measurement returns to the system if memory is short.
  if (MemoryGuard* guard = node_.evictor().guard(); guard != nullptr && guard->measurement_due()) guard->measure();
  dataset_.set_buffer_bytes(connections_.input_buffer_bytes());
  sync_.poll();
  if (!is_named_primary()) waits_.interrupt();
  waits_.poll(machine_.get(), dataset_.state().round);
  recorder_.end_turn();
  if (dataset_.wants_sweep()) parts_.background.want(sweep_task_, kSiteTaskShare);
  return has_more;
}

bool SiteDriver::within_command() const {
  return node_.in_transaction() || node_.running_script() != nullptr || node_.effects().envelope_open();
}

bool SiteDriver::may_propagate() const {
  return group_.is_confirmed_primary() && !within_command() && !node_.loading() && !group_.stream_frozen();
}

// --- The machine's lifetime.

void SiteDriver::update_machine() {
  if (machine_ != nullptr && applied_.name != settings_.name) stop();
  if (node_.loading() || sync_.installing()) return;
  name_removed_ = settings_.name.empty() && (name_removed_ || node_.site().configured);
  if (settings_.name.empty()) node_.site().configured = detached_ = false;
  settle_name();
  // Without its site state, the cache sends none of those evictions, and syncs once the settings match.
  if (std::exchange(has_evicted_too_much_, false) && machine_ != nullptr) drop_state();
  if (!may_propagate()) return;
  if (std::exchange(must_propagate_drop_, false) && !node_.site().has_state) {
    sites::StateRecordWriter record;
    record.state_replaced();
    propagate(record.finish(dataset_.state()));
  }
  if (settings_.name.empty() || keeps_state()) return;
  if (machine_ != nullptr && !options_changed_ && applied_.cache == group_.is_cache() &&
      applied_.eviction == eviction())
    return;

  options_changed_ = warned_of_name_ = warned_of_eviction_ = false;
  applied_ = machine_options();
  connections_.set_peers(settings_.peers);
  if (machine_ != nullptr) return machine_->configure(applied_);
  sites::Takeover takeover = group_.take_over();
  if (std::exchange(detached_, false)) takeover = sites::Takeover::detached;
  if (auto copy = std::exchange(dataset_.undelivered_copy(), std::nullopt)) continuity_.undelivered = std::move(copy);
  sites::SiteEnvironment& environment = *this;
  machine_ = std::make_unique<sites::SiteMachine>(applied_, environment, dataset_.store(), dataset_.state(), takeover);
  dataset_.set_machine(machine_.get());
  outdated_keys_ = {};
}

bool SiteDriver::name_differs() const {
  if (!node_.site().has_state || machine_ != nullptr || detached_) return false;
  // Until the next step, a name that CONFIG SET has removed still counts.
  return settings_.name.empty() ? !node_.site().configured : settings_.name != dataset_.state().name;
}

// A template without the name, or with a wrong one, must not make the site diverge. A cache that has a name just syncs,
// and a single node without persistence is looking at a backup, whose file it does not change.
bool SiteDriver::keeps_state() const {
  if (settings_.leave || name_removed_ || !name_differs()) return false;
  return !group_.is_cache() || (settings_.name.empty() && (has_been_replica_ || group_.epoch() != 0));
}

// Nothing records the writes of a primary without its name, so its data could later merge as if they had not happened.
void SiteDriver::settle_name() {
  if (!name_differs() || !group_.is_confirmed_primary()) return;
  const std::string& site = dataset_.state().name;
  if (keeps_state()) {
    if (std::exchange(warned_of_name_, true)) return;
    log::warning(
        "This primary has the data of site {0}, but not its site-name, so it accepts no writes. Set site-name to {0}, or "
        "set site-leave to yes to take the data out of that site for good.",
        site);
  } else if (settings_.name.empty() && (settings_.leave || name_removed_)) {
    log::warning(
        "This primary has no site-name, so its data no longer belongs to site {}. To return, it needs site-name and SITE "
        "JOIN, which replaces its data.",
        site);
    drop_state();
  }
}

void SiteDriver::drop_state() {
  stop();
  dataset_.drop();
  must_propagate_drop_ = true;
}

void SiteDriver::promoted() {
  settle_name();
  if (node_.site().configured || must_propagate_drop_) wake();
}

void SiteDriver::demoted() {
  stop();
  detached_ = must_propagate_drop_ = continuity_.must_purge = false;
  // The node may become the primary again before it has heard from another.
  if (auto keys = std::exchange(continuity_.undelivered, std::nullopt); keys && keys->is_shared())
    dataset_.undelivered_copy() = std::move(keys);
}

void SiteDriver::sync_installed(const Result<>& result) {
  if (result) ++syncs_;
  stop();
  wake();
}

void SiteDriver::stop() {
  if (machine_ == nullptr) return;
  machine_->stop();
  publications_ = publications_ + machine_->publication_counts();
  dataset_.set_machine(nullptr);
  machine_.reset();
  connections_.close_all();
  waits_.interrupt();
}

void SiteDriver::detach() {
  stop();
  detached_ = node_.site().configured;
}

sites::SiteOptions SiteDriver::machine_options() const {
  sites::SiteOptions options{.name = settings_.name,
                             .cache = group_.is_cache(),
                             .metadata_limit = metadata_limit(),
                             .start_timeout = settings_.start_timeout,
                             .max_clock_skew = settings_.max_clock_skew,
                             .eviction = eviction()};
  const bool forgets = settings_.limit_action == SiteLimitAction::forget ||
                       (settings_.limit_action == SiteLimitAction::automatic && options.may_lose_keys());
  options.limit_action = forgets ? sites::LimitAction::forget : sites::LimitAction::refuse;
  options.never_evicts = !options.eviction.is_harsher_than({});
  for (const SitePeer& peer : settings_.peers) {
    if (peer.name != settings_.name) options.peers.push_back(peer.name);
  }
  return options;
}

sites::Eviction SiteDriver::eviction() const {
  using Scope = sites::Eviction::Scope;
  const EvictionPolicy policy = node_.config().eviction_policy;
  const uint64_t maxmemory = node_.config().max_memory_bytes;
  if (policy == EvictionPolicy::noeviction) return {};
  return {only_volatile(policy) ? Scope::expiring_keys : Scope::all_keys,
          maxmemory == 0 ? sites::Eviction::kUnlimited : maxmemory};
}

// CONFIG SET evicts before the next step, so this does not rely on the machine's options.
bool SiteDriver::prepare_eviction() {
  const std::optional<std::string_view> peer = machine_ == nullptr ? std::nullopt : machine_->objector_to(eviction());
  if (!peer) return true;
  has_evicted_too_much_ = applied_.cache;
  if (!std::exchange(warned_of_eviction_, true)) {
    log::warning(
        "This site's maxmemory and maxmemory-policy would evict keys that site {} must keep. Until they match, {}.",
        *peer, applied_.cache ? "this cache serves on its own, and then it syncs" : "it evicts nothing");
  }
  wake();
  return applied_.cache;
}

uint64_t SiteDriver::metadata_limit() const {
  if (settings_.metadata_limit != 0) return settings_.metadata_limit;
  const uint64_t maxmemory = parts_.options.maxmemory.bytes;
  if (maxmemory == 0) return kDefaultMetadataLimit;
  uint64_t limit = maxmemory / 4;
  // After a partition, each site holds the metadata of all. It needs twice as much again for the evictions that the merges
  // cause, and for outboxes and fragmentation.
  if (const MemoryGuard* guard = node_.evictor().guard(); guard != nullptr && guard->budget().limit() > maxmemory) {
    const uint64_t sites =
        1 + settings_.peers.size() - std::ranges::count(settings_.peers, settings_.name, &SitePeer::name);
    limit = std::clamp((guard->budget().limit() - maxmemory) / (3 * sites), limit / 16, limit);
  }
  return std::max<uint64_t>(limit, 1);
}

// --- SiteEnvironment.

// Every write asks for this, so it does not read the system's clock again.
WallTime SiteDriver::wall_now() const { return node_.clock().wall_at(parts_.server.now()); }

void SiteDriver::log(Notice::Level level, std::string_view line) {
  if (log::level() <= level) log::write(level, line);
}

void SiteDriver::propagate(std::string_view record) {
  dataset_.propagate(record);
  parts_.server.request_turn_end();
}

void SiteDriver::share_undelivered_keys(std::string_view update) {
  if (!node_.effects().wanted()) return;
  std::string record = StreamRecord::begin(StreamRecord::Kind::undelivered_keys);
  const std::string_view ping[] = {"PING", record.append(update)};
  node_.effects().push_remark({Effect::kNoDb, ping});
  node_.effects().flush();
  parts_.server.request_turn_end();
}

// A merge may evict keys, and must not do so to make room for its own packet.
bool SiteDriver::begin_merge() {
  // Packets leave free pages behind, which a measurement returns to the system if memory is short.
  if (MemoryGuard* guard = node_.evictor().guard(); guard != nullptr && guard->measurement_due()) guard->measure();
  dataset_.set_buffer_bytes(connections_.input_buffer_bytes());
  return dataset_.begin_merge();
}

void SiteDriver::announce_time(WallTime time) {
  dataset_.time_announced(time);
  parts_.stream.feed_ping(StreamRecord::begin(StreamRecord::Kind::site_state) + sites::encode_announcement(time));
}

void SiteDriver::deliver(const sites::Publication& publication) {
  const auto& [channel, text, to_shard] = publication;
  server::PubSub& pubsub = parts_.server.pubsub;
  to_shard ? pubsub.publish_shard(channel, text) : pubsub.publish(channel, text);
  if (LinkControl* links = node_.links()) links->published(channel, text, to_shard, false);
  const std::string_view command[] = {to_shard ? "SPUBLISH" : "PUBLISH", channel, text};
  node_.effects().push_last({Effect::kNoDb, command}, Effects::Reach::replicas);
  node_.effects().flush();
  parts_.server.request_turn_end();
}

void SiteDriver::announce_readiness(const sites::Readiness& readiness) {
  if (parts_.stream.feed_ping(StreamRecord::begin(StreamRecord::Kind::site_readiness) +
                              sites::encode_readiness(readiness)))
    parts_.server.request_turn_end();
}

void SiteDriver::readiness_announced(std::string_view body) {
  has_been_replica_ = true;
  if (auto readiness = sites::parse_readiness(body)) continuity_.readiness.note(std::move(*readiness), now());
}

sites::ConnectionId SiteDriver::dial(std::string_view peer, std::string greeting) {
  const NodeOptions& options = parts_.options;
  return connections_.dial(peer,
                           {.socket = {.source_address = options.bind_source_addr,
                                       .encryption = options.tls.replication ? &parts_.tls : nullptr},
                            .login = {settings_.user, settings_.password, &parts_.file_passwords},
                            .max_message_bytes = std::max(options.client_query_buffer_limit, kLowestMessageLimit)},
                           std::move(greeting));
}

void SiteDriver::close(sites::ConnectionId id) {
  sync_.closed(id);
  connections_.close(id);
}

}  // namespace holdfast::node
