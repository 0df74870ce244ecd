#include "node/engine/node.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/command/command_replies.h"
#include "common/handlers/permissions.h"
#include "common/hello/pulse.h"
#include "common/log/log.h"
#include "common/resp/reply.h"
#include "common/server/http_guard.h"
#include "common/session/client_tracking.h"
#include "node/engine/active_expiry.h"
#include "node/engine/admission.h"
#include "node/engine/atomic_unit.h"
#include "node/engine/client_state.h"
#include "node/engine/commit_gate.h"
#include "node/engine/debug_switches.h"
#include "node/engine/evictor.h"
#include "node/engine/execution_unit.h"
#include "node/engine/flush_waits.h"
#include "node/engine/foreign_migrations.h"
#include "node/engine/hot_keys.h"
#include "node/engine/libraries.h"
#include "node/engine/link_control.h"
#include "node/engine/local_expiries.h"
#include "node/engine/lost_slots.h"
#include "node/engine/memory_analyses.h"
#include "node/engine/monitors.h"
#include "node/engine/persistence_control.h"
#include "node/engine/prefetcher.h"
#include "node/engine/process_control.h"
#include "node/engine/read_escort.h"
#include "node/engine/read_only_links.h"
#include "node/engine/redirections.h"
#include "node/engine/replay_errors.h"
#include "node/engine/settings_control.h"
#include "node/engine/site_control.h"
#include "node/engine/site_replay.h"
#include "node/engine/site_writes.h"
#include "node/engine/statistics.h"
#include "node/engine/unit_memory.h"
#include "node/engine/unsynced_keys.h"
#include "node/keyspace/compression_cycle.h"
#include "node/scripting/script_cache.h"
#include "node/tracking/invalidations.h"
#include "node/transactions/watch_table.h"

namespace holdfast::node {

Node::Node(int databases, NodeConfig config, CommandTable table, Parts parts)
    : config_(std::move(config)),
      parts_(parts),
      keys_(parts.cluster == nullptr ? databases : 1, parts.random, parts.cluster != nullptr),
      commands_(std::move(table)),
      prefetcher_(std::make_unique<Prefetcher>(keys_, commands_.table())),
      unsynced_(std::make_unique<UnsyncedKeys>()),
      commit_gate_(std::make_unique<CommitGate>(effects_, *unsynced_)),
      watches_(std::make_unique<WatchTable>()),
      redirections_(parts.cluster == nullptr ? nullptr : std::make_unique<Redirections>(*this, *parts.cluster)),
      admission_(std::make_unique<Admission>(*this)),
      blocking_(std::make_unique<Blocking>(*this)),
      monitors_(std::make_unique<Monitors>()),
      statistics_(std::make_unique<Statistics>(*this)),
      evictor_(std::make_unique<Evictor>(*this)),
      active_expiry_(std::make_unique<ActiveExpiry>(*this)),
      local_expiries_(std::make_unique<LocalExpiries>()),
      invalidations_(std::make_unique<Invalidations>(keys_, parts.random)),
      libraries_(std::make_unique<Libraries>(parts.clock, parts.random, config_.script_memory_limit)),
      flush_waits_(std::make_unique<FlushWaits>(*this)),
      lost_slots_(std::make_unique<LostSlots>(*this)),
      foreign_migrations_(std::make_unique<ForeignMigrations>(*this)),
      compaction_(std::make_unique<CompactionState>()),
      compression_(std::make_unique<CompressionCount>()),
      debug_(std::make_unique<DebugSwitches>()),
      memory_analyses_(std::make_unique<MemoryAnalyses>(*this)) {
  for (KeyspaceObserver* observer :
       std::initializer_list<KeyspaceObserver*>{unsynced_.get(), this, watches_.get(), &blocking_->observer(),
                                                local_expiries_.get(), invalidations_.get(), memory_analyses_.get()}) {
    keys_.add_observer(*observer);
  }
  watch_keys(publishes_of_keys());
  keys_.set_access_rules(config_.access);
  invalidations_->limit_keys(config_.tracking_table_max_keys);
}

Node::~Node() = default;

void Node::attach(server::Server& server) {
  server_ = &server;
  server.report_to(activity_);
  commit_gate_->attach(server);
  invalidations_->attach(server, [this] { return parts_.process.used_memory(); });
  commands_.attach(server);
  admission_->update_hidden_commands();
}

bool Node::rename_command(std::string_view from, std::string_view to) {
  const bool renamed = commands_.rename(from, to);
  if (server_ != nullptr) admission_->update_hidden_commands();
  return renamed;
}

// --- The path of a request ---

CommandTable::Entry* Node::look_up_order(std::span<const std::string_view> args) const {
  if (!parts_.role.takes_order(args) && (pulses_ == nullptr || !parse_pulse_request(args))) return nullptr;
  CommandTable::Entry* entry = commands_.table().find(args[0]);
  return entry != nullptr && entry->spec->name == "slaveof" ? entry : nullptr;
}

server::Outcome Node::handle(server::Session& session, std::span<const std::string_view> args, size_t number) {
  return dispatch(session, args, number, Origin::client);
}

void Node::prefetch(std::span<const Upcoming> requests) { prefetcher_->prefetch(requests); }

// While replies fill the memory, a read that may have a large one counts as growth. PUBLISH never does, because a
// sentinel's PING must not wait behind its hello.
static MemoryBudget::Growth growth_of(const Request& request, const MemoryBudget& budget) {
  using namespace command;  // flags
  using enum MemoryBudget::Growth;
  const uint64_t flags = request.flags;
  if ((flags & kDenyOom) != 0 || ((flags & (kReadonly | kFast)) == kReadonly && budget.output_limit())) return certain;
  if ((flags & (kRunsScript | kRunsFunction)) != 0 && (flags & (kWrite | kMayReplicate)) != 0) {
    const ClientState* client = ClientState::if_any(request.session);
    return client != nullptr && client->script_grew ? certain : unknown;
  }
  return (flags & kWrite) != 0 ? by_snapshot : none;
}

[[gnu::always_inline]] static inline server::Outcome run_unit(Node& node, const Request& request, bool unhindered) {
  ExecutionUnit unit(node, request, unhindered);
  return unit.run(request) || !unit.awaits_room() ? server::Outcome::done : server::Outcome::retry_later;
}

// Returns false if the queue has no room. A large transaction that EXEC will discard anyway stops growing.
[[gnu::noinline]] static bool queue_command(Node& node, Transaction& transaction, const Request& request) {
  const size_t before = transaction.queued_bytes();
  if (transaction.refused() && before >= resp::MemoryRoom::kStep) return true;
  transaction.queue(request.args, request.flags);
  return request.origin != Origin::client || UnitMemory::admits_queue(node, transaction, before);
}

[[gnu::noinline]] server::Outcome Node::run_escorted(Request& request) {
  if (read_escort_->defers_reads()) {
    server_->defer(request.session);
    return server::Outcome::retry_later;
  }
  read_escort_->last_reader = request.session.id;
  read_escort_->begin_read(server_->now(), is_replica());
  const server::Outcome outcome = run_unit(*this, request, false);
  read_escort_->end_read(server_->now());
  return outcome;
}

// Inlined into dispatch(), its only caller, to save every request a stack frame.
[[gnu::always_inline]] inline server::Outcome Node::execute(Request& request) {
  server::Session& session = request.session;
  session.last_command = request.command.name;
  ClientState* client = session.data == nullptr ? nullptr : &ClientState::of(session);
  const bool in_multi = client != nullptr && client->transaction.open();
  bool unhindered = false;
  if (request.origin == Origin::client) {
    if (redirections_ != nullptr) [[unlikely]]
      parts_.cluster->catch_up(server_->now());
    unhindered = !in_multi && admission_->unhindered(request);
    if (unhindered || running_script() == nullptr) {  // a busy script stays visible while it lets other requests in
      activity_.serve(session);
      activity_.begin(request.command);
    }
    if (!unhindered || (redirections_ != nullptr && !redirections_->serves(request))) {
      request.flags = flags_of(request);
      if (client != nullptr) client->begin_command();
      if (const auto refused = admission_->refusal(request)) {
        reject(session, &request.command, *refused);
        return server::Outcome::done;
      }
      if (admission_->paused(request)) {
        server_->hold_until_unpaused(session);
        return server::Outcome::retry_later;
      }
      if (read_escort_ != nullptr && read_escort_->catches_up()) {
        server_->defer(session);
        return server::Outcome::retry_later;
      }
      if (SiteWrites* site = site_writes(site_); site != nullptr && site->holds(request))
        return server::Outcome::retry_later;
      if (evictor_->pressure() >= MemoryPressure::high &&
          evictor_->guard()->holds(session, growth_of(request, evictor_->guard()->budget())))
        return server::Outcome::retry_later;
      const bool runs = !in_multi || request.spec().has(command::kNeverQueued);
      // A replica that is promoted still has the queue of the read port's clients.
      if (runs && ReadEscort::is_needed_by(request) && read_escort_ != nullptr && !in_transaction() &&
          (is_replica() || has_read_only_link(session)))
        return run_escorted(request);
    }
  } else if (request.origin == Origin::primary) {
    activity_.serve_primary();
    activity_.begin(request.command);
    if (lost_slots_->trimming()) [[unlikely]]
      lost_slots_->finish_trim_for(request);
    if (config_.max_memory_bytes != 0) evictor_->make_room();
  }
  if (in_multi && !request.spec().has(command::kNeverQueued)) {
    if (!queue_command(*this, client->transaction, request)) {
      reject(session, &request.command, evictor_->request_refusal());
      return server::Outcome::done;
    }
    if (request.spec().name == "select") {
      if (const auto db = parse_int64(request.args[1])) client->transaction.select_db(static_cast<int>(*db));
    }
    session.reply().simple("QUEUED");
    if (server_->gate().holding()) server_->gate().depend_on(0);
    return server::Outcome::done;
  }
  // A client's command begins where the previous one ended, which saves reading the clock. The AOF loader refreshes the
  // time periodically.
  if (request.origin == Origin::primary) server_->refresh_now();
  return run_unit(*this, request, unhindered);
}

CommandTable::Entry* Node::look_up(const server::Session& session, std::span<const std::string_view> args,
                                   size_t number) const {
  CommandTable::Entry* known = prefetcher_->find(session, number).command;
  return known != nullptr ? known : look_up(args);
}

server::Outcome Node::dispatch(server::Session& session, std::span<const std::string_view> args, size_t number,
                               Origin origin) {
  const Prefetcher::Known& known = prefetcher_->find(session, number);
  CommandTable::Entry* command = known.command != nullptr ? known.command : look_up(args);
  if (command == nullptr) {
    reject_unknown(session, args, origin);
    return server::Outcome::done;
  }
  Request request(session, args, *command, origin, Request::From::client, known.hashes);
  // In cluster mode the key's hash is needed twice, for its slot and for the table.
  if (KnownHash& key = request.context.hashes.key; redirections_ != nullptr && key.data == nullptr) [[unlikely]] {
    if (const size_t at = first_key_position(request.spec(), args); at != 0) key = keys_.hash_ahead(0, args[at]);
  }
  return execute(request);
}

// Returns whether this primary replicates the request's change of users or options, which must then wait like a write.
[[gnu::noinline]] bool Node::changes_group(const Request& request) {
  if (settings_ == nullptr || is_replica() || !settings_->machine().enabled() ||
      settings_->recorded_by(request.session, request.command.name, request.args).empty()) {
    return false;
  }
  ClientState::of(request.session).changes_group = true;
  return true;
}

uint64_t Node::flags_of(const Request& request) {
  const command::CommandSpec& spec = request.spec();
  uint64_t flags = spec.flags;
  if (spec.has(command::kRunsTransaction)) {
    // A flag that exempts a command from a refusal counts only if all queued commands have it.
    constexpr uint64_t kAllowing = command::kStale | command::kLoading;
    const Transaction& transaction = ClientState::of(request.session).transaction;
    flags = ((flags | transaction.flags()) & ~kAllowing) | (flags & transaction.common_flags() & kAllowing);
  }
  if (site_writes(site_) != nullptr && is_debug_populate(request)) flags |= command::kWrite;
  if (spec.has(command::kAdmin) && changes_group(request)) flags |= command::kMayReplicate;
  scripting::ScriptFlags declared;
  if (spec.has(command::kRunsScript)) declared = scripts().flags_of(request.args[1]);
  if (spec.has(command::kRunsFunction)) declared = libraries_->flags_of(request.args[1]);
  if (!declared.declared) return flags;
  flags &= ~uint64_t{command::kMayReplicate};
  if (!declared.no_writes) flags |= command::kWrite;
  if (!declared.needs_no_memory()) flags |= command::kDenyOom;
  return flags;
}

void Node::end_caching(server::Session& session, const command::CommandInfo* command) {
  const bool of_client =
      command != nullptr && command->spec->group == "connection" && command->name.find('|') != std::string::npos;
  const ClientState* client = ClientState::if_any(session);
  if (!of_client && (client == nullptr || !client->transaction.open())) session.tracking->said_caching = false;
}

void Node::reject(server::Session& session, command::CommandInfo* command, std::string_view error) {
  if (server_->gate().holding()) server_->gate().depend_on(0);
  if (session.tracking != nullptr) end_caching(session, nullptr);
  const bool exec = command != nullptr && command->spec->has(command::kRunsTransaction);
  if (exec || session.data != nullptr) {
    Transaction& transaction = ClientState::of(session).transaction;
    transaction.refuse();
    if (exec) {
      transaction.discard();
      watches_->unwatch(transaction);
    }
  }
  if (!exec || cluster::is_redirection(error)) return statistics_->counters.reject(session, command, error);
  // A refused EXEC ends the transaction: Redis discards it and says why.
  if (error.starts_with("ERR ")) error.remove_prefix(4);
  statistics_->counters.reject(session, command, fmt::format("EXECABORT Transaction discarded because of: {}", error));
}

void Node::reject_unknown(server::Session& session, std::span<const std::string_view> args, Origin origin) {
  if (origin == Origin::client && server::is_http_word(args[0])) return server_->refuse_http(session);
  const command::LookupError error = table().lookup_error(args);
  const bool hidden = origin == Origin::client && admission_->hides(error.command);
  const std::string text = hidden ? command::unknown_command_error(args) : command::lookup_error_text(error, args);
  // A transaction from the primary stays open, so that its other commands are still applied.
  if (origin == Origin::primary) return statistics_->counters.reject(session, error.command, text);
  reject(session, error.command, text);
}

// --- The AOF and the replication stream ---

void Node::execute_from_primary(server::Session& session, std::span<const std::string_view> args) {
  SiteReplay* const replay = site_.has_state ? site_.replay : nullptr;
  if (replay != nullptr) replay->begin_transaction();
  session.reply().truncate_large_replies();
  dispatch(session, args, kAlone, Origin::primary);
  if (replay != nullptr) replay->end_transaction();
  check_primary_reply(session.reply().buffer(), args);
  session.reply().buffer().clear();
}

// The primary accepted the command, so the data sets differ after an error.
void Node::check_primary_reply(std::string_view reply, std::span<const std::string_view> args) {
  if (!reply.starts_with('-')) {
    if (replay_dialect_ == CommandDialect::valkey && differs_in_valkey(args) && !reply.starts_with("+QUEUED")) {
      parts_.replication.command_not_applied(args[0], kDiffersInValkey);
    }
    return;
  }
  // The primary's filter is full too, unless it has other hashes or this node's defaults have made it non-scaling.
  if (reply.starts_with(kFullFilterReply) && replay_dialect_ != CommandDialect::valkey && config_.bloom.expansion != 0)
    return;
  ++statistics_->counters.unexpected_error_replies;
  // The arguments of an unknown command may hold anything, even the password of a misspelt AUTH.
  parts_.replication.command_not_applied(args[0], resp::without_arguments(reply.substr(1, reply.find('\r') - 1)));
  if (config_.panic_on_replicated_errors) {
    parts_.process.panic(
        fmt::format("This replica panicked sending an error to its master after processing the command '{}'",
                    args[0].substr(0, 128)));
  }
}

static void count_logged_problem(Statistics& statistics, std::string_view verb, std::string_view problem,
                                 std::string_view command) {
  constexpr uint64_t kMaxLines = 10;
  const uint64_t count = ++statistics.counters.unexpected_error_replies;
  if (count > kMaxLines) return;
  log::warning("The append-only file has a command that {} here: '{}' after processing the command '{}'{}", verb,
               problem, command.substr(0, 128),
               count == kMaxLines ? ". Further ones are only counted (unexpected_error_replies)" : "");
}

bool Node::execute_from_log(server::Session& session, std::span<const std::string_view> args, size_t number) {
  session.reply().truncate_large_replies();
  dispatch(session, args, number, Origin::log);
  if (session.reply().buffer().starts_with('-')) [[unlikely]] {
    if (!take_logged_error(session.reply().buffer(), args)) return false;
  } else if (replay_dialect_ == CommandDialect::valkey && differs_in_valkey(args)) {
    count_logged_problem(*statistics_, "may differ", kDiffersInValkey, args[0]);
  }
  session.reply().buffer().clear();
  return true;
}

// Returns whether the load may continue.
bool Node::take_logged_error(std::string_view reply, std::span<const std::string_view> args) {
  if (config_.panic_on_logged_errors) {
    parts_.process.panic(
        fmt::format("This server panicked sending an error to its AOF-loading-client after processing the command '{}'",
                    args[0].substr(0, 128)));
  }
  if (is_not_understood(args[0], reply)) return false;
  count_logged_problem(*statistics_, "fails", resp::without_arguments(reply.substr(1, reply.find('\r') - 1)), args[0]);
  return true;
}

// --- Scripts ---

scripting::ScriptCache& Node::scripts() {
  if (scripts_ == nullptr) {
    scripts_ = std::make_unique<scripting::ScriptCache>(parts_.random, statistics_->counters.evicted_scripts);
    scripts_->interpreter().limit_memory(config_.script_memory_limit);
  }
  return *scripts_;
}

void Node::forget_scripts(Keyspace::Free how) {
  if (scripts_ == nullptr) return;
  const size_t count = scripts_->size();
  OtherGarbage garbage{.bytes = scripts_->interpreter().memory_bytes()};
  garbage.content = std::move(scripts_);
  Reclaimer* reclaimer = keys_.reclaimer();
  if (how == Keyspace::Free::lazily && reclaimer != nullptr) reclaimer->reclaim(std::move(garbage), count);
}

uint64_t Node::script_memory() const {
  return libraries_->interpreter_bytes() + (scripts_ == nullptr ? 0 : scripts_->interpreter().memory_bytes());
}

scripting::Interpreter* Node::littered_interpreter() {
  if (scripts_ != nullptr && scripts_->interpreter().state().wants_collection()) return &scripts_->interpreter();
  if (libraries_->has_interpreter() && libraries_->interpreter().state().wants_collection())
    return &libraries_->interpreter();
  return nullptr;
}

// Collecting takes less time than the scripts took to allocate, but at a low share it would still last many seconds.
double Node::script_garbage_share() {
  constexpr double kUsualShare = 0.1, kFastShare = 0.75;
  scripting::Interpreter* littered = littered_interpreter();
  if (littered == nullptr) return 0;
  return littered->state().wants_fast_collection() ? kFastShare : kUsualShare;
}

bool Node::collect_script_garbage(Instant until) {
  constexpr int kBetweenLooks = 4;
  while (scripting::Interpreter* littered = littered_interpreter()) {
    for (int i = 0; i < kBetweenLooks && littered->state().wants_collection(); ++i) littered->state().collect_step();
    if (parts_.clock.now() >= until) return true;
  }
  return false;
}

// --- Clients ---

void Node::closed(server::Session& session) {
  activity_.closed(session);
  blocking_->forget(session.id);
  monitors_->remove(session);
  invalidations_->dismiss(session);
  if (session.data != nullptr) {
    ClientState& client = ClientState::of(session);
    watches_->unwatch(client.transaction);
    if (client.wait_token != 0) parts_.acknowledgements.cancel_wait(client.wait_token);
    client.wait_token = 0;
    client.wait_ends = false;
  }
  parts_.replication.session_closed(session);
}

void Node::tracking_set(server::Session& session) { invalidations_->enlist(session); }

void Node::tracking_ends(server::Session& session) { invalidations_->pause(session); }

void Node::reset(server::Session& session) {
  invalidations_->dismiss(session);
  monitors_->remove(session);
  session.monitor = false;
  if (session.data == nullptr) return;
  ClientState& client = ClientState::of(session);
  client.transaction.discard();
  watches_->unwatch(client.transaction);
  client.reads_replicas = false;
  client.asking = 0;
}

bool Node::unblock(server::Session& session, bool with_error) {
  constexpr std::string_view kUnblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK";
  const std::string_view error = with_error ? kUnblocked : "";
  if (blocking_->waits(session)) {
    blocking_->end_wait(session, error);
    return true;
  }
  if (site_.configured && site_.control->unblock(session, error)) return true;
  if (session.data == nullptr || ClientState::of(session).wait_token == 0) return false;
  ClientState& client = ClientState::of(session);
  parts_.acknowledgements.cancel_wait(std::exchange(client.wait_token, 0));
  client.wait_ends = false;
  session.answer([&](resp::Writer& reply) {
    if (with_error || client.waits_in == ClientState::Wait::move) {
      reply.error(kUnblocked);
      statistics_->count_error(fmt::format("-{}", kUnblocked));
    } else if (client.waits_in == ClientState::Wait::setslot) {
      reply.ok();
    } else if (client.waits_in == ClientState::Wait::waitaof) {
      answer_waitaof(session);
    } else {
      reply.integer(static_cast<int64_t>(parts_.acknowledgements.acked(client.written_offset)));
    }
  });
  return true;
}

void Node::note_write(server::Session& session) {
  if (const int64_t offset = parts_.replication.offset(); offset > 0) ClientState::of(session).written_offset = offset;
  if (const AofOffset end = parts_.persistence.aof_offset(); end > AofOffset{})
    ClientState::of(session).aof_offset = end;
}

void Node::answer_waitaof(server::Session& session) {
  const ClientState& client = ClientState::of(session);
  const bool local = parts_.persistence.aof_enabled() && parts_.persistence.synced_offset() >= client.aof_offset;
  session.reply().array(2);
  session.reply().integer(local ? 1 : 0);
  session.reply().integer(static_cast<int64_t>(parts_.acknowledgements.acked_synced(client.written_offset)));
}

int64_t Node::queued_commands(const server::Session& session) const {
  const ClientState* client = ClientState::if_any(session);
  return client != nullptr && client->transaction.open() ? static_cast<int64_t>(client->transaction.size()) : -1;
}

size_t Node::watched_keys(const server::Session& session) const {
  const ClientState* client = ClientState::if_any(session);
  return client == nullptr ? 0 : client->transaction.watched_keys();
}

std::string Node::client_flags(const server::Session& session) const {
  std::string flags;
  if (const ClientState* client = ClientState::if_any(session)) {
    if (client->transaction.open()) flags += 'x';
    if (client->transaction.stale()) flags += 'd';
    if (client->reads_replicas) flags += 'r';
  }
  return flags;
}

// --- Without a request ---

void Node::configure(const NodeConfig& config) {
  const bool limit_changed = config_.max_memory_bytes != config.max_memory_bytes;
  config_ = config;
  if (server_ != nullptr) {
    server_->settings.answers_as = config_.answers_as;
    admission_->update_hidden_commands();
  }
  keys_.set_lazy_free({.expired = config_.lazyfree_expire, .overwritten = config_.lazyfree_server_del});
  keys_.set_access_rules(config_.access);
  watch_keys(publishes_of_keys());
  invalidations_->limit_keys(config_.tracking_table_max_keys);
  if (limit_changed) evictor_->limit_changed();
  if (scripts_ != nullptr) scripts_->interpreter().limit_memory(config_.script_memory_limit);
  libraries_->limit_memory(config_.script_memory_limit);
  statistics_->update_threshold();
  statistics_->slowlog.trim(config_.slowlog_max_length);
  statistics_->large_requests.trim(config_.large_requests_kept);
  statistics_->large_replies.trim(config_.large_replies_kept);
  if (!config_.latency_tracking) statistics_->latency.reset_commands();
}

void Node::reset_stats() {
  for (command::CommandInfo* info : table().commands()) {
    info->stats = {};
    for (command::CommandInfo* child : info->subcommands) child->stats = {};
  }
  keys_.reset_stats();
  compaction_->count = {};
  compaction_->total_time = Nanos(0);
  statistics_->reset();
  server_->stats = {};
  server_->denials.reset_counts();
  parts_.replication.reset_stats();
  parts_.persistence.reset_stats();
  evictor_->reset_stats();
}

void Node::end_turn() {
  // A turn may end during a long script, whose client is in the middle of a reply.
  if (in_transaction()) return;
  activity_.turn_ended(server_->now());
  if (invalidations_->on()) invalidations_->end_turn();
}

void Node::pass_on_removals() {
  effects_.flush(Effects::Wrap::none);
  if (invalidations_->any() && !in_transaction()) invalidations_->tell();
}

void Node::tick() {
  if (redirections_ != nullptr && redirections_->changed()) blocking_->end_redirected();
  if (debug_->cron_paused) return;
  statistics_->hot_keys().tick();
  statistics_->sample_rates(parts_.clock.now());
  active_expiry_->begin();
}

// --- KeyspaceObserver ---

void Node::before_change(int db, std::string_view key, const Entry* before) {
  if (before == nullptr) notify(kNotifyNew, "new", db, key);
}

void Node::missed(int db, std::string_view key) { notify(kNotifyKeyMiss, "keymiss", db, key); }

void Node::expired(int db, std::string_view key) {
  const std::string_view words[] = {config_.lazyfree_expire ? "UNLINK" : "DEL", key};
  effects_.push_always({.db = db, .argv = words, .expiry = true});
  notify(kNotifyExpired, "expired", db, key);
}

void Node::elements_expired(int db, std::string_view key, std::span<const std::string> fields, bool gone) {
  statistics_->counters.expired_fields += fields.size();
  std::vector<std::string_view> words{"HDEL", key};
  words.insert(words.end(), fields.begin(), fields.end());
  effects_.push_always({.db = db, .argv = words, .expiry = true});
  notify(kNotifyHash, "hexpired", db, key);
  if (gone) notify(kNotifyGeneric, "del", db, key);
}

// Channel names and event names: Redis's documentation of keyspace notifications.
void Node::publish_event(std::string_view event, int db, std::string_view key) {
  if (server_ == nullptr) return;
  if (atomic_unit_ != nullptr) {
    return atomic_unit_->defer(
        [this, db, what = std::string(event), name = std::string(key)] { publish_event(what, db, name); });
  }
  if (foreign_migrations_->importing() && foreign_migrations_->hides(cluster::slot_of(key))) return;
  const uint32_t wanted = config_.notify_events;
  const auto publish = [&](const std::string& channel, std::string_view text) {
    const bool received = server_->pubsub.publish(channel, text) > 0;
    // Replicating a miss would turn a read into a write, even while writes are paused.
    if (links_ != nullptr && event != "keymiss") links_->notified(channel, text, received);
  };
  if ((wanted & kNotifyKeyspace) != 0) publish(fmt::format("__keyspace@{}__:{}", db, key), event);
  if ((wanted & kNotifyKeyevent) != 0) publish(fmt::format("__keyevent@{}__:{}", db, event), key);
}

}  // namespace holdfast::node
