#include "tests/simulation/cluster/our_member.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/cluster/core/reports.h"

namespace holdfast::cluster_simulation {

using cluster::Actions;
using cluster::LinkId;

cluster::Surroundings OurMember::around() const {
  cluster::Surroundings around{.now = process_->now(),
                               .wall = process_->wall_now(),
                               .has_keys = !loading && data.last != nullptr,
                               .loading = loading || replication.replacing_data(),
                               .link_down_since = replication.down_since(),
                               .synced = replication.synced(),
                               .replicas_read_open_slots = replica_arrivals_ > 0,
                               .replica_arrivals = replica_arrivals_};
  cluster_role_->describe(around);
  if (fault_) fault_->see(around);
  return around;
}

void OurMember::start() {
  mark_started();
  unsaved_ = false;
  loading = true;
  connections_.clear();
  links_.clear();
  hosts_.clear();
  replica_arrivals_ = 0;
  timer_ = Instant::max();
  fault_ = world_.plant == nullptr ? nullptr : world_.plant();
  replication.begin_process();
  process_ = std::make_unique<RoleProcess>(*this, world_.simulation, world_.addresses);
  auto opened = cluster::Cluster::open(disk, options_, world_.simulation.random().next(),
                                       {.now = process_->now(), .wall = process_->wall_now()});
  if (!opened) {
    world_.simulation.fail("{} cannot read its nodes.conf: {}", host, opened.error().text);
    return crash(false);
  }
  core_ = std::move(*opened);
  id = core_->table().myself().id;
  world_.invariants.saved(id, core_->table());
  cluster_role_.emplace(*core_, *role(), replication.stream(), static_cast<Host&>(*this));
  cluster_role_->prepare();
  if (!up) return;
  const std::optional<cluster::FollowPrimary> primary = core_->primary_to_follow();
  role()->start(primary ? std::optional(primary->address) : std::nullopt);
  if (load_time == Millis(0)) return finish_load();
  after(world_.simulation.events(), std::exchange(load_time, Millis(0)), [this] { finish_load(); });
}

void OurMember::finish_load() {
  world_.simulation.note("{} has loaded its files, up to offset {}", host, data.offset());
  loading = false;
  if (data.position) role()->restore({data.position->id, data.position->offset, 0});
  role()->loaded(true, std::exchange(origin, node::DataOrigin::own));
  cluster_role_->start();
  tick(1);
}

void OurMember::tick(unsigned number) {
  if (!up) return;
  after(world_.simulation.events(), Millis(100), [this, number] { tick(number + 1); });
  if (number % 10 == 0) role()->replicas_changed();
  cluster_role_->tick();
  check_invariants();
}

void OurMember::check_invariants() {
  if (!up) return;
  for (const Result<>& checked :
       {core_->check_invariants(), cluster_role_->check_invariants(), role()->check_invariants()}) {
    if (!checked) world_.simulation.fail("at {}, {}", host, checked.error().text);
  }
}

NodeId OurMember::identify(const Member& source) const {
  return fault_ && fault_->follows_addresses() ? primary().value_or(source.id) : source.id;
}

void OurMember::copy_open_slots(const std::string& text) {
  if (cluster_role_->changing()) return;
  core_->copy_open_slots(cluster::parse_slot_states(text), world_.simulation.now());
  stream_.push_back(text);
  set_timer();
}

// Unlike a real partial resync, this one does not deliver the open slots that the replica has missed.
void OurMember::stream_begun(Member& source, bool full_sync) {
  if (full_sync) copy_open_slots("*," + source.open_slots());
  if (!source.is_ours()) return;
  auto& ours = static_cast<OurMember&>(source);
  stream_read_ = ours.stream_.size();
  ++ours.replica_arrivals_;
}

void OurMember::read_open_slots(const Member& source) {
  // A primary that recovers writes keeps its keys, because age_files() takes none of them.
  if (!is_primary()) keys_in = source.is_ours() ? source.keys_in : SlotSet();
  if (!source.is_ours()) return;
  const auto& ours = static_cast<const OurMember&>(source);
  while (stream_read_ < ours.stream_.size()) copy_open_slots(ours.stream_[stream_read_++]);
}

size_t OurMember::ask_for_acknowledgements() {
  stream_.emplace_back();
  return stream_.size();
}

size_t OurMember::awaited_replicas() const {
  return fault_ && fault_->moves_without_replicas() ? 0 : core_->electable_replicas();
}

std::string OurMember::open_slots() const {
  return cluster::slot_states_text({.slots = cluster::open_slots_of(core_->table())});
}

void OurMember::crash(bool with_host) {
  if (fault_ && fault_->forgets_crashes()) state_files.files.clear();
  end_process(with_host);
}

void OurMember::end_process(bool with_host) {
  mark_crashed(with_host);
  replication.end_process();
  world_.sockets.crashed(*this);
}

void OurMember::leave() {
  role()->set_leaving(true);
  perform(core_->leave(around()));
}

void OurMember::shut_down() {
  if (const auto state = core_->unsaved_state(around())) save(*state);
  role()->shut_down(true);
  end_process(false);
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
  if (!cluster_role_->admits(parsed.message) || (fault_ && !fault_->hear(*core_, parsed.message))) return;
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

void OurMember::report(const Notice& notice) {
  world_.simulation.note("{}: {}", host, notice.text);
  const Instant now = world_.simulation.now();
  if (!candidate_since_ && notice.text.starts_with("Asking for votes")) candidate_since_ = now;
  if (!notice.text.starts_with("Elected in epoch")) return;
  world_.longest_candidacy = std::max(world_.longest_candidacy, now - *std::exchange(candidate_since_, std::nullopt));
  ++world_.takeovers;
  world_.invariants.elected(id, config_epoch(), true);
}

void OurMember::perform(Actions actions) {
  act(std::move(actions));
  check_invariants();
}

// A replica takes over once it has reached the offset in such a message, so any later write would be lost.
void OurMember::check_pause(const Actions& actions) {
  constexpr size_t kMessageFlagsAt = 2253;
  if (!process_->accepts_writes() || (actions.pause && !actions.pause->on)) return;
  for (const cluster::Effect& effect : actions.sends) {
    const auto* send = std::get_if<cluster::SendBytes>(&effect);
    if (send == nullptr || (send->bytes->at(kMessageFlagsAt) & cluster::message_flag::kPaused) == 0) continue;
    world_.simulation.fail("{} accepts writes, although it reports that they are paused", host);
  }
}

void OurMember::act(Actions actions) {
  if (!up) return;
  for (const Notice& notice : actions.notices) report(notice);
  cluster_role_->before_sending(actions);
  check_pause(actions);
  const bool saved = !actions.persist_first || save(*actions.persist_first);
  if (!up) return;
  for (const cluster::Effect& effect : actions.sends) perform(effect);
  if (saved || (fault_ && fault_->sends_unsaved())) {
    for (const cluster::Effect& effect : actions.after_persist) perform(effect);
  }
  if (actions.persist_first) unsaved_ = !saved;
  cluster_role_->apply(actions);
  if (actions.open_slots) stream_.push_back(cluster::slot_states_text(*actions.open_slots));
  if (!saved) act(core_->persist_failed(actions.binding, around()));
  set_timer();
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
  if (!is_running(world_.simulation.now()) || loading || !process_->accepts_writes() || !is_primary()) return false;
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
