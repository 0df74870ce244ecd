// CLUSTER, whose subcommands are here or in the files beside this one, and what clients of a cluster say about themselves:
// READONLY, READWRITE, ASKING.
#include <algorithm>
#include <cctype>

#include "common/base/ip_address.h"
#include "common/base/text.h"
#include "common/handlers/connection_commands.h"
#include "node/cluster/core/reports.h"
#include "node/commands/cluster/in_cluster.h"
#include "node/commands/support/arguments.h"
#include "node/engine/client_state.h"
#include "node/engine/redirections.h"

namespace holdfast::node {

const cluster::Member* read_member(Call& call, const cluster::Table& table, std::string_view id) {
  const auto parsed = cluster::NodeId::parse(id);
  const cluster::Member* member = parsed ? table.find(*parsed) : nullptr;
  if (member == nullptr) call.reply.error(fmt::format("ERR Unknown node {}", id));
  return member;
}

void give_order(Call& call, ClusterControl& control, const cluster::Order& order) {
  call.no_propagation();  // what it did to keys has been told
  const Result<std::string> done = control.order(order);
  done ? call.reply.simple(*done) : call.reply.error(done.error().text);
}

namespace {

void refuse_words(Call& call) {
  call.reply.error(
      fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try CLUSTER HELP.", call.args[1]));
}

// --- Reports ---

void info(Call& call, ClusterControl& control) {
  call.reply.verbatim(cluster::info_text(control.cluster(), control.buffer_limit_exceeded()));
}

void nodes(Call& call, ClusterControl& control) {
  call.reply.verbatim(cluster::nodes_text(control.table(), viewer_of(call.node, call.session)));
}

void replicas(Call& call, ClusterControl& control) {
  const cluster::Table& table = control.table();
  const cluster::Member* primary = read_member(call, table, call.args[2]);
  if (primary == nullptr) return;
  if (primary->is_replica()) return call.reply.error("ERR The specified node is not a master");
  const auto lines = cluster::replica_lines(table, primary->id, viewer_of(call.node, call.session));
  call.reply.array(lines.size());
  for (const std::string& line : lines) call.reply.bulk(line);
}

void myid(Call& call, ClusterControl& control) { call.reply.bulk(control.table().myself().id.view()); }

void myshardid(Call& call, ClusterControl& control) {
  call.reply.bulk(control.table().shard_of(control.table().myself()).view());
}

void count_failure_reports(Call& call, ClusterControl& control) {
  const cluster::Member* member = read_member(call, control.table(), call.args[2]);
  if (member == nullptr) return;
  call.reply.integer(static_cast<int64_t>(control.cluster().failure_reports(member->id, call.server.now())));
}

void help(Call& call, ClusterControl&) { server::help_command(call); }

// --- Members ---

// A name needs a letter, so that a mistyped address such as 10.0.0.300 is still an error.
bool is_host_name(std::string_view text) {
  constexpr size_t kLongestName = 255;
  const auto is_letter = [](unsigned char c) { return std::isalpha(c) != 0; };
  const auto is_allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_'; };
  return text.size() <= kLongestName && std::ranges::any_of(text, is_letter) && std::ranges::all_of(text, is_allowed);
}

void meet(Call& call, ClusterControl& control) {
  constexpr int64_t kBusAbove = 10000, kLastPort = 65535;
  if (call.argc() > 5) return refuse_words(call);
  const auto port = parse_int64(call.args[3]);
  if (!port) return call.reply.error(fmt::format("ERR Invalid TCP base port specified: {}", call.args[3]));
  const auto bus_port = call.argc() == 5 ? parse_int64(call.args[4]) : std::optional(*port + kBusAbove);
  if (!bus_port) return call.reply.error(fmt::format("ERR Invalid TCP bus port specified: {}", call.args[4]));
  const auto fits = [](int64_t number) { return number > 0 && number <= kLastPort; };
  if ((!parse_ip(call.args[2]) && !is_host_name(call.args[2])) || !fits(*port) || !fits(*bus_port)) {
    return call.reply.error(fmt::format("ERR Invalid node address specified: {}:{}", call.args[2], call.args[3]));
  }
  give_order(call, control,
             cluster::Meet{.host = std::string(call.args[2]),
                           .port = static_cast<uint16_t>(*port),
                           .bus_port = static_cast<uint16_t>(*bus_port)});
}

void forget(Call& call, ClusterControl& control) {
  const auto id = cluster::NodeId::parse(call.args[2]);
  if (!id) return call.reply.error(fmt::format("ERR Unknown node {}", call.args[2]));
  give_order(call, control, cluster::Forget{*id});
}

void replicate(Call& call, ClusterControl& control) {
  const cluster::Member* member = read_member(call, control.table(), call.args[2]);
  if (member != nullptr) give_order(call, control, cluster::Replicate{member->id});
}

void failover(Call& call, ClusterControl& control) {
  using How = cluster::TakeOver::How;
  if (call.argc() > 3) return refuse_words(call);
  How how = How::agreed;
  if (call.argc() == 3) {
    const bool force = iequals(call.args[2], "FORCE");
    if (!force && !iequals(call.args[2], "TAKEOVER")) return call.reply.error(kSyntaxError);
    how = force ? How::force : How::takeover;
  }
  give_order(call, control, cluster::TakeOver{how});
}

void reset(Call& call, ClusterControl& control) {
  if (call.argc() > 3) return refuse_words(call);
  const bool hard = call.argc() == 3 && iequals(call.args[2], "HARD");
  if (call.argc() == 3 && !hard && !iequals(call.args[2], "SOFT")) return call.reply.error(kSyntaxError);
  give_order(call, control, cluster::Reset{hard});
}

// --- Epochs and nodes.conf ---

void bumpepoch(Call& call, ClusterControl& control) { give_order(call, control, cluster::BumpEpoch{}); }

void set_config_epoch(Call& call, ClusterControl& control) {
  const auto epoch = read_integer(call, call.args[2]);
  if (epoch) give_order(call, control, cluster::SetConfigEpoch{*epoch});
}

void saveconfig(Call& call, ClusterControl& control) { give_order(call, control, cluster::SaveConfig{}); }

// --- What a client says about itself ---

void asking(Call& call, ClusterControl&) {
  ClientState::of(call.session).asking = 2;  // for this command and the next
  call.reply.ok();
}

template <bool on>
void set_reads_replicas(Call& call, ClusterControl&) {
  ClientState::of(call.session).reads_replicas = on;
  call.reply.ok();
}

// Without a cluster, only clients that are sent to the primary have a use for READONLY (CLIENT CAPA redirect).
template <bool on>
void read_replicas(Call& call) {
  if (!call.session.takes_redirects) return in_cluster<set_reads_replicas<on>>(call);
  ClientState::of(call.session).reads_replicas = on;
  call.reply.ok();
}

using namespace command;  // flags

constexpr CommandSpec cluster_row(std::string_view name, int arity, uint64_t flags, std::string_view since,
                                  std::string_view tips = {}) {
  return {.name = name, .arity = arity, .flags = flags, .group = "cluster", .since = since, .tips = tips};
}

constexpr CommandSpec of_connection(CommandSpec spec) {
  spec.categories = kConnection;
  return spec;
}

constexpr CommandRow kClusterSubcommands[] = {
    {cluster_row("addslots", -3, kAdmin | kStale | kNoAsyncLoading, "3.0.0"), in_cluster<cluster_addslots>},
    {cluster_row("addslotsrange", -4, kAdmin | kStale | kNoAsyncLoading, "7.0.0"), in_cluster<cluster_addslotsrange>},
    {cluster_row("bumpepoch", 2, kAdmin | kStale | kNoAsyncLoading | kWhileRecovering, "3.0.0",
                 "nondeterministic_output"),
     in_cluster<bumpepoch>},
    {cluster_row("count-failure-reports", 3, kAdmin | kStale | kWhileRecovering, "3.0.0", "nondeterministic_output"),
     in_cluster<count_failure_reports>},
    {cluster_row("countkeysinslot", 3, kStale, "3.0.0"), in_loaded_cluster<cluster_countkeysinslot>},
    {cluster_row("delslots", -3, kAdmin | kStale | kNoAsyncLoading, "3.0.0"), in_cluster<cluster_delslots>},
    {cluster_row("delslotsrange", -4, kAdmin | kStale | kNoAsyncLoading, "7.0.0"), in_cluster<cluster_delslotsrange>},
    {cluster_row("failover", -2, kAdmin | kStale | kNoAsyncLoading, "3.0.0"), in_loaded_cluster<failover>},
    {cluster_row("flushslot", -3, kWrite | kAdmin | kRecent, "9.0.0"), apply_slot_record},
    {cluster_row("flushslots", 2, kAdmin | kStale | kNoAsyncLoading, "3.0.0"), in_loaded_cluster<cluster_flushslots>},
    {cluster_row("forget", 3, kAdmin | kStale | kNoAsyncLoading | kWhileRecovering, "3.0.0"), in_cluster<forget>},
    {cluster_row("getkeysinslot", 4, kStale, "3.0.0", "nondeterministic_output"),
     in_loaded_cluster<cluster_getkeysinslot>},
    {cluster_row("help", 2, kLoading | kStale, "5.0.0"), in_cluster<help>},
    {cluster_row("info", 2, kStale | kWhileRecovering, "3.0.0", "nondeterministic_output"), in_cluster<info>},
    {cluster_row("keyslot", 3, kStale, "3.0.0"), in_cluster<cluster_keyslot>},
    {cluster_row("links", 2, kStale | kWhileRecovering, "7.0.0", "nondeterministic_output"), in_cluster<cluster_links>},
    {cluster_row("meet", -4, kAdmin | kStale | kNoAsyncLoading | kWhileRecovering, "3.0.0"), in_cluster<meet>},
    {cluster_row("myid", 2, kStale | kWhileRecovering, "3.0.0"), in_cluster<myid>},
    {cluster_row("myshardid", 2, kStale | kWhileRecovering, "7.2.0", "nondeterministic_output"), in_cluster<myshardid>},
    {cluster_row("nodes", 2, kStale | kWhileRecovering, "3.0.0", "nondeterministic_output"), in_cluster<nodes>},
    {cluster_row("replicas", 3, kAdmin | kStale | kWhileRecovering, "5.0.0", "nondeterministic_output"),
     in_cluster<replicas>},
    {cluster_row("replicate", 3, kAdmin | kStale | kNoAsyncLoading, "3.0.0"), in_cluster<replicate>},
    {cluster_row("reset", -2, kAdmin | kNoScript | kStale | kWhileRecovering, "3.0.0"), in_cluster<reset>},
    {cluster_row("saveconfig", 2, kAdmin | kStale | kNoAsyncLoading | kWhileRecovering, "3.0.0"),
     in_cluster<saveconfig>},
    {cluster_row("set-config-epoch", 3, kAdmin | kStale | kNoAsyncLoading, "3.0.0"), in_cluster<set_config_epoch>},
    {cluster_row("setslot", -4, kAdmin | kStale | kNoAsyncLoading, "3.0.0"), cluster_setslot},
    {cluster_row("shards", 2, kStale, "7.0.0", "nondeterministic_output"), in_cluster<cluster_shards>},
    {cluster_row("slaves", 3, kAdmin | kStale | kWhileRecovering, "3.0.0", "nondeterministic_output"),
     in_cluster<replicas>},
    {cluster_row("slots", 2, kStale, "3.0.0", "nondeterministic_output"), in_cluster<cluster_slots>},
    {cluster_row("syncslots", -3, kAdmin | kStale | kNoAsyncLoading, "8.4.0"), apply_slot_record},
};
constexpr CommandRow kClusterRows[] = {
    {of_connection(cluster_row("asking", 1, kFast, "3.0.0")), in_loaded_cluster<asking>},
    {cluster_row("cluster", -2, 0, "3.0.0"), nullptr, kClusterSubcommands},
    {of_connection(cluster_row("readonly", 1, kLoading | kStale | kFast, "3.0.0")), read_replicas<true>},
    {of_connection(cluster_row("readwrite", 1, kLoading | kStale | kFast, "3.0.0")), read_replicas<false>},
};

constexpr std::string_view kClusterReference = R"(
asking
  Lets the next command use a slot that is being imported
cluster
  Holds the commands of cluster mode
cluster|addslots slot:integer...
  Gives this node hash slots
  O(N), N the slots
cluster|addslotsrange (start-slot:integer end-slot:integer)...
  Gives this node ranges of hash slots
  O(N), N the slots
cluster|bumpepoch
  Moves the configuration epoch forward
cluster|count-failure-reports node-id
  Counts the nodes that report a node as failed
  O(N), N the reports
cluster|countkeysinslot slot:integer
  Counts the keys of a hash slot
cluster|delslots slot:integer...
  Takes hash slots from this node
  O(N), N the slots
cluster|delslotsrange (start-slot:integer end-slot:integer)...
  Takes ranges of hash slots from this node
  O(N), N the slots
cluster|failover [options=(FORCE | TAKEOVER)]
  Lets a replica take over from its primary
cluster|flushslot slot:integer [flush-type=(ASYNC | SYNC)]
  Deletes the keys of a hash slot; only from the primary or the AOF
  O(N), N the keys of the slot
cluster|flushslots
  Takes all hash slots from this node
cluster|forget node-id
  Drops a node from the list of known ones
cluster|getkeysinslot slot:integer count
  Lists keys of a hash slot
  O(N), N the keys asked for
cluster|help
  Lists the subcommands
cluster|info
  Returns the state of the cluster
cluster|keyslot key:string
  Returns the hash slot of a key
  O(N), N the bytes of the key
cluster|links
  Lists the connections between the nodes
  O(N), N the nodes
cluster|meet ip port [cluster_bus_port:integer@4.0.0]
  Makes another node known
cluster|myid
  Returns this node's id
cluster|myshardid
  Returns the ID of this node's shard
cluster|nodes
  Lists the nodes of the cluster
  O(N), N the nodes
cluster|replicas node-id
  Lists the replicas of a node
cluster|replicate node-id
  Makes this node a replica of another
cluster|reset [(HARD | SOFT)]
  Takes this node out of its cluster
  O(N), N the known nodes
cluster|saveconfig
  Writes the state of the cluster to disk
cluster|set-config-epoch config-epoch:integer
  Sets the configuration epoch of a new node
cluster|setslot slot:integer subcommand=(IMPORTING node-id | MIGRATING node-id | NODE node-id | STABLE)
  Assigns a hash slot, or marks it as migrating or importing
cluster|shards
  Lists the slots with the nodes that serve them
  O(N), N the nodes
cluster|slaves node-id
  Lists the replicas of a node
  since 5.0.0 rather `CLUSTER REPLICAS`
cluster|slots
  Lists the slots with the nodes that serve them
  O(N), N the nodes
  since 7.0.0 rather `CLUSTER SHARDS`
cluster|syncslots verb [argument...]
  Records a step of an atomic slot migration; only from the primary or the AOF
readonly
  Lets this connection read from a replica of the cluster
readwrite
  Ends READONLY
)";

}  // namespace

void add_cluster_commands(CommandTable& table) { table.add(kClusterRows, kClusterReference); }

}  // namespace holdfast::node
