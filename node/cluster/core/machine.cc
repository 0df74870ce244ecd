#include "node/cluster/core/machine.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/cluster/core/addresses.h"
#include "node/cluster/core/claims.h"
#include "node/cluster/core/confirmation.h"
#include "node/cluster/core/detection.h"
#include "node/cluster/core/elections.h"
#include "node/cluster/core/epochs.h"
#include "node/cluster/core/forgetting.h"
#include "node/cluster/core/health.h"
#include "node/cluster/core/holds.h"
#include "node/cluster/core/imports.h"
#include "node/cluster/core/links.h"
#include "node/cluster/core/manual_failover.h"
#include "node/cluster/core/members.h"
#include "node/cluster/core/open_slots.h"
#include "node/cluster/core/replica_migration.h"

namespace holdfast::cluster {

namespace {

using Level = Notice::Level;

// If looks keep finding work, they go on a moment later, so that the driver can serve its sockets.
constexpr int kMaxLooks = 16;
constexpr Nanos kLookPause = Millis(1);
// A timer that is so late shows that this process was stalled.
constexpr Nanos kLate = Millis(50);
constexpr Nanos kShortLink = Seconds(1);
constexpr Nanos kGatherFinds = Millis(200);
constexpr Nanos kBetweenComplaints = Seconds(10);
constexpr Nanos kSaveRetry = Millis(200);
constexpr Nanos kEmptyForGood = Seconds(10);
constexpr Nanos kLongestBetweenMarks = Seconds(60);

}  // namespace

Machine::Machine(const SavedNodes& saved, const Options& options, uint64_t seed, const Surroundings& around)
    : shared_(options, seed), last_event_(around.now) {
  Shared& s = shared_;
  const auto take = [&](const Member& from) {
    Member member = from;
    member.slots = SlotSet();
    member.flags &= static_cast<uint16_t>(~(node_flag::kSuspected | node_flag::kHandshake | node_flag::kMeet));
    member.slot_count = 0;
    return member;
  };
  if (saved.members.empty()) {
    s.edit.begin({.id = NodeId::random(s.random), .flags = node_flag::kMyself | node_flag::kPrimary});
    unsaved_ = true;
  }
  for (const Member& member : saved.members) {
    if (member.id != saved.myself) continue;
    Member me = take(member);
    me.flags &= static_cast<uint16_t>(~(node_flag::kFailed | node_flag::kNoAddress));
    s.edit.begin(std::move(me));
  }
  for (const Member& member : saved.members) {
    if (member.id != saved.myself) {
      Peer& peer = s.peers[member.id];
      peer.member = &s.edit.add(take(member));
      peer.met = peer.heard = peer.ready_at = around.now;
      peer.link_since = Instant();
      peer.followed = member.primary;
      if (member.has(node_flag::kFailed)) peer.failed_since = around.now;
    }
    Member& owner = *s.edit.find(member.id);
    member.slots.for_each([&](unsigned slot) { s.edit.give(slot, &owner); });
  }
  for (const SavedSlot& open : saved.open_slots) {
    if (open.importing) {
      s.edit.set_importing(open.slot, open.other);
    } else {
      s.edit.set_migrating(open.slot, open.other);
    }
  }
  for (const auto& [id, member] : s.table.members()) s.edit.raise_epoch(member.config_epoch);
  s.edit.raise_epoch(saved.current_epoch);
  s.edit.set_last_vote(saved.last_vote_epoch);
  const OwnVariables& own = saved.own;
  s.had_keys = own.had_keys;
  if (own.primary_heard == WallTime()) {
    s.data = DataOf::other;
  } else if (own.primary_heard) {
    s.primary_heard = around.now - std::max(Millis(0), around.wall - *own.primary_heard);
  }
  if (own.replaceable_until > around.wall) {
    const auto longest = std::chrono::duration_cast<Millis>(std::max<Nanos>(ManualFailover::kHold, s.timeout()));
    s.health.doubted_until = around.now + std::min(*own.replaceable_until - around.wall, longest);
  }
  if (const SlotSet imported = s.head() != nullptr ? own.imported & s.head()->slots : SlotSet(); !imported.empty()) {
    const Millis age = std::clamp<Millis>(around.wall - own.imported_at, Millis(0), Imports::kKeptFor);
    recall_imports(s, imported, own.offered, around.now - age);
  }
  s.health.trusted_epoch = s.table.current_epoch();
  if (!s.myself().is_replica()) s.unconfirmed = Unconfirmed{.since = around.now};
  configure(options);
}

void Machine::configure(const Options& options) {
  Shared& s = shared_;
  s.options = options;
  Member& me = s.myself();
  const std::string& ip = options.announce_ip.empty() ? me.address.ip : options.announce_ip;
  s.edit.move(me, {.ip = ip, .port = options.port, .other_port = options.other_port, .bus_port = options.bus_port});
  s.edit.set_hostname(me, options.announce_hostname);
  s.edit.set_client_address(me, options.client);
  s.edit.set_flag(me, node_flag::kNoFailover, options.no_failover);
}

void Machine::start(Step& step, const SlotSet& keys_in, const Restart& restart) {
  Shared& s = shared_;
  s.loaded = true;
  note_offset(step);
  step.save_soon();
  begin_confirmation(step, keys_in, restart);
  import_foreign(step, keys_in);
  step.announce();  // its offset
}

void Machine::promoted(Step& step, const SlotSet& keys_in) {
  import_foreign(step, keys_in);
  if (!shared_.predecessor) return;
  for (const auto& [slot, from] : shared_.table.importing()) shared_.predecessor->imports.add(slot);
}

void Machine::copy_open_slots(const SlotStates& states, Instant now) {
  cluster::copy_open_slots(shared_, states, now);
  next_deadline_ = std::min(next_deadline_, now);
}

void Machine::key_migrated(unsigned slot, Instant now) {
  Shared& s = shared_;
  if (!s.imports || s.table.migrating_to(slot) != nullptr) return;
  if (s.imports->slots.has(slot)) {  // nodes.conf lists it, so a restart would resume its defense
    finds_at_ = now;
    next_deadline_ = std::min(next_deadline_, now);
  }
  release_import(s, slot);
}

// Keys in other nodes' slots were on their way here, and may be nowhere else.
void Machine::import_foreign(Step& step, const SlotSet& keys_in) {
  Shared& s = shared_;
  const Member& me = s.table.myself();
  if (me.is_replica()) return;
  size_t foreign = 0;
  keys_in.for_each([&](unsigned slot) {
    const Member* owner = s.table.owner(slot);
    if (owner == nullptr || owner == &me || s.table.importing_from(slot) != nullptr) return;
    s.edit.set_importing(slot, owner->id);
    ++foreign;
  });
  if (foreign == 0) return;
  step.notify(
      Level::warning,
      fmt::format("This node has keys in {} slots that other nodes own, and marks those slots as importing", foreign));
  step.save_now();
}

void Machine::begin(Step& step) {
  Shared& s = shared_;
  if (next_deadline_ != kNever && step.now > next_deadline_ + kLate) {
    // What the others sent meanwhile is still in the sockets.
    const Nanos late = step.now - std::max(next_deadline_, last_event_);
    for (auto& [id, peer] : s.peers) peer.excuse(late, step.now);
  }
  last_event_ = std::max(last_event_, step.now);
  if (s.loaded) note_offset(step);
}

void Machine::note_offset(Step& step) {
  Shared& s = shared_;
  const bool is_replica = s.table.myself().is_replica();
  const bool had_none = s.data == DataOf::other;
  if (!is_replica || step.around.link_up || step.around.synced) s.data = DataOf::primary;
  s.edit.set_offset(s.myself(), s.data == DataOf::other ? 0 : step.around.offset);
  // Until they hear of it others send no client here, and the primary does not hand over.
  if (is_replica && had_none && s.data == DataOf::primary) step.announce();
}

void Machine::look(Step& step) {
  watch_members(step);
  watch_forgotten(step);
  watch_links(step);
  detect_failures(step);
  watch_confirmation(step);
  watch_primary(step);
  watch_open_slots(step);
  watch_hold(step);
  watch_manual_failover(step);
  watch_candidacy(step);
  watch_replicas(step);
  watch_data(step);
  watch_postponed(step);
  judge_health(step, !unsaved_ || !retry_at_);
  watch_imports(step);
  watch_epoch(step);
}

Actions Machine::finish(Step& step) {
  int looks = 0;
  while (step.begin_look()) {
    if (++looks > kMaxLooks) {
      step.due(step.now + kLookPause);
      break;
    }
    look(step);
  }
  send_open_slots(step);
  plan_save(step);
  set_role(step);
  next_deadline_ = step.next_due();
  return std::move(step.actions);
}

// What a restart must know of this node's data: whether there was any, and how old a replica's is.
void Machine::watch_data(Step& step) {
  Shared& s = shared_;
  if (!s.loaded) return;
  if (step.around.has_keys) {
    s.empty_since.reset();
    if (!s.had_keys) step.save_soon();
    s.had_keys = true;
  } else if (s.had_keys && !s.unconfirmed && !step.around.loading) {
    const bool synced = !s.table.myself().is_replica() || step.around.link_up;
    if (!synced) {
      s.empty_since.reset();
    } else if (!s.empty_since) {
      s.empty_since = step.now;
    }
    if (s.empty_since && step.due(*s.empty_since + kEmptyForGood)) {
      s.had_keys = false;
      step.save_soon();
    }
  }
  if (!s.table.myself().is_replica() || !step.around.link_up) return;
  const Nanos period = std::min(s.oldest_data() / 4, kLongestBetweenMarks);
  if (!s.primary_heard || step.due(*s.primary_heard + period)) {
    s.primary_heard = step.now;
    step.save_soon();
    step.due(step.now + period);
  }
}

void Machine::plan_save(Step& step) {
  Actions& actions = step.actions;
  unsaved_ = unsaved_ || step.must_save();
  if (step.should_save() && !finds_at_) finds_at_ = step.now + kGatherFinds;
  if (step.saves_at_once()) finds_at_ = step.now;
  links_after_save_.clear();
  if (unsaved_) send_after_save(actions);
  const bool refused = retry_at_ && *retry_at_ > step.now;
  if (refused) {
    if (unsaved_) {
      // What relies on it cannot leave yet.
      actions.after_persist.clear();
      end_unsaved_links(step);
    }
    step.due(*retry_at_);
  } else if (unsaved_ || (finds_at_ && *finds_at_ <= step.now)) {
    actions.persist_first = std::make_shared<const std::string>(saved_text(step.around));
    actions.binding = std::exchange(unsaved_, false);
    finds_at_.reset();
    retry_at_.reset();
  } else if (finds_at_) {
    step.due(*finds_at_);
  }
}

// All messages show this node's epochs and slots.
void Machine::send_after_save(Actions& actions) {
  std::vector<Effect> at_once;
  for (Effect& effect : actions.sends) {
    const auto* send = std::get_if<SendBytes>(&effect);
    if (send == nullptr) {
      at_once.push_back(std::move(effect));
      continue;
    }
    links_after_save_.push_back(send->link);
    actions.after_persist.push_back(std::move(effect));
  }
  actions.sends = std::move(at_once);
}

std::optional<std::string> Machine::unsaved_state(const Surroundings& around) const {
  if (!unsaved_ && !finds_at_) return std::nullopt;
  return saved_text(around);
}

std::string Machine::saved_text(const Surroundings& around) const {
  const auto on_the_wall = [&](Instant when) {
    return around.wall + std::chrono::duration_cast<Millis>(when - around.now);
  };
  OwnVariables own{.had_keys = shared_.had_keys, .claims_in_doubt = shared_.claims_in_doubt};
  if (shared_.data == DataOf::other) {
    own.primary_heard = WallTime();
  } else if (shared_.primary_heard) {
    own.primary_heard = on_the_wall(*shared_.primary_heard);
  }
  if (const Instant until = replaceable_until(shared_); until > around.now) own.replaceable_until = on_the_wall(until);
  if (shared_.imports && shared_.imports->place != Imports::Place::maybe_lost) {
    own.imported = shared_.imports->slots;
    own.offered = shared_.imports->offered;
    own.imported_at = on_the_wall(shared_.imports->last);
  }
  return nodes_file(shared_.table, own, shared_.options.tls_bus);
}

void Machine::persist_failed(Step& step, bool binding) {
  unsaved_ = unsaved_ || binding;
  if (!unsaved_) finds_at_ = step.now;
  retry_at_ = step.now + kSaveRetry;
  end_unsaved_links(step);
}

// Whoever waits for one of these messages must not wait for ever: each link that lacks one ends.
void Machine::end_unsaved_links(Step& step) {
  for (const LinkId link : links_after_save_) step.close(link);
  links_after_save_.clear();
}

std::optional<FollowPrimary> Machine::primary_to_follow() const {
  const Shared& s = shared_;
  const Member* primary = s.myself().primary ? s.table.find(*s.myself().primary) : nullptr;
  if (primary == nullptr) return std::nullopt;
  const Address& address = primary->former ? *primary->former : primary->address;
  if (address.ip.empty()) return std::nullopt;
  const uint16_t port = port_of(address, s.options.tls_replication, s.options.tls_bus);
  return FollowPrimary{.address = {.host = address.ip, .port = port}, .id = primary->id};
}

void Machine::set_role(Step& step) {
  Shared& s = shared_;
  RoleChange role = BecomePrimary{};
  if (s.table.myself().is_replica()) {
    const std::optional<FollowPrimary> primary = primary_to_follow();
    if (!primary) return;
    role = *primary;
    step.actions.lost_slots = SlotSet();  // the new primary's data replaces these keys
  }
  if (role_ != role) step.actions.role = role;
  role_ = role;
  // A pause ends by itself, so a second manual failover must extend that of the first.
  const std::optional<Instant> until = s.manual.writes_held_until;
  if (until != paused_until_) step.actions.pause = {.on = until.has_value(), .until = until.value_or(step.now)};
  paused_until_ = until;
}

void Machine::accepted(Step& step, LinkId link, std::string_view peer_ip, std::string_view local_ip) {
  shared_.links[link] = {.member = NodeId(),
                         .outgoing = false,
                         .created = step.around.wall,
                         .peer_ip = std::string(peer_ip),
                         .local_ip = std::string(local_ip)};
}

void Machine::link_up(Step& step, LinkId number, std::string_view local_ip) {
  const auto link = shared_.links.find(number);
  if (link == shared_.links.end() || !link->second.outgoing) return;
  link->second.local_ip = local_ip;
  Peer& peer = shared_.peers.at(link->second.member);
  // At an address where another node has answered, nothing but the PING is sent.
  peer.up = peer.listens = peer.member->connected = !peer.member->former;
  peer.refused = false;
  learn_own_address(step, link->second.local_ip, false);
  step.ping(peer);
}

void Machine::link_down(Step& step, LinkId number, LinkEnd how) {
  const auto link = shared_.links.find(number);
  if (link == shared_.links.end()) return;
  if (const auto it = shared_.peers.find(link->second.member); it != shared_.peers.end() && it->second.link == number) {
    Peer& peer = it->second;
    // One that has lasted is made anew at once: if that is refused, the process is gone.
    const bool lasted = peer.up && step.now - peer.link_since > kShortLink;
    peer.link = 0;
    peer.up = false;
    peer.link_since = lasted ? Instant() : step.now;
    peer.pings.clear();
    peer.refused = how == LinkEnd::refused;
    if (peer.refused) peer.refused_link = number;
    peer.listens = false;
    if (!peer.owes_since) peer.owes_since = step.now;
    peer.member->connected = false;
  }
  shared_.links.erase(link);
}

void Machine::heard(LinkId number, Instant now) {
  const auto link = shared_.links.find(number);
  if (link == shared_.links.end() || !link->second.verified) return;
  const auto peer = shared_.peers.find(link->second.member);
  if (peer != shared_.peers.end()) peer->second.heard = std::max(peer->second.heard, now);
}

void Machine::received(Step& step, LinkId number, const Message& message) {
  Shared& s = shared_;
  const auto link = s.links.find(number);
  if (link == s.links.end()) return;
  const Header& header = message.header;
  const MessageType type = header.type;
  ++s.counts.received[static_cast<size_t>(type)];
  if (static_cast<int>(type) == s.dropped_type) return;
  heard(number, step.now);
  hear_dialect(link->second, message);

  if (type == MessageType::ping || type == MessageType::meet) {
    if (type == MessageType::meet || s.table.myself().address.ip.empty()) {
      learn_own_address(step, link->second.local_ip, type == MessageType::meet);
    }
    step.send(number, MessageType::pong);
  }
  if (link->second.outgoing && type == MessageType::pong) {
    Member* sender = identify(step, number, header);
    if (sender == nullptr) return;
    hear_answer(step, *sender, s.peers.at(sender->id));
  }
  Member* sender = s.edit.find(header.sender);
  if (sender == &s.myself()) return;
  if (sender == nullptr || sender->has(node_flag::kHandshake)) {
    if (type == MessageType::meet && !link->second.outgoing) {
      const std::string& ip = header.ip.empty() ? link->second.peer_ip : header.ip;
      begin_handshake(
          step, {.ip = ip, .port = header.port, .other_port = header.other_port, .bus_port = header.bus_port}, false);
    }
    return;
  }
  if (!link->second.outgoing) link->second.member = sender->id;
  link->second.verified |= link->second.member == sender->id;
  hear_member(step, number, *sender, message);
}

void Machine::hear_dialect(Link& link, const Message& message) {
  const auto* gossip = std::get_if<Gossip>(&message.body);
  if (gossip == nullptr) return;
  const Dialect dialect = dialect_of(message.header, *gossip);
  if (std::exchange(link.dialect, dialect) >= dialect || !link.outgoing) return;
  // The last PING may have said less about this node's addresses than the member understands.
  const Options& options = shared_.options;
  const bool matters = (options.other_port != 0 && !options.tls_bus) || options.client != ClientAddress();
  if (const auto peer = shared_.peers.find(link.member); peer != shared_.peers.end()) peer->second.ping_now |= matters;
}

void Machine::hear_member(Step& step, LinkId number, Member& sender, const Message& message) {
  Shared& s = shared_;
  const Header& header = message.header;
  Peer& peer = s.peers.at(sender.id);
  peer.heard = std::max(peer.heard, step.now);
  if (number > peer.refused_link) peer.refused = false;
  peer.current_epoch = std::max(peer.current_epoch, header.current_epoch);
  if (s.edit.raise_epoch(header.current_epoch)) step.save_soon();
  // A replica shows its primary's epoch, which must not become that of slots that it still has here.
  if (header.config_epoch > sender.config_epoch && (!header.primary || sender.is_replica())) {
    note_epoch(step, sender, header.config_epoch, header.slots);
    s.edit.raise_epoch(header.config_epoch);
  }
  s.edit.set_offset(sender, header.offset);
  hear_readiness(step, peer, header, !s.links.at(number).outgoing);
  hear_pause(step, sender, header);
  switch (header.type) {
    case MessageType::ping:
    case MessageType::pong:
    case MessageType::meet:
      if (header.type == MessageType::ping) learn_address(step, sender, s.links.at(number), header);
      hear_claims(step, sender, header, number == peer.link ? Heard::in_answer : Heard::otherwise);
      if (!header.primary) hear_epoch(step, sender);
      if (const auto* gossip = std::get_if<Gossip>(&message.body)) {
        peer.runs_redis = dialect_of(header, *gossip) != Dialect::valkey;
        learn_details(step, sender, header, *gossip);
        hear_forgotten(step, gossip->forgotten);
        learn_gossip(step, sender, *gossip);
        hear_gossip_of_replicas(s, *gossip);
      }
      return;
    case MessageType::fail:
      // A primary reports its own failure only for the sake of Redis. Its header says the same more precisely.
      if (const auto* news = std::get_if<FailNews>(&message.body); news != nullptr && news->failed != sender.id) {
        hear_failure(step, news->failed);
      }
      return;
    case MessageType::update:
      if (const auto* news = std::get_if<SlotsNews>(&message.body)) hear_news(step, *news);
      return;
    case MessageType::vote_request:
      return hear_vote_request(step, sender, header);
    case MessageType::vote:
      return hear_vote(step, sender, header);
    case MessageType::start_manual_failover:
      return hear_start(step, number, sender, header);
    case MessageType::publish:
    case MessageType::publish_to_shard:
      if (const auto* publication = std::get_if<Publication>(&message.body)) {
        step.actions.publications.push_back({*publication, header.type == MessageType::publish_to_shard});
      }
      return;
    case MessageType::module:
      return;
  }
}

void Machine::publish(Step& step, const Publication& publication, bool to_shard) {
  Shared& s = shared_;
  if (!to_shard) return step.tell_all(MessageType::publish, publication);
  const Member* head = s.head();
  for (const auto& [id, peer] : s.peers) {
    Member& member = *peer.member;
    if (head != nullptr && !member.has(node_flag::kHandshake) && s.head_of(member) == head) {
      step.tell(peer, MessageType::publish_to_shard, publication);
    }
  }
}

}  // namespace holdfast::cluster
