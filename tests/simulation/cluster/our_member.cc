#include "tests/simulation/cluster/our_member.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/cluster/core/reports.h"

namespace holdfast::cluster_simulation {

using cluster::Actions;
using cluster::LinkId;

namespace {

constexpr int64_t kWallAtStart = 1'700'000'000'000;

}  // namespace

cluster::Surroundings OurMember::around() const {
  const Instant now = world_.simulation.now();
  cluster::Surroundings around{.now = now,
                               .wall = from_unix_ms(kWallAtStart + count_ms(now.time_since_epoch())),
                               .offset = loading ? 0 : data.offset(),
                               .has_keys = !loading && data.last != nullptr,
                               .loading = loading,
                               .link_up = link_up,
                               .link_down_since = link_down_since,
                               .hold = hold_,
                               .successors_served = successors_served.value_or(Nanos::max()),
                               .primary_hides_open_slots = !source_is_ours_,
                               .replicas_read_open_slots = replica_arrivals_ > 0,
                               .replica_arrivals = replica_arrivals_};
  if (fault_) fault_->see(around);
  return around;
}

void OurMember::start() {
  mark_started();
  if (!data_survives) data = {};
  data_survives = true;
  link_up = sync_permitted_ = paused_ = unsaved_ = false;
  hold_ = cluster::Hold::none;
  loading = true;
  link_down_since.reset();
  full_sync_since.reset();
  follows.reset();
  connections_.clear();
  links_.clear();
  hosts_.clear();
  replica_arrivals_ = 0;
  timer_ = Instant::max();
  fault_ = world_.plant == nullptr ? nullptr : world_.plant();
  auto opened = cluster::Cluster::open(disk, options_, world_.simulation.random().next(), around());
  if (!opened) return world_.simulation.note("{} cannot read its nodes.conf: {}", host, opened.error().text);
  core_ = std::move(*opened);
  id = core_->table().myself().id;
  world_.invariants.saved(id, core_->table());
  perform(core_->advance(around()));
  if (!up) return;
  if (load_time == Millis(0)) return finish_load();
  after(world_.simulation.events(), std::exchange(load_time, Millis(0)), [this] { finish_load(); });
}

void OurMember::finish_load() {
  world_.simulation.note("{} has loaded its files, up to offset {}", host, data.offset());
  loading = false;
  cluster::Restart restart{.may_be_behind = crashed};
  if (fault_) fault_->recall(restart);
  perform(core_->start(slots_with_keys, around(), restart));
}

// What the node's replication decides from the two histories, this decides from the writes themselves.
cluster::Hold OurMember::hold_against(const Member& source) const {
  using cluster::Hold;
  if (sync_permitted_ || data.last == nullptr || source.loading) return Hold::none;
  if (successors_served) return Hold::restore;
  if (!source.takes_replicas() || source.data.has(data.last->number)) return Hold::none;
  return source.data.last == nullptr ? Hold::emptied : Hold::diverged;
}

bool OurMember::accepts_source(const Member& source) {
  const bool stranger = source.id != follows_id_ && !(fault_ && fault_->follows_addresses());
  const cluster::Hold hold = stranger ? cluster::Hold::none : hold_against(source);
  if (std::exchange(hold_, hold) != hold) perform(core_->advance(around()));
  return !stranger && hold == cluster::Hold::none;
}

void OurMember::synced() {
  sync_permitted_ = false;
  successors_served.reset();
}

// Unlike a real partial resync, this one does not deliver what the replica has missed.
void OurMember::read_stream(Member& source, bool full_sync) {
  const auto copy = [this](const std::string& text) {
    core_->copy_open_slots(cluster::parse_slot_states(text), world_.simulation.now());
    stream_.push_back(text);
    set_timer();
  };
  source_is_ours_ = source.is_ours();
  if (full_sync) copy("*," + source.open_slots());
  if (!source_is_ours_) return;
  auto& ours = static_cast<OurMember&>(source);
  if (std::exchange(source_incarnation_, ours.incarnation) != ours.incarnation || !link_up) {
    stream_read_ = ours.stream_.size();
    ++ours.replica_arrivals_;
  }
  while (stream_read_ < ours.stream_.size()) copy(ours.stream_[stream_read_++]);
}

std::string OurMember::open_slots() const {
  return cluster::slot_states_text({.slots = cluster::open_slots_of(core_->table())});
}

void OurMember::crash(bool with_host) {
  mark_crashed(with_host);
  crashed = true;
  link_up = false;
  world_.sockets.crashed(*this);
}

std::optional<std::string> OurMember::order(const cluster::Order& order) {
  if (!is_running(world_.simulation.now()) || loading) return "it is down";
  auto outcome = core_->order(order, around());
  perform(std::move(outcome.actions));
  if (!up) return "it has crashed";
  if (!outcome.result) return outcome.result.error().text;
  if (!unsaved_ || !cluster::must_be_saved(order, id)) return std::nullopt;
  perform(core_->take_back(around()));
  return "it cannot be saved";
}

void OurMember::accepted(Connection connection, size_t from) {
  const LinkId link = core_->new_link();
  connections_[link] = connection;
  links_[connection] = link;
  hosts_[link] = from;
  perform(core_->accepted(link, world_.addresses.ips[from], world_.addresses.ips[host], around()));
}

void OurMember::opened(Connection connection) {
  const auto link = links_.find(connection);
  if (link != links_.end()) perform(core_->link_up(link->second, world_.addresses.ips[host], around()));
}

void OurMember::ended(Connection connection, bool refused) {
  const auto it = links_.find(connection);
  if (it == links_.end()) return;
  const LinkId link = it->second;
  links_.erase(it);
  connections_.erase(link);
  perform(core_->link_down(link, refused ? cluster::LinkEnd::refused : cluster::LinkEnd::lost, around()));
}

void OurMember::received(Connection connection, const Bytes& bytes) {
  const auto it = links_.find(connection);
  if (it == links_.end()) return;
  const LinkId link = it->second;
  cluster::Parsed parsed = cluster::parse(*bytes);
  if (parsed.status != cluster::Parsed::Status::whole) return;
  core_->heard(link, world_.simulation.now());
  if (fault_ && !fault_->hear(*core_, parsed.message)) return;
  perform(core_->received(link, parsed.message, around()));
  if (!fault_ || !up) return;
  const auto answer = fault_->answer(*core_, parsed.message);
  if (!answer) return;
  for (const cluster::LinkFacts& facts : core_->links()) {
    if (!facts.outgoing || facts.member != parsed.message.header.sender) continue;
    perform(cluster::SendBytes{.link = facts.link,
                               .bytes = std::make_shared<const std::string>(encode(*answer)),
                               .type = answer->header.type});
    return;
  }
}

bool OurMember::save(const std::string& text) {
  if (world_.crash_on_save > 0 && world_.simulation.random().chance(world_.crash_on_save)) {
    const bool written = world_.simulation.random().chance(0.5);
    world_.simulation.note("{} crashes {} a save", host, written ? "after" : "before");
    if (written) disk = text;
    if (written) world_.invariants.saved(id, core_->table());
    crash(false);
    return false;
  }
  if (disk_fails) return false;
  disk = text;
  world_.invariants.saved(id, core_->table());
  return true;
}

void OurMember::perform(Actions actions) {
  for (const Notice& notice : actions.notices) {
    world_.simulation.note("{}: {}", host, notice.text);
    const Instant now = world_.simulation.now();
    if (!candidate_since_ && notice.text.starts_with("Asking for votes")) candidate_since_ = now;
    if (!notice.text.starts_with("Elected in epoch")) continue;
    world_.longest_candidacy = std::max(world_.longest_candidacy, now - *std::exchange(candidate_since_, std::nullopt));
    ++world_.takeovers;
    world_.invariants.elected(id, config_epoch(), true);
  }
  const bool saved = !actions.persist_first || save(*actions.persist_first);
  if (!up) return;
  for (const cluster::Effect& effect : actions.sends) perform(effect);
  if (saved || (fault_ && fault_->sends_unsaved())) {
    for (const cluster::Effect& effect : actions.after_persist) perform(effect);
  }
  if (actions.persist_first) unsaved_ = !saved;
  if (!saved) perform(core_->persist_failed(actions.binding, around()));
  if (actions.pause) paused_ = actions.pause->on;
  if (actions.role) set_role(*actions.role);
  if (actions.open_slots) stream_.push_back(cluster::slot_states_text(*actions.open_slots));
  if (actions.permit_sync) sync_permitted_ = true;
  if (actions.flush) data = {};
  set_timer();
}

void OurMember::set_role(const cluster::RoleChange& role) {
  if (link_up) link_down_since = world_.simulation.now();
  link_up = sync_permitted_ = false;
  hold_ = cluster::Hold::none;
  full_sync_since.reset();
  if (const auto* primary = std::get_if<cluster::FollowPrimary>(&role)) {
    follows = primary->address;
    follows_id_ = primary->id;
  } else {
    follows.reset();
    successors_served.reset();
  }
}

void OurMember::perform(const cluster::Effect& effect) {
  if (const auto* connect = std::get_if<cluster::ConnectLink>(&effect)) {
    const size_t to = world_.addresses.host_at(connect->ip).value_or(host);
    if (to == host) return;  // nothing answers
    const Connection connection = world_.sockets.connect(host, to);
    connections_[connect->link] = connection;
    links_[connection] = connect->link;
    hosts_[connect->link] = to;
    return;
  }
  if (const auto* close = std::get_if<cluster::CloseLink>(&effect)) {
    const auto it = connections_.find(close->link);
    if (it == connections_.end()) return;
    world_.sockets.close(it->second, host);
    links_.erase(it->second);
    connections_.erase(it);
    return;
  }
  const auto& send = std::get<cluster::SendBytes>(effect);
  const auto it = connections_.find(send.link);
  if (it == connections_.end()) return;
  world_.invariants.sent(id, send.type, *send.bytes, world_.id_of(hosts_[send.link]));
  world_.sockets.send(it->second, host, send.bytes);
  if (!fault_ || send.type != cluster::MessageType::vote_request) return;
  if (const auto echo = fault_->echo(*core_, cluster::parse(*send.bytes).message)) {
    after(world_.simulation.events(), Micros(1),
          [this, link = send.link, echo = *echo] { perform(core_->received(link, echo, around())); });
  }
}

void OurMember::set_timer() {
  const Instant next = core_->next_deadline();
  if (next >= timer_ || next == Instant::max()) return;
  timer_ = next;
  at(world_.simulation.events(), next, [this, next] {
    if (timer_ != next) return;
    timer_ = Instant::max();
    if (core_->next_deadline() <= world_.simulation.now()) return perform(core_->advance(around()));
    set_timer();
  });
}

bool OurMember::serves(unsigned slot) const {
  if (!is_running(world_.simulation.now()) || paused_ || !is_primary()) return false;
  const cluster::Table& table = core_->table();
  if (table.owner(slot) != &table.myself()) return false;
  return table.ok() || (fault_ && fault_->serves_without_majority());
}

NodeId OurMember::owner(unsigned slot) const {
  const cluster::Member* owner = core_->table().owner(slot);
  return owner == nullptr ? NodeId() : owner->id;
}

std::string OurMember::shown() const { return core_ ? cluster::nodes_text(core_->table()) : "never started"; }

}  // namespace holdfast::cluster_simulation
