#include "tests/simulation/cluster/reference_member.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/cluster/core/nodes_file.h"
#include "node/cluster/core/reports.h"

namespace holdfast::cluster_simulation {

using cluster::Header;
using cluster::MessageType;
using namespace cluster::node_flag;  // NOLINT(google-build-using-namespace)
namespace message_flag = cluster::message_flag;

namespace {

constexpr Millis kCronPeriod{100};
constexpr Nanos kManualLimit = Seconds(5);

}  // namespace

void ReferenceMember::start() {
  mark_started();
  replication.begin_process();
  table_ = std::make_unique<cluster::Table>();
  edit_ = std::make_unique<cluster::TableEditor>(*table_);
  peers_.clear();
  links_.clear();
  started_ = minority_until_ = now();
  minority_until_ += Seconds(2);
  stand_at_.reset();
  manual_until_.reset();
  writes_held_until_.reset();
  election_ = 0;
  next_try_ = Instant();

  const auto saved = cluster::read_nodes(disk);
  if (!saved) return world_.simulation.note("{}", saved.error().text);
  for (const bool self : {true, false}) {
    for (const cluster::Member& read : saved->members) {
      if ((read.id == saved->myself) != self) continue;
      cluster::Member member = read;
      member.slots = SlotSet();
      if (self) {
        edit_->begin(member);
      } else {
        edit_->add(member);
        peers_[read.id] = {.data_received = now(), .pong_received = now()};
        if (read.has(kFailed)) peers_[read.id].failed_at = now();
      }
      read.slots.for_each([&](unsigned slot) { edit_->give(slot, edit_->find(read.id)); });
    }
  }
  edit_->raise_epoch(saved->current_epoch);
  edit_->set_last_vote(saved->last_vote_epoch);
  node::ReplicationLog& stream = replication.stream();
  if (me().is_replica()) {
    stream.become_replica();
    data.position ? stream.restore_as_replica(*data.position) : stream.forget_history();
  } else if (data.position) {
    stream.restore_as_primary(*data.position, RunId::random(world_.simulation.random()));
  }
  if (const cluster::Member* head = head_of(me()); me().is_replica() && head != nullptr) {
    replication.start_link({head->address.ip, head->address.port});
  }
  simulation::EventQueue& events = world_.simulation.events();
  if (world_.tick_offset == Millis(0)) return execute(events, incarnation, [this] { tick(); });
  after(events, world_.tick_offset * static_cast<int64_t>(host), [this] { tick(); });
}

void ReferenceMember::crash(bool with_host) {
  mark_crashed(with_host);
  replication.end_process();
  world_.sockets.crashed(*this);
}

void ReferenceMember::save() { disk = cluster::nodes_file(*table_, {}); }

cluster::Member* ReferenceMember::head_of(cluster::Member& member) {
  if (!member.is_replica()) return &member;
  return member.primary ? edit_->find(*member.primary) : nullptr;
}

size_t ReferenceMember::majority() const {
  size_t voters = 0;
  for (const auto& [id, member] : table_->members()) voters += is_voter(member) ? 1 : 0;
  return voters / 2 + 1;
}

Header ReferenceMember::header(MessageType type) const {
  const cluster::Member& me = table_->myself();
  const cluster::Member* head = me.primary ? table_->find(*me.primary) : nullptr;
  const cluster::Member& shown = head == nullptr ? me : *head;
  return {.type = type,
          .current_epoch = table_->current_epoch(),
          .config_epoch = shown.config_epoch,
          .offset = data.offset(),
          .sender = id,
          .slots = shown.slots,
          .primary = me.primary,
          .port = kPort,
          .bus_port = kBusPort,
          .node_flags = me.flags,
          .state_ok = table_->ok(),
          .message_flags = writes_held_until_ ? message_flag::kPaused : uint8_t{0}};
}

void ReferenceMember::send(Connection connection, MessageType type, decltype(cluster::Message::body) body,
                           uint8_t flags) {
  if (type == MessageType::ping || type == MessageType::pong) {
    cluster::Gossip gossip;
    std::vector<const cluster::Member*> others;
    const auto add = [&](const cluster::Member& member) {
      gossip.entries.push_back({.id = member.id,
                                .ping_sent_s = 0,
                                .pong_received_s = 0,
                                .ip = member.address.ip,
                                .port = member.address.port,
                                .bus_port = member.address.bus_port,
                                .flags = member.flags});
    };
    for (const auto& [other, peer] : peers_) {
      const cluster::Member& member = *table_->find(other);
      if (member.has(kSuspected)) {
        add(member);
      } else if (peer.up || member.slot_count > 0) {
        others.push_back(&member);
      }
    }
    for (int i = 0; i < 3 && !others.empty(); ++i) {
      std::swap(others[world_.simulation.random().below(others.size())], others.back());
      add(*others.back());
      others.pop_back();
    }
    body = std::move(gossip);
  }
  cluster::Message message{.header = header(type), .body = std::move(body)};
  message.header.message_flags |= flags;
  world_.sockets.send(connection, host, std::make_shared<const std::string>(encode(message)));
}

void ReferenceMember::send_all(MessageType type, const decltype(cluster::Message::body)& body, uint8_t flags) {
  for (const auto& [other, peer] : peers_) {
    if (peer.up) send(peer.link, type, body, flags);
  }
}

void ReferenceMember::accepted(Connection /*connection*/, size_t /*from*/) {}

void ReferenceMember::opened(Connection connection) {
  const auto link = links_.find(connection);
  if (link == links_.end()) return;
  Peer& peer = peers_.at(link->second);
  peer.up = true;
  send(connection, MessageType::ping);
  if (!peer.ping_sent) peer.ping_sent = now();
}

void ReferenceMember::ended(Connection connection, bool /*refused*/) {
  const auto link = links_.find(connection);
  if (link == links_.end()) return;
  Peer& peer = peers_.at(link->second);
  peer.link = 0;
  peer.up = false;
  if (!peer.ping_sent) peer.ping_sent = now();
  links_.erase(link);
}

void ReferenceMember::tick() {
  after(world_.simulation.events(), kCronPeriod, [this] { tick(); });
  ++ticks_;
  tend_links();
  if (writes_held_until_ && now() >= *writes_held_until_) writes_held_until_.reset();
  if (manual_until_ && now() >= *manual_until_) {
    manual_until_.reset();
    manual_goal_.reset();
    manual_ready_ = false;
    writes_held_until_.reset();
  }
  if (manual_until_ && manual_goal_ && data.offset() == *manual_goal_) manual_ready_ = true;
  if (me().is_replica()) {
    stand_for_election();
    const cluster::Member* head = head_of(me());
    if (head != nullptr && head->is_replica() && head->primary && *head->primary != id) {
      const cluster::Member* above = table_->find(*head->primary);
      if (above != nullptr && !above->is_replica()) follow(above->id);
    }
  }
  update_state();
}

void ReferenceMember::tend_links() {
  std::vector<NodeId> ids;
  for (const auto& [other, peer] : peers_) ids.push_back(other);
  if (ticks_ % 10 == 0 && !ids.empty()) {
    Peer* longest = nullptr;
    for (int i = 0; i < 5; ++i) {
      Peer& peer = peers_.at(ids[world_.simulation.random().below(ids.size())]);
      if (!peer.up || peer.ping_sent) continue;
      if (longest == nullptr || peer.pong_received < longest->pong_received) longest = &peer;
    }
    if (longest != nullptr) {
      longest->ping_sent = now();
      send(longest->link, MessageType::ping);
    }
  }
  for (auto& [other, peer] : peers_) {
    cluster::Member& member = *edit_->find(other);
    if (peer.link == 0) {
      peer.link = world_.sockets.connect(host, host_of(member.address.ip));
      peer.link_made = now();
      links_[peer.link] = other;
      if (!peer.ping_sent) peer.ping_sent = now();
    }
    const bool half_silent =
        peer.ping_sent && now() - *peer.ping_sent > timeout_ / 2 && now() - peer.data_received > timeout_ / 2;
    // Redis keeps a link whose other end is gone with its host for as long as the member speaks on its own.
    const bool half_open = peer.ping_sent && now() - std::max(*peer.ping_sent, peer.link_made) > 10 * timeout_;
    if (half_open || (half_silent && now() - peer.link_made > timeout_)) {
      world_.sockets.close(peer.link, host);
      links_.erase(peer.link);
      peer.link = 0;
      peer.up = false;
    }
    if (peer.up && !peer.ping_sent && now() - peer.pong_received > timeout_ / 2) {
      peer.ping_sent = now();
      send(peer.link, MessageType::ping);
    }
    if (writes_held_until_ && successor_ == other && peer.up) send(peer.link, MessageType::ping);
    if (!peer.ping_sent || member.has(kSuspected | kFailed)) continue;
    if (std::min(now() - *peer.ping_sent, now() - peer.data_received) > timeout_)
      edit_->set_flag(member, kSuspected, true);
  }
}

void ReferenceMember::update_state() {
  size_t reached = 0, covered = 0;
  for (const auto& [other, member] : table_->members()) {
    if (!member.has(kFailed)) covered += member.slot_count;
    if (is_voter(member) && !member.has(kFailed | kSuspected)) ++reached;
  }
  if (reached < majority()) {
    minority_until_ = std::max(minority_until_, now() + std::clamp<Nanos>(timeout_, Millis(500), Seconds(5)));
    return edit_->set_ok(false);
  }
  if (covered < kSlots) return edit_->set_ok(false);
  if (!me().is_replica() && now() < minority_until_) return edit_->set_ok(false);
  edit_->set_ok(true);
}

void ReferenceMember::judge(cluster::Member& member, Peer& peer) {
  if (!member.has(kSuspected)) return;
  std::erase_if(peer.reports, [&](const auto& report) { return now() - report.second > 2 * timeout_; });
  if (peer.reports.size() + (me().is_replica() ? 0 : 1) < majority()) return;
  edit_->set_flag(member, kSuspected, false);
  edit_->set_flag(member, kFailed, true);
  peer.failed_at = now();
  send_all(MessageType::fail, cluster::FailNews{member.id});
  save();
}

void ReferenceMember::stand_for_election() {
  cluster::Member* head = head_of(me());
  const bool wanted = head != nullptr && head->slot_count > 0 && (head->has(kFailed) || manual_ready_);
  if (!wanted) {
    stand_at_.reset();
    return;
  }
  if (!manual_ready_) {
    const std::optional<Instant>& down_since = replication.down_since();
    const Nanos age = replication.link_up() ? Nanos(0) : down_since ? now() - *down_since : Nanos::max();
    if (age > timeout_ * 11 + Seconds(10)) return;
  }
  const Nanos votes_for = std::max<Nanos>(2 * timeout_, Seconds(2));
  const auto count_rank = [&] {
    return std::ranges::count_if(table_->members(), [&](const auto& entry) {
      const cluster::Member& other = entry.second;
      return other.is_replica() && other.id != id && other.primary == me().primary && !other.has(kNoFailover) &&
             other.offset > data.offset();
    });
  };
  if (!stand_at_ || now() >= next_try_) {
    asked_ = false;
    votes_ = 0;
    rank_ = count_rank();
    stand_at_ =
        now() + Millis(500) + Millis(static_cast<int64_t>(world_.simulation.random().below(500))) + rank_ * Seconds(1);
    if (manual_ready_) {
      stand_at_ = now();
      rank_ = 0;
    }
    next_try_ = *stand_at_ + 2 * votes_for;
    votes_until_ = *stand_at_ + votes_for;
    if (!manual_ready_) {
      for (const auto& [other, peer] : peers_) {
        if (peer.up && table_->find(other)->primary == me().primary) send(peer.link, MessageType::pong);
      }
      return;
    }
  }
  if (!asked_ && !manual_ready_) {
    if (const int64_t rank = count_rank(); rank > rank_) {
      *stand_at_ += (rank - rank_) * Seconds(1);
      rank_ = rank;
    }
  }
  if (now() < *stand_at_ || now() > votes_until_) return;
  if (asked_) return;
  edit_->raise_epoch(table_->current_epoch() + 1);
  election_ = table_->current_epoch();
  save();
  asked_ = true;
  world_.simulation.note("{} asks for votes in epoch {}", host, election_);
  send_all(MessageType::vote_request, {}, manual_ready_ ? message_flag::kForcedVote : uint8_t{0});
}

void ReferenceMember::win() {
  cluster::Member* old = head_of(me());
  const SlotSet slots = old == nullptr ? SlotSet() : old->slots;
  edit_->become_primary(me());
  slots.for_each([&](unsigned slot) { edit_->give(slot, &me()); });
  me().config_epoch = election_;
  replication.stop_link();
  replication.stream().become_primary(RunId::random(world_.simulation.random()));
  replication.disconnect_replicas();
  manual_until_.reset();
  manual_goal_.reset();
  manual_ready_ = false;
  stand_at_.reset();
  save();
  world_.simulation.note("{} is elected in epoch {}", host, election_);
  ++world_.takeovers;
  world_.invariants.elected(id, election_, false);
  send_all(MessageType::pong);
  update_state();
}

void ReferenceMember::follow(const NodeId& primary) {
  if (primary == id) return;
  edit_->become_replica(me(), primary);
  edit_->close_slots();
  const cluster::Member* head = table_->find(primary);
  if (head != nullptr) replication.start_link({head->address.ip, head->address.port});
  replication.stream().become_replica();
  writes_held_until_.reset();
  manual_until_.reset();
  manual_goal_.reset();
  manual_ready_ = false;
  save();
}

void ReferenceMember::vote(cluster::Member& candidate, const Header& header) {
  if (!is_voter(me()) || header.current_epoch < table_->current_epoch()) return;
  if (table_->last_vote_epoch() == table_->current_epoch()) return;
  cluster::Member* head = head_of(candidate);
  if (!candidate.is_replica() || head == nullptr) return;
  const bool forced = (header.message_flags & message_flag::kForcedVote) != 0;
  if (!head->has(kFailed) && !forced) return;
  const auto of = peers_.find(head->id);
  if (of != peers_.end() && of->second.voted_at && now() - *of->second.voted_at < 2 * timeout_) return;
  for (unsigned slot = header.slots.next(0); slot < kSlots; slot = header.slots.next(slot + 1)) {
    const cluster::Member* owner = table_->owner(slot);
    if (owner != nullptr && owner->config_epoch > header.config_epoch) return;
  }
  if (of != peers_.end()) of->second.voted_at = now();
  edit_->set_last_vote(table_->current_epoch());
  save();
  world_.simulation.note("{} votes for {} in epoch {}", host, candidate.id.view().substr(0, 8), header.current_epoch);
  const Peer& peer = peers_.at(candidate.id);
  if (!peer.up) return;
  world_.invariants.voted(id, candidate.id, header.current_epoch);
  send(peer.link, MessageType::vote);
}

void ReferenceMember::take_claims(cluster::Member& claimant, const SlotSet& claims, uint64_t epoch) {
  cluster::Member* const head = head_of(me());
  size_t lost = 0;
  claims.for_each([&](unsigned slot) {
    const cluster::Member* owner = table_->owner(slot);
    if (owner == &claimant || table_->importing_from(slot) != nullptr) return;
    if (owner != nullptr) {
      const auto peer = peers_.find(owner->id);
      const bool disowned = peer != peers_.end() && peer->second.disowned.has(slot);
      if (!disowned && owner->config_epoch >= epoch) return;
    }
    if (owner != nullptr && owner == head) ++lost;
    edit_->give(slot, &claimant);
  });
  if (lost > 0 && head->slot_count == 0) follow(claimant.id);
  save();
}

void ReferenceMember::hear_claims(cluster::Member& sender, const Header& header) {
  Peer& peer = peers_.at(sender.id);
  if (header.primary) {
    edit_->become_replica(sender, header.primary);
  } else {
    edit_->become_primary(sender);
    if (sender.slots != header.slots) {
      take_claims(sender, header.slots, header.config_epoch);
      peer.disowned = SlotSet();
      sender.slots.for_each([&](unsigned slot) {
        if (!header.slots.has(slot)) peer.disowned.add(slot);
      });
    }
    if (!me().is_replica() && sender.config_epoch == me().config_epoch && id < sender.id) {
      edit_->raise_epoch(table_->current_epoch() + 1);
      me().config_epoch = table_->current_epoch();
      save();
    }
  }
  if (const cluster::Member* head = head_of(sender); head != nullptr && head->slots == header.slots) return;
  const NodeId claimant = header.primary.value_or(sender.id);
  for (unsigned slot = header.slots.next(0); slot < kSlots; slot = header.slots.next(slot + 1)) {
    const cluster::Member* owner = table_->owner(slot);
    if (owner == nullptr || owner->id == claimant || owner->config_epoch <= header.config_epoch) continue;
    if (peer.up) send(peer.link, MessageType::update, cluster::SlotsNews{owner->config_epoch, owner->id, owner->slots});
    return;
  }
}

void ReferenceMember::received(Connection connection, const Bytes& bytes) {
  const cluster::Parsed parsed = cluster::parse(*bytes);
  if (parsed.status != cluster::Parsed::Status::whole) return;
  const Header& header = parsed.message.header;
  const MessageType type = header.type;
  if (type == MessageType::ping || type == MessageType::meet) send(connection, MessageType::pong);
  cluster::Member* sender = edit_->find(header.sender);
  if (sender == nullptr || sender == &me()) return;
  Peer& peer = peers_.at(sender->id);
  peer.data_received = now();
  edit_->raise_epoch(header.current_epoch);
  if (header.config_epoch > sender->config_epoch) {
    sender->config_epoch = header.config_epoch;
    save();
  }
  edit_->set_offset(*sender, header.offset);
  if (manual_until_ && !manual_goal_ && me().primary == sender->id &&
      (header.message_flags & message_flag::kPaused) != 0) {
    manual_goal_ = header.offset;
  }
  if (type == MessageType::pong && peer.link == connection) {
    peer.pong_received = now();
    peer.ping_sent.reset();
    edit_->set_flag(*sender, kSuspected, false);
    if (sender->has(kFailed) && (!is_voter(*sender) || now() - peer.failed_at.value_or(started_) > 2 * timeout_)) {
      edit_->set_flag(*sender, kFailed, false);
    }
  }
  if (const auto* gossip = std::get_if<cluster::Gossip>(&parsed.message.body)) {
    hear_claims(*sender, header);
    for (const cluster::GossipEntry& entry : gossip->entries) {
      const auto about = peers_.find(entry.id);
      if (about == peers_.end() || sender->is_replica()) continue;
      if ((entry.flags & (kSuspected | kFailed)) != 0) {
        about->second.reports[sender->id] = now();
        judge(*edit_->find(entry.id), about->second);
      } else {
        about->second.reports.erase(sender->id);
      }
    }
  } else if (const auto* failed = std::get_if<cluster::FailNews>(&parsed.message.body)) {
    cluster::Member* member = edit_->find(failed->failed);
    if (member == nullptr || member == &me() || member->has(kFailed)) return;
    edit_->set_flag(*member, kSuspected, false);
    edit_->set_flag(*member, kFailed, true);
    peers_.at(member->id).failed_at = now();
  } else if (const auto* news = std::get_if<cluster::SlotsNews>(&parsed.message.body)) {
    cluster::Member* owner = edit_->find(news->owner);
    if (owner == nullptr || owner == &me() || owner->config_epoch >= news->config_epoch) return;
    edit_->become_primary(*owner);
    owner->config_epoch = news->config_epoch;
    take_claims(*owner, news->slots, news->config_epoch);
  } else if (type == MessageType::vote_request) {
    vote(*sender, header);
  } else if (type == MessageType::vote) {
    if (!asked_ || !stand_at_ || now() > votes_until_ || !is_voter(*sender) || header.current_epoch < election_) return;
    if (++votes_ >= majority()) win();
  } else if (type == MessageType::start_manual_failover && sender->primary == id && !me().is_replica()) {
    manual_until_ = now() + kManualLimit;
    writes_held_until_ = now() + 2 * kManualLimit;
    successor_ = sender->id;
    send(connection, MessageType::ping);
  }
}

std::optional<std::string> ReferenceMember::order(const cluster::Order& order) {
  if (!is_running(now())) return "it is down";
  if (const auto* take_over = std::get_if<cluster::TakeOver>(&order)) {
    cluster::Member* head = me().is_replica() ? head_of(me()) : nullptr;
    if (head == nullptr || take_over->how == cluster::TakeOver::How::takeover) return "not here";
    manual_until_ = now() + kManualLimit;
    manual_goal_.reset();
    manual_ready_ = take_over->how == cluster::TakeOver::How::force;
    if (const Peer& peer = peers_.at(head->id); peer.up && !manual_ready_) {
      send(peer.link, MessageType::start_manual_failover);
    }
    return std::nullopt;
  }
  if (const auto* replicate = std::get_if<cluster::Replicate>(&order)) {
    const cluster::Member* head = table_->find(replicate->primary);
    if (head == nullptr || head->is_replica() || !me().is_replica()) return "not here";
    follow(head->id);
    return std::nullopt;
  }
  if (const auto* set = std::get_if<cluster::SetSlot>(&order)) {
    if (me().is_replica()) return "not here";
    cluster::Member* target = edit_->find(set->node);
    if (set->to == cluster::SetSlot::To::importing) {
      edit_->set_importing(set->slot, set->node);
    } else if (set->to == cluster::SetSlot::To::stable) {
      edit_->set_importing(set->slot, {});
    } else if (set->to == cluster::SetSlot::To::node && target != nullptr && !target->is_replica()) {
      const bool imported = target == &me() && table_->importing_from(set->slot) != nullptr;
      edit_->set_importing(set->slot, {});
      edit_->give(set->slot, target);
      if (imported) {
        edit_->raise_epoch(table_->current_epoch() + 1);
        me().config_epoch = table_->current_epoch();
        send_all(MessageType::pong);
      }
      if (target != &me() && me().slot_count == 0) follow(target->id);
    }
    save();
    return std::nullopt;
  }
  return "not here";
}

bool ReferenceMember::serves(unsigned slot) const {
  return is_running(now()) && !writes_held_until_ && is_primary() && table_->ok() &&
         table_->owner(slot) == &table_->myself();
}

NodeId ReferenceMember::owner(unsigned slot) const {
  const cluster::Member* owner = table_->owner(slot);
  return owner == nullptr ? NodeId() : owner->id;
}

std::string ReferenceMember::shown() const { return table_ ? cluster::nodes_text(*table_) : "never started"; }

}  // namespace holdfast::cluster_simulation
