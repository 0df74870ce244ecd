#include "node/commands/scripting/invocation.h"

#include "common/base/text.h"
#include "node/cluster/slots/slot.h"
#include "node/commands/support/arguments.h"
#include "node/engine/atomic_unit.h"
#include "node/engine/client_state.h"
#include "node/engine/evictor.h"
#include "node/engine/running_script.h"

namespace holdfast::node {

std::optional<size_t> read_key_count(Call& call, std::string_view not_a_number) {
  const auto count = parse_int64(call.args[2]);
  if (!count) return call.reply.error(not_a_number), std::nullopt;
  if (*count > static_cast<int64_t>(call.argc()) - 3) {
    return call.reply.error("ERR Number of keys can't be greater than number of args"), std::nullopt;
  }
  if (*count < 0) return call.reply.error("ERR Number of keys can't be negative"), std::nullopt;
  return static_cast<size_t>(*count);
}

bool refuse_inside_script(Call& call) {
  if (call.node.running_script() == nullptr) return false;
  call.reply.error("ERR This Redis command is not allowed from script");
  return true;
}

using Shortage = lua::State::Shortage;

// Redis has no limits on a script's memory, so they must not leave a script half done. That also holds if pcall has caught the
// error, which the script may have taken for bad input. Lua's error does not say which limit the script has reached.
static void take_memory_error(Call& call, size_t reply_begin, Shortage shortage) {
  if (call.reply.refused()) return;
  const std::string_view reply = std::string_view(call.reply.buffer()).substr(reply_begin);
  const bool has_failed = reply.starts_with("-ERR") && reply.contains("not enough memory script: ");
  if (!has_failed && shortage == Shortage::none) return;
  const std::string error = fmt::format(
      "{} The script has reached {}.", has_failed ? reply.substr(1, reply.size() - 3) : "ERR not enough memory.",
      shortage == Shortage::room ? call.node.evictor().hard_limit_text() : "'script-memory-limit'");
  if (AtomicUnit* whole = AtomicUnit::of(call)) whole->refuse(error + " This command changed nothing.");
  if (!has_failed) return;
  call.reply.take_back(reply_begin);
  call.reply.error(error);
}

void run_program(Call& call, scripting::Interpreter& interpreter, const scripting::Program& program, size_t keys,
                 bool read_only) {
  const scripting::ScriptFlags& flags = program.flags;
  if (call.origin == Origin::client) {
    const auto refused = call.node.admission().refusal_to_start(call.request, flags, read_only);
    if (refused) {
      fail_transaction_for_memory(call, *refused);
      return call.reply.error(*refused);
    }
  }
  call.no_propagation();  // its commands tell what they do
  const auto words = call.args.subspan(3);
  ScriptRights rights{.read_only = read_only || flags.no_writes, .allow_oom = flags.needs_no_memory()};
  rights.crosses_slots = !flags.declared || flags.allow_cross_slot_keys;
  if (keys > 0 && call.node.cluster() != nullptr) rights.slot = cluster::slot_of(words[0]);
  RunningScript running(call, program, rights);
  AtomicUnit unit(call, !rights.read_only);
  const size_t begin = call.reply.buffer().size();
  call.ran_script = true;
  interpreter.state().take_shortage();  // of an earlier compilation
  const bool succeeded = interpreter.run(program, {words.first(keys), words.subspan(keys)}, running, call.reply);
  if (const Shortage shortage = interpreter.state().take_shortage(); !succeeded || shortage != Shortage::none)
    take_memory_error(call, begin, shortage);
  if (AtomicUnit* whole = AtomicUnit::of(call)) {
    call.reply.refused() ? whole->refuse(call.node.evictor().request_refusal()) : whole->check_reply(begin);
  }
  if (!unit.finish()) call.reply.error(*unit.refusal());
  call.error_counted = running.has_counted(std::string_view(call.reply.buffer()).substr(begin));
  // A script that may write can decide not to, on the basis of what it has read.
  const bool confirms = !rights.read_only && call.origin == Origin::client && ExecutionUnit::confirm_primary(call.node);
  call.reply_dependence = confirms ? UINT64_MAX : running.reply_dependence();
}

void end_program(Call& call, ProgramKind kind) {
  RunningScript* running = call.node.running_script();
  if (running == nullptr) return call.reply.error("NOTBUSY No scripts in execution right now.");
  if (running->has_written()) {
    return call.reply.error(
        "UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the "
        "script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.");
  }
  // Redis's sentinels send only SCRIPT KILL, and the ACL user of ours need not have another permission.
  if (running->is_function() != (kind == ProgramKind::function) && !is_sentinel(call.session))
    return call.reply.error(running->busy_error());
  running->kill();
  call.reply.ok();
}

std::optional<Keyspace::Free> read_free_mode(const Call& call) {
  if (call.argc() == 2) return free_mode(call.node.config().lazyfree_user_flush);
  if (call.argc() == 3 && iequals(call.args[2], "SYNC")) return Keyspace::Free::now;
  if (call.argc() == 3 && iequals(call.args[2], "ASYNC")) return Keyspace::Free::lazily;
  return std::nullopt;
}

}  // namespace holdfast::node
