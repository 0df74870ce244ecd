#include "node/cluster/role/cluster_role.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/cluster/routing/route.h"

namespace holdfast::node {

void ClusterRole::prepare() {
  const cluster::Table& table = core_.table();
  const cluster::Member& me = myself();
  role_.set_cluster_node(me.id);
  role_.identify_source_by([this] { return core_.vouches_for_primary(host_.around()); });
  if (me.primary) role_.expect_source(*me.primary);
  const auto follows_me = [&](const auto& entry) { return entry.second.primary == me.id; };
  const bool has_slots = me.slot_count > 0 || (!me.is_replica() && !table.importing().empty());
  if (has_slots && std::ranges::any_of(table.members(), follows_me)) role_.await_confirmation();
  host_.act(core_.advance(host_.around()));
}

void ClusterRole::start() {
  started_ = true;
  host_.act(core_.start(host_.slots_with_keys() - losing_, host_.around(), {.may_be_behind = role_.may_be_behind()}));
  if (core_.unconfirmed()) role_.await_confirmation();
}

void ClusterRole::tick() {
  if (!started_) return;
  // Crash recovery follows its source if that seems to have been promoted, but only the cluster decides that.
  const bool strays = role_.is_replica() && !role_.recovering() && !myself().is_replica();
  if (strays && !pending_ && core_.table().ok()) pending_ = cluster::BecomePrimary{};
  apply_pending();
  // Replication reports neither a hold nor the progress of a catch-up as an event.
  if (core_.unconfirmed() || role_.hold() != Hold::none) host_.act(core_.advance(host_.around()));
  if (std::exchange(promoted_, false)) host_.act(core_.promoted(host_.slots_with_keys(), host_.around()));
}

// --- What the core sees.

void ClusterRole::describe(cluster::Surroundings& around) const {
  const int64_t offset = stream_.is_replica() && !stream_.resume_position() ? 0 : stream_.offset();
  around.offset = std::max(offset, role_.stale_up_to());
  around.catching_up = role_.catching_up();
  around.synced = around.synced && stream_.is_replica() && !changing();
  if (changing()) return;
  around.link_up = role_.link_up();
  around.primary_hides_open_slots = !role_.source().sends_open_slots;
  around.hold = hold();
  if (around.hold == cluster::Hold::restore) around.successors_served = successors_served();
}

// Translates the replica's hold into the core's terms.
cluster::Hold ClusterRole::hold() const {
  if (role_.hold() == Hold::none) return cluster::Hold::none;
  const Source& source = role_.source();
  if ((source.node || source.identity) && source.node != myself().primary) return cluster::Hold::none;
  if (role_.hold() == Hold::restore) return cluster::Hold::restore;
  // A replica holds against a descendant, or against a source without an identity, only if that has sent no keys.
  if (!source.identity) return cluster::Hold::emptied;
  const History& history = source.identity->history;
  const bool emptied = history.written == 0 || history.descends_from(role_.identity().history);
  return emptied ? cluster::Hold::emptied : cluster::Hold::diverged;
}

Nanos ClusterRole::successors_served() const {
  const std::optional<RunId> claim = role_.identity().restore_claim;
  const std::optional<Identity>& source = role_.source().identity;
  if (!claim || !source) return Nanos::max();
  // A successor that has lost its data has only what it has served since.
  History history = source->history;
  if (!history.has(*claim)) history.branches.insert(history.branches.begin(), {.id = *claim});
  const std::optional<int64_t> served_ms = history.served_since(*claim);
  constexpr int64_t kLongestMs = Nanos::max() / Millis(1);
  return served_ms && *served_ms < kLongestMs ? Nanos(Millis(*served_ms)) : Nanos::max();
}

// A running script continues to write in spite of a pause, so the replica has to repeat its MFSTART.
bool ClusterRole::admits(const cluster::Message& message) const {
  return message.header.type != cluster::MessageType::start_manual_failover || !host_.in_command();
}

// Without a replica that could take over, silence would only take the other shards down. CLUSTER FAILOVER needs replies.
bool ClusterRole::silent_with_hung_disk(Instant now) const {
  const auto could_succeed = [this](const auto& entry) {
    return entry.second.primary == myself().id && !entry.second.has(cluster::node_flag::kFailed);
  };
  return myself().slot_count > 0 && now >= handing_over_until_ &&
         std::ranges::any_of(core_.table().members(), could_succeed);
}

// --- What the core decides.

// A pause begins before the message that reports the final offset is sent, and ends only after the role has changed.
void ClusterRole::before_sending(const cluster::Actions& actions) {
  if (actions.pause) handing_over_until_ = actions.pause->on ? actions.pause->until : Instant();
  if (actions.pause && actions.pause->on) role_.pause_writes(actions.pause->until);
}

void ClusterRole::apply(const cluster::Actions& actions) {
  role_.set_cluster_node(myself().id);  // CLUSTER RESET HARD draws another
  if (actions.role) pending_ = actions.role;
  flushes_ = flushes_ || actions.flush;
  if (!actions.lost_slots.empty()) actions.lost_slots.for_each([this](unsigned slot) { losing_.add(slot); });
  apply_pending();
  if (actions.permit_sync && !changing()) role_.permit_sync();
  if (actions.pause && !actions.pause->on) role_.pause_writes(std::nullopt);
}

void ClusterRole::apply_pending() {
  if (!started_ || host_.in_command() || (pending_ && !take_role())) return;
  if (role_.recovering() && !core_.unconfirmed() && !myself().is_replica()) role_.confirm();
  if (role_.recovering()) return;  // its data may have to continue a replica's stream
  if (std::exchange(flushes_, false)) host_.flush();
  host_.discard_keys(std::exchange(losing_, {}));
}

// Returns false if the role cannot change yet, as while a full sync replaces the dataset.
bool ClusterRole::take_role() {
  if (const auto* follow = std::get_if<cluster::FollowPrimary>(&*pending_)) {
    const auto followed = role_.follow(RoleCause::cluster, follow->address, follow->id);
    if (!followed && !host_.around().loading &&
        std::exchange(refusal_, followed.error().text) != followed.error().text) {
      host_.report(
          {Notice::Level::warning,
           fmt::format(
               "This replica cannot follow its primary at {}:{}, and keeps trying. Check the announced addresses: {}",
               follow->address.host, follow->address.port, refusal_)});
    }
    if (!followed) return false;
  } else if (!role_.recovering()) {
    const bool was_replica = role_.is_replica();
    if (!role_.promote(RoleCause::cluster)) return false;
    promoted_ = was_replica;
  }
  pending_.reset();
  refusal_.clear();
  return true;
}

cluster::SlotSet ClusterRole::take_returned_slots() {
  cluster::SlotSet returned;
  if (losing_.empty()) return returned;
  losing_.for_each([&](unsigned slot) {
    if (cluster::stores(core_.table(), slot)) returned.add(slot);
  });
  losing_ = losing_ - returned;
  return returned;
}

Result<> ClusterRole::check_invariants() const {
  if (!started_ || changing()) return {};
  if (core_.unconfirmed() && !role_.is_replica()) return fail("an unconfirmed primary serves its replicas");
  const std::optional<cluster::FollowPrimary> primary = core_.primary_to_follow();
  if (primary && (role_.state() != RoleState::replica || role_.primary() != primary->address)) {
    return fail("a replica does not follow the primary that the cluster names");
  }
  return {};
}

}  // namespace holdfast::node
