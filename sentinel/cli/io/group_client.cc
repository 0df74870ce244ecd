#include "sentinel/cli/io/group_client.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <list>
#include <thread>

#include "common/config/password_file.h"
#include "common/net/resp_link.h"
#include "common/net/socket.h"
#include "sentinel/cli/io/host.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr Millis kReplyTime{1000};      // what remains of the patience after the slowest connection
constexpr Millis kFetchPatience{6000};  // A document may describe thousands of groups.
constexpr Millis kPreferenceTime{500};  // for which the first sentinel's view is awaited although another has arrived

// One connection, on which commands are sent once.
class Exchange final : private net::RespLink::Handler {
 public:
  Exchange(const Server& server, const access::Login& login, const GroupClient::Commands& commands,
           net::Encryption* encryption, Millis patience)
      : probe_{.server = server} {
    link_ = net::RespLink::open(
        event_loop(), {.address = server.address, .connect_timeout = patience - kReplyTime, .encryption = encryption},
        *this);
    GroupClient::Commands all = login.commands();
    all.insert(all.end(), commands.begin(), commands.end());
    link_->send(all, [this, login](std::span<const resp::Reply> replies) {
      probe_ = answered_probe(probe_.server, login, replies);
      finished_ = true;
    });
  }
  ~Exchange() override { link_->close(); }

  bool finished() const { return finished_; }
  const Probe& probe() const { return probe_; }

 private:
  void on_link_up(net::RespLink&, const std::string&) override {}
  void on_link_push(net::RespLink&, const resp::Reply&) override {}
  void on_link_down(net::RespLink&, const Error& error) override {
    if (!finished_) probe_ = failed_probe(probe_.server, error, error.text.starts_with(net::Connector::kDnsError));
    finished_ = true;
  }

  Probe probe_;
  bool finished_ = false;
  std::shared_ptr<net::RespLink> link_;
};

Result<access::Login> login_with(const Credentials& credentials) {
  if (credentials.password_file.empty()) return access::Login(credentials.user, credentials.password);
  PosixFileSystem fs;
  const auto passwords = config::read_passwords(fs, credentials.password_file);
  if (passwords) return access::Login(credentials.user, "", &*passwords);
  return fail("Cannot use the password file: {}. {}", printable(passwords.error().text),
              passwords.error().code == EACCES ? "Run this command as root, or with sudo."
                                               : "It must contain the group's password.");
}

}  // namespace

boost::asio::io_context& event_loop() {
  // Never destroyed, because that would wait for a resolver that hangs in a name server.
  static auto& io = *new boost::asio::io_context(net::kOneThread);
  return io;
}

bool wait_until(Seconds limit, const std::function<bool()>& done) {
  const auto deadline = SteadyClock::now() + limit;
  while (!done()) {
    if (limit != Seconds(0) && SteadyClock::now() >= deadline) return false;
    std::this_thread::sleep_for(Millis(200));
  }
  return true;
}

Target with_environment_password(Target target) {
  if (const char* password = std::getenv("REDISCLI_AUTH"); password != nullptr) {
    if (target.for_sentinels.empty()) target.for_sentinels.password = password;
    if (target.for_nodes.empty()) target.for_nodes.password = password;
  }
  return target;
}

Result<GroupClient> GroupClient::open(Target target, const access::Passwords& passwords) {
  GroupClient client;
  for (const auto& [login, credentials] :
       {std::pair(&client.sentinel_login_, &target.for_sentinels), std::pair(&client.node_login_, &target.for_nodes)}) {
    const auto read = passwords.empty() ? login_with(*credentials) : access::Login("", "", &passwords);
    if (!read) return std::unexpected(read.error());
    *login = *read;
  }
  if (target.tls) {
    client.encryption_ = std::make_shared<tls::Service>(event_loop());
    if (const auto used = client.encryption_->use(*target.tls); !used) return fail("{}", printable(used.error().text));
    std::vector<std::string> hosts;
    for (const Server& sentinel : target.sentinels) {
      if (!sentinel.member.empty()) hosts.push_back(sentinel.address.host);
    }
    client.encryption_->set_member_hosts(std::move(hosts));
  }
  client.target_ = std::move(target);
  return client;
}

Result<GroupClient> GroupClient::open(const Request& request) {
  const auto services = find_services(request);
  if (!services) return std::unexpected(services.error());
  auto target = target_of(*services, request);
  if (!target) return std::unexpected(target.error());
  if (target->sentinels.empty() && !request.config.empty() && request.node.empty()) {
    return fail("{} names no sentinel. Use the config file of a sentinel, a proxy or a joined node, or add --host.",
                printable(request.config));
  }
  if (target->sentinels.empty()) target->sentinels = {{"", Role::sentinel, {"127.0.0.1", kSentinelPort}}};
  return open(with_environment_password(*std::move(target)));
}

std::vector<Probe> GroupClient::ask(std::span<const Server> servers, const Commands& commands, const Enough& enough,
                                    Millis patience) const {
  std::list<Exchange> exchanges;
  for (const Server& server : servers) {
    if (server.role == Role::proxy) {  // Even NOAUTH shows that it has reached the primary.
      exchanges.emplace_back(server, access::Login(), Commands{{"PING"}}, nullptr, patience);
      continue;
    }
    const bool is_node = server.role == Role::node;
    const Commands questions = is_node ? node_questions() : sentinel_questions(target_.group);
    exchanges.emplace_back(server, is_node ? node_login_ : sentinel_login_, commands.empty() ? questions : commands,
                           encryption_.get(), patience);
  }
  boost::asio::io_context& io = event_loop();
  const auto start = SteadyClock::now();
  const auto suffices = [&](const Exchange& exchange) {
    return enough && exchange.finished() && enough(exchange.probe(), SteadyClock::now() - start >= kPreferenceTime);
  };
  io.restart();
  while (!io.stopped() && SteadyClock::now() < start + patience &&
         !std::ranges::all_of(exchanges, &Exchange::finished) && std::ranges::none_of(exchanges, suffices)) {
    io.run_one_for(kPreferenceTime);
  }
  std::vector<Probe> probes;
  for (const Exchange& exchange : exchanges) probes.push_back(exchange.probe());
  return probes;
}

std::vector<Probe> GroupClient::probe(std::span<const Server> servers) const { return ask(servers, {}, nullptr); }

Probe GroupClient::send(const Server& server, const std::vector<std::string>& command) const {
  return ask({&server, 1}, {command}, nullptr).front();
}

std::expected<std::vector<Json>, Probe> GroupClient::fetch(const Server& sentinel,
                                                           const std::vector<std::string>& paths) const {
  Commands commands;
  for (const std::string& path : paths) commands.push_back({"SENTINEL", "API", path});
  return documents_of(ask({&sentinel, 1}, commands, nullptr, kFetchPatience).front());
}

std::expected<Json, Probe> GroupClient::history(const std::string& path) const {
  return merged_history(ask(target_.sentinels, {{"SENTINEL", "API", path}}, nullptr));
}

Result<GroupView> GroupClient::view() const {
  const std::vector<Probe> probes = ask(target_.sentinels, {}, [&](const Probe& probe, bool late) {
    const auto view = late || probe.server == target_.sentinels.front() ? view_of(probe) : std::nullopt;
    return view && (late ? is_informed(*view) : is_conclusive(*view));
  });
  const std::string& password_file = target_.for_sentinels.password_file;
  if (const Probe* best = best_view(probes)) {
    GroupView view{best->server, *view_of(*best), ""};
    if (const Probe& own = probes.front(); best != &own && own.server.member.empty()) {
      const auto own_view = view_of(own);
      view.note = fmt::format("{} This is the view of {}.",
                              !own_view                ? explain(own, password_file).cause
                              : is_informed(*own_view) ? "The sentinel of this host does not reach the primary."
                                                       : "The sentinel of this host reaches no majority.",
                              printable(best->server.member));
    }
    return view;
  }
  std::string text = "No sentinel has reported the group's state.";
  for (const Probe& probe : probes) {
    const auto [cause, next_step] = explain(probe, password_file);
    text += fmt::format("\n  {}\n    {}", cause, next_step);
  }
  return fail("{}", text);
}

Result<Json> GroupClient::group_in(const GroupView& view) {
  const Json& groups = view.status.at("groups");
  if (groups.size() == 1) return Result<Json>(std::in_place, groups[0]);
  if (groups.empty()) return fail("The sentinel monitors no group.");
  std::vector<std::string> names;
  for (const Json& group : groups) names.push_back(printable(group.value("name", "")));
  return fail("The sentinel monitors several groups. Choose one with --group: {}", fmt::join(names, ", "));
}

std::optional<Json> GroupClient::try_group() const {
  const auto seen = view();
  if (!seen) return std::nullopt;
  const auto group = group_in(*seen);
  if (!group) return std::nullopt;
  return std::make_optional<Json>(*group);
}

}  // namespace holdfast::sentinel::cli
