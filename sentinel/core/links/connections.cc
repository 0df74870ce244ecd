#include "sentinel/core/links/connections.h"

#include <algorithm>

#include "sentinel/core/links/pacing.h"
#include "sentinel/core/rules/failure_detector.h"

namespace holdfast::sentinel {

namespace {

constexpr size_t kMaxPending = 100;
constexpr std::string_view kNoHandshake = "no response to the TLS handshake: the port may not use TLS";
constexpr Millis kReconnectDenied{1000};  // nothing but an operator changes that

}  // namespace

std::optional<LinkOwner> Connections::find(LinkId id) const {
  const auto found = owners_.find(id);
  return found == owners_.end() ? std::nullopt : std::optional(found->second);
}

bool Connections::keep_connected(Step& step, Link& link, const LinkOwner& owner, const ConnectLink& target,
                                 Millis timeout) {
  if (link.state == Link::State::connecting && step.due(link.connect_started + patience(link, timeout))) {
    if (link.shakes_hands) {
      owner.refusals().note(Refusals::Of::connection, kNoHandshake);
      ++link.abandoned_handshakes;
    } else {
      owner.refusals().forget();
    }
    close(step, link);
  }
  if (link.state == Link::State::down && step.due(link.retry_at)) {
    link.id = ++last_link_;
    link.kind = target.kind;
    link.state = Link::State::connecting;
    link.connect_started = step.now;
    link.shakes_hands = false;
    LinkOwner& entry = owners_[link.id] = owner;
    entry.link = &link;
    ConnectLink connect = target;
    connect.link = link.id;
    step.actions.sends.push_back(std::move(connect));
    step.due(step.now + patience(link, timeout));
  }
  return link.up();
}

void Connections::opened(Step& step, Link& link, std::string_view local_ip) {
  link.state = Link::State::up;
  link.abandoned_handshakes = 0;
  link.local_ip = local_ip;
  link.last_activity = step.now;
  link.has_answered = false;
  link.last_ping_sent = kLongAgo;  // the first PING leaves at once
}

void Connections::lost(Step& step, Link& link, LinkEnd how, Millis pause) {
  if (how == LinkEnd::denied) pause = kReconnectDenied;
  if (link.up()) link.silent_since = std::min(link.silent_since.value_or(link.last_ok), link.last_ok);
  const bool worked = link.up() && how != LinkEnd::denied && step.now - link.connect_started > pause;
  forget(step, link);
  link.retry_at = worked ? step.now : step.now + pause;
}

void Connections::close(Step& step, Link& link) {
  if (link.state == Link::State::down) return;
  step.actions.sends.push_back(CloseLink{link.id});
  link.asked(step.now);  // by the next connection
  forget(step, link);
}

void Connections::close(Step& step, Node& node) {
  close(step, node.command);
  close(step, node.pubsub);
  close(step, node.pulse);
}

void Connections::forget(Step& step, Link& link) {
  owners_.erase(link.id);
  link.state = Link::State::down;
  link.id = 0;
  link.pending.clear();
  link.ping_pending_since.reset();
  link.retry_at = step.now;
}

RequestId Connections::note_request(Step& step, Link& link, const Request& request, uint32_t primary) {
  const RequestId id = ++last_request_;
  link.pending.push_back({id, request.kind, primary, request.candidate ? request.epoch : Epoch{}, step.now});
  return id;
}

RequestId Connections::send(Step& step, Link& link, Request request, uint32_t primary) {
  const RequestId id = note_request(step, link, request, primary);
  step.actions.sends.push_back(SendRequest{link.id, id, std::move(request)});
  return id;
}

RequestId Connections::send_after_save(Step& step, Link& link, Request request, uint32_t primary) {
  const RequestId id = note_request(step, link, request, primary);
  step.actions.after_persist.push_back(SendRequest{link.id, id, std::move(request)});
  return id;
}

bool Connections::takes_more(const Link& link) { return link.pending.size() < kMaxPending; }

bool Connections::ping(Step& step, Link& link, Millis period, Millis down_after,
                       const std::shared_ptr<const Renames>& renames) {
  if (link.ping_pending_since) {
    // Behind a cut that has ended, a connection stands still for as long as the cut took: TCP tries less and less often.
    // One that has not answered at all leads to an instance that is busy, and another one would help no more.
    // Closing one that has just resumed would lose the commands that were waiting for its first reply.
    Instant hung = std::max({*link.ping_pending_since, link.busy_at, link.last_reply}) + down_after / 2;
    if (!link.has_answered) hung = std::max(hung, link.connect_started + step.timings.min_link_reconnect_period);
    if (step.due(hung)) {
      close(step, link);
      step.look_again();
      return false;
    }
  }
  if (step.due(next_send(link.last_ping_sent, period))) {
    if (takes_more(link)) {
      send(step, link, Request{.kind = Request::Kind::ping, .renames = renames}, 0);
      link.asked(step.now);
      if (!link.ping_pending_since) link.ping_pending_since = step.now;
      link.stood_in = false;
    }
    link.last_ping_sent = step.now;
    step.due(next_send(step.now, period));
  }
  return true;
}

// The reply to another request also shows that the process is alive. But a node that cannot serve clients, for example
// because its disk fails, refuses only PING. So at most every other PING is replaced, and none after a refused one.
// Neither is a PING that is due at once, on a new connection or after a refusal, nor one after a restart, because a
// node that is still loading answers other requests.
void Connections::stand_for_ping(Step& step, Node& node) {
  Link& link = node.command;
  if (link.last_ping_sent == kLongAgo || link.stood_in || link.ping_refused || node.rebooted_since) return;
  link.last_ping_sent = step.now;
  link.stood_in = true;
  link.asked(step.now);
}

bool Connections::answered_ping(Step& step, Link& link, const PendingRequest& request, const Reply& reply) {
  link.last_reply = step.now;
  link.round_trip = step.now - request.sent;
  link.ping_pending_since.reset();
  for (const PendingRequest& later : link.pending) {
    if (later.kind != Request::Kind::ping) continue;
    link.ping_pending_since = later.awaited_since;
    break;
  }
  const bool ok = acceptable_ping_reply(reply);
  link.ping_refused = !ok;
  return ok;
}

}  // namespace holdfast::sentinel
