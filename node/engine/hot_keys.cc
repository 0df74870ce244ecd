#include "node/engine/hot_keys.h"

#include <algorithm>
#include <utility>

#include "common/server/client_address.h"
#include "node/cluster/slots/slot.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"
#include "node/engine/running_script.h"
#include "node/engine/statistics.h"

namespace holdfast::node {

namespace {

size_t header_bytes(size_t number) {
  size_t bytes = 4;
  for (; number >= 10; number /= 10) ++bytes;
  return bytes;
}

// The session knows only the size of its current request, which a queued, woken or replicated command is not.
size_t request_size(const Call& call) {
  if (!call.in_exec && !call.woken && call.session.request_bytes != 0) return call.session.request_bytes;
  size_t bytes = header_bytes(call.args.size());
  for (const std::string_view word : call.args) bytes += header_bytes(word.size()) + word.size() + 2;
  return bytes;
}

// In strict mode, the replicas' acknowledgements make them the busiest clients. An operator must not mistake them for an application.
std::string_view name_in_profile(const server::Session& client) {
  return client.type == server::ClientType::replica ? std::string_view("(replica)") : client.name;
}

Micros micros_of_seconds(double seconds) {
  return std::chrono::duration_cast<Micros>(std::chrono::duration<double>(seconds));
}

}  // namespace

void HotKeys::record(const Call& call, Nanos taken, size_t reply_bytes) {
  const Instant began = call.server.now();
  const bool of_script = call.request.from == Request::From::script;
  const bool replies = call.origin == Origin::client;
  const hotkeys::Cost cost{1, static_cast<uint64_t>(taken.count()),
                           of_script ? 0 : request_size(call) + (replies ? reply_bytes : 0)};
  const bool of_channels = (call.command.spec->keys.flags & command::kKeyNotKey) != 0;
  const hotkeys::UsedKeys keys{call.db(), call.args,
                               of_channels ? command::KeyPositions() : call.request.key_positions(), seed_};
  if (tracks() && !of_script && keys.size() != 0) {
    tracking_->record(cost, node_.cluster() == nullptr ? 0 : cluster::slot_of(keys[0]), keys);
  }
  // A replicated write is left out, because a view of the whole group already has it from the primary.
  if (live_ != nullptr && call.origin == Origin::client) record_live(call, keys, cost);
  // The next command's time would otherwise include this work.
  const Nanos overhead = call.server.refresh_now() - began;
  if (tracks()) tracking_->add_overhead(overhead);
  if (of_script) inside_script_ += taken + overhead;
  if (call.command.spec->has(command::kRunsScript | command::kRunsFunction)) inside_script_ = Nanos(0);
}

// Each list counts any time only once. A transaction appears as its commands. A script appears as one command, but the time of the
// commands that it calls goes to their keys, which it may not have declared.
void HotKeys::record_live(const Call& call, const hotkeys::UsedKeys& keys, hotkeys::Cost cost) {
  const command::CommandSpec& spec = *call.command.spec;
  const bool of_script = call.request.from == Request::From::script;
  if (spec.has(command::kRunsTransaction)) cost = {1, 0, request_size(call)};
  const server::Session& client = of_script ? node_.running_script()->client() : call.session;
  const uint64_t pool = live_->add_client(client.id, name_in_profile(client), of_script ? hotkeys::Cost() : cost,
                                          [&] { return server::client_address(client); });
  if (!of_script) live_->add_command(static_cast<uint64_t>(call.command.id), call.command.name, cost);
  if (spec.has(command::kRunsScript | command::kRunsFunction)) {
    cost.nanos -= std::min(cost.nanos, static_cast<uint64_t>(inside_script_.count()));
  }
  live_->add_keys(keys, cost, client.id, pool);
}

void HotKeys::tick() {
  if (!on()) return;
  const Instant now = node_.clock().now();
  if (tracks() && tracking_->is_due(now)) stop();
  // During a long script, the observers get BUSY and cannot renew the lease.
  if (live_ == nullptr || node_.in_transaction() || live_->tick(now)) return;
  live_ = nullptr;
  node_.statistics().update_threshold();
}

hotkeys::ClockReading HotKeys::read_clocks() const {
  const ProcessFacts facts = node_.process().facts();
  return {node_.clock().now(), to_unix_ms(node_.clock().wall_now()), micros_of_seconds(facts.cpu_user),
          micros_of_seconds(facts.cpu_system)};
}

// A secret seed keeps clients from choosing names that collide.
void HotKeys::choose_seed() {
  if (!on()) seed_ = HashSeed(node_.random().next(), node_.random().next());
}

void HotKeys::start(hotkeys::TrackingOptions options) {
  choose_seed();
  tracking_ = std::make_unique<hotkeys::KeyTracking>(std::move(options), read_clocks(), node_.random().next());
  node_.statistics().update_threshold();
}

void HotKeys::stop() {
  tracking_->stop(read_clocks());
  node_.statistics().update_threshold();
}

const hotkeys::LiveProfile& HotKeys::observe() {
  const ProcessFacts facts = node_.process().facts();
  const Nanos executor_time = micros_of_seconds(facts.cpu_user_main_thread + facts.cpu_system_main_thread);
  const Instant now = node_.clock().now();
  if (live_ == nullptr) {
    choose_seed();
    // Numbering from the time keeps an observer's cursor valid when the node restarts.
    const auto first_number = static_cast<uint64_t>(to_unix_ms(node_.clock().wall_now()));
    live_ = std::make_unique<hotkeys::LiveProfile>(first_number, now, executor_time);
    node_.statistics().update_threshold();
  }
  live_->observe(now, executor_time);
  return *live_;
}

}  // namespace holdfast::node
