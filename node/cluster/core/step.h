// One event on its way through the parts of the core: what they share, what is known of the node around, and the actions
// so far. A part that waits for a moment asks due(); so the next look comes when the first of these moments does.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "node/cluster/core/shared.h"

namespace holdfast::cluster {

using Body = decltype(Message::body);

class Step {
 public:
  Step(Shared& shared, const Surroundings& around) : s(shared), around(around), now(around.now) {}

  Shared& s;
  Surroundings around;
  const Instant now;
  Actions actions;

  // Returns whether this moment has come. If not, there will be a look when it does.
  bool due(Instant when) {
    if (when <= now) return true;
    next_due_ = std::min(next_due_, when);
    return false;
  }
  Instant next_due() const { return next_due_; }
  // Something has changed that parts which have had their look may have to act on.
  void look_again() { again_ = true; }
  // Begins a look. Returns whether one is needed.
  bool begin_look() {
    if (again_) next_due_ = kNever;
    return std::exchange(again_, false);
  }

  // Returns whether the node is loading a dataset, so that its keys and its offset mean nothing yet.
  bool loading() const { return !s.loaded || around.loading; }
  // Returns whether this replica has followed a primary's stream since it started. Otherwise its files may be outdated.
  bool has_been_linked() const { return around.link_up || around.link_down_since; }

  // A vote, an epoch or slots of this node have changed: what is sent from now on may rely on it.
  void save_now() { must_save_ = true; }
  // Something else that a restart should not forget.
  void save_soon() { should_save_ = true; }
  // The same without delay. Nothing waits for it.
  void save_at_once() { saves_at_once_ = true; }
  bool saves_at_once() const { return saves_at_once_; }
  bool must_save() const { return must_save_; }
  bool should_save() const { return should_save_; }

  // Sends a message of this node as it is at this moment. `flags`: message_flag, beside those that its state demands.
  void send(LinkId link, MessageType type, Body body = {}, uint8_t flags = 0);
  // The same on our own link to a member. Returns false if that is not up.
  bool tell(const Peer& peer, MessageType type, Body body = {}, uint8_t flags = 0);
  // If our own link to a member is not up: on the newest that it has made to us, as a restarted node does at once.
  void tell_back(const Peer& peer, MessageType type, Body body = {});
  void tell_all(MessageType type, const Body& body, uint8_t flags = 0);
  void ping(Peer& peer);
  // To all, not as an answer: what this node is has changed.
  void announce();

  void connect(const Member& member, Peer& peer);
  // Closes our link to a member, or the attempt, if there is one.
  void disconnect(Peer& peer);
  void close(LinkId link);

  void notify(Notice::Level level, std::string text) { actions.notices.push_back({level, std::move(text)}); }

 private:
  Header header(MessageType type, uint8_t flags) const;
  // `to`: who gets it, and learns if it is held for failed.
  Gossip gossip(const NodeId& to);
  // Returns a PING, PONG or MEET with as much as the other end of the link understands.
  Message gossip_message(const Link& link, Header header);

  Instant next_due_ = kNever;
  bool again_ = true;
  bool must_save_ = false, should_save_ = false, saves_at_once_ = false;
};

// In a header's node flags, this says that the sender is loading or unconfirmed. Redis and Valkey ignore it there.
inline constexpr uint16_t kUnready = node_flag::kSuspected;

// As log lines name a member.
std::string shown(const Member& member);

}  // namespace holdfast::cluster
