// Commands of replication: REPLICAOF, FAILOVER, ROLE, WAIT, WAITAOF, and what replicas send. node/replication does the
// work.
#include "node/replication/replication.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/replica_wait.h"
#include "node/engine/client_state.h"
#include "node/engine/execution_unit.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"
#include "node/engine/pulse_control.h"

#include <algorithm>

namespace holdfast::node {
namespace {

void send(Call& call, const ProtocolReply& reply) {
  switch (reply.kind) {
    case ProtocolReply::Kind::none:
      break;
    case ProtocolReply::Kind::status:
      call.reply.simple(reply.text);
      break;
    case ProtocolReply::Kind::error:
      call.reply.error(reply.text);
      break;
  }
}

void open_pulse_link(Call& call) {
  if (call.in_exec) return call.reply.error("ERR PULSE is not allowed inside a transaction");
  if (const Result<> adopted = call.node.pulses()->adopt(call.session); !adopted)
    call.reply.error(adopted.error().text);
}

void replicaof(Call& call) {
  if (call.node.cluster() != nullptr) return call.reply.error("ERR REPLICAOF not allowed in cluster mode.");
  if (call.node.pulses() != nullptr && parse_pulse_request(call.args)) return open_pulse_link(call);
  RoleControl& role = call.node.role_control();
  if (call.argc() > 3) {
    // What the transaction has changed so far is not in the stream, and so not in the position that is answered.
    if (call.in_exec && iequals(call.args[1], "fence"))
      return call.reply.error("ERR FENCE is not allowed inside a transaction");
    return send(call, role.obey(call.args));
  }
  if (role.failing_over()) return call.reply.error("ERR REPLICAOF not allowed while failing over.");
  if (iequals(call.args[1], "no") && iequals(call.args[2], "one")) {
    const Result<> done = role.replicaof_no_one();
    return done ? call.reply.ok() : call.reply.error(done.error().text);
  }
  if (call.node.replication().is_attached_replica(call.session)) {
    return call.reply.error("ERR Command is not valid when client is a replica.");
  }
  const auto port = read_integer_in(call, call.args[2], 0, 65535, "ERR Invalid master port");
  if (!port) return;
  const Result<std::string> status = role.replicaof(call.args[1], static_cast<uint16_t>(*port));
  status ? call.reply.simple(*status) : call.reply.error(status.error().text);
}

void failover(Call& call) {
  if (call.node.cluster() != nullptr) {
    return call.reply.error("ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.");
  }
  const Result<> done = call.node.role_control().failover(call.args.subspan(1));
  done ? call.reply.ok() : call.reply.error(done.error().text);
}

void role(Call& call) {
  const RoleReport report = call.node.role_control().report();
  if (report.replica) {
    call.reply.array(5);
    call.reply.bulk("slave");
    call.reply.bulk(report.primary.host);
    call.reply.integer(report.primary.port);
    call.reply.bulk(link_state_name(report.link));
    call.reply.integer(report.offset);
    return;
  }
  call.reply.array(3);
  call.reply.bulk("master");
  call.reply.integer(report.offset);
  const auto online = [](const ReplicaRow& replica) { return replica.state == "online"; };
  call.reply.array(static_cast<size_t>(std::ranges::count_if(report.replicas, online)));
  for (const ReplicaRow& replica : report.replicas) {
    if (!online(replica)) continue;
    call.reply.array(3);
    call.reply.bulk(replica.ip);
    call.reply.bulk_integer(replica.port);
    call.reply.bulk_integer(replica.offset);
  }
}

constexpr std::string_view kNoLog = "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.";

void wait(Call& call) {
  if (call.node.is_replica()) {
    return call.reply.error(
        "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a replica is "
        "configured to be writable (which is not the default) writes to replicas are just local and are not "
        "propagated.");
  }
  const auto replicas = read_integer(call, call.args[1]);
  if (!replicas) return;
  const auto timeout = read_integer(call, call.args[2], "ERR timeout is not an integer or out of range");
  if (!timeout) return;
  if (*timeout < 0) return call.reply.error("ERR timeout is negative");

  const Acknowledgements& acks = call.node.acknowledgements();
  ClientState& client = ClientState::of(call.session);
  const size_t acked = acks.acked(client.written_offset);
  const bool reached = acked >= static_cast<size_t>(*replicas) && !acks.asks_again();
  if (*replicas <= 0 || reached || call.in_exec) {
    // In strict mode, a positive count always proves that this node is still the primary.
    if (acked > 0 && ExecutionUnit::confirm_primary(call.node)) call.reply_dependence = UINT64_MAX;
    return call.reply.integer(static_cast<int64_t>(acked));
  }
  wait_for_replicas(
      call, ClientState::Wait::wait, {.offset = client.written_offset, .replicas = static_cast<size_t>(*replicas)},
      *timeout, [](server::Session& session, size_t count) { session.reply().integer(static_cast<int64_t>(count)); });
}

void waitaof(Call& call) {
  const auto local = read_integer_in(call, call.args[1], 0, 1, "ERR value is out of range, value must between 0 and 1");
  if (!local) return;
  const auto replicas =
      read_integer_in(call, call.args[2], 0, INT64_MAX, "ERR value is out of range, must be positive");
  if (!replicas) return;
  const auto timeout = read_integer(call, call.args[3], "ERR timeout is not an integer or out of range");
  if (!timeout) return;
  if (*timeout < 0) return call.reply.error("ERR timeout is negative");
  if (call.node.is_replica()) {
    return call.reply.error(
        "ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local "
        "and "
        "are not propagated.");
  }
  if (*local != 0 && !call.node.persistence().aof_enabled()) return call.reply.error(kNoLog);

  ClientState& client = ClientState::of(call.session);
  const bool local_met = *local == 0 || call.node.persistence().synced_offset() >= client.aof_offset;
  const size_t acked = call.node.acknowledgements().acked_synced(client.written_offset);
  if ((local_met && acked >= static_cast<size_t>(*replicas)) || call.in_exec)
    return call.node.answer_waitaof(call.session);
  if (!local_met) call.node.persistence().sync_aof_soon();
  wait_for_replicas(call, ClientState::Wait::waitaof,
                    {.offset = client.written_offset,
                     .replicas = static_cast<size_t>(*replicas),
                     .synced = true,
                     .aof_offset = *local != 0 ? client.aof_offset : AofOffset{}},
                    *timeout, [&node = call.node, local = *local != 0](server::Session& session, size_t) {
                      if (local && !node.persistence().aof_enabled()) return session.reply().error(kNoLog);
                      node.answer_waitaof(session);
                    });
}

void replconf(Call& call) { send(call, call.node.replication().replconf(call.session, call.args)); }

void psync(Call& call) { send(call, call.node.replication().psync(call.session, call.args)); }

using namespace command;  // flags

constexpr CommandRow kReplicationRows[] = {
    {{.name = "failover", .arity = -1, .flags = kAdmin | kNoScript | kStale, .group = "server", .since = "6.2.0"},
     failover},
    {{.name = "psync",
      .arity = -3,
      .flags = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti | kWhileRecovering,
      .group = "server",
      .since = "2.8.0"},
     psync},
    {{.name = "replconf",
      .arity = -1,
      .flags = kAdmin | kNoScript | kLoading | kStale | kAllowBusy,
      .group = "server",
      .since = "3.0.0"},
     replconf},
    {{.name = "replicaof",
      .arity = 3,
      .flags = kAdmin | kNoScript | kStale | kNoAsyncLoading | kWhileRecovering,
      .group = "server",
      .since = "5.0.0"},
     replicaof},
    {{.name = "role",
      .arity = 1,
      .flags = kNoScript | kLoading | kStale | kFast,
      .categories = kAdminCategory | kDangerous,
      .group = "server",
      .since = "2.8.12"},
     role},
    {{.name = "slaveof",
      .arity = 3,
      .flags = kAdmin | kNoScript | kStale | kNoAsyncLoading | kWhileRecovering,
      .group = "server",
      .since = "1.0.0"},
     replicaof},
    {{.name = "sync",
      .arity = 1,
      .flags = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti | kWhileRecovering,
      .group = "server",
      .since = "1.0.0"},
     psync},
    {{.name = "wait",
      .arity = 3,
      .flags = kNoScript,
      .categories = kConnection,
      .group = "generic",
      .since = "3.0.0",
      .tips = "request_policy:all_shards response_policy:agg_min"},
     wait},
    {{.name = "waitaof",
      .arity = 4,
      .flags = kNoScript,
      .categories = kConnection,
      .group = "generic",
      .since = "7.2.0",
      .tips = "request_policy:all_shards response_policy:agg_min"},
     waitaof},
};

constexpr std::string_view kReplicationReference = R"(
failover [TO target=(host port [FORCE])] [ABORT] [TIMEOUT milliseconds]
  Hands the primary's role to a replica without losing a write
psync replicationid offset
  Starts or continues replication; replicas send it
replconf
  Exchanges details of replication; replicas and primaries send it
replicaof args=(host-port=(host port) | no-one=(NO ONE))
  Makes the server a replica of another, or a primary
role
  Returns the server's replication role and state
slaveof args=(host-port=(host port) | no-one=(NO ONE))
  Older name of REPLICAOF
  since 5.0.0 rather REPLICAOF
sync
  Starts replication the old way
wait numreplicas timeout:integer
  Waits until enough replicas have all of this client's writes
waitaof numlocal numreplicas timeout:integer
  Waits until this client's writes are fsynced to the local AOF and to those of enough replicas
)";

}  // namespace

void add_replication_commands(CommandTable& table) { table.add(kReplicationRows, kReplicationReference); }

}  // namespace holdfast::node
