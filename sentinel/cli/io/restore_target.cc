#include "sentinel/cli/io/restore_target.h"

#include <algorithm>
#include <cerrno>

#include "common/base/text.h"
#include "common/page/words.h"
#include "sentinel/cli/backup_plan.h"
#include "sentinel/cli/io/host.h"
#include "sentinel/cli/io/interruption.h"
#include "sentinel/cli/io/opened_archive.h"
#include "sentinel/cli/restore_plan.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr Seconds kTargetPatience{10};  // for a reply; it doubles whenever it was not enough
constexpr Seconds kWaitForTarget{120};  // from the first failure of an exchange

// Applications reach this host's proxy without TLS, even if the group has it.
bool is_own_proxy(std::span<const Service> services, const Endpoint& address) {
  return std::ranges::any_of(services, [&](const Service& service) {
    return service.role == Role::proxy && proxy_server(service).address.port == address.port &&
           locate_host(address.host) == Whereabouts::here;
  });
}

}  // namespace

Result<RestoreTarget> RestoreTarget::open(const Request& request, const std::string& archived_group,
                                          ProgressLine& progress) {
  Request adapted = request;
  adapted.node = request.into;
  const auto services = find_backup_services(adapted);
  if (!services) return std::unexpected(services.error());
  if (request.host.empty() && has_group(*services, archived_group)) adapted.group = archived_group;
  auto target = target_of(*services, adapted);
  if (!target) return std::unexpected(target.error());
  std::vector<Server> nodes = target->sentinels.empty() ? target->nodes : std::vector<Server>();
  if (!request.into.empty()) {
    const auto node = node_at(request.into);
    if (!node) return fail("--into needs a server's HOST or HOST:PORT, not '{}'.", printable(request.into));
    nodes = {*node};
    if (!request.has_tls() && is_own_proxy(*services, node->address)) target->tls.reset();
  }
  // The other commands assume a sentinel on this host, but a restore must not guess where it writes.
  if (nodes.empty() && target->sentinels.empty()) {
    return fail("This host belongs to no group. Name a server with --into or a sentinel with --host, or use --output.");
  }
  auto client = GroupClient::open(with_environment_password(*std::move(target)));
  if (!client) return std::unexpected(client.error());
  RestoreTarget opened(*std::move(client), std::move(nodes), progress);
  opened.has_member_here_ = request.into.empty() && request.host.empty() &&
                            std::ranges::find(*services, Role::node, &Service::role) != services->end();
  const Result<> connected = opened.reconnect();
  if (connected) return opened;
  if (connected.error().code != EPROTO || request.into.empty() || request.has_tls() || !opened.client_.target().tls) {
    return std::unexpected(connected.error());
  }
  return fail(
      "{}\n--into uses this host's TLS files. To leave them out, name the archive's location and add --config /dev/null.",
      connected.error().text);
}

std::expected<Server, RestoreTarget::Setback> RestoreTarget::ask_sentinels() const {
  const auto view = client_.view();
  if (view) {
    const auto group = GroupClient::group_in(*view);
    if (!group) return std::unexpected(Setback{group.error()});
    const Json& primary = group->at("primary");
    if (primary.is_null()) return std::unexpected(Setback{{"The group has no primary."}, true});
    return Server{
        fmt::format("the primary of {}", group->value("name", "")), Role::node, {primary.at("ip"), primary.at("port")}};
  }
  // The sentinels of Redis and Valkey have no view.
  const std::string group = client_.target().group.empty() ? "mymaster" : client_.target().group;
  for (const Server& sentinel : client_.target().sentinels) {
    if (interruption_flag()) break;
    const Probe probe = client_.send(sentinel, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", group});
    if (probe.fault != Fault::none || probe.replies.front().items.size() != 2) continue;
    const Replies& address = probe.replies.front().items;
    const auto port = static_cast<uint16_t>(parse_uint64(address[1].text).value_or(0));
    return Server{"the primary of " + group, Role::node, {address[0].text, port}};
  }
  return std::unexpected(
      Setback{{view.error().text + "\nTo restore without the sentinels, name a server with --into."}, has_connected_});
}

RestoreTarget::Attempt RestoreTarget::connect_to(const Server& server) {
  server_ = server;
  const bool may_pass = has_connected_ || nodes_.empty();
  CommandBatch greeting;
  for (const std::vector<std::string>& command : client_.node_login().commands()) {
    greeting.add(std::vector<std::string_view>(command.begin(), command.end()));
  }
  const size_t logins = greeting.size();
  greeting.add({"INFO"});
  if (database_ != 0) greeting.add({"SELECT", std::to_string(database_)});
  auto connection = Pipeline::connect(server.address, client_.encryption());
  const auto replies =
      connection ? connection->exchange(greeting, kTargetPatience) : std::unexpected(connection.error());
  if (!replies) {
    const Error& error = replies.error();
    return std::unexpected(Setback{{fmt::format("Cannot reach {}: {}.", title(), printable(error.text)), error.code},
                                   may_pass && error.code != EPROTO});
  }
  for (const resp::Reply& reply : std::span(*replies).subspan(logins)) {
    if (!reply.is_error()) continue;
    const std::string& error = reply.text.starts_with("NOAUTH") ? replies->front().text : reply.text;
    return std::unexpected(Setback{refusal("the connection", error).error(), is_passing_refusal(error)});
  }
  const std::string& info = (*replies)[logins].text;
  if (info_value(info, "redis_mode") == "sentinel" || info_value(info, "server_mode") == "sentinel") {
    return std::unexpected(Setback{{fmt::format("{} is a sentinel. Name it with --host instead of --into.", title())}});
  }
  if (info_value(info, "role") == "slave") {
    return std::unexpected(
        Setback{{fmt::format("The target is a replica: {}. Name the primary or a proxy with --into.", title())},
                may_pass && nodes_.size() != 1});
  }
  info_ = info;
  connection_ = std::make_unique<Pipeline>(*std::move(connection));
  has_connected_ = true;
  return {};
}

RestoreTarget::Attempt RestoreTarget::connect_once() {
  connection_.reset();
  if (nodes_.empty()) {
    const auto primary = ask_sentinels();
    return primary ? connect_to(*primary) : std::unexpected(primary.error());
  }
  Attempt attempt;
  for (const Server& node : nodes_) {
    attempt = connect_to({"", Role::node, node.address});
    if (attempt) break;
  }
  return attempt;
}

Result<> RestoreTarget::persist(const std::function<Attempt()>& attempt) {
  std::optional<Instant> deadline;
  while (true) {
    const Attempt outcome = attempt();
    if (outcome) return {};
    if (auto going = check_interruption(); !going) return going;
    const auto& [error, may_pass] = outcome.error();
    if (!may_pass || (deadline && SystemClock().now() >= *deadline)) return std::unexpected(error);
    if (!deadline) {
      progress_->note(fmt::format("{}\nTrying again for up to {} s.", error.text, kWaitForTarget.count()));
      deadline = SystemClock().now() + kWaitForTarget;
    }
    if (auto paused = pause_for(Millis(200)); !paused) return paused;
  }
}

Result<> RestoreTarget::reconnect() {
  database_ = 0;
  return persist([&] { return connect_once(); });
}

Result<> RestoreTarget::select(int database) {
  if (database == database_) return {};
  const auto replies = exchange(CommandBatch({"SELECT", std::to_string(database)}));
  if (!replies) return std::unexpected(replies.error());
  if (replies->front().is_error()) return refusal(fmt::format("database {}", database), replies->front().text);
  database_ = database;
  return {};
}

Result<Replies> RestoreTarget::exchange(const CommandBatch& commands) {
  Result<Replies> replies;
  // A server takes long to load a large value, and sending it again would block that server once more.
  Seconds patience = kTargetPatience + Seconds(commands.bytes().size() >> 20);
  repeated_ = false;
  const Result<> outcome = persist([&]() -> Attempt {
    if (!connection_) {
      if (auto connected = connect_once(); !connected) return connected;
    }
    replies = connection_->exchange(commands, patience);
    Error error;
    if (replies) {
      const auto refused = std::ranges::find_if(
          *replies, [](const resp::Reply& reply) { return reply.is_error() && is_passing_refusal(reply.text); });
      if (refused == replies->end()) {
        // A server closes the connection after a protocol error, as for a value that is too large.
        if (!replies->empty() && replies->back().is_error() && replies->back().text.starts_with("ERR Protocol error"))
          connection_.reset();
        return {};
      }
      error = refusal("a command", refused->text).error();
    } else {
      if (replies.error().code == ETIMEDOUT) patience *= 2;
      error.text = fmt::format("Lost the connection to {}: {}.", title(), printable(replies.error().text));
    }
    connection_.reset();
    repeated_ = true;
    return std::unexpected(Setback{error, true});
  });
  if (!outcome) return std::unexpected(outcome.error());
  return replies;
}

std::string RestoreTarget::current_info() {
  if (!connection_ && (interruption_flag() || !connect_once())) return "";
  const auto replies = connection_->exchange(CommandBatch({"INFO"}), kTargetPatience);
  if (replies) return replies->front().text;
  connection_.reset();
  return "";
}

std::unexpected<Error> RestoreTarget::refusal(std::string_view subject, std::string_view error) const {
  const std::string_view remedy = remedy_for_refusal(error);
  return fail("The target, {}, has refused {}: {}{}{}", title(), subject,
              shortened(printable(resp::without_arguments(error)), 300), remedy.empty() ? "" : "\n", remedy);
}

std::string RestoreTarget::title() const {
  const std::string address = address_text(server_.address);
  return printable(server_.member.empty() ? address : fmt::format("{} at {}", server_.member, address));
}

bool RestoreTarget::is_valkey() const { return !info_value(info_, "valkey_version").empty(); }

bool RestoreTarget::keeps_acknowledged_writes() const { return !info_value(info_, "strict_state").empty(); }

std::string RestoreTarget::replication_id() const { return std::string(info_value(info_, "master_replid")); }

}  // namespace holdfast::sentinel::cli
