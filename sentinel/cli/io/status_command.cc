// `holdfast status`
#include <algorithm>

#include "sentinel/cli/io/commands.h"
#include "sentinel/cli/io/group_client.h"
#include "sentinel/cli/io/terminal.h"
#include "sentinel/status/terminal_text.h"
#include "sentinel/status/view_text.h"

namespace holdfast::sentinel::cli {

namespace {

// The sentinel that has replied is marked as "this one", which would be misleading on another host.
void unmark_sentinel(Json& status) {
  for (Json& group : status.at("groups")) {
    for (Json& member : group.at("members")) {
      if (member.at("sentinel").is_object()) member["sentinel"]["is_this"] = false;
    }
  }
}

StatusAnswer answer_from(const GroupView& view, bool json) {
  Json status = view.status;
  const std::string health = status.at("health");
  const int exit_status = health == "healthy" ? kHealthy : health == "degraded" ? kDegraded : kDown;
  if (json) return StatusAnswer{plain_json(status), exit_status};
  if (!view.source.member.empty()) unmark_sentinel(status);
  const std::string text = view_text(status, terminal_view(status.at("now_unix_ms")));
  return StatusAnswer{view.note.empty() ? text : text + "\n" + view.note + "\n", exit_status};
}

// Reads the password and TLS files again, because they may change while the command runs. Keeps the old ones if that fails.
const GroupClient& refreshed(GroupClient& client) {
  if (auto reopened = GroupClient::open(client.target())) client = *std::move(reopened);
  return client;
}

Result<StatusAnswer> current_answer(const GroupClient& client, bool json) {
  const auto view = client.view();
  if (!view) return std::unexpected(view.error());
  return answer_from(*view, json);
}

// Returns why no host may be stopped, or nothing if one may.
std::optional<std::string> stop_obstacle_in(const Result<GroupView>& view) {
  if (!view) return view.error().text;
  // The other sentinels may not have noticed yet that this host's has stopped.
  if (!view->note.empty()) return view->note;
  const Json& groups = view->status.at("groups");
  if (groups.empty()) return "The sentinel monitors no group.";
  for (const Json& group : groups) {
    if (!group.value("may_stop_host", false)) return printable(group.value("may_stop_reason", ""));
  }
  return std::nullopt;
}

Result<int> wait_for_spare_host(GroupClient& client, const Request& request) {
  Result<GroupView> view;
  std::string reported;
  Instant next_report{};
  const bool may_stop = wait_until(Seconds(request.timeout_seconds), [&] {
    view = refreshed(client).view();
    const auto obstacle = stop_obstacle_in(view);
    // A reason may contain a number that keeps changing.
    if (const Instant now = SystemClock().now(); obstacle && *obstacle != reported && now >= next_report) {
      complain("Waiting. " + *obstacle);
      reported = *obstacle;
      next_report = now + Seconds(3);
    }
    return !obstacle;
  });
  if (!view) return std::unexpected(view.error());
  const StatusAnswer answer = answer_from(*view, request.json);
  write_output(answer.text);
  return may_stop ? 0 : std::max<int>(answer.status, kDegraded);
}

}  // namespace

Result<int> status_command(const Request& request) {
  auto client = GroupClient::open(request);
  if (!client) return std::unexpected(client.error());
  if (request.wait) return wait_for_spare_host(*client, request);
  if (request.watch) {
    return watch_status(
        event_loop(), [&] { return current_answer(refreshed(*client), request.json); }, request.json, kUnknownHealth);
  }
  const auto answer = current_answer(*client, request.json);
  if (!answer) return std::unexpected(answer.error());
  write_output(answer->text);
  return answer->status;
}

}  // namespace holdfast::sentinel::cli
