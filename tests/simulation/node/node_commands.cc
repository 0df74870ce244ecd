// The commands that sentinels send to a HoldfastNode.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/hello/node_notice.h"
#include "node/role/replication_info.h"
#include "tests/simulation/node/node_world.h"

namespace holdfast::simulation {

using node::ProtocolReply;
using sentinel::Reply;

namespace {

constexpr std::string_view kFullDiskError = "MISCONF Errors writing to the AOF file: No space left on device";

// Returns a client ID that no replica's connection has.
uint64_t connection_of(const ClientLink& client) {
  return ((client.sentinel + 1) << 48) | (client.incarnation << 32) | client.link;
}

template <class T>
Reply reply_to(const Result<T>& done) {
  return done ? Reply::status("OK") : Reply::error(done.error().text);
}

}  // namespace

std::vector<Reply> HoldfastNode::serve(const ClientLink& client, const sentinel::Request& request) {
  if (request.kind == sentinel::Request::Kind::pulse) return {pulse(client, commands_of(request).front())};
  running_->sentinels_heard[connection_of(client)] = world_.now();
  std::vector<Reply> replies, executed;
  if (request.kind == sentinel::Request::Kind::ping) {
    if (running_->aof_has_failed) return {Reply::error(std::string(kFullDiskError))};
    if (running_->meter && running_->meter->waits().disk_hangs) return {Reply::error(std::string(kHungDiskError))};
    replies.push_back(role().recovering() && !role().needs_pong() ? Reply::error("LOADING") : Reply::status("PONG"));
    return replies;
  }
  bool queues = false;
  for (const Words& words : commands_of(request)) {
    if (words[0] == "MULTI") {
      queues = true;
      replies.push_back(Reply::status("OK"));
    } else if (words[0] == "EXEC") {
      queues = false;
      replies.push_back(Reply::array(std::exchange(executed, {})));
    } else {
      (queues ? executed : replies).push_back(run_command(client, words));
      if (queues) replies.push_back(Reply::status("QUEUED"));
    }
  }
  end_turn();
  return replies;
}

Reply HoldfastNode::run_command(const ClientLink& client, const Words& words) {
  const std::string& command = words[0];
  if (command == "INFO") return Reply::bulk(info());
  if (command == "PUBLISH" && running_->aof_has_failed) return Reply::error(std::string(kFullDiskError));
  if (command == "PUBLISH") return publish_hello(client, words[2]);
  if (command == "ROLE") return role_reply();
  if (command == "SLAVEOF") return slaveof(client, words);
  if (command == "FAILOVER") return reply_to(fail_over({words.begin() + 1, words.end()}));
  if (command == "CONFIG") {
    rewrite_config();
    return Reply::status("OK");
  }
  if (command != "CLIENT") return Reply::error("ERR unknown command");
  const auto killed = std::erase_if(clients, [&](const ClientLink& other) {
    if (other.kind == sentinel::LinkKind::pulse) return false;
    if (other != client) world_.drop_client(*this, other);
    return other != client;
  });
  forget_closed_clients();
  return Reply::number(static_cast<int64_t>(killed));
}

Result<> HoldfastNode::fail_over(const Words& arguments) {
  const Result<> begun = role().failover(argv_of(arguments));
  if (begun) running_->unforced_handover_since = std::ranges::contains(arguments, "FORCE") ? Instant{} : world_.now();
  return begun;
}

// Like every command's effect, the message reaches the replication stream with its client's database. A real node
// delays the whole command while writes are paused.
Reply HoldfastNode::publish_hello(const ClientLink& client, const std::string& hello) {
  tell_sentinels(hello);
  if (!acts_as_redis) role().heard_hello(connection_of(client), hello);
  const auto refusal = running_->resignation ? parse_handover_refusal(hello) : std::nullopt;
  if (refusal) running_->resignation->refused(*refusal);
  const std::string_view argv[] = {"PUBLISH", kHelloChannel, hello};
  if (!is_paused()) stream().feed({.db = 0, .argv = argv});
  return Reply::number(1);
}

void HoldfastNode::forget_closed_clients() {
  std::erase_if(running_->sentinels_heard, [this](const auto& heard) {
    const bool is_closed = std::ranges::find(clients, heard.first, connection_of) == clients.end();
    if (is_closed) role().connection_closed(heard.first);
    return is_closed;
  });
}

Reply HoldfastNode::slaveof(const ClientLink& client, const Words& words) {
  if (!world_.commanded(*this, client.sentinel, words)) return Reply::error("ERR The node has failed");
  if (role().takes_order(argv_of(words))) {
    if (acts_as_redis) world_.fail("s{} sends a Redis a command that it does not know", client.sentinel);
    const ProtocolReply reply = obey(words);
    if (reply.kind != ProtocolReply::Kind::error) return Reply::status(reply.text);
    world_.note("{}: -{}", name(), reply.text);
    return Reply::error(reply.text);
  }
  if (words.size() != 3) return Reply::error("ERR wrong number of arguments for 'slaveof' command");
  if (role().failing_over()) return Reply::error("ERR REPLICAOF not allowed while failing over.");
  if (words[1] == "NO") return reply_to(role().replicaof_no_one());
  return reply_to(role().replicaof(words[1], static_cast<uint16_t>(*parse_uint64(words[2]))));
}

ProtocolReply NodeFault::obey(HoldfastNode& node, const Words& words) { return node.role().obey(argv_of(words)); }

ProtocolReply HoldfastNode::obey(const Words& words) {
  if (!role().strict().on()) return role().obey(argv_of(words));
  const DataPosition before = position();
  const ProtocolReply reply = is_stranger() ? role().obey(argv_of(words)) : fault_->obey(*this, words);
  if (reply.kind == ProtocolReply::Kind::status) {
    world_.obeyed(*this, words, before);
    if (const auto& voters = role().strict().voters()) add_marker(voters->record().epoch, voters->marker_end());
  }
  end_turn();
  return reply;
}

Reply HoldfastNode::role_reply() const {
  const node::RoleReport report = role().report();
  if (!report.replica) return Reply::array({Reply::bulk("master"), Reply::number(report.offset), Reply::array({})});
  return Reply::array({Reply::bulk("slave"), Reply::bulk(report.primary.host), Reply::number(report.primary.port),
                       Reply::bulk(std::string(node::link_state_name(report.link))), Reply::number(report.offset)});
}

std::string HoldfastNode::info() const {
  std::optional<node::ReplicaFacts> facts;
  if (role().is_replica() && !role().recovering()) {
    facts = {.primary = role().primary(),
             .link_up = role().link_up(),
             .sync_in_progress = link().state == node::LinkState::sync,
             .read_offset = running_->stream.offset(),
             .priority = role().leaving() ? 0 : config_.priority};
    if (const auto since = running_->link.machine().down_since()) {
      facts->down_since_s = count_ms(world_.now() - *since) / 1000;
    }
  }
  return fmt::format(
      "redis_version:7.0.15\r\nrun_id:{}\r\nloading:{:d}\r\nrdb_changes_since_last_save:{}\r\nrdb_last_save_time:1\r\n"
      "rdb_last_load_keys_loaded:{}\r\naof_enabled:{:d}\r\n{}{}{}db0:keys={},expires=0,avg_ttl=0\r\n",
      running_->run_id.view(), role().recovering(), running_->changes, running_->keys_loaded, config_.has_log,
      node::replication_info(running_->stream, config_, facts, replicas(), 0, role().failover_state()),
      acts_as_redis ? "" : "pulse_links:0\r\n" + role().info(), running_->meter ? running_->meter->waits().info() : "",
      count_writes(entries()));
}

}  // namespace holdfast::simulation
