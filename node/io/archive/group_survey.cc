#include "node/io/archive/group_survey.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"

namespace holdfast::node {

namespace {

constexpr Seconds kSurveyTimeout{5};
constexpr Millis kReconnectPause{500};

std::optional<Endpoint> endpoint_in(const resp::Reply& fields) {
  return parse_endpoint(fields.field("ip"), fields.field("port"));
}

}  // namespace

GroupSurvey::GroupSurvey(boost::asio::io_context& io, const Clock& clock, const ArchiveOptions& options,
                         const ArchiveLogins& logins, net::Encryption* encryption, SourceChooser& chooser,
                         OnOffset on_offset)
    : io_(io),
      clock_(clock),
      options_(options),
      logins_(logins),
      encryption_(encryption),
      chooser_(chooser),
      on_offset_(std::move(on_offset)) {
  for (const Endpoint& sentinel : options.sentinels) peers_[{Kind::sentinel, sentinel}];
  for (const Endpoint& node : options.nodes) peers_[{Kind::node, node}];
}

GroupSurvey::~GroupSurvey() {
  for (auto& [key, peer] : peers_) drop(key, peer, "");
}

void GroupSurvey::poll(Millis interval, archive::Second archived) {
  adopt_newest_view();
  const Instant now = clock_.now();
  for (auto& [key, peer] : peers_) {
    if (peer.waiting && now - peer.asked >= kSurveyTimeout) drop(key, peer, "no reply");
    if (peer.waiting || now - peer.asked < (peer.link ? interval : kReconnectPause)) continue;
    if (!peer.link) connect(key, peer);
    ask(key, peer, archived);
  }
}

void GroupSurvey::connect(const Key& key, Peer& peer) {
  peer.link = net::RespLink::open(
      io_, {.address = key.second, .source_address = "", .encryption = encryption_, .limits = {}}, *this);
  // A server without a password refuses AUTH, so only the commands after it tell whether the login has worked.
  const auto login = (key.first == Kind::sentinel ? logins_.for_sentinels() : logins_.for_nodes()).commands();
  if (login.empty()) return;
  peer.link->send(login, [&peer](std::span<const resp::Reply> replies) {
    if (replies.back().is_error()) peer.login_error = replies.back().text;
  });
}

void GroupSurvey::ask(const Key& key, Peer& peer, archive::Second archived) {
  std::vector<net::RespLink::Command> commands{{"INFO", "replication"}};
  if (key.first == Kind::sentinel) {
    commands = {{"SENTINEL", "MASTER", options_.group}, {"SENTINEL", "REPLICAS", options_.group}};
  } else if (peer.takes_reports) {
    commands.push_back({"REPLCONF", "BACKUP", "ARCHIVED", std::to_string(archived * 1000)});
  }
  peer.asked = clock_.now();
  peer.waiting = true;
  peer.link->send(commands, [this, &key, &peer](std::span<const resp::Reply> replies) {
    peer.waiting = false;
    const resp::Reply& first = replies.front();
    // The next connection logs in again, perhaps with a password that has been corrected.
    if (first.is_error()) {
      const std::string& cause =
          first.text.starts_with("NOAUTH") && !peer.login_error.empty() ? peer.login_error : first.text;
      return drop(key, peer, in_quotes(resp::without_arguments(cause).substr(0, 200)));
    }
    key.first == Kind::sentinel ? take_view(key.second, peer, replies) : take_info(key.second, peer, first);
  });
}

void GroupSurvey::take_view(const Endpoint& sentinel, Peer& peer, std::span<const resp::Reply> replies) {
  const auto primary = endpoint_in(replies[0]);
  peer.state = primary ? fmt::format("names the primary {}:{}", primary->host, primary->port) : "knows no primary";
  if (!primary) return;
  View view{parse_uint64(replies[0].field("config-epoch")).value_or(0), {*primary}, clock_.now()};
  for (const resp::Reply& replica : replies[1].items) {
    if (const auto address = endpoint_in(replica)) view.nodes.push_back(*address);
  }
  views_[sentinel] = std::move(view);
}

void GroupSurvey::take_info(const Endpoint& node, Peer& peer, const resp::Reply& reply) {
  const auto report = parse_source_report(reply.text);
  if (!report) return drop({Kind::node, node}, peer, "not a data node");
  peer.takes_reports = report->knows_observers;
  if (report->primary) {
    peer.state = report->knows_observers || !options_.nodes.empty()
                     ? "a primary"
                     : "a primary that would count the archiver as a replica, so only archive-node may name it";
  } else {
    peer.state = report->link_up ? "a replica" : "a replica whose link is down";
  }
  chooser_.report(node, *report, clock_.now());
  on_offset_({report->history.branch(), report->history.offset});
}

// While no sentinel replies, the last view stays in force.
void GroupSurvey::adopt_newest_view() {
  std::erase_if(views_, [&](const auto& entry) { return clock_.now() - entry.second.heard >= kSurveyTimeout; });
  if (views_.empty()) return;
  chooser_.set_primary(
      std::ranges::max_element(views_, {}, [](const auto& entry) { return entry.second.epoch; })->second.nodes.front());
  for (const auto& [sentinel, view] : views_) {
    for (const Endpoint& node : view.nodes) peers_[{Kind::node, node}];
  }
  for (auto entry = peers_.begin(); entry != peers_.end();) {
    const Key& key = entry->first;
    const auto lists = [&](const auto& view) { return std::ranges::count(view.second.nodes, key.second) > 0; };
    const bool gone = key.first == Kind::node && std::ranges::none_of(views_, lists);
    if (gone) drop(key, entry->second, "");
    entry = gone ? peers_.erase(entry) : std::next(entry);
  }
}

void GroupSurvey::drop(const Key& key, Peer& peer, std::string reason) {
  if (peer.link) peer.link->close();
  peer = {.asked = peer.asked, .state = std::move(reason)};
  if (key.first == Kind::node) chooser_.forget(key.second);
}

void GroupSurvey::on_link_down(net::RespLink& link, const Error& error) {
  for (auto& [key, peer] : peers_) {
    if (peer.link.get() == &link) return drop(key, peer, error.text);
  }
}

std::string GroupSurvey::describe() const {
  std::string text;
  for (const auto& [key, peer] : peers_) {
    text += fmt::format("{}{} {}:{}: {}", text.empty() ? "" : "; ", key.first == Kind::sentinel ? "sentinel" : "node",
                        key.second.host, key.second.port, peer.state);
  }
  return text;
}

}  // namespace holdfast::node
