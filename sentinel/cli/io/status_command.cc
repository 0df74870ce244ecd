// `holdfast status` and `holdfast-sentinel --status`. They print the same text, but the latter asks only the sentinel that it
// is given, and has its own options, JSON and exit statuses.
#include <algorithm>
#include <cstdlib>

#include "common/log/log.h"
#include "common/page/words.h"
#include "sentinel/cli/io/commands.h"
#include "sentinel/cli/io/group_client.h"
#include "sentinel/cli/io/program.h"
#include "sentinel/cli/io/terminal.h"
#include "sentinel/cli/status_request.h"
#include "sentinel/cli/terminal_text.h"
#include "sentinel/cli/view_text.h"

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

std::string history_path(const std::string& group) {
  return group.empty() ? "history" : "history?master=" + page::url_text(group);
}

std::string history_output(const Json& history, bool json) {
  return json ? plain_json(history) : history_text(history, terminal_view(0));
}

Result<StatusAnswer> current_answer(const GroupClient& client, const Request& request) {
  const auto view = client.view();
  if (!view) return std::unexpected(view.error());
  StatusAnswer answer = answer_from(*view, request.json);
  if (!request.history) return answer;
  const auto history = client.history(history_path(client.target().group));
  if (!history) {
    const auto [cause, next_step] = explain(history.error(), client.target().for_sentinels.password_file);
    return fail("{} {}", cause, next_step);
  }
  answer.text = history_output(*history, request.json);
  return answer;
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

enum SentinelExitStatus : int { kWritable = 0, kNotWritable = 1, kNoAnswer = 2 };

// The exit status depends on the topology and not on the health: a primary that an isolated sentinel cannot confirm is
// not writable, even if the group counts as degraded.
Result<StatusAnswer> sentinel_answer(const GroupClient& client, const StatusRequest& request) try {
  const Server& sentinel = client.target().sentinels.front();
  const std::string name = page::url_text(request.group);
  std::vector<std::string> paths = {"topology"};
  if (!name.empty()) paths.push_back("masters/" + name);
  if (request.history) paths.push_back(history_path(request.group));
  if (!request.history && !request.json) paths.push_back(name.empty() ? "status" : "status/" + name);
  auto documents = client.fetch(sentinel, paths);
  if (!documents) return fail("{}", status_failure(documents.error()));
  Json& topology = documents->front();
  Json& groups = topology.at("masters");
  if (!name.empty()) groups = Json::array({documents->at(1)});
  if (request.json && !request.history && name.empty() && groups.size() == 1) {  // A single group is shown in full.
    const auto one = client.fetch(sentinel, {"masters/" + page::url_text(groups[0].at("name").get<std::string>())});
    if (!one) return fail("{}", status_failure(one.error()));
    groups[0] = one->front();
  }
  const auto is_writable = [](const Json& group) { return group.at("service").at("state") == "writable"; };
  const int status = std::ranges::all_of(groups, is_writable) ? kWritable : kNotWritable;
  const Json& shown = documents->back();
  if (request.history) return StatusAnswer{history_output(shown, request.json), status};
  if (request.json) return StatusAnswer{plain_json(shown), status};
  const char* doubt = topology.at("ready") == true
                          ? ""
                          : "This sentinel is starting or shutting down, so its view may be out of date.\n\n";
  return StatusAnswer{doubt + view_text(shown, terminal_view(shown.at("now_unix_ms"))), status};
} catch (const Json::exception& error) {
  return fail("Could not parse the sentinel's reply; does it run another version? ({})", printable(error.what()));
}

}  // namespace

int run_sentinel_status(std::span<const std::string> words) {
  log::set_level(log::Level::nothing);  // The shared code would write the server log to the terminal.
  const auto refuse = [](const std::string& text) {
    complain(text);
    return kNoAnswer;
  };
  const char* password = std::getenv("REDISCLI_AUTH");
  const auto request = parse_status_request(words, password == nullptr ? "" : password);
  if (!request) return refuse(request.error().text + " (--status --help)");
  if (request->help) {
    write_output(kStatusUsage);
    return kWritable;
  }
  Target target{.sentinels = {{"", Role::sentinel, request->sentinel}},
                .for_sentinels = {request->user, request->password, request->password_file}};
  if (request->tls) {
    target.tls = config::TlsOptions{.cert_file = request->certificate,
                                    .key_file = request->key,
                                    .ca_cert_file = request->ca_certificate,
                                    .verify_names = request->verify_names};
  }
  const auto client = GroupClient::open(std::move(target));
  if (!client) return refuse(client.error().text);
  const auto ask = [&] { return sentinel_answer(*client, *request); };
  if (request->watch) return watch_status(event_loop(), ask, request->json, kNoAnswer);
  const auto answer = ask();
  if (!answer) return refuse(answer.error().text);
  write_output(answer->text);
  return answer->status;
}

Result<int> status_command(const Request& request) {
  auto client = GroupClient::open(request);
  if (!client) return std::unexpected(client.error());
  if (request.wait) return wait_for_spare_host(*client, request);
  if (request.watch) {
    return watch_status(
        event_loop(), [&] { return current_answer(refreshed(*client), request); }, request.json, kUnknownHealth);
  }
  const auto answer = current_answer(*client, request);
  if (!answer) return std::unexpected(answer.error());
  write_output(answer->text);
  return answer->status;
}

}  // namespace holdfast::sentinel::cli
