#include "node/engine/execution_unit.h"

#include <utility>

#include "common/session/client_tracking.h"
#include "node/engine/atomic_unit.h"
#include "node/engine/client_state.h"
#include "node/engine/commit_gate.h"
#include "node/engine/evictor.h"
#include "node/engine/monitors.h"
#include "node/engine/site_data.h"
#include "node/engine/site_writes.h"
#include "node/engine/statistics.h"
#include "node/engine/unsynced_keys.h"

namespace holdfast::node {

namespace {

constexpr uint64_t kAllThatIsLogged = UINT64_MAX;
constexpr Micros kSlowCommand{100};  // faster ones do not pay for reporting progress

// An endless script makes no progress by its own commands, nor by those that it lets in.
[[gnu::noinline]] void note_slow_command(const Call& call) {
  if (!call.node.in_transaction()) call.node.activity().note_progress();
}

void confirm_write(const Call& call) {
  if (call.origin == Origin::client && call.command.spec->has(command::kWrite))
    ExecutionUnit::confirm_primary(call.node);
}

void propagate(const Call& call) {
  if (call.propagation == Call::Propagation::none) return confirm_write(call);  // it may have had no effect at all
  const bool rewritten = call.propagation == Call::Propagation::rewritten;
  call.node.effects().push_last(call.effect(rewritten ? call.rewritten() : call.args), call.reach);
}

}  // namespace

void ExecutionUnit::open_keyspace(Node& node, Origin origin) {
  const bool client = origin == Origin::client;
  const bool replica = node.is_replica();
  ExpiryMode mode = ExpiryMode::remove;
  if (!client || node.loading_in_place()) {
    mode = ExpiryMode::ignore;
  } else if (replica || node.server().paused() != server::Server::Pause::none) {
    mode = ExpiryMode::hide;
  }
  open_keyspace(node, mode, client && replica);
  if (node.site().has_state) node.keys().begin(node.site().data->time_at(node.keys().now()), mode);
}

bool ExecutionUnit::run(const Request& request, const std::string_view* woken_by) {
  server::Server& server = node_.server();
  server::Session& session = request.session;
  CommandTable::Entry& command = request.command;
  Keyspace& keys = node_.keys();
  const KeyScope scope(request.context);
  Call call(node_, server, keys, request);
  call.in_exec = container_ != nullptr;
  if (woken_by != nullptr) {
    call.woken = call.monitored = true;
    call.woken_by = *woken_by;
  }
  const Instant start = server.now();
  const size_t reply_begin = call.reply.buffer().size();
  const int64_t changes = keys.changes();
  const bool was_replying = std::exchange(session.replying, true);
  if (SiteWrites* site = site_writes(node_.site()); site != nullptr && call.origin == Origin::client) [[unlikely]] {
    site->run(call);
  } else {
    command.handler(call);
  }
  session.replying = was_replying;
  changed_ = keys.changes() != changes;
  if (call.reply.counting() && !finish_large_reply(call, reply_begin)) [[unlikely]]
    return false;
  if (session.tracking != nullptr) [[unlikely]]
    note_tracked(call);
  if (call.blocked) {
    // The command is counted once it has been served.
    node_.monitors().feed(call);
    return false;
  }
  if (changed_) {
    if (command.spec->has(command::kWrite)) {
      session.write_unanswered = true;
      if (container_ != nullptr) container_->session.write_unanswered = true;
    }
    propagate(call);
    if (command.spec->has(command::kArbitraryKeys)) wrap_ = Effects::Wrap::none;
  } else if (call.propagation == Call::Propagation::forced ||
             command.spec->has(command::kWrite | command::kArbitraryKeys)) {
    finish_unchanged(call);
  }
  if (server.gate().holding()) note_dependence(call);
  if (call.origin == Origin::log) return true;
  const Nanos took = server.refresh_now() - start;
  if (took >= kSlowCommand) [[unlikely]]
    note_slow_command(call);
  node_.statistics().executed(call, command, took, reply_begin);
  if (call.woken) session.answered_late(reply_begin);
  node_.monitors().feed(call);
  return true;
}

// Kept apart from run(), so that a plain read pays nothing for these cases.
[[gnu::noinline]] void ExecutionUnit::finish_unchanged(const Call& call) {
  if (call.command.spec->has(command::kArbitraryKeys)) wrap_ = Effects::Wrap::none;
  confirm_write(call);
  if (call.propagation == Call::Propagation::forced) propagate(call);
}

// Returns false if the request waits for room.
[[gnu::noinline]] bool ExecutionUnit::finish_large_reply(Call& call, size_t reply_begin) {
  const bool refused = call.reply.refused();
  if (refused) call.reply.take_back(reply_begin);
  call.reply.end_reply(container_ != nullptr);
  if (!refused) return true;
  const Evictor& evictor = node_.evictor();
  const bool repeatable = container_ == nullptr && !changed_ && !call.woken && !call.ran_script;
  awaits_room_ = repeatable && evictor.guard() != nullptr && evictor.guard()->holds_for_room(call.session);
  if (awaits_room_) return false;
  call.error_counted = call.ran_script = false;
  if (AtomicUnit* unit = AtomicUnit::of(call)) unit->refuse(evictor.request_refusal());
  if (changed_) {
    call.reply.error(
        fmt::format("ERR This command was executed, but its reply was dropped, because it would come too close to {}.",
                    evictor.hard_limit_text()));
  } else {
    call.reply.error(evictor.request_refusal());
  }
  return true;
}

// A replaced primary has outdated data, so a write that changes nothing there may well change the group's data.
bool ExecutionUnit::confirm_primary(Node& node) {
  return node.commit_gate().waits_for(CommitGate::Requirement::voters) && !node.is_replica() &&
         node.commit_gate().confirm();
}

void ExecutionUnit::note_tracked(const Call& call) {
  const command::CommandInfo& command = call.command;
  constexpr uint64_t kRunsAny = command::kRunsScript | command::kRunsFunction;
  if (command.spec->has(command::kReadonly) && !command.spec->has(kRunsAny)) {
    node_.invalidations().note_read(call.session, *command.spec, call.args);
    // What a script returns may depend on all its keys, once it has read any.
    if (container_ != nullptr && container_->command.spec->has(kRunsAny)) {
      node_.invalidations().note_read(call.session, *container_->command.spec, container_->args);
    }
  }
  // The client still has to get what it reads by a command that waits.
  const bool reads_later = call.blocked && call.session.tracking->mode == server::ClientTracking::Mode::opt_in;
  if (container_ == nullptr && !reads_later) node_.end_caching(call.session, &command);
}

void ExecutionUnit::note_dependence(const Call& call) {
  reply_dependence_ = std::max(reply_dependence_, dependence(call));
  if (container_ == nullptr && call.origin == Origin::client && !call.woken) {
    node_.server().gate().depend_on(reply_dependence_);
  }
}

uint64_t ExecutionUnit::dependence(const Call& call) const {
  if (!node_.unsynced().on() || call.woken || changed_) return kAllThatIsLogged;
  const command::CommandSpec& spec = *call.command.spec;
  if (!call.reply_dependence) return dependence_of(node_, call.request);
  return std::max(*call.reply_dependence,
                  spec.has(command::kRunsFunction) ? node_.unsynced().needed_for_functions() : 0);
}

// Reads of keys that have not changed since what the gate has released, and commands that show no data, need not wait.
uint64_t ExecutionUnit::dependence_of(const Node& node, const Request& request) {
  const command::CommandSpec& spec = request.spec();
  const UnsyncedKeys& unsynced = node.unsynced();
  constexpr uint32_t kMayShowData =
      command::kReadonly | command::kWrite | command::kMayReplicate | command::kRunsTransaction | command::kProtected;
  const bool shows_data = spec.has(kMayShowData) || spec.group == "cluster";
  if (!shows_data && spec.group == "scripting" && (spec.name == "list" || spec.name == "dump")) {
    return unsynced.needed_for_functions();
  }
  if (!shows_data || spec.has(command::kPubsub) || (spec.categories & command::kConnection) != 0) return 0;
  if (!spec.has(command::kReadonly)) return kAllThatIsLogged;
  const auto hash = [&](int at) {
    return node.keys().key_hash(request.session.db, request.args[static_cast<size_t>(at)]);
  };
  if (request.has_one_key()) return unsynced.needed(hash(spec.keys.first));
  for (const command::KeyRange& range : {spec.keys, spec.keys2, spec.keys3}) {
    if (range.find == command::KeyRange::Find::unknown && range.flags != 0) return kAllThatIsLogged;
  }
  const command::KeyPositions keys = request.key_positions();
  uint64_t needed = keys.empty() ? kAllThatIsLogged : 0;  // without keys, it may read any
  if (spec.has(command::kRunsFunction)) needed = std::max(needed, unsynced.needed_for_functions());
  for (const int at : keys) needed = std::max(needed, unsynced.needed(hash(at)));
  return needed;
}

}  // namespace holdfast::node
