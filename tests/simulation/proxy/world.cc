#include "tests/simulation/proxy/world.h"

#include <algorithm>

#include "common/base/text.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation::proxy {

namespace {

using sentinel::proxy::Disconnect;
using State = ProxiedClient::State;

constexpr Seconds kHoldTime{30};
constexpr int kFaultySteps = 700, kHealedSteps = 20'000;

}  // namespace

Outcome run_world(uint64_t seed, const Settings& settings, bool traced) { return World(seed, settings, traced).run(); }

World::World(uint64_t seed, const Settings& settings, bool traced) : Simulation(seed, traced), settings(settings) {
  for (int i = 0; i < 3; ++i) nodes_.emplace_back(*this);
  leader_ = named_ = &nodes_[0];
  leader_->become_primary();
  for (size_t i = 1; i < nodes_.size(); ++i) nodes_[i].follow(*leader_, false, false);
  for (int i = 0; i < 2; ++i) write_program(clients_.emplace_back(now()));
}

void World::write_program(Client& client) {
  std::vector<char> kinds{kPush,   kPush,  kPush,  kPop,     kBlockingPop, kRead,
                          kSelect, kMulti, kLogin, kPublish, kLargeRead,   kSubscribe};
  if (settings.rough && chance(0.1)) kinds.push_back(kLargePush);
  if (chance(0.2)) kinds.push_back(kEndless);
  if (chance(0.1)) kinds.push_back(kFatal);
  const bool exceeds_window = chance(0.02);
  int db = 0;
  bool logged_in = false;
  const auto add = [&](char request, int queued) {
    const size_t padding = exceeds_window && chance(0.1) ? link::NodeEnd::kWindow * 3 / 2 : 0;
    client.unsent += fmt::format("{}{} {}\n", request, client.program.size(), std::string(padding, '.'));
    client.program.push_back({request, db, queued, logged_in});
  };
  for (int i = 0; i < 14; ++i) {
    const char kind = kinds[random().below(kinds.size())];
    db ^= kind == kSelect ? 1 : 0;
    logged_in |= kind == kLogin;
    add(kind, -1);
    if (kind != kMulti) continue;
    add(kPush, 0);
    add(kPush, 1);
    add(kExec, 2);
  }
  add(kRead, -1);
}

std::string World::take_piece(std::string& pipe) {
  const size_t count = chance(0.7) ? pipe.size() : random().below(pipe.size() + 1);
  std::string piece = pipe.substr(0, count);
  pipe.erase(0, count);
  return piece;
}

// --- The proxy and its clients.

void World::proxy_step() {
  Client& client = any_client();
  ProxiedClient& core = client.core;
  Connection* connection = client.connection;
  if (client.ended) return;
  if (!client.unsent.empty() && !client.drain && core.takes_input() && chance(0.3)) {
    const size_t count =
        std::min<size_t>(client.unsent.size(), client.unsent.size() > 1000 ? 300'000 : 1 + random().below(30));
    core.take_input(std::string_view(client.unsent).substr(0, count), now());
    client.unsent.erase(0, count);
  }
  if (connection == nullptr) {
    client.connection = &connections.emplace_back();
    client.connection->client = number_of(client);
    client.connection->node = named_;
    if (settings.trunks) open_channel(*client.connection);
    core.greet({.origin = "client", .hold_time = kHoldTime}, now());
  } else if (!connection->proxy_input().empty() && core.takes_output() && chance(0.7)) {
    core.take_output(take_piece(connection->proxy_input()), now());
  } else if (connection->seems_closed() || connection->node != named_) {
    leave(client, connection->node != named_);
  } else {
    connection->proxy_output() += core.to_node().view();
    core.to_node().take(core.to_node().size());
  }
  if (client.drain) client.drain->advance(core, false, now());
  core.check_hold_time(sentinel::proxy::Outage(kHoldTime), now());
  follow_state(client);
}

void World::open_channel(Connection& connection) {
  ModelTrunk*& trunk = current_trunks_[connection.node];
  if (trunk == nullptr || trunk->is_cut()) trunk = &trunks_.emplace_back(*this);
  trunk->open(connection);
}

void World::carry_trunks() {
  for (ModelTrunk& trunk : trunks_) {
    if (chance(0.7)) trunk.carry();
  }
}

void World::leave(Client& client, bool switched) {
  client.lost_while_streaming = client.core.is_streaming();
  client.core.link_lost(switched, now());
  follow_state(client);
}

void World::follow_state(Client& client) {
  read_replies(client);
  const State state = client.core.state();
  if (state == State::linked && !std::exchange(client.was_linked, true)) {
    note("client {} is linked at request {}", number_of(client), client.answered);
    const RunId previous = std::exchange(client.history, client.connection->history);
    if (!previous.is_zero() && previous != client.history) {
      client.resent[1] = client.resent[0];
      client.resent[0] = client.program.size() + 1 - static_cast<size_t>(std::ranges::count(client.unsent, '\n'));
    }
    outcome.resumes += client.answered > 0 ? 1 : 0;
    outcome.recorded_frames += client.core.recorded_frames();
  }
  if (state != State::held && state != State::ended) return;
  client.was_linked = false;
  if (client.connection != nullptr) std::exchange(client.connection, nullptr)->proxy_open = false;
  if (state == State::ended && !std::exchange(client.ended, true)) check_disconnect(client);
}

void World::check_disconnect(Client& client) {
  const auto reason = client.core.disconnect();
  const std::string_view name = reason ? text_of(*reason).name : "closed";
  note("client {} is disconnected: {}", number_of(client), name);
  if (client.drain && !reason) return;
  ++outcome.disconnects;
  if (reason == Disconnect::memory && client.lost_while_streaming && excuse("link_lost_while_streaming")) return;
  if (reason == Disconnect::state && without_messages.contains(number_of(client)) && excuse("missed_messages_are_gone"))
    return;
  if (reason == Disconnect::repeated && client.answered < client.resent[1] && excuse("request_in_two_failovers"))
    return;
  if (settings.strict && reason == Disconnect::write_lost) return fail("strict mode lost a write");
  const bool unprotected = settings.deferred && crashed_.contains(client.history) && client.core.waits_for_reply();
  if (unprotected && reason == Disconnect::receipt_gone && excuse("crash_without_receipts")) return;
  const bool refused =
      reason == Disconnect::unknown_history || reason == Disconnect::write_lost || reason == Disconnect::receipt_gone;
  if (settings.rough && refused && excuse("refused_after_data_loss")) return;
  fail("a client was disconnected without need: {}", name);
}

void World::read_replies(Client& client) {
  sentinel::proxy::ByteQueue& output = client.core.to_client();
  if ((client.core.is_streaming() || client.lost_while_streaming) && !output.view().ends_with('\n')) return;
  if (!output.empty() && !output.view().ends_with('\n')) return fail("a client got half a reply");
  for (const std::string_view line : split(output.view(), '\n')) {
    if (line.empty()) continue;
    const auto number = parse_uint64(line.substr(1, line.find(' ') - 1));
    if (!number) return fail("a client got an error: {}", line.substr(0, 100));
    if (line[0] == 'R' && !line.ends_with(replies[*number].value)) return fail("a reproduced reply differs");
    line[0] == 'M' ? check_message(client, *number) : check(client, replies[*number]);
  }
  output.clear();
}

void World::check(Client& client, const Reply& reply) {
  if (reply.request != client.answered) return fail("a reply is missing or came twice");
  const Client::Expected& expected = client.program[client.answered++];
  if (reply.db != expected.db || reply.queued != expected.queued || reply.logged_in != expected.logged_in) {
    return fail("a request ran with the wrong login, database or transaction");
  }
  if (reply.own_writes.size() > client.writes.size())
    return fail("a request saw a write that its client was not told of");
  if (reply.own_writes != client.writes) return fail("a request did not see an answered write of its client");
  if (reply.rejected) {
    ++outcome.rejections;
    const bool suspected = !is_quick(expected.request) && reply.request < client.resent[1];
    if (!suspected && !client.named.contains(reply.request)) return fail("a bystander's request was rejected");
  }
  if (reply.wrote) client.writes.push_back(reply.request);
  if (expected.request == kSubscribe && !client.subscribed_at) client.subscribed_at = reply.executed_at;
  if (!settings.strict) return;
  if (std::exchange(client.direct_writes, reply.direct_writes) > reply.direct_writes) {
    return fail("a request saw newer data than the next one");
  }
  const auto has_write = [&](const Entry& entry) {
    return std::ranges::any_of(entry.writes, [&](const Entry::Write& write) {
      return write.client == number_of(client) && write.request == reply.request;
    });
  };
  const bool committed = reply.wrote
                             ? std::ranges::any_of(committed_, has_write)
                             : reply.length <= committed_.size() && committed_[reply.length - 1].id == reply.last_entry;
  if (!committed) fail("a reply left before it was committed");
}

void World::check_message(Client& client, uint64_t message) {
  const bool is_new = client.messages.insert(message).second;
  if (!settings.strict) return;
  if (!is_new) return fail("a message came twice");
  const auto has_message = [&](const Entry& entry) { return std::ranges::count(entry.messages, message) > 0; };
  if (std::ranges::none_of(committed_, has_message)) fail("a message left before it was committed");
}

bool World::has_all_messages(const Client& client) const {
  if (client.ended || !client.subscribed_at) return true;
  return std::ranges::all_of(leader_->stream, [&](const Entry& entry) {
    return std::ranges::all_of(entry.messages, [&](uint64_t message) {
      return message < *client.subscribed_at || client.messages.contains(message);
    });
  });
}

// --- The nodes.

void World::serve(bool proxy_open) {
  std::vector<Connection*> candidates;
  for (Connection& connection : connections) {
    const bool has_work = connection.proxy_open || !connection.up.empty() || connection.input.contains('\n');
    if (connection.node_open && connection.proxy_open == proxy_open && has_work) candidates.push_back(&connection);
  }
  if (candidates.empty()) return;
  Connection& connection = *candidates[random().below(candidates.size())];
  ModelNode& node = *connection.node;
  if (node.stuck) return;
  if (!connection.up.empty()) node.receive(connection);
  if (connection.end && node.primary && connection.node_open) node.execute_batch(connection);
  while (connection.node_open && !node.stuck && !connection.output.empty() && chance(0.7)) node.send(connection);
}

// The proxy watches only the primary that it has heard of.
void World::took_down(const Connection& connection, size_t request, bool named) {
  note("request {} of client {} takes down a primary", request, connection.client);
  if (!named || connection.node != named_) return;
  Client& guilty = clients_[static_cast<size_t>(connection.client)];
  if (connection.node == leader_ && guilty.named.contains(request))
    return fail("a named request took down a second primary");
  if (connection.history == guilty.history) guilty.named.insert(request);
  for (Client& client : clients_) client.core.take_notice({connection.end->id(), connection.end->next_request()});
}

void World::replicate() {
  ModelNode& node = any_node();
  if (&node == leader_) return;
  if (node.id != leader_->id) return node.follow(*leader_, false, false);
  for (int left = chance(0.3) ? 3 : 1; left > 0 && node.stream.size() < leader_->stream.size(); --left) {
    node.append(leader_->stream[node.stream.size()]);
  }
  if (node.stream.size() <= std::max(leader_->fork, committed_.size())) return;
  committed_ = node.stream;
  commits[leader_->id] = committed_.size();
}

void World::direct_write() {
  if (leader_->stuck) return;
  const int db = chance(0.5) ? 1 : 0;
  Entry entry{.id = fresh()};
  if (leader_->length(db) == 0) entry.writes.push_back({-1, 0, db, 1});
  if (!healed_ && chance(0.5)) leader_->publish(entry, fresh());
  if (!entry.writes.empty() || !entry.messages.empty()) leader_->append(entry);
}

void World::heartbeat() {
  Connection* connection = any_client().connection;
  if (connection != nullptr && connection->node_open && connection->end && connection->node->primary) {
    connection->node->heartbeat(*connection);
  }
}

// A report may arrive after later writes of its links, or at another primary.
void World::report_deliveries() {
  any_client().core.collect_deliveries(deliveries_);
  if (chance(0.5) && named_->primary && !named_->stuck) named_->take_deliveries(std::exchange(deliveries_, {}));
}

// --- Faults.

void World::run_out_of_memory() {
  if (!settings.rough) return;
  ProxiedClient& core = any_client().core;
  core.arriving_frame() ? core.arriving_frame()->stream() : void(core.stream_input());
}

void World::cut_link() {
  Client& client = any_client();
  if (client.connection == nullptr) return;
  if (client.connection->trunk != nullptr && chance(0.5)) {
    note("the trunk of client {} is cut", number_of(client));
    return client.connection->trunk->cut();
  }
  note("the link of client {} is cut", number_of(client));
  leave(client, false);
}

// Within the promise, the proxy has usually reached a primary before that one fails.
bool World::may_switch() {
  return settings.rough || leader_->stuck || chance(0.1) || std::ranges::all_of(clients_, [&](const Client& client) {
           return client.ended || (client.core.state() == State::linked && client.connection->history == leader_->id);
         });
}

void World::replace_stuck_primary() {
  if (leader_->stuck) failover();
}

void World::failover() {
  ModelNode &old = *leader_, &successor = any_node();
  if (successor.primary || !may_switch() || (!settings.rough && successor.id != old.id)) return;
  const bool has_committed = successor.stream.size() >= committed_.size() &&
                             (committed_.empty() || successor.stream[committed_.size() - 1].id == committed_.back().id);
  if (settings.strict && !has_committed) return;
  const bool hands_over = settings.deferred && !old.stuck && successor.id == old.id && chance(0.7);
  hands_over ? old.hand_over() : void(crashed_.insert(old.id));
  const bool planned = hands_over || (!settings.strict && !settings.rough);
  while (planned && successor.stream.size() < old.stream.size()) successor.append(old.stream[successor.stream.size()]);
  if (hands_over) committed_ = successor.stream;  // a draining primary commits what its target has
  successor.become_primary();
  leader_ = &successor;
  ++outcome.failovers;
  note("a replica takes over at {} of {}", successor.fork, old.stream.size());
  if (planned) {
    old.follow(successor, false, false);
  } else if (chance(0.5)) {  // it has crashed; otherwise it is partitioned and goes on
    old.restart(old.stream.size());
    old.primary = false;
  }
}

void World::restart_primary() {
  if (!may_switch()) return;
  const size_t lost =
      settings.rough && !settings.strict ? std::min<size_t>(random().below(3), leader_->stream.size()) : 0;
  note("the primary restarts without its last {} transactions", lost);
  const bool clean = lost == 0 && !leader_->stuck && chance(0.5);
  clean ? leader_->hand_over() : void(crashed_.insert(leader_->id));
  if (clean) committed_ = leader_->stream;  // a clean shutdown waits for the replicas
  leader_->restart(leader_->stream.size() - lost);
  leader_->become_primary();
  ++outcome.failovers;
}

// A handover may be prepared without a failover, and is then withdrawn.
void World::add_record() {
  constexpr std::array kRecords{&ModelNode::hand_over, &ModelNode::withdraw_handover, &ModelNode::begin_quiet_period};
  if (!leader_->stuck) (leader_->*kRecords.at(random().below(kRecords.size())))();
}

void World::full_sync() {
  ModelNode& node = any_node();
  const bool bare = settings.rough && chance(0.5);
  if (&node == leader_) return;
  note("a replica has a full sync{}", bare ? " without the table" : "");
  node.follow(*leader_, true, bare);
}

void World::evict() {
  if (settings.rough) any_node().evict();
}

Outcome World::run() {
  struct Step {
    void (World::*run)();
    double weight;
  };
  std::vector<Step> usual{
      {&World::proxy_step, 40},  {&World::node_step, 30},        {&World::replicate, 20},
      {&World::direct_write, 2}, {&World::heartbeat, 1},         {&World::hear, 4},
      {&World::late_input, 4},   {&World::report_deliveries, 4}, {&World::replace_stuck_primary, 4}};
  std::vector<Step> faulty = usual;
  for (Step& step : faulty) step.weight *= std::array{0.4, 1.0, 2.0}[random().below(3)];
  for (Step step : {Step{&World::cut_link, 1},
                    {&World::failover, 3},
                    {&World::take_over, 2},
                    {&World::begin_drain, 0.05},
                    {&World::restart_primary, 0.4},
                    {&World::full_sync, 0.5},
                    {&World::add_record, 4},
                    {&World::run_out_of_memory, 1},
                    {&World::evict, 2}}) {
    step.weight *= std::array{0.0, 0.3, 1.0, 2.0}[random().below(4)];
    faulty.push_back(step);
  }
  const auto take_step = [&](const std::vector<Step>& steps) {
    double left = 0;
    for (const Step& step : steps) left += step.weight;
    run_for(Millis(1));
    carry_trunks();
    for (const Step& step : steps) {
      if (step.weight > 0 && chance(std::min(1.0, step.weight / left))) return (this->*step.run)();
      left -= step.weight;
    }
  };
  for (int i = 0; i < kFaultySteps && !failed(); ++i) take_step(faulty);
  healed_ = true;
  const auto done = [&] { return std::ranges::all_of(clients_, &Client::done); };
  const auto informed = [&] {
    return std::ranges::all_of(clients_, [&](const Client& client) { return has_all_messages(client); });
  };
  for (int i = 0; i < kHealedSteps && !failed() && !(done() && informed()); ++i) take_step(usual);
  if (!done()) fail("a client waits for ever");
  if (!informed()) fail("a subscriber missed a message");
  for (const Client& client : clients_) check_drained(client);
  return finish(outcome);
}

}  // namespace holdfast::simulation::proxy
