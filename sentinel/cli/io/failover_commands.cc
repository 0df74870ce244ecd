// `holdfast switchover` and `holdfast recover`, which pass an order to a sentinel and wait for its result.
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/text.h"
#include "sentinel/cli/io/commands.h"
#include "sentinel/cli/io/group_client.h"
#include "sentinel/cli/io/terminal.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr Seconds kWaitForOrder{10}, kWaitForPrimary{60}, kWaitForOthers{5};

struct SeenGroup {
  Server sentinel;
  Json group;

  std::string text(const char* field) const { return printable(group.value(field, "")); }
  std::string primary() const { return group.at("primary").is_null() ? "" : group.at("primary").value("member", ""); }
  bool is_down() const { return group.at("health") == "down"; }
  // A primary with full memory serves all but the writes that need more, and waiting does not change that.
  bool is_served() const {
    if (primary().empty()) return false;
    const auto member = member_named(group, primary());
    const auto is_full = [](const Json& problem) { return problem.at("code") == "memory_full"; };
    return !is_down() || (member && std::ranges::any_of(member->at("problems"), is_full));
  }
  std::string situation() const {
    return std::string(
        trim(fmt::format("{} is {}. {} {}", text("name"), text("health"), text("summary"), text("outlook"))));
  }
};

Result<SeenGroup> look_at_group(const GroupClient& client) {
  const auto view = client.view();
  if (!view) return std::unexpected(view.error());
  const auto group = GroupClient::group_in(*view);
  if (!group) return std::unexpected(group.error());
  return SeenGroup{view->source, *group};
}

Result<> send_order(const GroupClient& client, const Server& sentinel, const std::vector<std::string>& order) {
  Probe sent;
  wait_until(kWaitForOrder, [&] {
    sent = client.send(sentinel, order);
    return !sent.detail.starts_with("INPROG");  // The previous failover is still moving its replicas.
  });
  if (sent.fault == Fault::none) return {};
  return fail("{}\n'holdfast status' shows the state of each member.", explain(sent, "").cause);
}

// `former` is the member that must no longer be the primary, if any.
Result<int> await_primary(const GroupClient& client, const std::string& former) {
  Result<SeenGroup> seen;
  const bool serves = wait_until(kWaitForPrimary, [&] {
    seen = look_at_group(client);
    return seen && seen->is_served() && seen->primary() != former;
  });
  if (!seen) return std::unexpected(seen.error());
  if (!serves) {
    return fail("No new primary serves after {} seconds. {}\nThe sentinel's log has the reason.",
                kWaitForPrimary.count(), seen->situation());
  }
  say("{} is now the primary of {}.", printable(seen->primary()), seen->text("name"));
  if (seen->is_down()) say("{}", seen->situation());
  return 0;
}

}  // namespace

Result<int> switchover_command(const Request& request) {
  const auto client = GroupClient::open(request);
  if (!client) return std::unexpected(client.error());
  const auto seen = look_at_group(*client);
  if (!seen) return std::unexpected(seen.error());
  if (seen->primary().empty()) return fail("There is no primary to switch from. {}", seen->situation());
  std::vector<std::string> order = {"SENTINEL", "FAILOVER", seen->group.at("name"), "COORDINATED"};
  std::string obstacle;  // of the named member
  if (!request.operands.empty()) {
    const auto member = member_named(seen->group, request.operands.front());
    if (!member) return std::unexpected(member.error());
    const std::string name = member->at("name");
    if (name == seen->primary()) {
      say("{} is already the primary of {}.", printable(name), seen->text("name"));
      return 0;
    }
    const Json& node = member->at("node");
    if (node.value("ip", "").empty())
      return fail("{} has no known address. 'holdfast status' says why.", printable(name));
    for (const Json& problem : member->at("problems")) {
      if (problem.at("part") == "sentinel") continue;
      obstacle += printable(trim(problem.value("cause", "") + " " + problem.value("next_step", ""))) + "\n";
    }
    order.insert(order.end(), {"TO", node.value("ip", ""), std::to_string(node.value("port", 0))});
  }
  if (const auto sent = send_order(*client, seen->sentinel, order); !sent) {
    return fail("{} stays the primary. {}{}", printable(seen->primary()), obstacle, sent.error().text);
  }
  const auto switched = await_primary(*client, seen->primary());
  if (!switched || seen->group.at("health") != "healthy") return switched;
  // The other members learn of the change a moment later, and the next command should not find them behind.
  wait_until(kWaitForOthers, [&] {
    const auto group = client->try_group();
    return group && group->at("health") == "healthy";
  });
  return switched;
}

Result<int> recover_command(const Request& request) {
  const auto client = GroupClient::open(request);
  if (!client) return std::unexpected(client.error());
  const auto seen = look_at_group(*client);
  if (!seen) return std::unexpected(seen.error());
  const Json& recovery = seen->group.at("recovery");
  say("{}", seen->situation());
  if (recovery.is_null() && !seen->is_down()) {
    say("There is nothing to recover.");
    return 0;
  }
  if (recovery.is_null() && seen->group.value("isolated", false)) {
    return fail(
        "A recovery needs a majority of the sentinels, so nothing was changed. {}{}", seen->text("next_step"),
        seen->group.value("joined", false)
            ? "\nIf the other hosts are gone for good, replace them with 'holdfast init member', on the new hosts and on those that remain. Then run 'holdfast recover' again."
            : "");
  }
  if (recovery.is_null())
    return fail("No recovery would help now, so nothing was changed. {}", seen->text("next_step"));

  say("\nA recovery makes {} the primary. {}\nFirst start every member that you can.",
      printable(recovery.value("member", "")), printable(recovery.value("loss", "")));
  if (const auto agreed = confirm(request.yes); !agreed) return std::unexpected(agreed.error());
  // A member with newer data may have returned while the question was open.
  const auto again = look_at_group(*client);
  if (!again) return std::unexpected(again.error());
  const Json& offered = again->group.at("recovery");
  if (offered.is_null() || offered.at("command") != recovery.at("command")) {
    return fail("The group has changed meanwhile, so nothing was done. Run 'holdfast recover' again.");
  }
  const auto sent = send_order(*client, again->sentinel, offered.at("command").get<std::vector<std::string>>());
  if (!sent) return std::unexpected(sent.error());
  return await_primary(*client, "");
}

}  // namespace holdfast::sentinel::cli
