#include "node/io/cluster/cluster_driver.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <iterator>
#include <set>
#include <utility>

#include "common/base/random.h"
#include "common/log/log.h"
#include "common/server/server.h"
#include "node/cluster/routing/route.h"
#include "node/engine/admission.h"
#include "node/engine/foreign_migrations.h"
#include "node/engine/persistence_control.h"
#include "node/engine/visible_keys.h"
#include "node/io/process/settings.h"
#include "node/tracking/invalidations.h"

namespace holdfast::node {

using cluster::Actions;
using cluster::LinkId;

namespace {

constexpr Millis kSlowSave{500};
constexpr size_t kMaxKeptBackBytes = size_t{64} << 20;

// Once a slot is migrating, a key that a client has cached as missing can be created at the target.
void invalidate_migrating(Node& node, const cluster::SetSlot& change) {
  if (change.to != cluster::SetSlot::To::migrating) return;
  cluster::SlotSet migrating;
  migrating.add(change.slot);
  node.invalidations().forget_slots(migrating);
}

// redis-cli gives such orders for each of thousands of slots: what they change is saved together, after the replies.
bool is_one_of_many(const cluster::Order& order) {
  return std::holds_alternative<cluster::SetSlot>(order) || std::holds_alternative<cluster::AddSlots>(order) ||
         std::holds_alternative<cluster::DeleteSlots>(order);
}

}  // namespace

ClusterDriver::ClusterDriver(const Environment& environment)
    : env_(environment),
      file_(env_.files, join_path(env_.options.dir, env_.options.cluster.config_file), "cluster-file"),
      bus_(env_.io, env_.clock, *this),
      resolver_(env_.io),
      timer_(env_.io) {}

ClusterDriver::~ClusterDriver() = default;

// --- The start.

Result<> ClusterDriver::open() {
  const std::string& path = file_.path();
  const auto locked = file_.lock();
  if (!locked) return std::unexpected(locked.error());
  if (!*locked)
    return fail("{} belongs to another node that is running: each needs a cluster-config-file of its own", path);
  const auto text = file_.read();
  if (!text) return std::unexpected(text.error());
  auto opened = cluster::Cluster::open(*text, cluster_options(env_.options), system_random(),
                                       {.now = env_.clock.now(), .wall = env_.clock.wall_now()});
  if (!opened) return fail("{}: {}", path, opened.error().text);
  core_ = std::move(*opened);
  role_.emplace(*core_, env_.replication.role(), env_.replication.stream(), static_cast<ClusterRole::Host&>(*this));
  bus_port_ = cluster_bus_port(env_.options);
  tls_bus_ = env_.options.tls.cluster;
  configure();
  if (auto listening = bus_.listen(env_.options.bind, bus_port_, env_.options.tcp_backlog); !listening) {
    return fail("the cluster bus has no port: {}", listening.error().text);
  }
  role_->prepare();
  return {};
}

std::optional<Endpoint> ClusterDriver::primary() const {
  const std::optional<cluster::FollowPrimary> primary = core_->primary_to_follow();
  return primary ? std::optional(primary->address) : std::nullopt;
}

Result<> ClusterDriver::start() {
  for (int db = 1; db < node_->keys().database_count(); ++db) {
    if (node_->keys().key_count(db) == 0) continue;
    return fail("cluster mode supports only database 0, but there are {} keys in database {}",
                node_->keys().key_count(db), db);
  }
  role_->start();
  finish_saving();
  // A member that cannot save what it has heard during the load continues, as it would later.
  const bool fatal = save_error_ && table().members().size() == 1;
  return fatal ? fail("nodes.conf cannot be written: {}", save_error_->text) : Result<>();
}

Result<> ClusterDriver::check_options() const {
  if (env_.options.tls.cluster != tls_bus_) {
    return fail("the cluster bus cannot switch between TLS and plain text while it runs. Stop the whole cluster first");
  }
  if (cluster_bus_port(env_.options) != bus_port_) {
    return fail("this would move the cluster bus from port {}, which needs a restart unless cluster-port is set",
                bus_port_);
  }
  return {};
}

void ClusterDriver::configure() {
  const NodeOptions& options = env_.options;
  bus_.configure({.source_ip = options.bind_source_addr,
                  .encryption = options.tls.cluster ? &env_.encryption : nullptr,
                  .most_unsent_bytes = options.cluster.link_sendbuf_limit});
  if (core_ != nullptr) core_->configure(cluster_options(options));
}

// --- Events.

cluster::Surroundings ClusterDriver::around() const {
  const PrimaryLink& link = env_.replication.primary_link();
  cluster::Surroundings around;
  around.now = env_.clock.now();
  around.wall = env_.clock.wall_now();
  around.has_keys = node_->keys().key_count(0) > 0;
  around.loading = node_->loading().has_value();
  around.synced = link.machine().synced();
  around.skipped_commands = env_.replication.unapplied().count() > 0;
  around.link_down_since = link.machine().down_since();
  around.replicas_read_open_slots = env_.replication.sender().open_slot_readers().all;
  around.replica_arrivals = env_.replication.sender().open_slot_arrivals();
  role_->describe(around);
  return around;
}

LinkId ClusterDriver::accepted(const std::string& peer_ip, const std::string& local_ip) {
  const LinkId link = core_->new_link();
  act(core_->accepted(link, peer_ip, local_ip, around()));
  return link;
}

void ClusterDriver::link_up(LinkId link, const std::string& local_ip) { act(core_->link_up(link, local_ip, around())); }

void ClusterDriver::link_down(LinkId link, cluster::LinkEnd how) { act(core_->link_down(link, how, around())); }

void ClusterDriver::received(LinkId link, const cluster::Message& message) {
  if (role_->admits(message)) act(core_->received(link, message, around()));
}

void ClusterDriver::tick() {
  if (!joined()) return;
  bus_.tick();
  if (!silent()) {
    end_silence();
    if (running_save_ == nullptr) break_links(std::exchange(lossy_, {}));
  }
  role_->tick();
}

void ClusterDriver::arm_timer() {
  const Instant due = next_look_ = core_->next_deadline();
  if (due >= timer_due_) return;  // the earlier look sets the next one
  timer_due_ = due;
  timer_.start(std::max(due - env_.clock.now(), Nanos(0)), [this] {
    timer_due_ = Instant::max();
    const Instant now = env_.clock.now();
    if (core_->next_deadline() > now) return arm_timer();
    act(core_->advance(around()));
  });
}

// --- Commands.

Result<std::string> ClusterDriver::order(const cluster::Order& order) {
  auto [actions, result] = core_->order(order, around());
  if (const auto* change = std::get_if<cluster::SetSlot>(&order); change && result)
    invalidate_migrating(*node_, *change);
  const bool binds = result && cluster::must_be_saved(order, table().myself().id);
  const bool waits = actions.persist_first != nullptr && (binds || !is_one_of_many(order));
  Actions once_saved;
  if (binds) once_saved.role = std::exchange(actions.role, std::nullopt);
  act(std::move(actions));
  if (waits) finish_saving();
  if (!binds) return result;
  if (!save_error_) {
    act(std::move(once_saved));
    return result;
  }
  const std::string why = save_error_->text;
  act(core_->take_back(around()));
  return fail("ERR error saving the cluster node config: {}", why);
}

void ClusterDriver::key_migrated(unsigned slot) {
  core_->key_migrated(slot, env_.clock.now());
  arm_timer();
}

void ClusterDriver::copy_open_slots(const cluster::SlotStates& states) {
  if (role_->changing()) return;  // they are those of the previous primary
  core_->copy_open_slots(states, env_.clock.now());
  for (const cluster::SetSlot& change : states.slots) invalidate_migrating(*node_, change);
  arm_timer();
}

void ClusterDriver::publish(std::string_view channel, std::string_view message, bool to_shard) {
  if (!joined()) return;
  act(core_->publish({std::string(channel), std::string(message)}, to_shard, around()));
}

void ClusterDriver::leave() {
  if (!joined()) return;
  act(core_->leave(around()));
}

void ClusterDriver::kill_links(const cluster::NodeId& member, bool to, bool from) {
  act(core_->kill_links(member, to, from, around()));
}

std::vector<ClusterControl::LinkRow> ClusterDriver::links() const {
  std::vector<LinkRow> rows;
  for (const cluster::LinkFacts& facts : core_->links()) {
    const ClusterBus::Buffer buffer = bus_.buffer(facts.link);
    rows.push_back({.facts = facts,
                    .waits_for_room = buffer.unsent_bytes > 0,
                    .buffer_allocated = buffer.unsent_bytes,
                    .buffer_used = buffer.unsent_bytes});
  }
  return rows;
}

// --- Actions.

void ClusterDriver::act(Actions actions) {
  empty_returned_slots();
  role_->before_sending(actions);
  carry_out(actions.sends);
  if (actions.persist_first != nullptr) {
    content_ = std::move(actions.persist_first);
    content_binds_ = content_binds_ || actions.binding;
  }
  carry_out(actions.after_persist);
  if (content_ != nullptr && running_save_ == nullptr) save();
  finish(actions);
  arm_timer();
}

void ClusterDriver::save() {
  behind_save_ = std::exchange(behind_content_, {});
  save_binds_ = std::exchange(content_binds_, false);
  running_save_ = std::make_shared<Instant>(env_.clock.now());
  const auto done = [this, executor = env_.io.get_executor(),
                     save = std::weak_ptr(running_save_)](const Result<>& result) {
    boost::asio::post(executor, [this, save, result] {
      if (!save.expired()) saved(result);  // otherwise finish_saving() has handled it, or the driver is gone
    });
  };
  file_.write_in_background(*std::exchange(content_, nullptr), done);
}

void ClusterDriver::saved(const Result<>& result) {
  const Nanos took = env_.clock.now() - *running_save_;
  running_save_.reset();
  if (took > kSlowSave) {
    log::warning("Saving {} took {} ms: the cluster waits for a slow disk", file_.path(),
                 std::chrono::duration_cast<Millis>(took).count());
  }
  if (!result && !save_error_) {
    log::warning(
        "The cluster's state cannot be saved. Votes and other messages that depend on it are withheld until it "
        "is: {}",
        result.error().text);
  } else if (result && save_error_) {
    log::notice("The cluster's state can be saved again");
  }
  save_error_ = result ? std::nullopt : std::optional(result.error());
  std::vector<cluster::SendBytes> sends = std::exchange(behind_save_, {});
  if (!result && content_ != nullptr) {  // has all that this one had
    std::ranges::move(behind_content_, std::back_inserter(sends));
    behind_content_ = std::move(sends);
    content_binds_ = content_binds_ || save_binds_;
    return save();
  }
  std::set<LinkId> broken = std::exchange(lossy_, {});
  for (cluster::SendBytes& send : sends) {
    kept_back_bytes_ -= send.bytes->size();
    if (result) {
      transmit(std::move(send));
    } else {
      broken.insert(send.link);
    }
  }
  if (content_ != nullptr) save();
  if (!result) act(core_->persist_failed(save_binds_, around()));
  break_links(std::move(broken));
}

// Who waits for a message that has not left on one of these links must not wait for ever.
void ClusterDriver::break_links(std::set<LinkId> links) {
  for (const LinkId link : links) {
    bus_.close(link);
    act(core_->link_down(link, cluster::LinkEnd::lost, around()));
  }
}

// A message shows this node's votes, epochs and slots, so it must not overtake a save of these.
void ClusterDriver::carry_out(std::vector<cluster::Effect>& effects) {
  for (cluster::Effect& effect : effects) {
    if (auto* message = std::get_if<cluster::SendBytes>(&effect))
      message->bytes = unsent_.count(std::move(message->bytes));
    if (const auto* connect = std::get_if<cluster::ConnectLink>(&effect)) {
      bus_.connect(connect->link, connect->ip, connect->port);
    } else if (const auto* close = std::get_if<cluster::CloseLink>(&effect)) {
      bus_.close(close->link);
    } else if (auto& send = std::get<cluster::SendBytes>(effect); content_ != nullptr && content_binds_) {
      keep_back(behind_content_, std::move(send));
    } else if (running_save_ != nullptr && save_binds_) {
      keep_back(behind_save_, std::move(send));
    } else {
      transmit(std::move(send));
    }
  }
}

bool ClusterDriver::silent() const {
  return node_->admission().write_waits().disk_hangs && role_->silent_with_hung_disk(env_.clock.now());
}

void ClusterDriver::transmit(cluster::SendBytes send) {
  if (silent()) return keep_back(behind_hang_, std::move(send));
  end_silence();
  bus_.send(send.link, std::move(send.bytes));
}

void ClusterDriver::end_silence() {
  for (cluster::SendBytes& send : std::exchange(behind_hang_, {})) {
    kept_back_bytes_ -= send.bytes->size();
    bus_.send(send.link, std::move(send.bytes));
  }
}

// While a disk hangs, links lose messages rather than that memory grows.
void ClusterDriver::keep_back(std::vector<cluster::SendBytes>& queue, cluster::SendBytes send) {
  if (kept_back_bytes_ + send.bytes->size() > kMaxKeptBackBytes) {
    lossy_.insert(send.link);
    return;
  }
  kept_back_bytes_ += send.bytes->size();
  queue.push_back(std::move(send));
}

void ClusterDriver::finish(Actions& actions) {
  role_->apply(actions);
  if (actions.open_slots) replicate(*actions.open_slots);
  auto& pubsub = node_->server().pubsub;
  if (!actions.closed_slots.empty()) {
    node_->invalidations().forget_slots(actions.closed_slots);
    pubsub.end_shard_channels(
        [&actions](std::string_view channel) { return actions.closed_slots.has(cluster::slot_of(channel)); });
  }
  for (const auto& [publication, to_shard] : actions.publications) {
    to_shard ? pubsub.publish_shard(publication.channel, publication.message)
             : pubsub.publish(publication.channel, publication.message);
  }
  for (const std::string& hostname : actions.look_ups) look_up(hostname);
  for (const Notice& notice : actions.notices) report(notice);
}

void ClusterDriver::replicate(const cluster::SlotStates& states) {
  using To = cluster::SetSlot::To;
  ReplicationLog& stream = env_.replication.stream();
  // Redis treats CLUSTER SETSLOT from its primary as an error, and may be configured to stop then.
  if (const OpenSlotReaders readers = env_.replication.sender().open_slot_readers(); readers.all && readers.setslot) {
    for (const cluster::SetSlot& state : states.slots) {
      const std::string slot = std::to_string(state.slot);
      std::vector<std::string_view> argv{"CLUSTER", "SETSLOT", slot, "STABLE"};
      if (state.to == To::migrating || state.to == To::importing) {
        argv.back() = state.to == To::migrating ? "MIGRATING" : "IMPORTING";
        argv.push_back(state.node.view());
      }
      stream.feed({Effect::kNoDb, argv});
    }
  }
  stream.feed_open_slots(cluster::slot_states_text(states));
}

void ClusterDriver::look_up(const std::string& hostname) {
  resolver_.look_up(hostname, [this, hostname](const net::Resolver::Addresses& found) {
    std::vector<std::string> ips;
    if (found) {
      for (const auto& address : *found) ips.push_back(address.to_string());
    }
    act(core_->resolved(hostname, ips, around()));
  });
}

void ClusterDriver::report(const Notice& notice) { log::write(notice.level, notice.text); }

// --- The keys.

bool ClusterDriver::in_command() const { return !node_->admission().busy().empty(); }

cluster::SlotSet ClusterDriver::slots_with_keys() const { return VisibleKeys(*node_).slots_with_keys(); }

void ClusterDriver::flush() {
  node_->keys().flush(-1, Keyspace::Free::lazily);
  constexpr std::string_view kFlushAll[] = {"FLUSHALL"};
  node_->effects().push_always({0, kFlushAll});
  node_->pass_on_removals();
  node_->role_control().flushed(true);
  node_->persistence().flushed_all();
}

void ClusterDriver::discard_keys(const cluster::SlotSet& slots) {
  lost_slots_->add(slots);
  node_->foreign_migrations().abort_imports();
}

// A slot that takes keys again must not show its old ones.
void ClusterDriver::empty_returned_slots() {
  if (!joined()) return;
  cluster::SlotSet returned = role_->take_returned_slots();
  if (returned.empty() && !lost_slots_->waiting()) return;
  lost_slots_->left().for_each([&](unsigned slot) {
    if (cluster::stores(table(), slot)) returned.add(slot);
  });
  lost_slots_->add(returned);
  lost_slots_->finish(returned);
}

// --- The shutdown.

void ClusterDriver::close() {
  finish_saving();
  if (auto state = core_->unsaved_state(around())) {
    content_ = std::make_shared<const std::string>(std::move(*state));
    save();
    finish_saving();
  }
}

void ClusterDriver::finish_saving() {
  while (running_save_ != nullptr) saved(file_.finish());
}

}  // namespace holdfast::node
