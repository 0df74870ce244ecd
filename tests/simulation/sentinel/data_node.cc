#include "tests/simulation/sentinel/data_node.h"

#include <fmt/format.h>

#include <algorithm>

namespace holdfast::simulation {

std::string DataNode::info(Instant now) const {
  std::string text = fmt::format("# Server\r\nredis_version:7.0.15\r\nrun_id:{}\r\n# Replication\r\nrole:{}\r\n",
                                 run_id.view(), is_primary ? "master" : "slave");
  if (is_primary) {
    text += fmt::format("connected_slaves:{}\r\n", replicas_seen.size());
    for (size_t i = 0; i < replicas_seen.size(); ++i) {
      text += fmt::format("slave{}:ip={},port={},state=online,offset={},lag=0\r\n", i, as_called(replicas_seen[i]).host,
                          replicas_seen[i].port, offset);
    }
  } else {
    text += fmt::format("master_host:{}\r\nmaster_port:{}\r\nmaster_link_status:{}\r\n", follows.host, follows.port,
                        link_up ? "up" : "down");
    if (!link_up) {
      const int64_t seconds = link_down_since ? count_ms(now - *link_down_since) / 1000 : -1;
      text += fmt::format("master_link_down_since_seconds:{}\r\n", seconds);
    }
    text += fmt::format("slave_repl_offset:{}\r\nslave_priority:{}\r\n", offset, priority);
  }
  text +=
      fmt::format("master_replid:{}\r\nmaster_replid2:{}\r\nmaster_repl_offset:{}\r\nsecond_repl_offset:{}\r\n",
                  history.view(), previous_history.view(), offset, static_cast<int64_t>(fork) - (fork == 0 ? 1 : 0));
  text += fmt::format("aof_enabled:{}\r\nrdb_last_load_keys_loaded:{}\r\n# Keyspace\r\n", logs_writes ? 1 : 0,
                      logs_writes && !member ? 0 : keys_loaded);
  if (member) text += member->info(run_id, is_primary, offset);
  if (disk_fails) text += "rdb_last_bgsave_status:err\r\n";
  if (keys > 0) text += fmt::format("db0:keys={},expires=0,avg_ttl=0\r\n", keys);
  return text;
}

sentinel::Reply DataNode::ping() const {
  if (is_unconfirmed()) return sentinel::Reply::error("LOADING This primary is not confirmed yet");
  if (disk_fails && is_primary) return sentinel::Reply::error("MISCONF Errors writing to the AOF file");
  return sentinel::Reply::status("PONG");
}

void DataNode::begin_history(RandomSource& random, Instant now) {
  previous_history = history;
  fork = offset + 1;
  history = RunId::random(random);
  history_since = now;
  if (!member) return;
  History whole = offset == 0 ? History() : whole_history();  // a node that has loaded nothing has no history
  if (offset == 0) restarted_empty = now;
  whole.add({history, static_cast<int64_t>(offset), 0});
  member->branches = std::move(whole.branches);
  member->restore_claim.reset();
  member->stop();
}

History DataNode::whole_history() const {
  if (member) return member->history(offset);
  return History::of_redis(history, previous_history, static_cast<int64_t>(fork), static_cast<int64_t>(offset));
}

bool DataNode::accepts(DataNode& source, Instant now) {
  if (!member || link_up) return true;
  const auto source_group = source.member ? source.member->group : std::nullopt;
  if (member->accepts(whole_history(), source.whole_history(), source_group, now)) return true;
  if (source.member) source.member->holding_replicas.push_back(address);
  return false;
}

void DataNode::recover(std::span<const DataNode* const> reported, RandomSource& random, Instant now) {
  for (const DataNode* replica : reported) {
    const History own = whole_history(), other = replica->whole_history();
    if (!other.descends_from(own) || own.descends_from(other) || (replica->member && replica->member->restore_claim))
      continue;
    const auto unconfirmed_since = member->unconfirmed_since;
    sync_from(*replica, now);
    member->unconfirmed_since = unconfirmed_since;
  }
  const bool all_reported = reported.size() + 1 >= member->members.size();
  if (all_reported || now - *member->unconfirmed_since >= Membership::kRecoveryTimeout) begin_history(random, now);
}

sentinel::Reply DataNode::obey_group(const sentinel::GroupTerms& terms, RandomSource& random, Instant now) {
  sentinel::Reply answer = member->obey(terms, is_primary, random);
  if (!answer.is_error() && is_unconfirmed()) begin_history(random, now);
  return answer;
}

sentinel::Reply DataNode::catch_up(const sentinel::Request& request, Instant now) {
  if (is_primary && !is_unconfirmed() && !request.demotes) return sentinel::Reply::error("ERR This node is a primary");
  if (is_primary || follows != request.target) {
    link_up = false;
    link_down_since = now;
  }
  is_primary = false;
  follows = request.target;
  member->stop();
  member->catching_up = true;
  return sentinel::Reply::status("OK");
}

void DataNode::restart(RandomSource& random, Instant now, bool from_log) {
  run_id = RunId::random(random);
  link_down_since.reset();
  replicas_seen.clear();
  logs_writes = from_log;
  keys_loaded = keys;
  if (member) {
    member->stop();
    if (is_primary && member->group) member->unconfirmed_since = now;
    if (is_primary && !member->group && offset > 0) begin_history(random, now);
    if (is_primary && (emptied || foreign)) restarted_empty = now;
    return;
  }
  if (!is_primary && from_log) {
    history = RunId::random(random);
    history_since = now;
    previous_history = RunId();
    fork = offset = 0;
  }
  if (!is_primary) return;
  begin_history(random, now);
  if (!from_log && keys > 0) return;
  previous_history = RunId();
  fork = 0;
  if (emptied) restarted_empty = now;
}

void DataNode::lose_data(RandomSource& random, Instant now) {
  history = RunId::random(random);
  history_since = now;
  previous_history = RunId();
  fork = offset = keys = 0;
  emptied = true;
  foreign = false;
  log.clear();
  if (!member) return;
  member->branches = {{history, 0, 0}};
  member->written = 0;
  member->restore_claim.reset();
}

void DataNode::sync_from(const DataNode& source, Instant now) {
  if (history != source.history) {
    const bool continued = continues(source);
    previous_history = continued ? history : RunId();
    fork = continued ? offset + 1 : 0;
    history = source.history;
    history_since = now;
    foreign = source.foreign;
  }
  offset = source.offset;
  keys = source.keys;
  emptied = source.emptied;
  if (log != source.log) log = source.log;
  if (!member) return;
  const History copied = source.whole_history();
  member->branches = copied.branches;
  member->written = copied.written;
  member->restore_claim.reset();
  member->holding_since.reset();
  member->may_sync_once = false;
  if (source.member && source.member->group) member->group = source.member->group;
}

sentinel::Reply DataNode::role() const {
  using sentinel::Reply;
  if (is_primary) {
    return Reply::array({Reply::bulk("master"), Reply::number(static_cast<int64_t>(offset)), Reply::array({})});
  }
  return Reply::array({Reply::bulk("slave"), Reply::bulk(follows.host), Reply::number(follows.port),
                       Reply::bulk(link_up ? "connected" : "connect"), Reply::number(static_cast<int64_t>(offset))});
}

std::vector<sentinel::Reply> DataNode::change_role(const sentinel::Request& request, RandomSource& random,
                                                   Instant now) {
  using sentinel::Reply;
  const Endpoint& target = request.target;
  Reply changed = Reply::status("OK");
  if (handing_over.phase != HandingOver::Phase::none) {
    changed = Reply::error("ERR REPLICAOF not allowed while failing over.");
  } else if (target.host.empty()) {
    if (!is_primary || is_unconfirmed()) begin_history(random, now);
    is_primary = true;
    if (member) member->group.reset();
  } else if (is_primary || follows != target) {
    is_primary = false;
    follows = target;
    link_up = false;
    link_down_since = now;
  }
  if (member && !changed.is_error() && !is_primary) {
    member->stop();
    member->may_sync_once = true;
  }
  if (request.group) obey_group(*request.group, random, now);
  save_role();
  const Reply queued = Reply::status("QUEUED");
  return {Reply::status("OK"),
          queued,
          queued,
          queued,
          queued,
          Reply::array({changed, Reply::status("OK"), Reply::number(0), Reply::number(0)}),
          role()};
}

}  // namespace holdfast::simulation
