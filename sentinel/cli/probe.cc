#include "sentinel/cli/probe.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <ranges>

#include "common/access/password.h"
#include "common/base/text.h"
#include "common/page/words.h"
#include "sentinel/cli/recommended.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr std::string_view kUnknownPath = "ERR no such path";

Explanation explain_rejection(const Probe& probe, const std::string& who) {
  const std::string& error = probe.detail;
  if (lacks_group(probe)) {
    return {who + " monitors no group of this name.", "Use the same group name on all hosts."};
  }
  if (error.starts_with(kUnknownPath)) {
    return {who + " runs Holdfast 0.5.0 or earlier.", "Upgrade every process of the group to 0.6.0 first."};
  }
  if (probe.server.role == Role::sentinel && error.starts_with("ERR unknown")) {
    return {who + " is not a Holdfast sentinel.", "Check the port, and which program listens there."};
  }
  return {fmt::format("{} replies: {}", who, printable(resp::without_arguments(error))),
          error.starts_with("NOPERM") ? "Give the user that permission." : "Run 'holdfast doctor' on that host."};
}

}  // namespace

Probe failed_probe(const Server& server, const Error& error, bool in_dns) {
  const bool silent = error.code == ETIMEDOUT || error.code == EHOSTUNREACH || error.code == ENETUNREACH;
  const Fault fault = in_dns                       ? Fault::unresolved
                      : error.code == ECONNREFUSED ? Fault::refused
                      : silent                     ? Fault::silent
                                                   : Fault::closed;
  return {server, fault, error.text, {}};
}

Probe answered_probe(const Server& server, access::Login login, std::span<const resp::Reply> replies) {
  const size_t logins = login.commands().size();
  const resp::Reply& first = replies[logins];
  if (!first.is_error()) {
    const auto answers = replies.subspan(logins);
    const auto is_wrong = [](const resp::Reply& reply) { return reply.text.starts_with("WRONGPASS"); };
    const bool is_refused = logins > 0 && std::ranges::all_of(replies.first(logins), is_wrong);
    return {server, Fault::none, "", {answers.begin(), answers.end()}, is_refused};
  }
  if (!first.text.starts_with("NOAUTH")) return {server, Fault::rejected, first.text, {}};
  if (logins == 0) return {server, Fault::needs_password, "", {}};
  const std::string& refusal = replies.front().text;
  return {server, refusal.starts_with("WRONGPASS") ? Fault::wrong_password : Fault::rejected, refusal, {}};
}

Explanation explain(const Probe& probe, std::string_view password_file, const Probe* alike) {
  const Server& server = probe.server;
  const std::string host = printable(server.address.host);
  const std::string member = server.member.empty() ? "this host" : printable(server.member);
  const std::string who = alike != nullptr ? member : fmt::format("The {} of {}", name_of(server.role), member);
  const std::string port = alike != nullptr
                               ? fmt::format("ports {} and {}", alike->server.address.port, server.address.port)
                               : fmt::format("port {}", server.address.port);
  switch (probe.fault) {
    case Fault::none:
      break;
    case Fault::unresolved:
      return {fmt::format("The name {} does not resolve.", host),
              "If it is mistyped, run 'holdfast init' with the right names. Otherwise add it to DNS or /etc/hosts."};
    case Fault::refused:
      return {fmt::format("{} refuses connections on {}.", who, port),
              server.member.empty()
                  ? "Run 'holdfast doctor' to see why it is not running."
                  : fmt::format("Run 'holdfast doctor' on {}. If Holdfast runs there, allow {} in its firewall.", host,
                                port)};
    case Fault::silent:
      return {fmt::format("{} does not reply on {}.", who, port),
              fmt::format("Check that {} is up, and that no firewall blocks {}.", member, port)};
    case Fault::closed:
      return {fmt::format("{} has ended the connection on {} ({}).", who, port, printable(probe.detail)),
              "Check that both hosts use TLS with the same authority, or that neither does."};
    case Fault::wrong_password:
      return {fmt::format("{} rejects {}.", who,
                          password_file.empty() ? "the password" : "the password in " + printable(password_file)),
              "All hosts need the same password. To correct one, run its 'holdfast init' again with --ask-password."};
    case Fault::needs_password:
      return {who + " requires a password.", "Use --password-file, or set REDISCLI_AUTH."};
    case Fault::rejected:
      return explain_rejection(probe, who);
  }
  return {who + " has sent a reply that this version cannot read.", "Upgrade this host."};
}

std::string status_failure(const Probe& probe) {
  const std::string where = printable(address_text(probe.server.address));
  const std::string& error = probe.detail;
  if (probe.fault == Fault::none) return where + " sent a reply that is not JSON";
  if (probe.fault == Fault::refused)
    return fmt::format("Nothing is listening on {}: is the sentinel running, and is this its port?", where);
  if (probe.fault == Fault::silent) return where + " does not respond";
  if (probe.fault == Fault::needs_password)
    return where + " requires a password: set REDISCLI_AUTH, or use --pass (and --user)";
  if (probe.fault == Fault::wrong_password) return where + " does not accept this user and password";
  if (error.starts_with("Protocol error"))
    return where + " does not speak Redis's protocol: is it another port, such as http-port?";
  if (error.starts_with("NOPERM")) return where + ": this user needs the permission +sentinel|api";
  if (error.starts_with(kUnknownPath)) return where + " runs Holdfast 0.5.0 or earlier: upgrade it to 0.6.0 first";
  if (lacks_group(probe)) return where + " monitors no group with this name";
  if (probe.fault == Fault::rejected && error.contains("nknown")) return where + " is not a Holdfast sentinel";
  return fmt::format("{}: {}", where, printable(error));
}

std::expected<std::vector<Json>, Probe> documents_of(const Probe& sentinel) {
  if (sentinel.fault != Fault::none) return std::unexpected(sentinel);
  if (sentinel.is_login_refused) return std::unexpected(Probe{sentinel.server, Fault::wrong_password});
  std::vector<Json> documents;
  for (const resp::Reply& reply : sentinel.replies) {
    if (reply.is_error()) return std::unexpected(Probe{sentinel.server, Fault::rejected, reply.text});
    documents.push_back(Json::parse(reply.text, nullptr, false));
    if (documents.back().is_discarded()) return std::unexpected(Probe{sentinel.server, Fault::none});
  }
  return documents;
}

std::expected<Json, Probe> merged_history(std::span<const Probe> sentinels) {
  std::optional<std::map<Json, Json>> by_identity;
  for (const Probe& sentinel : sentinels) {
    auto documents = documents_of(sentinel);
    if (!documents || documents->empty() || !documents->front().contains("failovers")) continue;
    if (!by_identity) by_identity.emplace();
    for (Json& failover : documents->front()["failovers"]) {
      if (!failover.is_object()) continue;
      Json& known = (*by_identity)[Json::array({failover["master"], failover["epoch"], failover["to"].is_null()})];
      if (known.is_null() || failover["role"] == "leader") known = std::move(failover);
    }
  }
  if (!by_identity)
    return std::unexpected(documents_of(sentinels.front()).error_or(Probe{sentinels.front().server, Fault::none}));
  auto failovers = std::ranges::to<std::vector>(std::views::values(*by_identity));
  std::ranges::stable_sort(failovers, [](const Json& one, const Json& other) {
    return one.value("started_unix_ms", Json()) > other.value("started_unix_ms", Json());
  });
  return std::expected<Json, Probe>(std::in_place, Json::object({{"failovers", failovers}}));
}

std::vector<std::vector<std::string>> sentinel_questions(const std::string& group) {
  return {{"SENTINEL", "API", group.empty() ? "status" : "status/" + page::url_text(group)}};
}

std::vector<std::vector<std::string>> node_questions() {
  return {{"INFO", "replication"}, {"ACL", "GETUSER", kAppUser}};
}

std::optional<Json> view_of(const Probe& sentinel) {
  if (sentinel.fault != Fault::none) return std::nullopt;
  Json view = Json::parse(sentinel.replies.front().text, nullptr, false);
  if (!view.is_object() || !view.contains("groups") || !view["groups"].is_array()) return std::nullopt;
  return std::make_optional<Json>(std::move(view));
}

bool lacks_group(const Probe& sentinel) { return sentinel.detail.contains("No such master"); }

bool is_strict(const Probe& node) {
  return node.fault == Fault::none && node.replies[0].text.contains("strict_state:");
}

std::optional<std::vector<std::string>> app_hashes(const Probe& node) {
  if (node.fault != Fault::none || node.replies.size() < 2) return std::nullopt;
  const std::vector<resp::Reply>& fields = node.replies[1].items;
  for (size_t i = 0; i + 1 < fields.size(); i += 2) {
    if (fields[i].text != "passwords") continue;
    std::vector<std::string> hashes;
    for (const resp::Reply& hash : fields[i + 1].items) hashes.push_back(hash.text);
    return hashes;
  }
  return std::nullopt;
}

bool lacks_app_user(const Probe& node) {
  return node.fault == Fault::none && node.replies.size() >= 2 && !node.replies[1].is_error() && !app_hashes(node);
}

bool has_custom_app_user(const Probe& node) {
  if (!app_hashes(node)) return false;
  const std::vector<resp::Reply>& fields = node.replies[1].items;
  for (size_t i = 0; i + 1 < fields.size(); i += 2) {
    const std::string &name = fields[i].text, &rules = fields[i + 1].text;
    if ((name == "keys" && rules != kAppKeys) || (name == "commands" && rules != kAppCommands)) return true;
  }
  return false;
}

bool accepts_app_password(const Probe& node, const access::Passwords& passwords) {
  const auto hashes = app_hashes(node);
  return hashes &&
         std::ranges::any_of(passwords, [&](const std::string& one) { return access::matches_any(*hashes, one); });
}

bool is_informed(const Json& view) {
  return std::ranges::none_of(view.at("groups"), [](const Json& group) { return group.value("isolated", false); });
}

bool is_conclusive(const Json& view) {
  const auto is_missed_primary = [](const Json& member) {
    return member.value("role", "") == "primary" && member.at("node").value("health", "") == "down";
  };
  return is_informed(view) && std::ranges::none_of(view.at("groups"), [&](const Json& group) {
           return std::ranges::any_of(group.at("members"), is_missed_primary);
         });
}

Result<Json> member_named(const Json& group, const std::string& wanted) {
  std::vector<std::string> names;
  std::vector<const Json*> matches;
  for (const Json& member : group.at("members")) {
    const Json& node = member.at("node");
    if (node.is_null()) continue;
    const std::string name = member.at("name"), ip = node.at("ip");
    names.push_back(printable(name));
    if (iequals(name, wanted) || ip == wanted || fmt::format("{}:{}", ip, node.value("port", 0)) == wanted) {
      matches.push_back(&member);
    }
  }
  if (matches.size() == 1) return Result<Json>(std::in_place, *matches.front());
  return fail("'{}' does not name one member. Choose from: {}", printable(wanted), fmt::join(names, ", "));
}

const Probe* best_view(std::span<const Probe> sentinels) {
  const auto rank = [](const Probe& sentinel) {
    const auto view = view_of(sentinel);
    return !view ? 0 : is_conclusive(*view) ? 3 : is_informed(*view) ? 2 : 1;
  };
  const auto best = std::ranges::max_element(sentinels, {}, rank);
  return best == sentinels.end() || rank(*best) == 0 ? nullptr : &*best;
}

}  // namespace holdfast::sentinel::cli
