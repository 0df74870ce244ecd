// The part of RoleMachine that follows the process: its options, its start, its confirmation and its shutdown.
#include <algorithm>

#include "node/role/role_machine.h"

namespace holdfast::node {

void RoleMachine::configure() {
  const bool fenced = strict_.fenced();
  if (strict_.on() && !env_.config.strict) unconfirmed_ = false;  // an operator has ended the wait for the sentinels
  if (!recovering()) strict_.configure();
  if (fenced && !strict_.on() && primary_) env_.links.start_link(*primary_);
  update_isolation();
  if (env_.links.link().halted && !env_.config.stop_on_unapplied && primary_) env_.links.start_link(*primary_);
  env_.links.retry_load_soon();  // an option may have been the cause, such as load-foreign-values
  announce_site();
  start_site(false);  // Turning strict mode off ends a fence.
}

void RoleMachine::start(const std::optional<Endpoint>& primary) {
  membership_.start();
  strict_.abstain_while([this] { return membership_.is_follower(); });
  const MemberState& before = membership_.before();
  // A cloned volume must not lead the sentinels of another site to this group.
  const bool is_in_place =
      !membership_.lists_other_members() &&
      std::ranges::any_of(before.members, [this](const Endpoint& member) { return is_this_node(member); });
  if (!is_in_place) membership_.forget_members();
  // The sentinels search a listed host only at the default port, so a member that has left it must go to the primary.
  // Without group-members, it could just as well be a copy on the same host.
  constexpr uint16_t kDefaultMemberPort = 6379;
  const bool has_changed_port = !env_.config.group_members.empty() && before.end != MemberState::End::running &&
                                std::ranges::any_of(before.members, [this](const Endpoint& member) {
                                  return member.port == kDefaultMemberPort && env_.links.listens_on(member.host);
                                });
  // A clone's `replicaof` line must not replace the copied data with the original's, or add an unlisted voter.
  const bool may_be_member = before.was_listed() || (env_.config.priority > 0 && (before.group || strict_.on()));
  const bool needs_admission =
      membership_.lists_other_members() || (membership_.joined() && may_be_member && !is_in_place && !has_changed_port);
  if (primary && !needs_admission) return (void)transition({RoleState::replica, RoleCause::startup, *primary});
  if (primary) {
    env_.notice(
        "Ignoring replicaof, because this node has not been a member at this address and with this group-members. "
        "Its sentinels will give it a role.");
    set_primary(std::nullopt);
  }
  if (strict_.on()) return;  // loaded() decides, because the option can change during the load
  awaits_supervisor_ |= membership_.joined();
  const bool crashed = before.end == MemberState::End::running && before.primary && !before.replicas.empty();
  const bool may_be_behind = crashed || (membership_.supervised() && env_.member_file.found());
  if (awaits_supervisor_ || (may_be_behind && env_.config.recovery_timeout.count() > 0)) {
    (void)transition({RoleState::unconfirmed, RoleCause::startup});
  }
}

void RoleMachine::restore(const Replication::SavedPosition& position) {
  restored_ = position;
  if (is_replica()) {
    env_.stream.restore_as_replica({position.id, position.offset}, position.dialect);
    env_.host.begin_primary_stream(std::max(0, position.stream_db));
  } else {
    env_.stream.restore_as_primary({position.id, position.offset}, RunId::random(env_.random));
    env_.notice("Continuing replication ID {} from offset {} under the new ID {}", position.id.view(), position.offset,
                env_.stream.id().view());
  }
  identity_changed();
}

bool RoleMachine::loaded(bool exact, DataOrigin origin) {
  loaded_ = true;
  const MemberState& before = membership_.before();
  const bool restored = membership_.loaded(origin);
  // For a classic primary that resumes without waiting, its files count, as on Redis. If it has loaded nothing, its
  // sentinels must still see that it is empty.
  const bool has_files = env_.stream.loaded_position() || env_.host.has_data();
  if (!is_replica() && !strict_.on() && before.primary && !restored && has_files &&
      (before.end == MemberState::End::running || !env_.stream.history().descends_from(before.history))) {
    env_.stream.overrule(before.history);
  }
  // In strict mode, only the sentinels know whether this node still has every acknowledged write.
  if (strict_.on() && !is_replica()) (void)transition({RoleState::unconfirmed, RoleCause::startup});
  strict_.begin(exact && env_.stream.active(), origin);
  site_.loaded();
  if (restored) identity_changed();
  membership_.save(!is_replica());
  if (recovering()) {
    // Without a state file, as after an upgrade, the data files count if they are intact and have any data.
    may_be_behind_ = env_.member_file.found() || origin == DataOrigin::damaged || !env_.host.has_data();
    begin_recovery(exact, restored);
  } else if (primary_) {
    env_.links.start_link(*primary_);
  }
  start_site(false);
  return restored;
}

void RoleMachine::begin_recovery(bool exact, bool restored) {
  const MemberState& before = membership_.before();
  const auto own = env_.stream.resume_position();
  const bool whole = own && own->id == before.history.branch() && own->offset >= before.history.written;
  const bool as_it_ended = before.primary && before.end == MemberState::End::saved && (whole || restored);
  const bool has_nobody = before.primary && before.replicas.empty() && before.members.size() <= 1;
  const bool only_supervisor = awaits_supervisor_ && before.replicas.empty();
  const bool waits = env_.config.recovery_timeout.count() > 0;
  may_be_behind_ &= waits && !as_it_ended && !restored;
  if (as_it_ended || has_nobody || only_supervisor || !waits) {
    return recovery_ended(std::nullopt);
  }
  const bool foreign = own && !restored && !before.history.has(own->id);
  // In a supervised group, an AOF that ends in a torn write yields to any replica that is not known to be stale.
  const bool comparable = exact || (membership_.supervised() && before.end == MemberState::End::running);
  if (!comparable)
    env_.warning(
        "The AOF does not record the replication offset at which it ends, so this node cannot recover missing "
        "writes from its replicas.");
  if (foreign)
    env_.notice(
        "The data files do not belong to this node's replication history, so it does not recover missing writes "
        "from its replicas.");
  if ((!comparable || foreign) && !membership_.supervised()) return recovery_ended(std::nullopt);
  recovery_.begin(before, comparable && !foreign && !restored);
}

void RoleMachine::recovery_ended(const std::optional<Endpoint>& successor) {
  if (successor) return (void)transition({RoleState::replica, RoleCause::recovery, *successor});
  if (!awaits_supervisor_) return (void)transition({RoleState::primary, RoleCause::recovery});
  env_.links.stop_link();
  // Data without a position must not look like no data to those who choose the primary.
  if (env_.stream.history().empty() && env_.host.has_data()) env_.stream.supersede(RunId::random(env_.random), {}, 0);
  if (membership_.joined()) env_.notice("This node serves nothing until the sentinels of its group give it a role.");
}

void RoleMachine::await_confirmation() {
  awaits_supervisor_ = true;
  if (state() != RoleState::primary) return;
  env_.links.disconnect_replicas("this primary waits to be confirmed");
  (void)transition({RoleState::unconfirmed, RoleCause::cluster});
}

void RoleMachine::confirm() {
  awaits_supervisor_ = false;
  if (recovering() && loaded_ && !recovery_.active()) (void)transition({RoleState::primary, RoleCause::recovery});
}

void RoleMachine::set_leaving(bool leaving) {
  leaving_ = leaving;
  if (!leaving) strict_.cancel_end();
}

void RoleMachine::shut_down(bool all_saved) {
  if (all_saved) strict_.end();
  membership_.shut_down(all_saved);
}

void RoleMachine::data_replaced() {
  env_.links.disconnect_replicas("a restore has replaced the dataset");
  env_.stream.supersede(RunId::random(env_.random), env_.stream.history(), 0);
  membership_.set_restoring(true);
  identity_changed();
  strict_.data_replaced();
}

void RoleMachine::restore_saved() {
  promoted_at_ = env_.clock.now();  // As after a promotion, a shutdown must give the replicas time to reconnect.
  membership_.set_restoring(false);
  membership_.save(true);
}

}  // namespace holdfast::node
