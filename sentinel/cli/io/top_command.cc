// `holdfast top`
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/executor_work_guard.hpp>
#include <list>
#include <utility>

#include "sentinel/cli/io/commands.h"
#include "sentinel/cli/io/group_client.h"
#include "sentinel/cli/io/load_feed.h"
#include "sentinel/cli/io/terminal.h"
#include "sentinel/cli/terminal_text.h"
#include "sentinel/cli/top_report.h"
#include "sentinel/cli/top_text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr Seconds kTopDuration{3}, kTopPeriod{1};
constexpr Seconds kTopPatience{5};     // for the first and the last replies of a single report
constexpr Millis kTopHalfPeriod{500};  // watch_status() waits for the other half.

// Watches every node, whatever its role, so that a failover changes nothing and reads on replicas are included.
class TopWatcher {
 public:
  TopWatcher(const GroupClient& client, const Request& request) : client_(client), request_(request) {
    options_.sort = request.sort;
    if (request.count != 0) options_.count = static_cast<size_t>(request.count);
  }

  // Makes the nodes start tracking. Fails if all of them refuse.
  Result<> start(Nanos patience) {
    if (auto found = find_nodes(); !found) return found;
    fetch(patience);
    last_report_ = SystemClock().now();
    if (std::ranges::any_of(feeds_, [](const LoadFeed& feed) { return feed.load().problem.empty(); })) return {};
    return no_data(take_loads());
  }

  // Waits until `time`, and then fetches the nodes' news. The nodes stay the same while no sentinel replies.
  void fetch_at(Instant time, Nanos patience) {
    if (!run_until(time, [] { return false; })) return;
    fetch(patience);
    (void)find_nodes();
  }

  Result<std::string> report(bool needs_data, size_t height) {
    const std::vector<NodeLoad> loads = take_loads();
    if (needs_data && std::ranges::all_of(loads, [](const NodeLoad& one) { return one.nanos == 0; }))
      return no_data(loads);
    const int64_t now = to_unix_ms(SystemClock().wall_now());
    const Json report = top_report(loads, options_, asked_at_ - std::exchange(last_report_, asked_at_), now);
    return request_.json ? plain_json(report) : top_text(report, terminal_view(now), height);
  }

 private:
  // Returns false if a signal has stopped the event loop.
  static bool run_until(Instant time, const std::function<bool()>& done) {
    boost::asio::io_context& io = event_loop();
    const auto guard = boost::asio::make_work_guard(io);
    io.restart();
    while (!io.stopped() && !done() && SystemClock().now() < time) io.run_one_for(time - SystemClock().now());
    return !io.stopped();
  }

  static std::unexpected<Error> no_data(const std::vector<NodeLoad>& loads) {
    std::string text = "No node has reported its load.";
    for (const NodeLoad& load : loads) text += load.problem.empty() ? "" : "\n  " + load.problem;
    return fail("{}", text);
  }

  void fetch(Nanos patience) {
    asked_at_ = SystemClock().now();
    for (LoadFeed& feed : feeds_) feed.ask();
    run_until(asked_at_ + patience, [&] { return std::ranges::none_of(feeds_, &LoadFeed::waiting); });
  }

  std::vector<NodeLoad> take_loads() {
    std::vector<NodeLoad> loads;
    for (LoadFeed& feed : feeds_) loads.push_back(feed.take());
    return loads;
  }

  Result<std::vector<Server>> wanted_nodes() {
    if (!request_.node.empty()) {
      const auto node = node_at(request_.node);
      if (!node) return std::unexpected(node.error());
      return std::vector{*node};
    }
    const auto view = client_.view();
    if (!view) return fail("{}\nTo watch a node without its sentinels, use --node.", view.error().text);
    auto group = GroupClient::group_in(*view);
    if (!group) return std::unexpected(group.error());
    options_.group = group->value("name", "");
    Json members = group->at("members");
    if (!request_.operands.empty()) {
      const auto member = member_named(*group, request_.operands.front());
      if (!member) return std::unexpected(member.error());
      members = Json::array({*member});
    }
    std::vector<Server> nodes;
    for (const Json& member : members) {
      const Json& node = member.at("node");
      if (node.is_null() || node.value("ip", "").empty()) continue;
      nodes.push_back({member.at("name"), Role::node, {node.at("ip"), node.at("port")}});
    }
    return nodes;
  }

  Result<> find_nodes() {
    const auto nodes = wanted_nodes();
    if (!nodes) return std::unexpected(nodes.error());
    std::list<LoadFeed> feeds;
    for (const Server& node : *nodes) {
      const auto known = std::ranges::find_if(feeds_, [&](const LoadFeed& one) { return one.load().server == node; });
      if (known != feeds_.end()) {
        feeds.splice(feeds.end(), feeds_, known);
      } else {
        feeds.emplace_back(client_, node);
      }
    }
    feeds_.swap(feeds);
    return {};
  }

  const GroupClient& client_;
  const Request& request_;
  TopOptions options_;
  std::list<LoadFeed> feeds_;
  Instant asked_at_{}, last_report_{};
};

size_t top_screen_height() {
  winsize size{};
  (void)::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
  return size.ws_row;
}

Result<int> print_one_report(TopWatcher& watcher, Seconds duration) {
  const Instant end = SystemClock().now() + duration;
  for (Instant next = SystemClock().now() + kTopPeriod; next < end; next = SystemClock().now() + kTopPeriod) {
    watcher.fetch_at(next, kTopHalfPeriod);
  }
  watcher.fetch_at(end, kTopPatience);
  const auto text = watcher.report(true, 0);
  if (!text) return std::unexpected(text.error());
  write_output(*text);
  return 0;
}

}  // namespace

Result<int> top_command(const Request& request) {
  const auto client = GroupClient::open(request);
  if (!client) return std::unexpected(client.error());
  const bool on_terminal = ::isatty(STDOUT_FILENO) != 0;
  const bool live = request.watch || (on_terminal && !request.json && request.duration_seconds == 0);
  TopWatcher watcher(*client, request);
  if (const auto started = watcher.start(live ? kTopPeriod : kTopPatience); !started)
    return std::unexpected(started.error());
  if (!live)
    return print_one_report(watcher, request.duration_seconds == 0 ? kTopDuration : Seconds(request.duration_seconds));
  const auto next_report = [&]() -> Result<StatusAnswer> {
    watcher.fetch_at(SystemClock().now() + kTopHalfPeriod, kTopHalfPeriod);
    const std::string text = watcher.report(false, top_screen_height()).value_or("");
    return StatusAnswer{on_terminal || request.json ? text : text + "\n"};
  };
  return watch_status(event_loop(), next_report, request.json, 0);
}

}  // namespace holdfast::sentinel::cli
