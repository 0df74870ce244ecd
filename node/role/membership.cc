#include "node/role/membership.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "common/hello/node_notice.h"

namespace holdfast::node {

namespace {

constexpr size_t kMaxFollowed = 16;
constexpr size_t kMaxHolding = 64;
constexpr Seconds kHoldingIsNews{3};  // a replica that holds connects every second
constexpr Seconds kNameLapses{10};    // a primary hears a hello every 2 s

std::string_view hold_cause(Hold hold) {
  if (hold == Hold::restore) return "this node was started with a backup, which a sync would replace";
  if (hold == Hold::behind) return "the primary is missing writes that this replica has";
  return "the server at the primary's address belongs to another group, or has lost its data";
}

}  // namespace

std::string members_line(const ReplicationConfig& config) {
  return fmt::to_string(fmt::join(config.group_members, " "));
}

Membership::Membership(const RoleEnvironment& environment, const WatchingSentinels& sentinels)
    : env_(environment),
      sentinels_(sentinels),
      run_(RunId::random(env_.random)),
      guard_(env_.config),
      counted_until_(env_.clock.now()) {}

// --- The process.

void Membership::start() {
  env_.member_file.load();
  if (const auto& found = env_.member_file.found()) state_ = before_ = *found;
  // A node that is given another name has been moved to another group.
  if (joined() && state_.name != env_.config.group_name) leave_group();
  if (joined()) add_entries(entries_, members_line(env_.config));
  if (inherits_entries() && env_.config.priority > 0) {
    env_.warning(
        "This node has group-name but no group-members. Add the sentinels' line, so that a copy of a node's files is not taken for the original when it first starts.");
  }
  state_.end = MemberState::End::running;
  for (const auto& [address, foreign] : state_.replicas) seen_[address] = {env_.clock.now(), foreign};
}

bool Membership::loaded(DataOrigin origin) {
  loaded_ = true;
  ReplicationLog& stream = env_.stream;
  const History& old = before_.history;
  const auto& position = stream.loaded_position();
  stream.inherit(old);
  if (origin == DataOrigin::own && position && position->id == old.branch() && position->offset == old.offset &&
      before_.end != MemberState::End::running) {
    stream.rewind_last_write(old.written);
  }

  // A replica that has missed a few writes is still better than files that are gone or known to end even earlier.
  if (origin == DataOrigin::damaged && !is_cache() && (position || !env_.host.has_data())) {
    before_.stale_up_to = state_.stale_up_to = -1;
  }

  // A primary's stream ends after repl-backlog-ttl without a replica, and its files have no position from then on. They
  // must not pass for a torn AOF, which would yield to a replica that has been away for all that time.
  const bool had_no_stream =
      before_.primary && before_.replicas.empty() && !old.empty() && old.branches.back().supersedes;
  if (role_ == Identity::Role::unconfirmed && had_no_stream && origin == DataOrigin::own && !position &&
      (env_.host.has_data() || before_.end == MemberState::End::saved)) {
    supersede(old.branches.back().from);
    return true;
  }

  // Redis users restore a backup by starting the primary with it. That works wherever Redis would not have failed over.
  const bool classic = !joined() && !env_.config.strict;
  if (classic && !env_.member_file.found() && role_ != Identity::Role::replica && env_.host.has_data()) {
    claim_ = stream.id();  // a sentinel could not tell this node from one that was wiped otherwise
  }
  const bool was_claimed =
      before_.handed_over && origin == DataOrigin::own && position && position->id == before_.claimed;
  if (!classic || (origin != DataOrigin::planted && !was_claimed)) return false;
  if (before_.handed_over) {
    claim_ = before_.handed_over;
    History own{.branches = {{*claim_}}};
    own.inherit(old);
    stream.supersede(was_claimed ? position->id : RunId::random(env_.random), own, old.offset);
    state_.claimed = stream.id();
    env_.warning(
        "The data files were replaced after this node handed over at its shutdown. They count as a restore if its "
        "successor has served for less than the failover timeout.");
    return true;
  }
  if (!before_.primary || role_ == Identity::Role::replica) return false;
  env_.warning("The data files were replaced while this primary was down. They count as a restore.");
  supersede();
  return true;
}

void Membership::supersede(int64_t offset) {
  const History& old = state_.history;
  env_.stream.supersede(RunId::random(env_.random), old, std::max({offset, old.offset, state_.stale_up_to}));
  state_.history = env_.stream.history();
  state_.stale_up_to = -1;
}

// While the process runs, the file has no offsets and no current serving time, so that it changes only with events.
// An unconfirmed node leaves the history and role as they were, since its next process will need them if it crashes.
void Membership::save(bool wait) {
  if (!loaded_) return;
  state_.node = cluster_node_;
  state_.source_entries = guard_.source_entries();
  if (!claim_ || !state_.handed_over) state_.claimed.reset();
  if (role_ != Identity::Role::unconfirmed) {
    count_serving_time();
    state_.primary = role_ == Identity::Role::primary;
    const bool keeps_old = restoring_ || (!state_.primary && (claim_ || env_.stream.history().empty()));
    if (!keeps_old) state_.history = env_.stream.history();
    if (!keeps_old && state_.end == MemberState::End::running && !state_.history.empty()) {
      state_.history.offset = state_.history.written = 0;
      state_.history.branches.back().served_ms = Branch::kUnknown;
    }
  }
  env_.member_file.put(state_);
  if (state_.group || !state_.replicas.empty() || env_.links.link().state == LinkState::connected) {
    env_.member_file.create();
  }
  if (wait && env_.member_file.exists()) (void)env_.member_file.sync();
}

void Membership::shut_down(bool all_saved) {
  if (role_ == Identity::Role::unconfirmed) {
    state_.end = before_.end == MemberState::End::running ? before_.end : MemberState::End::stopped;
  } else {
    state_.end = all_saved ? MemberState::End::saved : MemberState::End::stopped;
  }
  save(true);
}

void Membership::count_serving_time() {
  const Millis elapsed = std::chrono::duration_cast<Millis>(env_.clock.now() - counted_until_);
  counted_until_ += elapsed;
  const bool follows = role_ == Identity::Role::replica && env_.links.link().state == LinkState::connected;
  if (loaded_ && (role_ == Identity::Role::primary || follows)) env_.stream.served(elapsed);
}

// --- The role.

void Membership::lead() {
  count_serving_time();
  if (role_ == Identity::Role::replica) claim_.reset();  // a node that resumes by itself still awaits the decision
  role_ = Identity::Role::primary;
  catching_up_ = false;
  state_.handed_over.reset();
  if (env_.stream.offset() < state_.stale_up_to) state_.stale_up_to = -1;  // those offsets will be used again
  guard_.follow(Permit::none);
  guard_.expect_node(std::nullopt);
}

void Membership::follow(const Endpoint& primary, const Following& how) {
  count_serving_time();
  if (role_ == Identity::Role::primary && loaded_) {
    state_.handed_over = how.handing_over ? std::optional(env_.stream.id()) : std::nullopt;
  }
  if (!state_.handed_over) claim_.reset();
  role_ = Identity::Role::replica;
  catching_up_ = how.catching_up;
  guard_.follow(how.permit);
  // A copy may have taken that address while this node was down.
  if (!loaded_ && how.permit == Permit::none) {
    const bool expects_own = before_.source_entries.empty() && before_.was_listed();
    guard_.expect_entries(expects_own ? describe().entries : before_.source_entries);
  }
  seen_.clear();
  announced_.clear();
  state_.replicas.clear();
  state_.stale_up_to = -1;
  written_last_second_ = 0;  // a full sync may lower the offsets
  std::erase(state_.followed, primary);
  state_.followed.push_back(primary);
  if (state_.followed.size() > kMaxFollowed) state_.followed.erase(state_.followed.begin());
}

bool Membership::has_followed(const Endpoint& primary) const {
  return std::ranges::find(state_.followed, primary) != state_.followed.end();
}

// --- The group.

bool Membership::lists_other_members() const {
  if (!joined()) return false;
  if (state_.listed_with.empty()) return describe().lists_none_of(state_.inherited_entries);
  return state_.listed_with != members_line(env_.config);
}

bool Membership::is_unlisted() const {
  return state_.members.empty() && !state_.was_listed() && !guard_.source_entries().empty();
}

Result<> Membership::check_group(const std::optional<RunId>& group) const {
  if (!group || !state_.group || group == state_.group || joined()) return {};
  return fail("WRONGGROUP This node belongs to group {}", state_.group->view());
}

Result<> Membership::obey(const GroupOrder& order) {
  if (joined() && order.name != env_.config.group_name) {
    return fail("WRONGGROUP This node's group-name is {}", escape_word(env_.config.group_name));
  }
  if (auto checked = check_group(order.group); !checked) return checked;
  const bool other_group = order.group && state_.group && order.group != state_.group;
  if (!other_group && state_.group && order.epoch < state_.epoch) {
    return fail("STALEEPOCH {} This node has heard of a later epoch of its group", state_.epoch);
  }
  const ReplicationLog& stream = env_.stream;
  if (role_ == Identity::Role::replica) {
    if (order.branch) guard_.name(*order.branch);
  } else if (order.branch && !stream.history().has(*order.branch) && order.branch != stream.id() &&
             order.branch != stream.id2()) {
    return fail("ERR This node's data has never had the replication ID {}", order.branch->view());
  }

  const auto former = state_.group;
  if (order.group) state_.group = order.group;
  if (!state_.group && role_ != Identity::Role::replica) state_.group = RunId::random(env_.random);
  if (!state_.group) return {};
  if (state_.group != former) {
    env_.notice("This node is a member of the group {}, whose ID is {}.", escape_word(order.name),
                state_.group->view());
  }
  if (!state_.handed_over || role_ != Identity::Role::replica) claim_.reset();
  state_.name = order.name;
  state_.epoch = order.epoch;
  state_.members = order.members;
  is_told_to_abstain_ = order.members.empty();
  state_.listed_with = order.members.empty() ? "" : members_line(env_.config);
  if (!order.entries.empty()) state_.inherited_entries = order.entries;
  if (!inherits_entries()) state_.inherited_entries.clear();
  return {};
}

void Membership::leave_group() {
  state_.group.reset();
  state_.name.clear();
  state_.epoch = 0;
  state_.inherited_entries.clear();
  state_.members.clear();
}

// Sentinels leave the epoch and the members alone while a node has another name than theirs, because two sets of them
// may monitor it. Once the old name has fallen silent, the group has been renamed, or this node has been taken out of it.
void Membership::monitored_as(const std::string& name, bool as_primary) {
  if (name == state_.name || !state_.group || joined()) return other_name_since_.reset();
  if (!as_primary || role_ != Identity::Role::primary || name.size() > Identity::kLongestName) return;
  const Instant now = env_.clock.now();
  if (!other_name_since_) other_name_since_ = now;
  if (now - *other_name_since_ < kNameLapses) return;
  env_.notice("No sentinel monitors this node as {} any more, so its group is now called {}.", escape_word(state_.name),
              escape_word(name));
  other_name_since_.reset();
  state_.name = name;
  state_.members.clear();
  save();
}

// --- The replicas.

void Membership::greeted(uint64_t connection, const Endpoint& address, Identity identity) {
  const Instant now = env_.clock.now();
  std::erase_if(holding_, [&](const auto& each) { return now - each.second > kHoldingIsNews; });
  const bool held_before = holding_.erase(address) > 0;
  if (identity.holding && holding_.size() < kMaxHolding) {
    holding_[address] = now;
    if (!held_before && !sentinels_.all().empty()) env_.host.tell_sentinels(std::string(kReplicaNotice));
  }
  if (!identity.group || identity.group == state_.group) note_persistence_of(identity);
  // A partition can leave an earlier connection of this replica half open, and what it reported there may be outdated.
  for (auto& [earlier, peer] : peers_) {
    if (earlier < connection && peer.address == address) peer.identity.cache = identity.cache;
  }
  peers_[connection] = {address, std::move(identity), !env_.config.site_name.empty()};
}

const Identity* Membership::peer(uint64_t connection) const {
  const auto found = peers_.find(connection);
  return found == peers_.end() ? nullptr : &found->second.identity;
}

const Identity* Membership::peer_at(const Endpoint& address) const {
  for (const auto& [connection, peer] : std::views::reverse(peers_)) {
    if (peer.address == address) return &peer.identity;
  }
  return nullptr;
}

size_t Membership::known_replicas() const {
  return state_.members.empty() ? state_.replicas.size() : state_.members.size() - 1;
}

bool Membership::lends_to(uint64_t connection) const {
  const Identity* other = peer(connection);
  if (other == nullptr || !other->catching_up || !env_.stream.resume_position()) return false;
  return !other->group || !state_.group || other->group == state_.group;
}

void Membership::note_replicas() {
  if (role_ == Identity::Role::primary) {
    const Instant now = env_.clock.now();
    const std::vector<ReplicaRow> rows = env_.links.replicas();
    for (const ReplicaRow& row : rows) {
      if (row.state != "online") continue;
      const Endpoint address{row.ip, row.port};
      seen_[address] = {now, std::ranges::none_of(peers_, [&](const auto& p) { return p.second.address == address; })};
    }
    // After this long without a replica, the stream ends too.
    const Seconds kept = env_.config.backlog_ttl;
    std::erase_if(seen_, [&](const auto& each) { return kept.count() > 0 && now - each.second.at > kept; });
    // The replicas from before a restart are expected back only until the first one is.
    const auto is_back = [&](const auto& each) { return each.second.at == now; };
    if (!before_.replicas.empty() && std::ranges::any_of(seen_, is_back)) {
      std::erase_if(seen_, [&](const auto& each) { return !is_back(each); });
      before_.replicas.clear();
    }
    state_.replicas.clear();
    for (const auto& [address, seen] : seen_) state_.replicas.push_back({address, seen.foreign});
    const bool all_are_here = peers_.size() >= seen_.size() && peers_.size() + 1 >= state_.members.size();
    const auto persists = [](const auto& each) { return !each.second.identity.cache; };
    if (all_are_here && !peers_.empty()) state_.others_persist &= std::ranges::any_of(peers_, persists);
    if (is_cache() || env_.config.has_log) note_stale_replicas(rows);
    announce_replicas(rows);
    if (!env_.config.site_name.empty()) tell_replicas_of_site(rows);
  }
  save();
}

// The sentinels poll a primary only every 10 s. If it died in that time, they could neither promote nor move a new replica.
void Membership::announce_replicas(const std::vector<ReplicaRow>& rows) {
  if (sentinels_.all().empty()) return;
  std::set<Endpoint> connected;
  for (const ReplicaRow& row : rows) connected.insert({row.ip, row.port});
  if (!std::ranges::includes(announced_, connected)) env_.host.tell_sentinels(std::string(kReplicaNotice));
  announced_ = std::move(connected);
}

// A replica without a site-name reports a change of its priority only if its handshake showed that this is a site.
void Membership::tell_replicas_of_site(const std::vector<ReplicaRow>& rows) {
  std::vector<uint64_t> connections;
  for (auto& [connection, peer] : peers_) {
    const bool online = std::ranges::any_of(rows, [&](const ReplicaRow& row) {
      return row.state == "online" && peer.address == Endpoint{row.ip, row.port};
    });
    if (online && !std::exchange(peer.told_of_site, true) && peer.identity.site.empty())
      connections.push_back(connection);
  }
  for (const uint64_t connection : connections) env_.links.close_connection(connection);
}

// Data that any member persists is worth more than an empty dataset, even if it is missing the last writes.
void Membership::note_persistence_of(const Identity& member) {
  if (member.cache || cluster_node_ || (joined() && !member.joined)) return;
  if (is_cache()) state_.stale_up_to = -1;
  state_.others_persist = true;
}

// A cache restarts without files, and a torn AOF without an offset. Only the state file can then tell that a replica
// is missing writes, and may have keys that were deleted since.
// Replicas acknowledge once a second, so they are compared with what had been written before that.
void Membership::note_stale_replicas(const std::vector<ReplicaRow>& rows) {
  const int64_t written = std::exchange(written_last_second_, env_.stream.history().written);
  const auto in_sync = std::ranges::count_if(
      rows, [&](const ReplicaRow& row) { return row.state == "online" && row.offset >= written; });
  if (std::cmp_less(in_sync, seen_.size())) state_.stale_up_to = std::max(state_.stale_up_to, written - 1);
}

// The node waits for the disk, because a crash after the reply could otherwise bring the keys back from a replica. A
// node with files must not do so for FLUSHDB, since it would then refuse the other databases' last writes too.
void Membership::flushed(bool all_databases) {
  if (role_ != Identity::Role::primary || state_.replicas.empty() || (!all_databases && !is_cache())) return;
  state_.stale_up_to = env_.stream.offset() + 1;  // the command itself ends after this offset
  save(true);
}

// --- The source of a replica.

Identity Membership::identity() {
  count_serving_time();
  return describe();
}

Identity Membership::introduce() {
  Identity own = identity();
  introduced_site_ = own.site;
  own.merges_version_2 = !own.site.empty();
  own.unpromotable = introduced_as_unpromotable_ = env_.config.priority == 0;
  return own;
}

bool Membership::has_news_for_source() const {
  if (!source_.identity) return false;
  const bool in_site = !env_.config.site_name.empty() || !source_.identity->site.empty();
  return introduced_site_ != env_.config.site_name ||
         (in_site && introduced_as_unpromotable_ != (env_.config.priority == 0));
}

Identity Membership::describe() const {
  return {.run = run_,
          .role = role_,
          .group = state_.group,
          .name = joined() ? env_.config.group_name : state_.name,
          .joined = joined(),
          .entries = inherits_entries() ? state_.inherited_entries : entries_,
          .inherits = inherits_entries(),
          .epoch = state_.epoch,
          .node = cluster_node_,
          .history = loaded_ ? env_.stream.history() : History(),
          .cache = env_.config.cache,
          .restore_claim = claim_,
          .named = guard_.named(),
          .catching_up = catching_up_ || role_ == Identity::Role::unconfirmed,
          .holding = guard_.hold() != Hold::none,
          .site = env_.config.site_name};
}

bool Membership::report(const SourceGuard::Verdict& verdict) {
  if (verdict.hold == Hold::none) return true;
  const Nanos wait = verdict.wait;
  if (verdict.expired) {
    if (!std::exchange(overruled_, true) && wait > Nanos(0)) {
      env_.warning("No sentinel or operator intervened in time, so this replica syncs although {}.",
                   hold_cause(verdict.hold));
    }
    return true;
  }
  overruled_ = false;
  if (verdict.is_new) {
    const std::string limit =
        wait == Nanos::max() ? ""
                             : fmt::format(", for {} ms at most", std::chrono::duration_cast<Millis>(wait).count());
    const std::string_view advice = cluster_node_ ? "To sync anyway, send it CLUSTER REPLICATE."
                                    : env_.config.strict && !is_unlisted()
                                        ? "In strict mode, only the sentinels can decide."
                                        : "To sync anyway, send it REPLICAOF.";
    env_.warning("This replica keeps its data and does not sync, because {}. It waits for a failover{}. {}",
                 hold_cause(verdict.hold), limit, advice);
  }
  return false;
}

bool Membership::accepts(const Source& source) {
  const bool was_follower = is_follower();
  source_ = source;
  // This handshake has already offered or withheld the node's vote, so it has to be repeated.
  if (env_.config.strict && env_.config.may_vote && is_follower() != was_follower) return false;
  needs_keys_ = false;
  before_sync_ = env_.stream.history();
  if (source.identity && source.identity->run == run_) {
    env_.warning("The primary's address leads to this node itself. Check the address, or the name's DNS record.");
    return false;
  }
  return report(guard_.judge(self(), source, env_.clock.now()));
}

bool Membership::accepts_full_sync(const HistoryPosition& payload) {
  const SourceGuard::Self own = self();
  // The source has been confirmed since it told its identity, so that has not been judged yet.
  if (source_.identity && source_.identity->role == Identity::Role::unconfirmed && !own.identity.catching_up)
    return false;
  if (needs_node_id() && !source_.node && vouches_ && !vouches_()) {
    env_.notice(
        "The server at the primary's address does not support CLUSTER MYID or denies it, so this replica accepts "
        "a full sync only after its primary has responded on the cluster bus.");
    return false;
  }
  if (!guard_.suspects(own, source_, payload)) return true;
  needs_keys_ = !guard_.was_empty(payload.id);
  return needs_keys_ || report(guard_.found_empty(own, payload.id, env_.clock.now()));
}

void Membership::refused_empty(const HistoryPosition& payload) {
  (void)report(guard_.found_empty(self(), payload.id, env_.clock.now()));
}

void Membership::linked() {
  ReplicationLog& stream = env_.stream;
  if (source_.identity) {
    const Identity& source = *source_.identity;
    History known = source.history;
    // The source begins a branch during the handshake if this is its first replica, or if this node hands over to it.
    if (!known.has(stream.id()) && !stream.id2().is_zero()) {
      known.add({.id = stream.id(), .from = stream.history().branches.back().from, .served_ms = 0});
    } else if (!known.has(stream.id()) && source.role == Identity::Role::primary) {
      known.add({.id = stream.id(), .from = known.offset, .served_ms = 0, .supersedes = true});
    }
    stream.inherit(known);
    note_persistence_of(source);
    if (source.group != state_.group && role_ == Identity::Role::replica) leave_group();
    if (source.group && role_ == Identity::Role::replica) {
      state_.group = source.group;
      state_.name = source.name;
      state_.epoch = std::max(state_.epoch, source.epoch);
    }
  } else if (guard_.permitted() == Permit::anyone && stream.history().branches.size() == 1) {
    leave_group();  // an operator has moved this node, and its new sentinels will tell it their group's ID
  }
  guard_.linked(source_, stream.id(), !stream.history().descends_from(before_sync_));
  counted_until_ = env_.clock.now();
  overruled_ = false;
  // A restore claim can arise only from the handover of the previous process.
  if (state_.handed_over == before_.handed_over) state_.handed_over.reset();
  claim_.reset();
  env_.member_file.create();
}

std::string Membership::info() const {
  std::vector<Endpoint> holding;
  for (const auto& [address, at] : holding_) {
    if (env_.clock.now() - at <= kHoldingIsNews) holding.push_back(address);
  }
  // A copy's sentinels would adopt a follower without entries, and their first order would end its hold. They may read
  // INFO just before the hold begins, so a follower shows its last source's entries whenever it has no link.
  Identity own = describe();
  if ((!own.joined || is_unlisted()) && (own.holding || env_.links.link().state != LinkState::connected)) {
    own.entries = guard_.source_entries();
    own.inherits = false;
  }
  std::string text = fmt::format(
      "identity:{}\r\ngroup_id:{}\r\ngroup_epoch:{}\r\ngroup_members:{}\r\nhold_reason:{}\r\nholding_replicas:{}\r\n",
      text_of(own), state_.group ? state_.group->view() : "", state_.epoch, address_list(state_.members),
      name_of(guard_.hold()), address_list(holding));
  std::string watchers;
  bool has_other_name = false;  // one is enough, and a node may be monitored under hundreds
  for (const auto& [connection, sentinel] : sentinels_.by_connection()) {
    if (has_other_name && sentinel.name != state_.name) continue;
    if (env_.links.silence_of(connection).value_or(Nanos(0)) >= WatchingSentinels::kSilence) continue;
    has_other_name |= sentinel.name != state_.name;
    watchers += fmt::format("{}{};{};{}", watchers.empty() ? "" : ",", escape_word(sentinel.id.view()),
                            escape_word(sentinel.name), escape_word(address_list(std::vector{sentinel.address})));
  }
  text += fmt::format("group_sentinels:{}\r\n", watchers);
  if (role_ != Identity::Role::unconfirmed) return text;
  text += fmt::format("last_role:{}\r\n", !env_.member_file.found() ? "none" : before_.primary ? "master" : "slave");
  if (state_.stale_up_to >= 0) {
    text += fmt::format("lost_write:{}:{}\r\n", state_.history.branch().view(), state_.stale_up_to + 1);
  }
  return text;
}

}  // namespace holdfast::node
