// Commands for operators: TIME, SAVE and its relatives, SHUTDOWN, MONITOR.
#include "node/commands/support/arguments.h"
#include "node/engine/admission.h"
#include "node/engine/monitors.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"
#include "node/engine/process_control.h"

namespace holdfast::node {
namespace {

void time(Call& call) {
  const int64_t micros = call.node.process().unix_micros();
  call.reply.array(2);
  call.reply.bulk_integer(micros / 1'000'000);
  call.reply.bulk_integer(micros % 1'000'000);
}

void lastsave(Call& call) { call.reply.integer(to_unix_ms(call.node.persistence().last_save()) / 1000); }

void reply_status(Call& call, const Result<std::string>& status) {
  status ? call.reply.simple(*status) : call.reply.error(status.error().text);
}

void save(Call& call) {
  const Result<> saved = call.node.persistence().save();
  saved ? call.reply.ok() : call.reply.error(saved.error().text);
}

void bgsave(Call& call) {
  if (call.argc() == 2 && iequals(call.args[1], "CANCEL")) {
    return reply_status(call, call.node.persistence().cancel_save());
  }
  const bool schedule = call.argc() == 2 && iequals(call.args[1], "SCHEDULE");
  if (call.argc() > 1 && !schedule) return call.reply.error(kSyntaxError);
  reply_status(call, call.node.persistence().background_save(schedule));
}

void bgrewriteaof(Call& call) { reply_status(call, call.node.persistence().rewrite_aof()); }

void shutdown(Call& call) {
  ShutdownRequest request;
  bool abort = false;
  for (const std::string_view word : call.args.subspan(1)) {
    const auto save = request.save;
    if (iequals(word, "NOSAVE") && save != ShutdownRequest::Save::always) {
      request.save = ShutdownRequest::Save::never;
    } else if (iequals(word, "SAVE") && save != ShutdownRequest::Save::never) {
      request.save = ShutdownRequest::Save::always;
    } else if (iequals(word, "NOW")) {
      request.now = true;
    } else if (iequals(word, "FORCE")) {
      request.force = true;
    } else if (iequals(word, "SAFE")) {
      request.safe = true;
    } else if (iequals(word, "FAILOVER")) {
      request.failover = true;
    } else if (iequals(word, "ABORT")) {
      abort = true;
    } else {
      return call.reply.error(kSyntaxError);
    }
  }
  const bool others = request.now || request.force || request.safe || request.failover ||
                      request.save != ShutdownRequest::Save::by_save_points;
  if (abort && others) return call.reply.error(kSyntaxError);
  if (abort) {
    if (!call.node.process().abort_shutdown()) return call.reply.error("ERR No shutdown in progress.");
    return call.reply.ok();
  }
  if (request.failover && call.node.cluster() == nullptr) {
    return call.reply.error("ERR SHUTDOWN FAILOVER is only supported in cluster mode.");
  }
  if (const std::string& busy = call.node.admission().busy(); !busy.empty()) {
    // What a running script has done so far must not be saved, and it may never end.
    if (request.save != ShutdownRequest::Save::never || request.safe || request.failover) return call.reply.error(busy);
    request.now = request.force = true;
  }
  // A shutdown that succeeds closes the connection without a reply. The client waits, and may have left when it fails.
  Node& node = call.node;
  const uint64_t id = call.session.id;
  request.client = id;
  call.session.answer_later();
  call.node.process().shutdown(request, [&node, id](std::string_view error) {
    server::Session* session = node.server().find(id);
    if (session != nullptr) session->answer([&](resp::Writer& reply) { reply.error(error); });
  });
}

void monitor(Call& call) {
  if (call.in_exec) return call.reply.error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  call.node.monitors().add(call.session);
  call.reply.ok();
}

using namespace command;  // flags

constexpr CommandRow kAdminRows[] = {
    {{.name = "bgrewriteaof",
      .arity = 1,
      .flags = kAdmin | kNoScript | kNoAsyncLoading,
      .group = "server",
      .since = "1.0.0"},
     bgrewriteaof},
    {{.name = "bgsave",
      .arity = -1,
      .flags = kAdmin | kNoScript | kNoAsyncLoading,
      .group = "server",
      .since = "1.0.0"},
     bgsave},
    {{.name = "lastsave",
      .arity = 1,
      .flags = kLoading | kStale | kFast,
      .categories = kAdminCategory | kDangerous,
      .group = "server",
      .since = "1.0.0",
      .tips = "nondeterministic_output"},
     lastsave},
    {{.name = "monitor",
      .arity = 1,
      .flags = kAdmin | kRepeatable | kNoScript | kLoading | kStale,
      .group = "server",
      .since = "1.0.0"},
     monitor},
    {{.name = "save",
      .arity = 1,
      .flags = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti,
      .group = "server",
      .since = "1.0.0"},
     save},
    {{.name = "shutdown",
      .arity = -1,
      .flags = kAdmin | kNoScript | kLoading | kStale | kNoMulti | kAllowBusy,
      .group = "server",
      .since = "1.0.0"},
     shutdown},
    {{.name = "time",
      .arity = 1,
      .flags = kLoading | kStale | kFast,
      .group = "server",
      .since = "2.6.0",
      .tips = "nondeterministic_output"},
     time},
};

constexpr std::string_view kAdminReference = R"(
bgrewriteaof
  Rewrites the AOF in the background
bgsave [operation=(SCHEDULE@3.2.2 | CANCEL@8.1.0)]
  Saves an RDB file in the background
lastsave
  Returns the Unix time of the last save that succeeded
monitor
  Shows this client every command that the server runs
save
  Saves an RDB file and blocks all clients until it is done
  O(N), N the keys of all databases
shutdown [(NOSAVE | SAVE)] [NOW@7.0.0] [FORCE@7.0.0] [SAFE@9.0.0] [FAILOVER@9.0.0] [ABORT@7.0.0]
  Saves the data if configured to, and shuts down the server
  O(N), N the keys, where it saves
time
  Returns the server's time in seconds and microseconds
)";

}  // namespace

void add_admin_commands(CommandTable& table) { table.add(kAdminRows, kAdminReference); }

}  // namespace holdfast::node
