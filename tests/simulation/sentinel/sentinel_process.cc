#include "tests/simulation/sentinel/sentinel_process.h"

#include <algorithm>
#include <utility>

namespace holdfast::simulation {

namespace {

constexpr const char* kConfigPath = "etc/sentinel.conf";
constexpr sentinel::RequestId kOfFault = sentinel::RequestId{1} << 60;  // no request of the machine's

}  // namespace

void SentinelProcess::boot(const std::string& config_text) {
  std::string text = config_text;
  if (const auto fault = world_.plant()) fault->write_conf(text);
  files_.put(kConfigPath, text);
  start();
}

void SentinelProcess::redeploy(const std::string& config_text) {
  const std::string journal = sentinel::ConfigFileStore::journal_path(kConfigPath);
  store_.reset();
  if (files_.exists(journal)) (void)files_.remove(journal);
  known_data_.clear();
  boot(config_text);
}

void SentinelProcess::start() {
  mark_started();
  fault_ = world_.plant();
  asked_.clear();
  if (fault_) fault_->before_start(files_, kConfigPath);
  store_ = std::make_unique<sentinel::ConfigFileStore>(files_, kConfigPath);
  auto state = store_->load();
  if (!state) return world_.fail("a sentinel cannot read its own file: " + state.error().text);
  core_ = std::make_unique<sentinel::Sentinel>(sentinel::Sentinel::Options{.state = std::move(*state),
                                                                           .data = known_data_,
                                                                           .listen_port = address.port,
                                                                           .seed = world_.random().next(),
                                                                           .timings = world_.timings(),
                                                                           .join = join},
                                               world_.now());
  (void)store_->settle();  // as the driver does
  perform(core_->start(world_.now()));
  settle_later();
}

// The configuration file catches up with the journal now and then.
void SentinelProcess::settle_later() {
  after(world_.events(), world_.between(100, 999), [this] {
    if (!store_->settled()) {
      if (world_.crashes_now(*this)) return;
      (void)store_->settle();
      if (world_.crashes_now(*this)) return;
    }
    settle_later();
  });
}

void SentinelProcess::crash() {
  if (!up) return;
  mark_crashed();
  world_.sentinel_crashed(*this);
  for (const auto& [link, outgoing] : links_) world_.client_closed(*this, *outgoing.server, link);
  world_.server_vanished(*this);
  links_.clear();
  timer_at_ = Instant::max();
  stalled_until = Instant{};
  files_.clear_failures();
  files_.crash(&world_.random());
}

void SentinelProcess::perform(sentinel::Actions actions, std::function<void(bool)> answer) {
  if (const auto checked = core_->check_invariants(); !checked) world_.fail("s{}: {}", index_, checked.error().text);
  const uint64_t alive = incarnation;
  bool saved = true;
  if (answer && fault_ && fault_->votes_before_save()) std::exchange(answer, {})(true);
  if (actions.persist_first) {
    if (world_.crashes_now(*this)) return;
    sentinel::PersistentState state = *actions.persist_first;
    if (fault_) fault_->save(state);
    saved = store_->save(state).has_value();
    if (saved) world_.saved(*this, *actions.persist_first);
    if (world_.crashes_now(*this)) return;
  }
  if (answer) answer(saved);
  for (sentinel::Effect& effect : actions.sends) perform_effect(effect);
  for (sentinel::Effect& effect : actions.after_persist) {
    const auto* send = std::get_if<sentinel::SendRequest>(&effect);
    if (saved || (fault_ && send != nullptr && fault_->sends_unsaved(send->request))) perform_effect(effect);
  }
  for (const std::string& name : actions.resolves) world_.look_up(*this, name);
  for (sentinel::KnownData& group : actions.data) {
    std::erase_if(known_data_, [&](const auto& known) { return known.primary == group.primary; });
    known_data_.push_back(std::move(group));
  }
  for (const sentinel::Notice& notice : actions.notices) {
    if (fault_) fault_->noticed(notice);
    world_.noticed(*this, notice);
  }
  if (actions.persist_first && world_.crashes_now(*this)) return;
  if (incarnation != alive) return;
  if (!saved) return perform(core_->persist_failed(world_.now()));
  set_timer();
}

void SentinelProcess::perform_effect(sentinel::Effect& effect) {
  if (auto* connecting = std::get_if<sentinel::ConnectLink>(&effect)) {
    connect(*connecting);
  } else if (auto* closing = std::get_if<sentinel::CloseLink>(&effect)) {
    const auto found = links_.find(closing->link);
    if (found == links_.end()) return;
    world_.client_closed(*this, *found->second.server, closing->link);
    links_.erase(found);
  } else {
    send(std::get<sentinel::SendRequest>(effect));
  }
}

void SentinelProcess::connect(const sentinel::ConnectLink& connect) {
  Server* server = world_.process_at(connect.address);
  if (server == nullptr) server = &world_.nowhere();
  links_[connect.link] = Outgoing{.server = server, .kind = connect.kind};
  const ClientLink client{index_, incarnation, connect.link, connect.kind};
  world_.network().send(host, server->host, [this, server, client, address = connect.address] {
    const bool has_moved = server->up && world_.process_at(address) != server;  // while the packet was on its way
    if (!server->up || has_moved) {
      const auto how = server->vanished || has_moved ? sentinel::LinkEnd::lost : sentinel::LinkEnd::refused;
      return world_.network().send(server->host, *this, client.incarnation,
                                   [this, client, how] { link_down(client.link, how); });
    }
    // The kernel accepts also for a process that is stalled.
    const uint64_t server_incarnation = server->incarnation;
    world_.accepted(*server, client);
    world_.network().send(server->host, *this, client.incarnation,
                          [this, client, server_incarnation] { link_up(client.link, server_incarnation); });
  });
}

void SentinelProcess::send(sentinel::SendRequest& send) {
  if (fault_) {
    asked_[send.id] = send.request;
    if (!fault_->send(*this, send)) return;
  }
  transmit(send);
}

void SentinelProcess::transmit(const sentinel::SendRequest& send) {
  const auto found = links_.find(send.link);
  if (found == links_.end()) return;
  Server* server = found->second.server;
  world_.sending(*this, *server, send.request);
  const uint64_t meant = found->second.server_incarnation;
  const ClientLink client{index_, incarnation, send.link, found->second.kind};
  world_.network().send(host, server->host, [this, server, meant, client, request = send]() mutable {
    if (!server->is_alive(meant)) {  // its kernel knows no such connection
      return world_.network().send(server->host, *this, client.incarnation, [this, client] { link_down(client.link); });
    }
    if (server->serves_while_stalled(client)) return world_.serve(*server, client, request);
    server->execute(world_.events(), meant,
                    [this, server, client, request = std::move(request)] { world_.serve(*server, client, request); });
  });
}

void SentinelProcess::link_up(sentinel::LinkId link, uint64_t server_incarnation) {
  const auto found = links_.find(link);
  if (found == links_.end() || found->second.server_incarnation != 0) return;
  found->second.server_incarnation = server_incarnation;
  perform(core_->link_up(link, address.host, world_.now()));
}

void SentinelProcess::link_down(sentinel::LinkId link, sentinel::LinkEnd how) {
  if (links_.erase(link) == 0) return;
  perform(core_->link_down(link, world_.now(), how));
}

void SentinelProcess::replied(sentinel::LinkId link, sentinel::RequestId id, std::vector<sentinel::Reply> replies) {
  if (!links_.contains(link)) return;
  if (const auto asked = asked_.find(id); asked != asked_.end()) fault_->hear(*this, asked->second, replies);
  perform(core_->replied(link, id, replies, world_.now()));
}

void SentinelProcess::hello(sentinel::LinkId link, const std::string& text) {
  if (!links_.contains(link)) return;
  if (fault_) fault_->hear_hello(*this, text);
  perform(core_->hello_on_link(link, text, world_.now()));
}

bool SentinelProcess::failover(const std::string& name, const sentinel::FailoverOrder& order) {
  auto [actions, result] = core_->failover(name, order, world_.now());
  if (!result) world_.note("the failover is refused: {}", result.error().text);
  perform(std::move(actions));
  return result.has_value();
}

std::vector<sentinel::InstanceFields> SentinelProcess::replicas(const std::string& primary) const {
  auto replicas = core_->replica_fields(primary, world_.now());
  if (!replicas) return {};
  for (sentinel::InstanceFields& replica : *replicas) {
    if (fault_) fault_->correct(replica);
  }
  return std::move(*replicas);
}

bool SentinelProcess::is_forcing_failover() const {
  return std::ranges::any_of(core_->primary_names(), [&](const std::string& name) {
    const auto failover = core_->open_failover(name, world_.now());
    return failover && failover->trigger == "forced";
  });
}

void SentinelProcess::send_to(const Endpoint& node, const sentinel::Request& request) {
  const Server* server = world_.process_at(node);
  for (const auto& [link, outgoing] : links_) {
    const bool up = outgoing.server_incarnation != 0 && outgoing.kind == sentinel::LinkKind::command;
    if (up && outgoing.server == server) return transmit({link, kOfFault, request});
  }
}

void SentinelProcess::monitor_anew(const std::string& name, const Endpoint& primary, uint32_t quorum) {
  const Instant now = world_.now();
  perform(core_->remove(name, now).actions);
  perform(core_->monitor(name, primary.host, std::to_string(primary.port), std::to_string(quorum), now).actions);
}

// A peer's request.
void SentinelProcess::serve(const ClientLink& client, const sentinel::SendRequest& send) {
  using sentinel::Reply;
  const sentinel::Request& request = send.request;
  const auto reply = [&](Reply value) { world_.reply(*this, client, send.id, {std::move(value)}); };
  switch (request.kind) {
    case sentinel::Request::Kind::ping:
      return reply(Reply::status("PONG"));
    case sentinel::Request::Kind::identify:
      return reply(Reply::bulk(core_->run_id().str()));
    case sentinel::Request::Kind::publish_hello:
      reply(Reply::number(1));
      if (fault_) fault_->hear_hello(*this, request.text);
      return perform(core_->hello_published(request.text, world_.now()));
    case sentinel::Request::Kind::ask_master_down: {
      const sentinel::Ballot ballot{
          .address = request.target,
          .epoch = request.epoch,
          .candidate = request.candidate,
          .asks_record = request.strict != nullptr,
          .record = request.strict == nullptr ? std::nullopt : parse_group_record(request.strict->record)};
      auto [answer, actions] = core_->ask(ballot, world_.now());
      return perform(std::move(actions), [&, answer = answer](bool saved) {
        sentinel::BallotAnswer given = saved ? answer : answer.without_vote();
        if (fault_) fault_->vote(ballot, given);
        if (given.leader) world_.voted(*this, *given.leader, given.leader_epoch, request.target);
        std::vector<Reply> elements{Reply::number(given.down ? 1 : 0),
                                    Reply::bulk(given.leader ? given.leader->str() : "*"),
                                    Reply::number(static_cast<int64_t>(given.leader_epoch.value))};
        if (given.record) elements.insert(elements.end(), {Reply::bulk(*given.record), Reply::bulk(given.keeper)});
        reply(Reply::array(std::move(elements)));
      });
    }
    case sentinel::Request::Kind::ask_configuration:
      return serve_configuration(client, send);
    case sentinel::Request::Kind::ask_member: {
      auto outcome = core_->member_report(request.text, request.target, world_.now());
      return perform(std::move(outcome.actions), [&](bool saved) {
        reply(saved && outcome.result ? Reply::bulk(*outcome.result) : Reply::error("ERR No report"));
      });
    }
    default:
      return reply(Reply::error("ERR unknown command"));
  }
}

void SentinelProcess::serve_configuration(const ClientLink& client, const sentinel::SendRequest& send) {
  using sentinel::Reply;
  const auto fields = core_->primary_fields(send.request.text, world_.now());
  const auto address = core_->primary_address(send.request.text);
  if (!fields) {
    const Reply no_vote = Reply::array({Reply::number(0), Reply::bulk("*"), Reply::number(0)});
    return world_.reply(*this, client, send.id, {Reply::error(fields.error().text), Reply(), no_vote});
  }
  const Reply named =
      address ? Reply::array({Reply::bulk(address->host), Reply::bulk(std::to_string(address->port))}) : Reply();
  std::vector<Reply> map;
  for (const auto& [name, value] : *fields) {
    map.push_back(Reply::bulk(std::string(name)));
    map.push_back(Reply::bulk(value));
  }
  auto [answer, actions] = core_->ask({send.request.target, sentinel::Epoch{}, send.request.candidate}, world_.now());
  perform(std::move(actions), [&, answer = answer](bool saved) {
    const sentinel::BallotAnswer given = saved ? answer : answer.without_vote();
    world_.reply(
        *this, client, send.id,
        {Reply::array(map), named,
         Reply::array({Reply::number(given.down ? 1 : 0), Reply::bulk(given.leader ? given.leader->str() : "*"),
                       Reply::number(static_cast<int64_t>(given.leader_epoch.value))})});
  });
}

void SentinelProcess::set_timer() {
  const Instant deadline = core_->next_deadline();
  if (deadline >= timer_at_) return;
  timer_at_ = deadline;
  at(world_.events(), deadline, [this, deadline] { on_timer(deadline); });
}

void SentinelProcess::on_timer(Instant when) {
  if (when != timer_at_) return;  // an earlier one took its place
  timer_at_ = Instant::max();
  if (core_->next_deadline() <= world_.now()) {
    perform(core_->advance(world_.now()));
  } else {
    set_timer();
  }
}

}  // namespace holdfast::simulation
