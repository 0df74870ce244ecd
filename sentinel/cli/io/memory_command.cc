// `holdfast memory`
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <expected>
#include <filesystem>
#include <map>

#include "common/base/text.h"
#include "sentinel/cli/io/children.h"
#include "sentinel/cli/io/commands.h"
#include "sentinel/cli/io/group_client.h"
#include "sentinel/cli/io/host.h"
#include "sentinel/cli/io/terminal.h"
#include "sentinel/cli/memory_plan.h"
#include "sentinel/cli/memory_text.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr size_t kMemoryRows = 20;
constexpr Seconds kWaitForAnalysis{30};  // after the first failure, for example while a replica loads a full sync

// Only holdfast-node can read the file, and it knows what each key would take.
Result<Json> analyze_file(const std::string& path) {
  const std::string name = printable(path);
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0 || ::access(path.c_str(), R_OK) != 0) {
    return fail("Cannot read {}: {}.", name, std::strerror(errno));
  }
  if (!S_ISREG(status.st_mode)) return fail("{} is not a regular file. --rdb needs an uncompressed RDB file.", name);
  // The child has its own standard input, so a name such as /dev/stdin would mean another file there.
  std::error_code error;
  const std::string resolved = std::filesystem::canonical(path, error);
  const Finished child = run_child({{programs_directory() + "/holdfast-node", "--analyze-rdb", resolved}});
  std::string_view output = child.output;
  if (!child.succeeded) {
    if (output.starts_with("Wrong signature"))
      return fail("{} is not an RDB file. If it is compressed, unpack it.", name);
    if (output.starts_with("Short read")) return fail("{} is incomplete or damaged: it ends too early.", name);
    return fail("Cannot analyze {}: {}", name,
                output.empty() ? "holdfast-node was killed. The largest value must fit in memory."
                               : shortened(printable(trim(output)), 1000));
  }
  const auto reply = resp::ReplyParser().parse(output);
  if (!reply || !*reply) return fail("holdfast-node has printed a report that this version cannot read.");
  Json report = {{"file", name}};
  report.update(analysis_json(**reply));
  return Result<Json>(std::in_place, std::move(report));
}

Result<std::vector<Server>> nodes_for_analysis(const GroupClient& client, const Request& request) {
  if (!request.node.empty()) {
    const auto node = node_at(request.node);
    if (!node) return std::unexpected(node.error());
    return std::vector{*node};
  }
  const auto view = client.view();
  if (!view) return fail("{}\nTo analyze a node without its sentinels, use --node.", view.error().text);
  const auto group = GroupClient::group_in(*view);
  if (!group) return std::unexpected(group.error());
  if (request.operands.empty()) return nodes_to_analyze(*group);
  const auto member = member_named(*group, request.operands.front());
  if (!member) return std::unexpected(member.error());
  const Server node = node_of_member(*member);
  if (node.address.host.empty())
    return fail("{} has no known address. 'holdfast status' says why.", printable(node.member));
  return std::vector{node};
}

// Shows one line on a terminal while it exists.
class AnalysisProgress {
 public:
  AnalysisProgress() = default;
  AnalysisProgress(const AnalysisProgress&) = delete;
  AnalysisProgress& operator=(const AnalysisProgress&) = delete;
  ~AnalysisProgress() { show(""); }

  void show(std::string_view line) const {
    if (on_terminal_) (void)std::fputs(fmt::format("\r{}\x1b[K", line).c_str(), stderr);
  }

 private:
  const bool on_terminal_ = ::isatty(STDERR_FILENO) != 0;
};

std::expected<Json, AnalysisFailure> analyze_node(const GroupClient& client, const Server& node) {
  const AnalysisProgress progress;
  std::string cursor = "0";
  Probe probe;
  Json fields;
  wait_until(Seconds(0), [&] {
    probe = client.send(node, {"MEMORY", "ANALYZE", cursor});
    if (probe.fault != Fault::none || probe.replies.front().items.size() != 2) return true;
    cursor = probe.replies.front().items[0].text;
    fields = analysis_json(probe.replies.front().items[1]);
    if (cursor == "0") return true;
    progress.show(fmt::format("Analyzing {}: {} of {} keys", printable(node.member), fields.at("keys").dump(),
                              fields.at("expected_keys").dump()));
    return false;
  });
  if (probe.fault != Fault::none || !fields.contains("prefixes")) {
    return std::unexpected(explain_failed_analysis(probe, cursor != "0", client.target().for_nodes.password_file));
  }
  Json report = {{"member", printable(node.member)}, {"node", json_of(node.address)}};
  report.update(fields);
  return std::expected<Json, AnalysisFailure>(std::in_place, std::move(report));
}

// Tries the nodes in turn. After a failure that may pass, it asks the sentinels again, because the roles may have changed.
Result<Json> analyze_group(const Request& request) {
  const auto client = GroupClient::open(request);
  if (!client) return std::unexpected(client.error());
  std::optional<Result<Json>> result;
  std::map<std::string, AnalysisFailure> failures;  // by member
  std::optional<Instant> deadline;
  const auto may_pass = [](const auto& failure) { return failure.second.may_pass; };
  wait_until(Seconds(0), [&] {
    const auto nodes = nodes_for_analysis(*client, request);
    if (!nodes && failures.empty()) result.emplace(std::unexpect, nodes.error());
    for (const Server& node : nodes.value_or(std::vector<Server>())) {
      auto report = analyze_node(*client, node);
      if (report) return result.emplace(std::in_place, *std::move(report)), true;
      AnalysisFailure& known = failures[node.member];
      if (known.text != report.error().text) complain(report.error().text);
      known = {report.error().text, known.may_pass || report.error().may_pass};
    }
    if (!deadline) deadline = SystemClock().now() + kWaitForAnalysis;
    return std::ranges::none_of(failures, may_pass) || SystemClock().now() >= *deadline;
  });
  if (result) return *std::move(result);
  if (failures.empty()) return fail("The group has no primary and no healthy replica. Name a member, or use --node.");
  return fail("No node has completed the analysis.");
}

}  // namespace

Result<int> memory_command(const Request& request) try {
  const Result<Json> report = request.rdb.empty() ? analyze_group(request) : analyze_file(request.rdb);
  if (!report) return std::unexpected(report.error());
  const size_t rows = request.count == 0 ? kMemoryRows : static_cast<size_t>(request.count);
  write_output(request.json ? plain_json(*report) : memory_text(*report, rows, terminal_view(0)));
  return 0;
} catch (const Json::exception& error) {
  return fail("A server has sent a reply that this version cannot read. Upgrade this host. ({})",
              printable(error.what()));
}

}  // namespace holdfast::sentinel::cli
