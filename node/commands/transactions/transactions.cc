// MULTI, EXEC, DISCARD, WATCH, UNWATCH. Node::execute queues the commands in between.
#include "common/command/command_replies.h"
#include "node/engine/admission.h"
#include "node/engine/atomic_unit.h"
#include "node/engine/client_state.h"
#include "node/engine/execution_unit.h"
#include "node/engine/link_control.h"
#include "node/engine/node.h"
#include "node/transactions/watch_table.h"

namespace holdfast::node {
namespace {

void multi(Call& call) {
  if (!ClientState::of(call.session).transaction.begin()) {
    return call.reply.error("ERR MULTI calls can not be nested");
  }
  call.reply.ok();
}

void run_one_queued(Call& exec, ExecutionUnit& unit, std::span<const std::string_view> args) {
  CommandTable::Entry* command = exec.node.look_up(args);
  if (command == nullptr) {  // renamed or removed since it was queued
    return exec.reply.error(command::lookup_error_text(exec.node.table().lookup_error(args), args));
  }
  const Request request(exec.session, args, *command, exec.origin, Request::From::queue);
  if (exec.origin == Origin::client) {
    if (const auto refused = exec.node.admission().refusal(request)) return exec.reply.error(*refused);
    if (AtomicUnit* whole = AtomicUnit::of(exec); whole != nullptr && !whole->admits(request)) return;
  }
  const size_t reply_begin = exec.reply.buffer().size();
  if (exec.session.link == nullptr) {
    unit.run(request);
  } else {
    exec.node.links()->run_queued(exec.session, args, [&] { unit.run(request); });
  }
  if (exec.origin == Origin::primary) {
    exec.node.check_primary_reply(std::string_view(exec.reply.buffer()).substr(reply_begin), args);
  }
}

void run_queued(Call& exec, std::vector<OwnedCommand>& commands, bool may_write) {
  ExecutionUnit unit(exec);
  AtomicUnit whole(exec, may_write);
  exec.reply.array(commands.size());
  std::vector<std::string_view> args;
  for (OwnedCommand& slot : commands) {
    if (whole.refusal()) break;
    OwnedCommand queued = std::move(slot);  // The next command can reuse its memory.
    queued.views(args);
    const memory::TextOffer offer(queued.texts());
    const size_t reply_begin = exec.reply.buffer().size();
    run_one_queued(exec, unit, args);
    if (AtomicUnit::of(exec) != nullptr) whole.check_reply(reply_begin);
  }
  if (!whole.finish()) exec.reply.error("EXECABORT Transaction discarded because of: " + *whole.refusal());
  exec.reply_dependence = unit.reply_dependence();
}

void exec(Call& call) {
  Transaction& transaction = ClientState::of(call.session).transaction;
  if (!transaction.open()) return call.reply.error("ERR EXEC without MULTI");
  const bool refused = transaction.refused();
  const bool stale = transaction.stale() || WatchTable::expired_since_watch(transaction, call.keys);
  const bool may_write = (transaction.flags() & (command::kWrite | command::kMayReplicate)) != 0;
  std::vector<OwnedCommand> commands = transaction.take();
  call.node.watches().unwatch(transaction);
  if (refused) {
    // A fenced node commits nothing, so a sentinel would never learn that it must repeat its transaction without a
    // disabled command such as CONFIG. This error shows no data, and need not wait.
    call.reply_dependence = 0;
    return call.reply.error("EXECABORT Transaction discarded because of previous errors.");
  }
  if (stale) return call.reply.null_array();
  call.no_propagation();  // the queued commands propagate themselves
  run_queued(call, commands, may_write);
}

void discard(Call& call) {
  Transaction& transaction = ClientState::of(call.session).transaction;
  if (!transaction.open()) return call.reply.error("ERR DISCARD without MULTI");
  transaction.discard();
  call.node.watches().unwatch(transaction);
  call.reply.ok();
}

void watch(Call& call) {
  Transaction& transaction = ClientState::of(call.session).transaction;
  if (transaction.open()) return call.reply.error("ERR WATCH inside MULTI is not allowed");
  if (!transaction.stale()) {
    for (const std::string_view key : call.args.subspan(1)) {
      call.node.watches().watch(transaction, call.db(), key);
    }
  }
  call.reply.ok();
}

void unwatch(Call& call) {
  call.node.watches().unwatch(ClientState::of(call.session).transaction);
  call.reply.ok();
}

using namespace command;  // flags

constexpr CommandRow kTransactionRows[] = {
    {{.name = "discard",
      .arity = 1,
      .flags = kNoScript | kLoading | kStale | kFast | kAllowBusy | kNeverQueued,
      .categories = kTransaction,
      .group = "transactions",
      .since = "2.0.0"},
     discard},
    {{.name = "exec",
      .arity = 1,
      .flags = kNoScript | kLoading | kStale | kSkipSlowlog | kRunsTransaction | kNeverQueued,
      .categories = kTransaction,
      .group = "transactions",
      .since = "1.2.0"},
     exec},
    {{.name = "multi",
      .arity = 1,
      .flags = kNoScript | kLoading | kStale | kFast | kAllowBusy | kNeverQueued,
      .categories = kTransaction,
      .group = "transactions",
      .since = "1.2.0"},
     multi},
    {{.name = "unwatch",
      .arity = 1,
      .flags = kNoScript | kLoading | kStale | kFast | kAllowBusy,
      .categories = kTransaction,
      .group = "transactions",
      .since = "2.2.0"},
     unwatch},
    {{.name = "watch",
      .arity = -2,
      .flags = kNoScript | kLoading | kStale | kFast | kAllowBusy | kNeverQueued,
      .keys = {1, -1, 1, kKeyRO},
      .categories = kTransaction,
      .group = "transactions",
      .since = "2.2.0"},
     watch},
};

constexpr std::string_view kTransactionReference = R"(
discard
  Drops the commands queued since MULTI, and all watches
  O(N), N the commands queued
exec
  Runs the commands queued since MULTI, unless a watched key has changed
  that of the commands
multi
  Starts a transaction: commands are queued until EXEC
unwatch
  Drops all watches
watch key...
  Makes the next EXEC fail if one of the keys changes before it
  O(N), N the keys
)";

}  // namespace

void add_transaction_commands(CommandTable& table) { table.add(kTransactionRows, kTransactionReference); }

}  // namespace holdfast::node
