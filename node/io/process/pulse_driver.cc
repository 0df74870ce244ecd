#include "node/io/process/pulse_driver.h"

#include <boost/asio/post.hpp>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "common/quorum/majority.h"

namespace holdfast::node {

namespace {

constexpr size_t kMostPulseLinks = 16;
constexpr Seconds kPulseLinkTimeout{30};  // a sentinel asks at least every ten seconds
constexpr Seconds kExcuseLasts{2};        // and at least once a second while the node is busy

}  // namespace

PulseDriver::PulseDriver(Node& node, PulseThread& thread)
    : node_(node), thread_(thread), command_names_(static_cast<size_t>(node.table().id_count())) {
  const auto note = [this](const command::CommandInfo& command) {
    command_names_[static_cast<size_t>(command.id)] = to_upper(command.name);
  };
  for (const command::CommandInfo* command : node.table().commands()) {
    note(*command);
    for (const command::CommandInfo* child : command->subcommands) note(*child);
  }
}

Result<> PulseDriver::adopt(server::Session& session) {
  if (link_count() >= kMostPulseLinks) return fail("ERR max number of pulse links reached");
  if (auto started = thread_.start(); !started) return fail("ERR {}", started.error().text);
  const auto receive = [this, id = session.id, user = session.user](std::unique_ptr<net::Transport> transport) {
    const std::lock_guard lock(mutex_);
    if (peers_.size() >= kMostPulseLinks) return;  // others have arrived in the same turn
    peers_[id] = {user, node_.clock().now()};
    boost::asio::post(thread_.io(), [this, id, moved = std::move(transport)]() mutable { open(id, std::move(moved)); });
  };
  if (!node_.server().detach(session, receive)) return fail("ERR PULSE needs a direct connection of its own");
  return {};
}

size_t PulseDriver::link_count() const {
  const std::lock_guard lock(mutex_);
  return peers_.size();
}

std::vector<PulseRequest> PulseDriver::last_requests() const {
  const std::lock_guard lock(mutex_);
  std::vector<PulseRequest> requests;
  requests.reserve(peers_.size());
  for (const auto& [id, peer] : peers_) requests.push_back(peer.last);
  return requests;
}

void PulseDriver::tick() {
  const server::Server& server = node_.server();
  const std::lock_guard lock(mutex_);
  std::erase_if(peers_, [&](const auto& entry) {
    const Peer& peer = entry.second;
    const bool has_user = server.users.find(peer.user->name()) == peer.user;
    if (has_user && !peer.closed && server.now() - peer.heard < kPulseLinkTimeout) return false;
    boost::asio::post(thread_.io(), [this, id = entry.first] { links_.erase(id); });
    return true;
  });
}

http::Silence PulseDriver::explain_silence() const {
  const bool busy = take_pulse().busy();
  const Instant now = node_.clock().now();
  std::set<RunId> all, excusing;
  const std::lock_guard lock(mutex_);
  for (const auto& [id, peer] : peers_) {
    all.insert(peer.last.sentinel);
    if (peer.last.excused > Millis(0) && now - peer.heard < kExcuseLasts) excusing.insert(peer.last.sentinel);
  }
  const bool excused = excusing.size() >= majority_of(all.size());
  return {.busy = busy, .excused = excused, .given_up = !excused && !all.empty()};
}

void PulseDriver::open(uint64_t id, std::unique_ptr<net::Transport> transport) {
  const auto closed = [this, id] {
    const std::lock_guard lock(mutex_);
    if (const auto peer = peers_.find(id); peer != peers_.end()) peer->second.closed = true;
  };
  PulseLink::Hooks hooks{[this, id](const PulseRequest& request) { return answer(id, request); }, closed};
  links_.try_emplace(id, thread_.io(), std::move(transport), std::move(hooks)).first->second.start(take_pulse());
}

Pulse PulseDriver::answer(uint64_t id, const PulseRequest& request) {
  Pulse pulse = take_pulse();
  const std::lock_guard lock(mutex_);
  if (const auto peer = peers_.find(id); peer != peers_.end()) {
    peer->second.last = request;
    peer->second.heard = Instant(pulse.stamp);
  }
  return pulse;
}

Pulse PulseDriver::take_pulse() const {
  const Instant now = node_.clock().now();
  const server::Activity& activity = node_.activity();
  if (!activity.is_stalled(now)) return {pulse_stamp(now)};
  const ExpectedWait::For wait = executor_waits_.current();
  if (wait == ExpectedWait::For::disk) return {pulse_stamp(now), std::string(kBusyWithDisk), "", activity.progress()};
  auto running = activity.running();
  const char* task = activity.task();
  if ((!running && task == nullptr) || (wait != ExpectedWait::For::peer && !executor_.wants_cpu()))
    return {pulse_stamp(now)};
  if (!running) return {pulse_stamp(now), task, "", activity.progress()};
  return {pulse_stamp(now), command_names_[static_cast<size_t>(running->command)], std::move(running->client),
          activity.progress()};
}

}  // namespace holdfast::node
