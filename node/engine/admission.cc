#include "node/engine/admission.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/text.h"
#include "common/command/command_replies.h"
#include "common/handlers/dispatcher.h"
#include "common/handlers/permissions.h"
#include "common/hello/hello.h"
#include "common/hello/node_notice.h"
#include "node/engine/client_state.h"
#include "node/engine/cluster_control.h"
#include "node/engine/debug_switches.h"
#include "node/engine/evictor.h"
#include "node/engine/execution_unit.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"
#include "node/engine/read_only_links.h"
#include "node/engine/redirections.h"
#include "node/engine/running_script.h"
#include "node/engine/site_writes.h"
#include "node/engine/statistics.h"
#include "node/engine/while_busy.h"

namespace holdfast::node {
namespace {

constexpr std::string_view kRecoveringError = "LOADING This node has restarted and is not yet confirmed as the primary";
constexpr std::string_view kMasterDown =
    "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
constexpr std::string_view kReadOnly = "READONLY You can't write against a read only replica.";
constexpr std::string_view kOutOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";
constexpr std::string_view kQueueFull =
    "ERR This transaction is larger than client-query-buffer-limit, so EXEC will discard it.";
constexpr std::string_view kNoReplicas = "NOREPLICAS Not enough good replicas to write.";
constexpr std::string_view kTooFewVoters =
    "NOREPLICAS Too few voters could confirm this write, so nothing was changed (strict-mode).";
constexpr std::string_view kUncommittedValue =
    "NOREPLICAS Too few voters could confirm this value, and it might be lost (strict-mode).";
constexpr std::string_view kIsolated =
    "NOREPLICAS This primary is isolated from its replicas and sentinels, and may have been replaced.";

// An option or an outdated replica may forbid the commands that have one of these flags.
constexpr uint64_t kGatedFlags = command::kProtected | command::kModule;

bool denied_to_scripts(const command::CommandSpec& spec, const NodeConfig& config) {
  if (!spec.has(command::kNoScript)) return false;
  // The flags are those of Redis 7.0, where WAIT is not marked as blocking.
  const bool blocks = spec.has(command::kBlocking) || spec.name == "wait" || spec.name == "waitaof";
  return !blocks || !config.scripts_call_blocking_commands();
}

std::string memory_error(const Evictor& evictor) {
  if (evictor.outcome() != Evictor::Outcome::no_headroom) return std::string(kOutOfMemory);
  return fmt::format("OOM command not allowed when used memory is close to {}.", evictor.hard_limit_text());
}

std::optional<std::string> refusal_for_sites(Node& node, const Request& request) {
  const SiteWrites* site = site_writes(node.site());
  return site != nullptr ? site->refusal(request) : std::nullopt;
}

}  // namespace

// Flattened because every write passes through here and through write_status().
[[gnu::flatten]] bool Admission::unhindered(const Request& request) const {
  const server::Session& session = request.session;
  const uint64_t flags = request.flags;
  if (!session.authenticated || server::restricted(session) || node_.loading() ||
      node_.server().paused() != server::Server::Pause::none || node_.is_replica() || node_.in_transaction() ||
      (flags & kGatedFlags) != 0 || (session.protocol() == 2 && session.subscribed()) || has_read_only_link(session)) {
    return false;
  }
  if (node_.config().max_memory_bytes != 0 && node_.evictor().wanted()) return false;
  if (const SiteWrites* site = site_writes(node_.site()); site != nullptr && !site->unhindered(request)) [[unlikely]]
    return false;
  return (flags & (command::kWrite | command::kFailsWithDisk)) == 0 || write_status().accepted();
}

bool Admission::hides(const command::CommandInfo* command) const {
  return command != nullptr && (command->spec->categories & node_.config().hidden_types) != 0;
}

void Admission::update_hidden_commands() {
  if (node_.config().hidden_types == 0) return node_.server().set_commands(&node_.table().commands());
  visible_commands_ = node_.table().commands();
  std::erase_if(visible_commands_, [this](const command::CommandInfo* command) { return hides(command); });
  node_.server().set_commands(&visible_commands_);
}

WriteStatus Admission::write_status() const {
  WriteStatus status = node_.role_control()
                           .write_status(node_.server().now())
                           .add(Obstacle::loading, node_.loading_in_place())
                           .add(Obstacle::read_only, node_.is_replica() && node_.config().replica_read_only)
                           .add(Obstacle::busy, !busy_.empty())
                           .add(Obstacle::cluster_down, node_.cluster() != nullptr && !node_.cluster()->table().ok())
                           .add(Obstacle::memory, node_.evictor().exhausted())
                           .add(Obstacle::disk, node_.persistence().write_refusal().has_value());
  if (const SiteWrites* site = site_writes(node_.site())) [[unlikely]]
    status = site->add_obstacles(status);
  const server::Pause pause = node_.server().paused();
  if (pause == server::Pause::none) return status;
  return status.add(Obstacle::paused, pause >= server::Pause::writes).add(Obstacle::hung_disk, holds_for_disk_);
}

// Further writes would fill the memory, and would be lost if this node is replaced without a handover.
void Admission::set_write_waits(const WriteWaits& waits) {
  waits_ = waits;
  const bool holds = waits.disk_hangs && !node_.is_replica();
  if (std::exchange(holds_for_disk_, holds) == holds) return;
  if (holds) {
    node_.server().pause(server::Pause::data, Instant::max(), server::PausePurpose::disk);
  } else {
    node_.server().unpause(server::PausePurpose::disk);
  }
}

// The one list of refusals, in Redis's order. A script is judged in the same order, but for a stale replica's data,
// which come first, and for memory and the slots of its keys, which come last.
std::optional<std::string> Admission::refusal(const Request& request) {
  using From = Request::From;
  const command::CommandSpec& spec = *request.command.spec;
  const NodeConfig& config = node_.config();
  const bool client = request.from == From::client;
  const bool stale = node_.is_replica() && !config.serve_stale_data && (request.flags & command::kStale) == 0 &&
                     !node_.role_control().link_up();
  bool in_multi = false;
  if (client) {
    const ClientState* state = ClientState::if_any(request.session);
    in_multi = state != nullptr && state->transaction.open();
    if (auto refused = refusal_by_row(request, in_multi)) return refused;
  } else if (request.from != From::queue) {
    const bool calls = request.from == From::script;
    if (calls && denied_to_scripts(spec, config) && node_.debug().deny_scripts) {
      return "ERR This Redis command is not allowed from script";
    }
    if (stale) return std::string(calls ? "ERR Can not execute the command on a stale replica" : kMasterDown);
  }
  if (auto refused = refusal_by_user(request, in_multi)) return refused;
  if (has_read_only_link(request.session) && is_denied_to_readers(request)) return std::string(kReadOnly);
  if (request.from == From::queue) return refusal_for_sites(node_, request);
  if (client) {
    const Redirections* cluster = node_.redirections();
    if (auto redirected = cluster == nullptr ? redirection(request) : cluster->refusal(request)) return redirected;
  }
  const bool takes_memory = (request.flags & command::kDenyOom) != 0;
  if (config.max_memory_bytes != 0 && (client || takes_memory)) node_.evictor().make_room();
  // Reading the status may disconnect the writers of an isolated primary, so a script that has begun to write skips it.
  const bool concerned = client || takes_memory || (request.flags & command::kWrite) != 0;
  const WriteStatus status = concerned ? write_status() : WriteStatus();
  const bool out_of_memory = takes_memory && status.has(Obstacle::memory);
  if (client && out_of_memory) return memory_error(node_.evictor());
  if (client && status.has(Obstacle::recovering) && !spec.has(command::kLoading)) {
    const bool pings_in_vain = spec.name == "ping" && !node_.role_control().needs_pong();
    if (!spec.has(command::kWhileRecovering) || pings_in_vain) return std::string(kRecoveringError);
  }
  if (auto refused = refusal_to_write(request, status)) return refused;
  if (auto refused = refusal_for_sites(node_, request)) return refused;
  if (!client) return out_of_memory ? std::optional(memory_error(node_.evictor())) : std::nullopt;
  if (auto refused = server::refusal_while_subscribed(request.session, request.command)) return refused;
  if (stale) return std::string(kMasterDown);
  if (node_.loading_in_place() && needs_data(request)) return std::string(kLoadingError);
  if (node_.loading() && !node_.loading_in_place() && (request.flags & command::kNoAsyncLoading) != 0) {
    return std::string(kLoadingError);
  }
  if (status.has(Obstacle::busy) && !runs_while_busy(request.command, request.session.link != nullptr)) return busy_;
  if (status.has(Obstacle::too_few_voters) && shows_uncommitted(request)) return std::string(kUncommittedValue);
  return std::nullopt;
}

bool Admission::shows_uncommitted(const Request& request) const {
  const server::ReplyGate& gate = node_.server().gate();
  if (!gate.holding()) return false;
  if (request.command.spec->has(command::kRunsTransaction)) return (request.flags & command::kReadonly) != 0;
  return ExecutionUnit::dependence_of(node_, request) > gate.released();
}

std::optional<std::string> Admission::refusal_by_option(const Request& request) const {
  if (hides(&request.command)) return command::unknown_command_error(request.args);
  if (request.spec().has(command::kProtected)) {
    const auto allow = node_.config().debug;
    const bool sleep = request.args.size() > 1 && iequals(request.args[1], "sleep");
    const bool allowed =
        allow == NodeConfig::Allow::yes || ((sleep || allow == NodeConfig::Allow::local) && request.session.is_local());
    if (!allowed) {
      return fmt::format(
          "ERR {} command not allowed. If the enable-debug-command option is set to \"local\", you can run it from a "
          "local connection, otherwise you need to set this option in the configuration file, and then restart the "
          "server.",
          to_upper(request.command.name));
    }
  }
  return std::nullopt;
}

std::optional<std::string> Admission::refusal_by_row(const Request& request, bool in_multi) const {
  const command::CommandSpec& spec = *request.command.spec;
  if (spec.has(kGatedFlags)) {
    if (auto refused = refusal_by_option(request)) return refused;
  }
  if (auto refused = server::refusal_before_login(node_.server(), request.session, spec)) return refused;
  if (!in_multi) return std::nullopt;
  if (spec.has(command::kNoMulti)) return "ERR Command not allowed inside a transaction";
  // maxmemory does not limit the queue, because a full node must accept the transactions that free its memory.
  const size_t queued = ClientState::of(request.session).transaction.queued_bytes();
  if (queued > node_.server().settings.max_query_bytes && !spec.has(command::kNeverQueued))
    return std::string(kQueueFull);
  return std::nullopt;
}

std::optional<std::string> Admission::refusal_by_user(const Request& request, bool in_multi) const {
  const int id = request.command.id;
  switch (request.from) {
    case Request::From::client:
      if (in_multi) {
        const int db = ClientState::of(request.session).transaction.selected_db().value_or(request.session.db);
        return server::refusal_in_multi(node_.server(), request.session, db, id, request.args);
      }
      return server::refusal_by_user(node_.server(), request.session, id, request.args);
    case Request::From::queue:
      return server::refusal_in_exec(node_.server(), request.session, id, request.args);
    case Request::From::script: {
      const RunningScript* script = node_.running_script();
      const int db = script == nullptr ? request.session.db : script->db();
      return server::refusal_in_script(node_.server(), request.session, db, id, request.args);
    }
    case Request::From::script_start:
      break;  // the client was allowed to call it
  }
  return std::nullopt;
}

std::optional<std::string> Admission::redirection(const Request& request) const {
  if (!request.session.takes_redirects || !node_.is_replica() || has_read_only_link(request.session))
    return std::nullopt;
  const ClientState* state = ClientState::if_any(request.session);
  const bool may_read = state != nullptr && state->reads_replicas;
  const bool reads = request.command.spec->has(command::kReadonly) && !may_read;
  if ((request.flags & command::kWrite) == 0 && !reads) return std::nullopt;
  const Endpoint primary = node_.role_control().primary();
  return fmt::format("REDIRECT {}:{}", primary.host, primary.port);
}

std::optional<std::string> Admission::refusal_to_write(const Request& request, WriteStatus status) const {
  const command::CommandSpec& spec = *request.command.spec;
  const bool client = request.from == Request::From::client;
  const bool writes = (request.flags & command::kWrite) != 0;
  if (request.read_only && request.from == Request::From::script_start && writes) {
    return "ERR Can not execute a script with write flag using *_ro command.";
  }
  if (request.read_only && request.from == Request::From::script &&
      spec.has(command::kWrite | command::kMayReplicate)) {
    return "ERR Write commands are not allowed from read-only scripts.";
  }
  // Comes before the check of the disk: client libraries look for the new primary only after READONLY.
  if (writes && status.has(Obstacle::read_only)) return std::string(kReadOnly);
  // PING warns that writes would fail, which does not concern the read port. Its pools would discard working connections.
  if (status.has(Obstacle::disk) &&
      (writes || (client && spec.has(command::kFailsWithDisk) && !has_read_only_link(request.session)))) {
    return node_.persistence().write_refusal();
  }
  // Redis would not reply at all. Other clients still get PONG, because their pools check connections with it before a read.
  if (waits_.disk_hangs && client && spec.has(command::kFailsWithDisk) && is_sentinel(request.session)) {
    return std::string(kHungDiskError);
  }
  if (!writes || node_.is_replica()) return std::nullopt;
  // A write that a script would make cannot wait.
  const bool cannot_wait = status.has(Obstacle::fenced, Obstacle::draining) && request.from == Request::From::script;
  if (status.has(Obstacle::too_few_voters) || cannot_wait) return std::string(kTooFewVoters);
  if (status.has(Obstacle::min_replicas)) return std::string(kNoReplicas);
  if (status.has(Obstacle::isolated)) return std::string(kIsolated);
  return std::nullopt;
}

// A member of a cluster that loads its primary's data knows the cluster as well as ever, and operators ask it just then. Who has
// only started would send clients to the primaries of old: they ask another.
bool Admission::needs_data(const Request& request) const {
  if ((request.flags & command::kLoading) != 0) return false;
  const ClusterControl* cluster = node_.cluster();
  return cluster == nullptr || !cluster->joined() || !node_.is_replica() || request.command.spec->group != "cluster";
}

bool Admission::paused(const Request& request) const {
  const auto args = request.args;
  const bool may_change = (request.flags & (command::kWrite | command::kMayReplicate)) != 0;
  switch (node_.server().paused()) {
    case server::Server::Pause::none:
      return false;
    case server::Server::Pause::all:
      return request.session.type != server::ClientType::replica;
    case server::Server::Pause::data: {
      // The order that ends this pause comes behind the sentinel's hellos.
      const bool hello = args.size() == 3 && iequals(args[0], "publish") && args[1] == kHelloChannel;
      const WriteStatus status = write_status();
      const bool holds = status.has(Obstacle::fenced, Obstacle::draining, Obstacle::hung_disk);
      if (hello || !holds || status.has(Obstacle::too_few_voters)) return false;
      break;
    }
    case server::Server::Pause::writes:
      break;
  }
  return request.session.type != server::ClientType::replica && may_change;
}

std::optional<std::string> Admission::refusal_to_start(Request request, const scripting::ScriptFlags& declared,
                                                       bool read_only) {
  if (declared.no_cluster && node_.redirections() != nullptr) {
    return "ERR Can not run script on cluster, 'no-cluster' flag is set.";
  }
  request.from = Request::From::script_start;
  request.read_only = read_only;
  request.flags = 0;
  if (declared.allow_stale) request.flags |= command::kStale;
  if (declared.declared && !declared.no_writes) request.flags |= command::kWrite;
  if (declared.declared && !declared.needs_no_memory()) request.flags |= command::kDenyOom;
  return refusal(request);
}

// Flattened so that the commands of a script do not pay for the checks that concern only clients.
[[gnu::flatten]] std::optional<std::string> Admission::script_refusal(ScriptRights& rights, server::Session& caller,
                                                                      CommandTable::Entry* command,
                                                                      std::span<const std::string_view> args) {
  std::optional<std::string> refused;
  command::CommandInfo* rejected = command;
  if (command != nullptr && !hides(command)) {
    Request request(caller, args, *command, Origin::client, Request::From::script);
    request.read_only = rights.read_only;
    if (rights.has_written) request.flags &= ~uint64_t{command::kWrite | command::kDenyOom};
    if (rights.allow_oom) request.flags &= ~uint64_t{command::kDenyOom};
    refused = refusal(request);
    if (!refused && node_.redirections() != nullptr) refused = node_.redirections()->refusal_in_script(rights, request);
    if (!refused && command->spec->has(command::kWrite)) rights.has_written = true;
    if (command->spec->has(command::kDenyOom)) rights.needed_memory = true;
  } else if (const auto error = node_.table().lookup_error(args);
             error.reason == command::LookupError::Reason::arity && !hides(error.command)) {
    refused = "ERR Wrong number of args calling Redis command from script";
    rejected = error.command;
  } else {
    refused = "ERR Unknown Redis command called from script";
  }
  if (refused) {
    if (rejected != nullptr) ++rejected->stats.rejected;
    node_.statistics().count_error("-" + *refused);
  }
  return refused;
}

}  // namespace holdfast::node
