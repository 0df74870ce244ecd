// A driver of one Sentinel for tests: servers that answer at once, as each test scripts them, and time that moves from one
// deadline to the next. Everything sent and reported is kept.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sentinel/core/sentinel.h"

namespace holdfast::sentinel::test {

inline RunId id(char digit) { return *RunId::parse(std::string(40, digit)); }

struct FakeServer {
  bool refuses = false;         // connections
  bool resets_once = false;     // the next command link, as a dying process may
  bool vanished = false;        // no connection is refused by it: nothing answers
  bool unreachable = false;     // what is sent there is lost, and nobody hears of it
  std::string handshake_error;  // why no TLS connection comes about
  bool no_handshake = false;    // accepts connections, and does not answer their TLS handshake
  std::string login_error;
  bool silent = false;          // takes requests, answers nothing
  bool hangs_at_order = false;  // falls silent when it is told to change its role, and does not do it
  Reply ping = Reply::status("PONG");
  bool is_primary = false;
  Endpoint follows;
  bool link_up = true;
  int64_t link_down_seconds = 0;
  uint64_t offset = 100;
  int priority = 100;
  std::vector<Endpoint> replicas;
  bool refuses_role = false;
  bool refuses_extras = false;  // CONFIG and CLIENT, and so every transaction with them
  bool refuses_hellos = false;
  bool denies_subscribe = false;
  bool refuses_info = false;
  std::string version = "7.0.15";
  std::string history;  // replication id; "": it tells none
  uint64_t keys = 10;
  std::string run_id;  // "": it tells none
  std::string more;    // lines of INFO besides
  enum class OnFailover {
    succeeds,
    hangs,  // nothing comes of it
    refuses,
    goes_back,  // the target takes over, but this one remains a primary
  } on_failover = OnFailover::succeeds;
  std::string sentinel_id;  // "": it does not tell
  // Of a sentinel: its answer to an ask; [0, "*", 0] by default.
  std::function<Reply(const Request&)> answer;
  // Of a node in strict mode: what it answers to the orders that only such nodes know, else nothing (strict_harness.h).
  std::function<std::optional<std::vector<Reply>>(const Request&)> strict_orders;
  std::function<Reply()> pulse;  // replies even while the server is silent
  std::vector<Request> received;
  std::vector<SendRequest> unanswered;  // while it is silent
  // Of a sentinel: the configuration it has, and the epoch of its newest vote. Nothing: it knows no such primary.
  struct Configuration {
    Endpoint address;
    uint64_t epoch = 0;
    uint64_t voted = 0;
    std::string flags = "master";
  };
  std::optional<Configuration> configured;
  std::string newest_data;  // as it tells it in SENTINEL MASTER

  std::vector<Reply> configuration(const Request&) const {
    const Reply number = Reply::number(0);
    if (!configured) {
      return {Reply::error("ERR No such master with that name"), Reply{},
              Reply::array({number, Reply::bulk("*"), number})};
    }
    const std::string port = std::to_string(configured->address.port);
    return {Reply::array({Reply::bulk("flags"), Reply::bulk(configured->flags), Reply::bulk("config-epoch"),
                          Reply::bulk(std::to_string(configured->epoch)), Reply::bulk("newest-data"),
                          Reply::bulk(newest_data)}),
            Reply::array({Reply::bulk(configured->address.host), Reply::bulk(port)}),
            Reply::array({number, Reply::bulk("*"), Reply::number(static_cast<int64_t>(configured->voted))})};
  }

  std::string info() const {
    std::string head = "redis_version:" + version + "\r\n";
    if (!run_id.empty()) head += "run_id:" + run_id + "\r\n";
    head += more;
    if (!history.empty()) head += "master_replid:" + history + "\r\n";
    if (keys > 0) head += "db0:keys=" + std::to_string(keys) + ",expires=0,avg_ttl=0\r\n";
    if (is_primary) {
      std::string text = head + "role:master\r\n";
      for (size_t i = 0; i < replicas.size(); ++i) {
        text += "slave" + std::to_string(i) + ":ip=" + replicas[i].host + ",port=" + std::to_string(replicas[i].port) +
                ",state=online,offset=1,lag=0\r\n";
      }
      return text + "master_repl_offset:" + std::to_string(offset) + "\r\n";
    }
    return head + "role:slave\r\nmaster_host:" + follows.host + "\r\nmaster_port:" + std::to_string(follows.port) +
           "\r\nmaster_link_status:" + (link_up ? "up" : "down") +
           "\r\nmaster_link_down_since_seconds:" + std::to_string(link_down_seconds) +
           "\r\nslave_repl_offset:" + std::to_string(offset) + "\r\nslave_priority:" + std::to_string(priority) +
           "\r\n";
  }
  size_t count(Request::Kind kind) const {
    size_t n = 0;
    for (const Request& request : received) n += request.kind == kind ? 1 : 0;
    return n;
  }
  const Request* last(Request::Kind kind) const {
    for (auto it = received.rbegin(); it != received.rend(); ++it) {
      if (it->kind == kind) return &*it;
    }
    return nullptr;
  }
};

class Harness {
 public:
  explicit Harness(PersistentState state, Timings timings = {}, std::string password = {},
                   std::vector<KnownData> data = {})
      : core({.state = std::move(state),
              .data = std::move(data),
              .listen_port = 26379,
              .password = std::move(password),
              .seed = 1,
              .timings = timings},
             now) {}

  void start() { perform(core.start(now)); }

  void perform(Actions actions) {
    const auto enqueue = [this](std::vector<Effect>& effects) {
      queue_.insert(queue_.end(), std::make_move_iterator(effects.begin()), std::make_move_iterator(effects.end()));
    };
    enqueue(actions.sends);
    bool saved = true;
    if (actions.persist_first) {
      now += save_time;
      saved = !save_fails;
      if (saved) {
        saved_state = *actions.persist_first;
        ++saves;
      }
    }
    if (saved) enqueue(actions.after_persist);
    for (Notice& notice : actions.notices) notices.push_back(notice.log_line());
    for (std::string& name : actions.resolves) lookups.push_back(std::move(name));
    for (FailoverRecord& record : actions.records) records.push_back(std::move(record));
    for (KnownData& known : actions.data) kept_data[known.primary] = std::move(known);
    if (!saved) perform(core.persist_failed(now));
    if (actions.persist_first && save_time > Nanos(0)) perform(core.advance(now));  // events that waited for the disk
    if (draining_) return;  // what an answer leads to comes after what was on its way
    draining_ = true;
    while (!queue_.empty()) {
      Effect effect = std::move(queue_.front());
      queue_.pop_front();
      execute(effect);
    }
    draining_ = false;
  }

  // Moves time on, acting at each deadline.
  void run_for(Nanos duration) {
    const Instant end = now + duration;
    for (int i = 0; i < 200000 && core.next_deadline() <= end; ++i) {
      now = std::max(now, core.next_deadline());
      perform(core.advance(now));
    }
    ASSERT_GT(core.next_deadline(), end);
    now = end;
  }
  // True if `condition` became true within `limit`.
  bool run_until(const std::function<bool()>& condition, Nanos limit) {
    const Instant end = now + limit;
    while (!condition()) {
      if (core.next_deadline() > end) return false;
      now = std::max(now, core.next_deadline());
      perform(core.advance(now));
    }
    return true;
  }

  FakeServer& server(const Endpoint& address) { return servers[address]; }

  void disconnect(const Endpoint& address) {
    std::vector<LinkId> closed;
    for (const auto& [link, target] : links) {
      if (target.first == address) closed.push_back(link);
    }
    for (const LinkId link : closed) {
      links.erase(link);
      perform(core.link_down(link, now));
    }
  }
  void kill(const Endpoint& address) {
    server(address).refuses = true;
    disconnect(address);
  }

  // A silent server answers after all.
  void wake(const Endpoint& address) {
    server(address).silent = server(address).hangs_at_order = false;
    for (const SendRequest& send : std::exchange(server(address).unanswered, {})) serve(send);
  }

  BallotAnswer ask(const Ballot& ballot) {
    auto [answer, actions] = core.ask(ballot, now);
    last_ask_saved_first = actions.persist_first != nullptr;
    const bool failed = actions.persist_first && save_fails;
    perform(std::move(actions));
    return failed ? answer.without_vote() : answer;
  }

  bool noticed(const std::string& prefix) const { return index_of(prefix) != notices.size(); }
  size_t index_of(const std::string& prefix) const {
    for (size_t i = 0; i < notices.size(); ++i) {
      if (notices[i].starts_with(prefix)) return i;
    }
    return notices.size();
  }
  size_t times_noticed(const std::string& prefix) const {
    size_t n = 0;
    for (const std::string& notice : notices) n += notice.starts_with(prefix) ? 1 : 0;
    return n;
  }

  Instant now{std::chrono::hours(1)};
  Sentinel core;
  std::map<Endpoint, FakeServer> servers;
  std::map<LinkId, std::pair<Endpoint, LinkKind>> links;  // up
  std::vector<ConnectLink> connects;
  std::vector<std::string> lookups;
  std::vector<std::string> notices;
  std::vector<FailoverRecord> records;
  std::map<std::string, KnownData> kept_data;  // by primary
  std::optional<PersistentState> saved_state;
  int saves = 0;
  bool save_fails = false;
  Nanos save_time{0};
  bool last_ask_saved_first = false;

 private:
  std::deque<Effect> queue_;
  bool draining_ = false;

  void execute(Effect& effect) {
    if (const auto* connect = std::get_if<ConnectLink>(&effect)) {
      connects.push_back(*connect);
      FakeServer& target = server(connect->address);
      if (target.unreachable) return;
      if (connect->kind == LinkKind::command && std::exchange(target.resets_once, false)) {
        return perform(core.link_down(connect->link, now, LinkEnd::reset));
      }
      if (target.no_handshake) return core.link_shakes_hands(connect->link);
      if (target.refuses || !target.handshake_error.empty()) {
        const bool refused = target.refuses && !target.vanished;
        return perform(core.link_down(connect->link, now, refused ? LinkEnd::refused : LinkEnd::lost,
                                      target.refuses ? std::string() : target.handshake_error));
      }
      links[connect->link] = {connect->address, connect->kind};
      const bool denied = connect->kind == LinkKind::pubsub && target.denies_subscribe;
      const LinkId link = connect->link;
      perform(core.link_up(link, "10.9.9.9", now));
      if (!target.login_error.empty()) core.link_refused(link, target.login_error);
      if (denied && links.erase(link) > 0) {
        perform(
            core.link_down(link, now, LinkEnd::denied, "NOPERM this user has no permissions to access the channel"));
      }
    } else if (const auto* close = std::get_if<CloseLink>(&effect)) {
      links.erase(close->link);
    } else {
      serve(std::get<SendRequest>(effect));
    }
  }

  void serve(const SendRequest& send) {
    const auto link = links.find(send.link);
    if (link == links.end()) return;
    FakeServer& target = server(link->second.first);
    target.received.push_back(send.request);
    if (target.pulse && send.request.kind == Request::Kind::pulse) {
      return perform(core.replied(send.link, send.id, std::vector{target.pulse()}, now));
    }
    if (target.hangs_at_order && send.request.kind == Request::Kind::change_role) target.silent = true;
    if (target.silent) return target.unanswered.push_back(send);
    std::vector<Reply> replies;
    if (target.strict_orders) {
      if (auto answered = target.strict_orders(send.request)) {
        return perform(core.replied(send.link, send.id, *answered, now));
      }
    }
    const Reply denied = Reply::error("NOPERM this user has no permissions to run this command");
    switch (send.request.kind) {
      case Request::Kind::ping:
        replies = {target.ping};
        break;
      case Request::Kind::info:
        replies = {target.refuses_info ? denied : Reply::bulk(target.info())};
        break;
      case Request::Kind::identify:
        replies = {target.sentinel_id.empty() ? denied : Reply::bulk(target.sentinel_id)};
        break;
      case Request::Kind::publish_hello:
        replies = {target.refuses_hellos ? denied : Reply::number(1)};
        break;
      case Request::Kind::script_kill:
        replies = {Reply::status("OK"), Reply::error("BUSY")};
        break;
      case Request::Kind::ask_master_down:
        replies = {target.answer ? target.answer(send.request)
                                 : Reply::array({Reply::number(0), Reply::bulk("*"), Reply::number(0)})};
        break;
      case Request::Kind::ask_configuration:
        replies = target.configuration(send.request);
        break;
      case Request::Kind::change_role:
        replies = change_role(target, send.request);
        break;
      case Request::Kind::role:
        replies = {role(target)};
        break;
      case Request::Kind::hand_over:
        replies = {hand_over(target, send.request)};
        break;
      case Request::Kind::keep_role:
        replies = {Reply::status("OK")};
        break;
      case Request::Kind::close_clients:
        replies = {Reply::number(1), Reply::number(0)};
        break;
      case Request::Kind::name_group:
      case Request::Kind::catch_up:
      case Request::Kind::pulse:
      case Request::Kind::ask_member:
      case Request::Kind::fence:
      case Request::Kind::drain:
      case Request::Kind::report_record:
        replies = {Reply::error("ERR wrong number of arguments for 'slaveof' command")};
        break;
    }
    perform(core.replied(send.link, send.id, replies, now));
  }

  static Reply role(const FakeServer& target) {
    return target.is_primary ? Reply::array({Reply::bulk("master"), Reply::number(100), Reply::array({})})
                             : Reply::array({Reply::bulk("slave"), Reply::bulk(target.follows.host)});
  }

  Reply hand_over(FakeServer& primary, const Request& request) {
    if (primary.on_failover == FakeServer::OnFailover::refuses) {
      return Reply::error("NOPERM this user has no permissions to run the 'failover' command");
    }
    if (primary.on_failover != FakeServer::OnFailover::hangs) server(request.target).is_primary = true;
    if (primary.on_failover == FakeServer::OnFailover::succeeds) {
      primary.is_primary = false;
      primary.follows = request.target;
    }
    return Reply::status("OK");
  }

  static std::vector<Reply> change_role(FakeServer& target, const Request& request) {
    const Reply queued = Reply::status("QUEUED");
    if (target.refuses_role) {
      const Reply denied = Reply::error("NOPERM this user has no permissions to run the 'slaveof' command");
      return {denied, denied, denied, denied, denied, Reply::error("ERR EXEC without MULTI"), denied};
    }
    if (target.refuses_extras && request.extras != RoleExtras{.rewrite = false, .close_clients = false}) {
      const Reply denied = Reply::error("ERR unknown command");
      std::vector<Reply> replies{Reply::status("OK"), queued};
      if (request.extras.rewrite) replies.push_back(denied);
      if (request.extras.close_clients) replies.insert(replies.end(), 2, denied);
      replies.push_back(Reply::error("EXECABORT Transaction discarded because of previous errors."));
      replies.push_back(role(target));
      return replies;
    }
    target.is_primary = request.target.host.empty();
    if (!target.is_primary) target.follows = request.target;
    return {Reply::status("OK"),
            queued,
            queued,
            queued,
            queued,
            Reply::array({Reply::status("OK"), Reply::error("ERR The server is running without a config file"),
                          Reply::number(2), Reply::number(1)}),
            role(target)};
  }
};

inline Reply ballot(bool down, const RunId& leader, uint64_t epoch) {
  return Reply::array(
      {Reply::number(down ? 1 : 0), Reply::bulk(leader.str()), Reply::number(static_cast<int64_t>(epoch))});
}

const Endpoint kPrimary{"10.0.0.1", 6379};
const Endpoint kReplica1{"10.0.0.2", 6379};
const Endpoint kReplica2{"10.0.0.3", 6379};
const Endpoint kPeer1{"10.0.1.1", 26379};
const Endpoint kPeer2{"10.0.1.2", 26379};

// Primary, two replicas, two peers (ids 'b' and 'c', which agree and vote for whoever asks); this one is 'a'.
inline PersistentState usual_state() {
  PersistentPrimary primary;
  primary.name = "mymaster";
  primary.address = kPrimary;
  primary.settings.quorum = 2;
  primary.settings.down_after = Millis(1000);
  primary.settings.failover_timeout = Millis(6000);
  primary.replicas = {kReplica1, kReplica2};
  primary.sentinels = {{kPeer1, id('b')}, {kPeer2, id('c')}};
  return {.run_id = id('a'), .current_epoch = Epoch{4}, .globals = {}, .primaries = {primary}};
}

inline void script_usual(Harness& harness) {
  harness.server(kPrimary).is_primary = true;
  harness.server(kPrimary).replicas = {kReplica1, kReplica2};
  harness.server(kReplica1).follows = kPrimary;
  harness.server(kReplica2).follows = kPrimary;
  for (const Endpoint& peer : {kPeer1, kPeer2}) {
    harness.server(peer).answer = [](const Request& request) {
      return request.candidate ? ballot(true, *request.candidate, request.epoch.value)
                               : Reply::array({Reply::number(1), Reply::bulk("*"), Reply::number(0)});
    };
  }
}

struct UsualHarness : Harness {
  explicit UsualHarness(PersistentState state = usual_state()) : Harness(std::move(state)) {
    script_usual(*this);
    start();
    run_for(Millis(3000));
  }
};

}  // namespace holdfast::sentinel::test
