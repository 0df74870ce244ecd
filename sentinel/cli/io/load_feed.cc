#include "sentinel/cli/io/load_feed.h"

#include <fmt/format.h>

#include <utility>

#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr Millis kFeedConnectTime{2500};
constexpr int kFeedKeepaliveSeconds = 5;
constexpr Seconds kFeedSilence{
    60};  // After this time, the connection is more likely to be broken than the node to be busy.

}  // namespace

void LoadFeed::ask() {
  const Instant now = SystemClock().now();
  if (failed_ || (waiting_ && now - asked_at_ >= kFeedSilence)) disconnect();
  if (waiting_) return;
  const bool is_new = link_ == nullptr;
  if (is_new) {
    link_ = net::RespLink::open(event_loop(),
                                {.address = load_.server.address,
                                 .connect_timeout = kFeedConnectTime,
                                 .keepalive_seconds = kFeedKeepaliveSeconds,
                                 .encryption = client_.encryption()},
                                *this);
  }
  const access::Login login = is_new ? client_.node_login() : access::Login();
  GroupClient::Commands commands = login.commands();
  commands.push_back({"HOTKEYS", "LIVE", std::to_string(cursor_)});
  if (is_new) commands.push_back({"CLIENT", "SETNAME", "holdfast-top"});
  waiting_ = true;
  asked_at_ = now;
  link_->send(commands, [this, login](std::span<const resp::Reply> replies) {
    receive(answered_probe(load_.server, login, replies));
  });
}

void LoadFeed::receive(const Probe& probe) {
  waiting_ = false;
  const auto cursor = probe.fault == Fault::none ? load_.add(probe.replies.front()) : std::nullopt;
  if (!cursor) return report(probe);
  cursor_ = *cursor;
  load_.problem.clear();
}

void LoadFeed::on_link_down(net::RespLink&, const Error& error) {
  waiting_ = false;
  report(failed_probe(load_.server, error, error.text.starts_with(net::Connector::kDnsError)));
}

void LoadFeed::report(const Probe& probe) {
  failed_ = true;
  const std::string member = printable(load_.server.member);
  if (probe.detail.starts_with("ERR unknown")) {
    load_.problem =
        fmt::format("{} does not have HOTKEYS LIVE. It must be a Holdfast node that is newer than 0.5.0.", member);
  } else if (probe.detail.starts_with("BUSY")) {
    load_.problem = fmt::format("{} is running a long script. SCRIPT KILL or FUNCTION KILL may end it.", member);
  } else {
    const auto [cause, next_step] = explain(probe, client_.target().for_nodes.password_file);
    load_.problem = fmt::format("{} {}", cause, next_step);
  }
}

NodeLoad LoadFeed::take() {
  NodeLoad taken = std::exchange(load_, {.server = load_.server, .role = load_.role, .problem = load_.problem});
  if (waiting_ && taken.problem.empty()) {
    const auto silence = std::chrono::duration<double>(SystemClock().now() - asked_at_).count();
    taken.problem = fmt::format("{} has not replied for {:.0f} s. It may be running a slow command.",
                                printable(taken.server.member), silence);
  }
  return taken;
}

void LoadFeed::disconnect() {
  if (link_ != nullptr) std::exchange(link_, nullptr)->close();
  waiting_ = failed_ = false;
}

}  // namespace holdfast::sentinel::cli
