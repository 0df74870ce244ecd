#include "node/sites/writes/site_recorder.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "node/engine/admission.h"
#include "node/engine/blocking.h"
#include "node/engine/client_state.h"
#include "node/engine/node.h"
#include "node/engine/site_control.h"
#include "node/eviction/policy.h"
#include "node/sites/site_machine.h"
#include "node/sites/store/site_dataset.h"
#include "node/sites/writes/cell_recorder.h"
#include "node/sites/writes/write_rules.h"

namespace holdfast::node {

namespace {

using sites::DataAccess;
using sites::WriteAccess;

constexpr uint64_t kRunsProgram = command::kRunsScript | command::kRunsFunction;
constexpr WriteRule kUndeclaredWrite{WriteRule::Kind::refused, {}, "sites cannot merge it"};

DataAccess data_access(const SiteDataset& dataset) {
  if (const sites::SiteMachine* machine = dataset.machine()) return machine->data_access();
  Node& node = dataset.node();
  if (!node.site().configured) return DataAccess::allowed;
  const SiteService service = site_service(node.site());
  if (service == SiteService::unnamed || (node.is_replica() && service != SiteService::waiting))
    return DataAccess::allowed;
  if (node.is_replica()) return DataAccess::wait;
  // A fence can last indefinitely. Once strict mode refuses writes, it also decides which reads are served.
  const WriteStatus role = node.role_control().write_status(node.server().now());
  return role.has(Obstacle::fenced) && role.has(Obstacle::too_few_voters) ? DataAccess::allowed : DataAccess::wait;
}

bool tracks_writes(const SiteDataset& dataset) {
  return dataset.machine() != nullptr && dataset.machine()->tracks_writes();
}

WriteAccess write_access(const SiteDataset& dataset) {
  return tracks_writes(dataset) ? dataset.machine()->write_access() : WriteAccess::allowed;
}

bool has_room_for_flush(SiteDataset& dataset, const Request& request) {
  if (!tracks_writes(dataset)) return true;
  const bool all = request.spec().name == "flushall";
  return dataset.machine()->has_room_for_flush(all ? dataset.store().key_count()
                                                   : dataset.node().keys().key_count(request.session.db));
}

bool is_unnamed(const SiteDataset& dataset) {
  return dataset.machine() == nullptr && site_service(dataset.node().site()) == SiteService::unnamed;
}

std::string unnamed_error(std::string_view site) {
  return fmt::format(
      "MISCONF This node has the data of site {0}, but not its site-name, so it accepts no writes. Set site-name to {0}, or set site-leave to yes to take the data out of that site for good.",
      site);
}

bool uses_data(const Request& request) {
  return (request.flags & (command::kWrite | command::kReadonly | kRunsProgram)) != 0;
}

// A script cannot wait once it has begun, so one that declares no flags waits like a write.
bool may_write(const Request& request) {
  const uint64_t flags = request.flags;
  return (flags & command::kWrite) != 0 || ((flags & kRunsProgram) != 0 && (flags & command::kMayReplicate) != 0);
}

bool will_be_queued(const Request& request) {
  const ClientState* client = ClientState::if_any(request.session);
  return client != nullptr && client->transaction.open() && !request.spec().has(command::kNeverQueued);
}

std::string shown_name(const Request& request) {
  std::string name = to_upper(request.command.name);
  std::ranges::replace(name, '|', ' ');
  return name;
}

// Commands such as TTL, and clients with NO-TOUCH, find a key without using it, which its idle time shows.
void note_reads(const SiteDataset& dataset, const Call& call) {
  const NodeConfig& config = call.node.config();
  const bool spares_used_keys = by_recency(config.eviction_policy) || by_frequency(config.eviction_policy);
  if (config.max_memory_bytes == 0 || !spares_used_keys || dataset.machine() == nullptr) return;
  for (const int at : call.request.key_positions()) {
    const Entry* entry = call.keys.find_raw(call.db(), call.args[at]);
    if (entry != nullptr && entry->idle_ms(to_unix_ms(call.keys.now())) == 0)
      dataset.machine()->note_read({call.db(), call.args[at]});
  }
}

// Admission cannot stop a blocked client that is woken, or the rest of a transaction that has stopped the machine.
void postpone_write(Call& call) {
  constexpr Millis kRetryAfter{100};
  if (call.woken) return call.node.blocking().block(call, {}, Millis(0), BlockedReply::null, {.again_in = kRetryAfter});
  call.reply.error("ERR This write was not executed, because its transaction has changed the site's role or dataset");
}

}  // namespace

struct SiteRecorder::Parts {
  explicit Parts(SiteDataset& dataset) : cells(dataset) {}

  const WriteRule& rule_of(const command::CommandInfo& command) {
    const auto id = static_cast<size_t>(command.id);
    if (id >= rules.size()) rules.resize(id + 1);
    if (rules[id] == nullptr) rules[id] = find_write_rule(command.name);
    return rules[id] == nullptr ? kUndeclaredWrite : *rules[id];
  }

  CellRecorder cells;
  std::vector<const WriteRule*> rules;  // by command ID
  std::vector<uint64_t> waiting_for_data, waiting_to_write;
  bool has_written = false;  // in the current transaction or script
};

SiteRecorder::SiteRecorder(SiteDataset& dataset) : dataset_(dataset) { dataset_.node().site().writes = this; }

SiteRecorder::~SiteRecorder() { dataset_.node().site().writes = nullptr; }

SiteRecorder::Parts& SiteRecorder::parts() const {
  if (parts_ == nullptr) parts_ = std::make_unique<Parts>(dataset_);
  return *parts_;
}

// A replica's own writes would have no metadata, and would make the sites differ after its promotion.
WriteStatus SiteRecorder::add_obstacles(WriteStatus status) const {
  const DataAccess data = data_access(dataset_);
  const WriteAccess writes = write_access(dataset_);
  return status.add(Obstacle::read_only, dataset_.node().is_replica())
      .add(Obstacle::loading, data == DataAccess::loading)
      .add(Obstacle::site_limit, writes == WriteAccess::refused)
      .add(Obstacle::site_name, is_unnamed(dataset_))
      .add(Obstacle::site_wait, data == DataAccess::wait || writes == WriteAccess::wait);
}

bool SiteRecorder::unhindered(const Request& request) const {
  if (request.spec().has(command::kWrite)) return parts().rule_of(request.command).kind == WriteRule::Kind::merged;
  return data_access(dataset_) == DataAccess::allowed &&
         (!request.spec().has(kRunsProgram) || write_access(dataset_) == WriteAccess::allowed);
}

std::optional<std::string> SiteRecorder::refusal(const Request& request) const {
  if (((request.flags & command::kWrite) != 0 || request.spec().has(command::kWrite)) && is_unnamed(dataset_))
    return unnamed_error(dataset_.state().name);
  if (!dataset_.node().site().configured && !tracks_writes(dataset_)) return std::nullopt;
  const bool from_client = request.from == Request::From::client;
  if (from_client && uses_data(request) && data_access(dataset_) == DataAccess::loading)
    return std::string(kLoadingError);
  if (request.spec().has(command::kWrite)) {
    const WriteRule& rule = parts().rule_of(request.command);
    if (rule.kind == WriteRule::Kind::local) return std::nullopt;
    if (rule.kind == WriteRule::Kind::refused) return unsupported_at_site(shown_name(request), rule.reason);
    if (rule.kind == WriteRule::Kind::flush && (!from_client || will_be_queued(request))) {
      return unsupported_at_site(shown_name(request) + " in a transaction or script",
                                 "the other sites delete the keys gradually");
    }
    if (rule.kind == WriteRule::Kind::flush && !has_room_for_flush(dataset_, request)) {
      return "OOM The flush was not executed, because not all sites are known to run a release after 0.6.0, so each key would need room within 'site-metadata-limit'. Upgrade all sites, or raise the limit.";
    }
  }
  const bool begins_write = (request.flags & command::kWrite) != 0 && request.from != Request::From::queue &&
                            (from_client || !parts().has_written);
  if (!begins_write || write_access(dataset_) != WriteAccess::refused) return std::nullopt;
  const std::string_view laggard = dataset_.machine()->laggard();
  constexpr std::string_view kAtLimit = "OOM command not allowed when site metadata > 'site-metadata-limit'.";
  if (laggard.empty() || laggard == dataset_.state().name)
    return fmt::format("{} It is kept until this site's replicas and AOF have caught up.", kAtLimit);
  return fmt::format(
      "{0} It is kept for site {1}; INFO sites here and there says why. Repair that site, raise the limit, or run SITE FORGET {1}.",
      kAtLimit, laggard);
}

bool SiteRecorder::holds(const Request& request) {
  if (!uses_data(request) || will_be_queued(request)) return false;
  if (data_access(dataset_) == DataAccess::wait) {
    parts().waiting_for_data.push_back(request.session.id);
  } else if (may_write(request) && write_access(dataset_) == WriteAccess::wait) {
    parts().waiting_to_write.push_back(request.session.id);
  } else {
    return false;
  }
  request.session.blocked = true;
  return true;
}

void SiteRecorder::run(Call& call) {
  Keyspace& keys = call.keys;
  const bool writes = call.command.spec->has(command::kWrite) || is_debug_populate(call.request);
  if (!call.node.site().has_state) {
    return writes && dataset_.machine() != nullptr ? parts().cells.run_without_state(call)
                                                   : call.request.command.handler(call);
  }
  if (!call.node.in_transaction()) parts().has_written = false;
  // An unhindered request has opened the keyspace with the wall clock's time.
  if (const WallTime now = dataset_.time_at(keys.now()); now > keys.now() && !call.node.in_transaction())
    keys.begin(now, keys.expiry_mode());
  const uint64_t hits = keys.stats().hits;
  if (!writes) {
    call.request.command.handler(call);
  } else if (tracks_writes(dataset_)) {
    parts().has_written = true;
    parts().cells.run(call);
  } else if (call.node.site().configured || call.node.is_replica() || is_unnamed(dataset_)) {
    postpone_write(call);
  } else {
    dataset_.drop();  // Replicas do the same when they get this write without a state record.
    call.request.command.handler(call);
  }
  if (keys.stats().hits != hits) note_reads(dataset_, call);
}

void SiteRecorder::end_turn() {
  if (parts_ == nullptr) return;
  const auto resume = [&](std::vector<uint64_t>& clients) {
    for (const uint64_t client : std::exchange(clients, {})) {
      server::Session* session = dataset_.node().server().find(client);
      if (session == nullptr) continue;
      session->blocked = false;
      session->resume();
    }
  };
  if (!parts_->waiting_for_data.empty() && data_access(dataset_) != DataAccess::wait) resume(parts_->waiting_for_data);
  if (!parts_->waiting_to_write.empty() && write_access(dataset_) != WriteAccess::wait)
    resume(parts_->waiting_to_write);
}

}  // namespace holdfast::node
