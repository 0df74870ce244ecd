#include "node/io/process/memory_driver.h"

#include <algorithm>
#include <array>
#include <functional>
#include <string_view>
#include <utility>

#include "common/log/log.h"
#include "common/memory/jemalloc.h"
#include "common/net/socket.h"
#include "common/server/client_line.h"
#include "common/server/connection.h"
#include "node/engine/evictor.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"
#include "node/engine/process_control.h"
#include "node/engine/running_script.h"
#include "node/engine/site_data.h"
#include "node/engine/unit_memory.h"
#include "node/io/background/compactor.h"
#include "node/io/background/process_facts.h"
#include "node/io/persistence/snapshot_runner.h"
#include "node/io/replication/primary_link.h"
#include "node/keyspace/key_context.h"
#include "node/scripting/lua/state.h"

namespace holdfast::node {
namespace {

constexpr Millis kCheckPeriod{2};  // while requests wait
// A container can be resized while it runs.
constexpr Seconds kLimitPeriod{2}, kLimitPeriodWithoutMaxmemory{10};
constexpr Seconds kLogPeriod{60};

void close_reader(server::Server& server, server::Session& session) {
  ++server.stats.output_limit_disconnections;
  log::warning(
      "Closing a client that does not read its replies in time, because the node is close to its memory limit: {}",
      server::client_line(server, session));
  session.close_now();
}

// Returns the client with the most unread replies that may be disconnected, or null.
server::Session* largest_reader(server::Server& server) {
  server::Session* largest = nullptr;
  for (const auto& [id, connection] : server.connections()) {
    server::Session& session = *connection;
    if (session.type == server::ClientType::replica || session.no_evict || session.leaving) continue;
    if (session.output_block_bytes() > (largest == nullptr ? 0 : largest->output_block_bytes())) largest = &session;
  }
  return largest;
}

// Disconnects the clients with the fullest sockets, until `excess` bytes are free or the other clients' sockets fit `room`.
void shed_sockets(server::Server& server, uint64_t excess, uint64_t room) {
  std::vector<std::pair<size_t, server::Session*>> sockets;
  uint64_t total = 0;
  for (const auto& [id, session] : server.connections()) {
    const bool is_client = session->type == server::ClientType::normal || session->type == server::ClientType::pubsub;
    if (!is_client || session->no_evict || session->leaving || session->is_channel()) continue;
    total += sockets.emplace_back(net::buffered_bytes(session->file_descriptor()), session).first;
  }
  std::ranges::sort(sockets, std::greater{});
  const uint64_t most = std::max(room, total - std::min(total, excess));
  for (const auto& [bytes, session] : sockets) {
    if (total <= most) return;
    total -= bytes;
    close_reader(server, *session);
    net::reset_connection(session->file_descriptor());
  }
}

}  // namespace

MemoryDriver::MemoryDriver(boost::asio::io_context& io, const Parts& parts) : parts_(parts), timer_(io) {
  if (!memory::has_jemalloc()) return;
  allocated_ = memory::read_control<const uint64_t*>("thread.allocatedp");
  parts_.node.evictor().set_guard(this);
  lua::State::on_growth([this](size_t bytes, size_t block) {
    using enum lua::State::Room;
    // A function library from the primary or from a file must load in any case.
    if (parts_.node.running_script() == nullptr || (bytes <= kUnasked && has_ample_room(kUnaskedPeak))) return plenty;
    const uint64_t resident = resident_after_purge(block) + block + (unit == nullptr ? 0 : unit->reserved_bytes());
    if (budget_.pressure_at(resident) == MemoryPressure::none && budget_.fits_request(resident + bytes / 4, false))
      return plenty;
    if (bytes <= kStep || (bytes <= kUnasked && fits_small_request(block + kStep))) return scarce;
    const bool is_unlimited = unit != nullptr && !unit->is_limited();
    return is_unlimited || fits_request(block + kStep, unit != nullptr) ? scarce : none;
  });
}

MemoryDriver::~MemoryDriver() {
  lua::State::on_growth(nullptr);
  parts_.node.evictor().set_guard(nullptr);
}

void MemoryDriver::configure() {
  const process::MemoryLimit limit = reread_system_memory();
  const uint64_t max_memory = parts_.node.config().max_memory_bytes;
  read_limit_at_ = parts_.node.clock().now() + (max_memory != 0 ? kLimitPeriod : kLimitPeriodWithoutMaxmemory);
  if (!memory::has_jemalloc()) return;
  budget_.configure(limit.bytes, limit.hard_bytes, max_memory);
  parts_.node.server().memory_room = this;
  measure_after_ = budget_.enabled() ? 0 : UINT64_MAX;
  parts_.compactor.set_pressure(budget_.pressure(), budget_.headroom());
  server::Server& server = parts_.node.server();
  sockets_are_charged_ = !limit.statistics_file.empty();
  server.socket_memory.set_room(sockets_are_charged_ ? budget_.socket_room() : UINT64_MAX, server.connections().size());
  server.socket_memory.on_growth = [this] { watch_kernel_memory(); };
  watch_kernel_memory();
}

// One turn can fill many sockets without allocating anything, so this also runs between two writes.
void MemoryDriver::watch_kernel_memory() {
  server::Server& server = parts_.node.server();
  if (const auto kernel = kernel_memory_facts()) budget_.set_kernel_memory(kernel->bytes, kernel->socket_bytes);
  if (!sockets_are_charged_) return server.socket_memory.set_allowance(INT64_MAX);
  const uint64_t resident = resident_after_purge(0);
  const uint64_t excess = budget_.socket_excess(resident, server.now());
  if (excess > 0) shed_sockets(server, excess, budget_.socket_room());
  server.socket_memory.set_allowance(budget_.socket_allowance(resident));
}

// The allocator keeps free pages for ten seconds, and they must not be the reason for any harsher measure.
uint64_t MemoryDriver::resident_after_purge(uint64_t planned) {
  const uint64_t resident = anonymous_resident_bytes();
  const MemoryPressure pressure = budget_.pressure_at(resident + planned);
  if (pressure == MemoryPressure::none) return resident;
  if (pressure == MemoryPressure::moderate && resident < purged_to_ + budget_.headroom() / 32) return resident;
  release_free_memory();
  return purged_to_ = anonymous_resident_bytes();
}

bool MemoryDriver::fits_request(uint64_t bytes, bool costly) const {
  if (unit != nullptr) bytes += unit->reserved_bytes();
  if (budget_.fits_request(anonymous_resident_bytes() + bytes, costly)) return true;
  release_free_memory();
  return budget_.fits_request(anonymous_resident_bytes() + bytes, costly);
}

// Returns what the process can have resident at most after `planned` more bytes. Only the executor's allocations show pages
// that were freed again, and only the used memory shows other threads and mapped values.
uint64_t MemoryDriver::resident_bound(uint64_t planned) {
  const uint64_t used = parts_.node.process().used_memory();
  if (unit != nullptr) planned += unit->reserved_bytes();
  if (reading_) {
    const uint64_t growth = *allocated_ - reading_->allocated + (used - std::min(used, reading_->used));
    const uint64_t bound = reading_->resident + growth + planned;
    if (growth < kStep || budget_.fits_request(bound, false)) return bound;
  }
  reading_ = Reading{anonymous_resident_bytes(), *allocated_, used};
  return reading_->resident + planned;
}

bool MemoryDriver::has_ample_room(uint64_t bytes) { return budget_.fits_request(resident_bound(bytes), false); }

bool MemoryDriver::fits_small_request(uint64_t bytes) {
  if (budget_.fits_small_request(resident_bound(bytes))) return true;
  release_free_memory();
  reading_.reset();
  return budget_.fits_small_request(resident_bound(bytes));
}

// Refusing input disconnects its client, and the reply of a write may be the only copy of what it has removed.
bool MemoryDriver::has_room(size_t bytes, Use use, bool short_before) {
  if (unit != nullptr && !unit->is_limited()) return true;
  if (use == Use::small && !output_crowds() && fits_small_request(bytes)) return true;
  const bool writes = KeyScope::current().author != 0;
  const bool costly = use == Use::long_argument || (use != Use::work && writes) || unit != nullptr;
  // Each further read of a long transaction would measure again, only to get the same answer.
  if (!costly) return !short_before && fits_request(bytes, false);
  if (fits_request(bytes, true)) return true;
  RunningScript* const script = parts_.node.running_script();
  if (script == nullptr) return false;
  script->release_last_reply();
  return fits_request(bytes, true);
}

bool MemoryDriver::has_room_for_request(std::string_view command, size_t arguments, size_t bytes) {
  constexpr size_t kCopiesWhenPropagated = 3, kViewBytes = 32, kElementOverhead = 64;
  const CommandTable::Entry* entry = parts_.node.table().find(command);
  const bool stores =
      entry != nullptr && entry->spec->has(command::kDenyOom | command::kRunsScript | command::kRunsFunction);
  const size_t copies = parts_.node.effects().wanted() ? kCopiesWhenPropagated * bytes : bytes;
  const size_t views = arguments * kViewBytes;  // of the parser, whose array is in memory twice while it grows
  return fits_request(stores ? copies + views + arguments * kElementOverhead : std::max(copies, views), true);
}

bool MemoryDriver::is_crowded() { return output_crowds() || !has_ample_room(kUnaskedPeak); }

// With a budget, the node delays readers between their commands instead.
bool MemoryDriver::output_crowds() const {
  return !budget_.enabled() && parts_.node.server().output_memory.all_waiting() >= RoomWait::kLeastOutput &&
         parts_.node.process().used_memory() > budget_.hard_limit() / 2;
}

void MemoryDriver::measure() {
  if (!budget_.enabled()) return;
  Node& node = parts_.node;
  const uint64_t resident = resident_after_purge(budget_.requested_room());
  const MemoryPressure pressure = budget_.pressure_at(resident);
  parts_.compactor.set_pressure(budget_.pressure_at(resident + budget_.requested_room()), budget_.headroom());
  if (pressure >= MemoryPressure::high) parts_.snapshots.hurry();
  const uint64_t buffered = node.persistence().buffered_bytes() + node.keys().reclaimer()->pending_bytes();
  const uint64_t draining = buffered - std::min(buffered, parts_.snapshots.compression_bytes());
  // Background work may be unable to free enough. At the critical level, a snapshot counts only by what it holds, and
  // compaction only if it can proceed and eviction is no alternative.
  // A site that is catching up has no alternative either, because it cannot refuse merges and evictions add metadata.
  const uint64_t site_metadata = node.site().has_state ? node.site().data->uncounted_bytes() : 0;
  const bool working =
      pressure < MemoryPressure::critical || (site_metadata > budget_.headroom() / 4 && !node.is_replica())
          ? parts_.compactor.running() || parts_.snapshots.running()
          : parts_.compactor.running() && !parts_.snapshots.refers_to_values() && !node.evictor().may_evict();
  const bool recovering = working || draining > budget_.headroom() / 16 || node.script_garbage_share() > 0;
  budget_.measured({.resident = resident,
                    .output = node.server().output_memory.all_waiting(),
                    .recovering = recovering,
                    .site_metadata = site_metadata,
                    .may_evict = node.evictor().may_evict()},
                   node.clock().now());
  measure_after_ = *allocated_ + budget_.allowance();
  if (budget_.delays_stream()) {
    delayed_ = true;
    parts_.primary_link.wait_for_memory(true);
  }
  if (budget_.delays_stream() || budget_.output_limit()) check_soon();
}

bool MemoryDriver::must_wait(const server::Session& session, MemoryBudget::Growth growth) const {
  return session.type != server::ClientType::replica &&
         (budget_.delays(growth, parts_.snapshots.held_bytes()) ||
          (!session.no_evict && budget_.delays_reader(session.output_bytes(), session.input_bytes())));
}

bool MemoryDriver::holds(server::Session& session, MemoryBudget::Growth growth) {
  if (!must_wait(session, growth)) return false;
  session.blocked = delayed_ = true;
  held_.push_back({session.id, growth});
  check_soon();
  return true;
}

bool MemoryDriver::holds_for_room(server::Session& session) {
  server::Server& server = parts_.node.server();
  const WithoutRoom first{session.handled_requests, RoomWait(server.now())};
  WithoutRoom& request = without_room_.try_emplace(session.id, first).first->second;
  if (request.request != first.request) request = first;
  request.held = request.wait.begin(server.output_memory.all_waiting(), server.now());
  check_soon();
  if (request.held) session.blocked = delayed_ = true;
  return request.held;
}

void MemoryDriver::retry_for_room() {
  server::Server& server = parts_.node.server();
  for (auto next = without_room_.begin(); next != without_room_.end();) {
    auto& [id, request] = *next;
    server::Session* session = server.find(id);
    if (session == nullptr || session->handled_requests != request.request) {
      next = without_room_.erase(next);
      continue;
    }
    if (request.held && request.wait.is_over(server.output_memory.all_waiting(), server.now())) {
      session->blocked = request.held = false;
      session->resume();
    }
    ++next;
  }
  if (!without_room_.empty()) check_soon();
}

void MemoryDriver::check_soon() {
  if (std::exchange(timer_set_, true)) return;
  timer_.start(kCheckPeriod, [this] {
    timer_set_ = false;
    if (parts_.node.in_transaction()) return check_soon();
    watch_kernel_memory();
    measure();
    release();
    retry_for_room();
  });
}

void MemoryDriver::release() {
  server::Server& server = parts_.node.server();
  server.refresh_now();
  if (const auto most = budget_.output_limit()) server.shed_output(*most);
  // A slow reader must not make the node refuse everyone's writes. They wait until its memory is free.
  const bool readers_to_blame = budget_.refuses_writes() && server.output_memory.all_waiting() > budget_.headroom() / 5;
  if (auto* reader = readers_to_blame ? largest_reader(server) : nullptr) {
    close_reader(server, *reader);
    return check_soon();
  }
  for (const Held& held : std::exchange(held_, {})) {
    server::Session* session = server.find(held.client_id);
    if (session == nullptr || session->closing) continue;
    if (must_wait(*session, MemoryBudget::Growth::none) &&
        budget_.drops_reader(server.now() - session->last_interaction, session->input_bytes())) {
      close_reader(server, *session);
      continue;
    }
    if (holds(*session, held.growth)) continue;
    session->blocked = false;
    session->resume();
  }
  if (parts_.snapshots.running() != SnapshotPurpose::kept &&
      budget_.cancels_snapshot(parts_.snapshots.held_bytes(), parts_.node.is_replica())) {
    log::warning(
        "Cancelling the snapshot, because the {} MB of old values that it holds would exceed the memory limit.",
        parts_.snapshots.held_bytes() >> 20);
    parts_.snapshots.end_now();
  }
  if (!budget_.delays_stream()) parts_.primary_link.wait_for_memory(false);
}

void MemoryDriver::tick() {
  Node& node = parts_.node;
  const Instant now = node.clock().now();
  if (now >= read_limit_at_) configure();
  reading_.reset();
  watch_kernel_memory();
  if (!budget_.enabled() || node.in_transaction()) return;
  purged_to_ = 0;
  measure();
  const MemoryLoad load = node.evictor().memory_load();
  const uint64_t before = budget_.eviction_limit();
  budget_.adjust_eviction(load.counted(), node.evictor().may_evict(), now);
  if (budget_.eviction_limit() < before) node.evictor().start_in_background();
  log_measures(now);
}

// Logs the harshest measure once a minute, and immediately if it is harsher than the last.
void MemoryDriver::log_measures(Instant now) {
  constexpr std::array<std::string_view, 4> kMeasures = {"", "delays requests that need more memory",
                                                         "evicts keys below maxmemory", "refuses writes"};
  Node& node = parts_.node;
  size_t measure = std::exchange(delayed_, false) ? 1 : 0;
  if (budget_.eviction_limit() < node.config().max_memory_bytes) measure = 2;
  if (budget_.refuses_writes() && !node.is_replica()) measure = 3;
  if (measure == 0 || (now < quiet_until_ && measure <= logged_measure_)) return;
  logged_measure_ = measure;
  quiet_until_ = now + kLogPeriod;
  const MemoryFacts facts = allocator_facts();
  log::warning(
      "Resident memory is {} MB of the {} MB that this process may use, so the node {}. Fragmentation takes {} MB, "
      "snapshot and AOF buffers {} MB, replication {} MB, unread replies {} MB and scripts {} MB. The kernel charges "
      "another {} MB for sockets and other overhead. If this recurs, raise the memory limit or lower maxmemory.",
      budget_.resident() >> 20, (measure == 3 ? budget_.hard_limit() : budget_.limit()) >> 20, kMeasures[measure],
      MemoryUse{facts.allocated_bytes, facts.active_bytes}.waste() >> 20, node.persistence().buffered_bytes() >> 20,
      node.replication().memory().beyond_backlog() >> 20, node.server().output_memory.all_waiting() >> 20,
      node.script_memory() >> 20, budget_.kernel_bytes() >> 20);
}

}  // namespace holdfast::node
