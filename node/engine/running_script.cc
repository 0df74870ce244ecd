#include "node/engine/running_script.h"

#include <algorithm>

#include "common/access/catalog.h"
#include "common/access/users.h"
#include "common/base/text.h"
#include "common/handlers/permissions.h"
#include "common/log/log.h"
#include "node/engine/atomic_unit.h"
#include "node/engine/client_state.h"
#include "node/engine/commit_gate.h"
#include "node/engine/evictor.h"
#include "node/engine/read_escort.h"
#include "node/engine/statistics.h"

namespace holdfast::node {
namespace {

constexpr Millis kBetweenLooks{5};

// Returns whether this is XREAD or XREADGROUP with BLOCK, which Redis 7.0 refuses in scripts.
bool asks_to_wait(const command::CommandSpec& spec, std::span<const std::string_view> words) {
  if (!spec.has(command::kBlocking) || spec.group != "stream") return false;
  // Neither a group nor a consumer is an option, whatever its name.
  const size_t names = words.size() > 3 && iequals(words[1], "GROUP") ? 4 : 1;
  const auto options = words.subspan(std::min(names, words.size()));
  const auto streams = std::ranges::find_if(options, [](std::string_view word) { return iequals(word, "STREAMS"); });
  return std::any_of(options.begin(), streams, [](std::string_view word) { return iequals(word, "BLOCK"); });
}

// Without this, WAIT and WAITAOF in a script would count replicas that are missing the client's earlier writes. Both are
// among the few commands with kNoScript that scripts can reach, so other calls skip it.
void inherit_write_offsets(server::Session& script, const server::Session& client) {
  const ClientState* state = ClientState::if_any(client);
  if (state == nullptr) return;
  ClientState::of(script).written_offset = state->written_offset;
  ClientState::of(script).aof_offset = state->aof_offset;
}

// 0 means never, as in Redis. So does what no clock will reach.
Instant first_look(Instant started, Millis threshold) {
  constexpr Millis kNever{int64_t{1} << 42};
  return threshold.count() == 0 || threshold >= kNever ? Instant::max() : started + threshold;
}

}  // namespace

RunningScript::Caller::Caller(const server::Session& client) : Session(client.id) {
  name = client.name;
  user = client.user;
  db = client.db;
  type = client.type;
  authenticated = client.authenticated;
  no_touch = client.no_touch;
  tracking = client.tracking;
  tracking_number = client.tracking_number;
}

RunningScript::RunningScript(Call& call, const scripting::Program& program, ScriptRights rights)
    : call_(call),
      program_(program),
      caller_(call.session),
      rights_(rights),
      unit_(call),
      started_(call.node.clock().now()),
      next_look_(first_look(started_, call.node.config().busy_reply_threshold)) {
  call.node.set_running_script(this);
  MemoryGuard* const guard = call.node.evictor().guard();
  if (guard != nullptr && call.origin == Origin::client) caller_.reply().limit(*guard, caller_.replying);
}

RunningScript::~RunningScript() {
  call_.node.set_running_script(nullptr);
  call_.node.effects().limit_reach(Effects::Reach::all);
  if (call_.node.evictor().pressure() >= MemoryPressure::high)
    ClientState::of(call_.session).script_grew = rights_.needed_memory;
  if (!slow_) return;
  call_.node.admission().set_busy("");
  call_.server.go_on_after_hold();
}

const char* RunningScript::tick() {
  Node& node = call_.node;
  // The script may have caught the error, but whatever it does now would be undone.
  if (const AtomicUnit* whole = AtomicUnit::of(call_); whole != nullptr && whole->refusal()) return "not enough memory";
  ReadEscort* const escort = node.read_escort();
  if (escort != nullptr && escort->interrupts() && !has_written()) return ReadEscort::kInterrupted;
  const Instant now = node.clock().now();
  if (now < next_look_ || call_.origin != Origin::client) return nullptr;
  if (escort != nullptr) escort->suspend();
  if (!slow_) {
    slow_ = true;
    node.admission().set_busy(busy_error());
    log::warning("Slow script detected: {} is still in execution after {} milliseconds. {} ends it.", program_.title(),
                 count_ms(now - started_), kill_command());
  }
  node.server().serve_meanwhile();
  if (escort != nullptr) escort->resume();
  next_look_ = node.clock().now() + kBetweenLooks;
  if (node.server().stopped()) {
    node.effects().discard();  // half of what it does is not to outlive this process
    return "The server is shutting down";
  }
  return killed_ ? "Script killed by user with SCRIPT KILL..." : nullptr;
}

std::string RunningScript::busy_error() const {
  return fmt::format("BUSY Redis is busy running a script. You can only call {} or SHUTDOWN NOSAVE.", kill_command());
}

void RunningScript::release_last_reply() {
  if (caller_.replying || caller_.reply().buffer().size() <= resp::MemoryRoom::kStep) return;
  caller_.reply().take_back(0);
  caller_.reply().end_reply(false);
}

std::string_view RunningScript::call(Words words, int protocol) {
  std::string& reply = caller_.reply().buffer();
  if (reply.size() > resp::MemoryRoom::kUnasked) release_last_reply();
  reply.clear();
  caller_.set_protocol(protocol);
  CommandTable::Entry* command = call_.node.look_up(words);
  std::optional<std::string> refused;
  // What a log or the primary tells is done whatever this node would say to a client.
  if (command == nullptr || call_.origin == Origin::client) {
    refused = call_.node.admission().script_refusal(rights_, call_.session, command, words);
  }
  if (!refused && asks_to_wait(*command->spec, words) && !call_.node.config().scripts_call_blocking_commands()) {
    refused = fmt::format("ERR {} command is not allowed with BLOCK option from scripts", command->name);
    call_.node.statistics().count_error("-" + *refused);
  }
  if (AtomicUnit* const whole = AtomicUnit::of(call_);
      !refused && whole != nullptr && !whole->admits({caller_, words, *command, call_.origin, Request::From::script})) {
    refused = whole->refusal();
  }
  if (refused) {
    fail_transaction_for_memory(call_, *refused);
    caller_.reply().error(*refused);
  } else {
    if (command->spec->has(command::kNoScript)) inherit_write_offsets(caller_, call_.session);
    unit_.run({caller_, words, *command, call_.origin, Request::From::script});
  }
  last_error_.clear();
  if (reply.starts_with('-')) last_error_.assign(reply, 0, reply.find('\r'));
  return reply;
}

std::optional<bool> RunningScript::permits(Words words) {
  // The words need not fit the arity: scripts ask with a command's keys alone.
  const CommandTable::Entry* command = call_.node.table().find(words[0]);
  if (command != nullptr && !command->children.empty() && words.size() > 1) command = command->find_child(words[1]);
  if (command == nullptr || (call_.origin == Origin::client && call_.node.admission().hides(command)))
    return std::nullopt;
  if (!server::restricted(call_.session)) return true;
  const access::Catalog::Command& known = call_.server.users.catalog().of(command->id);
  return call_.session.user->check(known, words, db()).denial == access::Denial::none;
}

void RunningScript::propagate_to(bool log, bool replicas) {
  // In strict mode, a write that missed the AOF or the replicas would be acknowledged and then lost.
  if (call_.node.commit_gate().waits_for(CommitGate::Requirement::voters)) return;
  using Reach = Effects::Reach;
  const Reach both = log ? Reach::all : Reach::replicas;
  call_.node.effects().limit_reach(replicas ? both : log ? Reach::log : Reach::none);
}

const char* RunningScript::propagation_refusal() const {
  if (!call_.node.site().configured || call_.origin != Origin::client) return nullptr;
  return "ERR redis.set_repl() is not supported with active-active replication, because every write must reach all nodes";
}

void RunningScript::log(LogLevel level, std::string_view text) { log_script_line(level, text); }

void fail_transaction_for_memory(const Call& script, const std::string& refusal) {
  AtomicUnit* const transaction = script.in_exec ? AtomicUnit::of(script) : nullptr;
  if (transaction != nullptr && refusal.starts_with("OOM")) transaction->refuse(refusal);
}

void log_script_line(scripting::Commands::LogLevel level, std::string_view text) {
  using LogLevel = scripting::Commands::LogLevel;
  switch (level) {
    case LogLevel::debug:
      return log::debug("{}", text);
    case LogLevel::verbose:
      return log::verbose("{}", text);
    case LogLevel::notice:
      return log::notice("{}", text);
    case LogLevel::warning:
      return log::warning("{}", text);
  }
}

}  // namespace holdfast::node
