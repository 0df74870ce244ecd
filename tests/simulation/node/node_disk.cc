// The files of a HoldfastNode: its AOF or RDB file, its state file and its config file.
#include <algorithm>
#include <utility>

#include "common/hello/node_notice.h"
#include "tests/simulation/node/node_world.h"

namespace holdfast::simulation {

void HoldfastNode::Disk::replace_data(const Snapshot& snapshot, node::DataOrigin how) {
  origin = how;
  if (aof) return aof->end_rewrite(aof->begin_rewrite(), snapshot.entries, snapshot.place);
  rdb = snapshot;
}

void HoldfastNode::wipe() {
  world_.note("{} loses its directory", name());
  disk_.states.files.clear();
  disk_.states.full = false;
  disk_.replace_data({}, node::DataOrigin::own);
  late_order.reset();
  world_.wiped(*this);
}

void HoldfastNode::load() {
  Snapshot found = disk_.data();
  running_->data = std::move(found.entries);
  running_->keys_loaded = count_writes(entries());
  if (!found.place.id.is_zero()) {
    role().restore({found.place.id, found.place.offset, found.place.db});
    running_->forked_at = found.place.offset;
    if (!role().is_replica() && fault_->has(ReplicationBug::keeps_its_id)) stream().change_id(found.place.id);
  }
  const bool begins_branch = role().loaded(!found.is_torn, std::exchange(disk_.origin, node::DataOrigin::own));
  if (begins_branch) save();  // a real node notes the new position of its files in the state file
}

void HoldfastNode::save() {
  if (running_->records) record();  // The snapshot has the writes of this turn too.
  if (persistence_ != Persistence::none) disk_.replace_data(snapshot(), node::DataOrigin::own);
}

Aof::Place HoldfastNode::place() const {
  const auto at = role().saved_position();
  return at ? Aof::Place{at->id, at->offset, at->stream_db, running_->recorded, running_->recorded_db} : Aof::Place{};
}

void HoldfastNode::record() {
  running_->recorded = stream().offset();
  running_->recorded_db = place().db;
}

Nanos HoldfastNode::sync_delay() {
  return std::max<Nanos>(world_.sync_time() + disk_.slow_by, disk_.busy_until - world_.now());
}

// Syncs overlap, and they complete even while the process is stalled.
void HoldfastNode::flush_aof() {
  if (std::exchange(running_->records, false)) record();
  if (!disk_.aof || world_.now() < running_->writes_blocked_until) return;
  const bool fails =
      disk_.states.full && !disk_.aof->rewriting() && running_->recorded != disk_.aof->written().recorded;
  if (std::exchange(running_->aof_has_failed, fails) != fails) {
    world_.note("the AOF of {} {}", name(), fails ? "has no room" : "is written again");
    if (fails) disconnect_waiting();
    aof_synced();
  }
  const auto version = fails ? std::nullopt : disk_.aof->append(entries(), place());
  if (!version) return;
  world_.events().after(sync_delay(),
                        [this, meant = incarnation, version = *version, number = ++running_->syncs.requested] {
                          if (!is_alive(meant)) return;
                          disk_.aof->synced(version);
                          running_->syncs.done = std::max(running_->syncs.done, number);
                          execute(world_.events(), meant, [this] {
                            aof_synced();
                            end_turn();
                          });
                        });
}

void HoldfastNode::block_writes(Nanos duration) {
  running_->writes_blocked_until = world_.now() + duration;
  in_turn_after(duration, [] {});
}

void HoldfastNode::set_disk_full(bool full) {
  disk_.states.full = full;
  if (up) in_turn_after(Nanos(0), [] {});
}

bool HoldfastNode::survives_kill() const {
  if (!is_strict_member() || !disk_.aof || disk_.aof->rewriting() || disk_.states.full || !memory_.record) return false;
  return disk_.aof->written().recorded >= memory_.record->number &&
         std::ranges::any_of(disk_.states.files, [&](const auto& file) { return file.second.contains(copy().view()); });
}

void HoldfastNode::measure_waits() {
  if (running_->meter) return;
  running_->meter.emplace();
  sample_waits(world_.now());
}

void HoldfastNode::sample_waits(Instant due) {
  const Instant now = world_.now();
  node::WaitMeter& meter = *running_->meter;
  meter.add({.aof = running_->syncs,
             .voters = role().strict().awaited_from_voters(),
             .late = now - due,
             .busy = running_->busy_until - due},
            now);
  role().strict().set_disk_stalls(meter.waits().disk_stalls);
  if (!role().is_replica() && meter.take_prompt(now)) tell_sentinels(std::string(kSlowNotice));
  in_turn_after(node::WaitMeter::kPeriod, [this, next = now + node::WaitMeter::kPeriod] { sample_waits(next); });
}

void HoldfastNode::aof_synced() {
  role().strict().aof_synced();
  running_->link.aof_synced();
}

// As in a real node, the AOF is turned off before the dataset is replaced, and rewritten afterwards.
void HoldfastNode::replace_data(Dataset data, const Aof::Place& at) {
  if (persistence_ == Persistence::rdb) disk_.rdb = {data, at};
  if (disk_.aof) {
    in_turn_after(sync_delay(), [this, rewrite = disk_.aof->begin_rewrite()] {
      record();
      disk_.aof->end_rewrite(rewrite, entries(), place());
      aof_synced();
    });
    aof_synced();
  }
  running_->data = std::move(data);
  running_->data_since = world_.now();
}

void HoldfastNode::restore(uint64_t number) {
  role().data_replaced();
  const uint64_t epoch = epoch_of(entries());
  running_->data = {next_write({}, number, 0, stream().offset())};
  running_->data.front().epoch = epoch;
  save();
  aof_synced();
  role().restore_saved();
}

std::optional<node::RoleHost::AofProgress> HoldfastNode::aof_progress() const {
  if (!disk_.aof) return std::nullopt;
  return AofProgress{node::AofOffset{entries().size()}, node::AofOffset{disk_.aof->synced_entries()},
                     !disk_.aof->rewriting()};
}

std::optional<int64_t> HoldfastNode::durable_replication_offset() const {
  const bool whole =
      disk_.aof && !disk_.aof->rewriting() && !running_->aof_has_failed && role().state() != node::RoleState::loading;
  return fault_->durable(whole ? std::optional(disk_.aof->on_disk().offset) : std::nullopt, running_->stream.offset());
}

const std::optional<node::VoterState>& HoldfastNode::saved_voter() const {
  if (disk_.states.files == state_files_) return state_;
  state_files_ = disk_.states.files;
  test::MemoryStateStore store = disk_.states;
  node::MemberFile file(store, config_);
  file.load();
  return state_ = node::parse_voter_state(file.section(node::VoterState::kSection));
}

void HoldfastNode::save_voter(const node::VoterState& state) {
  node::MemberFile file(disk_.states, config_);
  file.load();
  (running_ ? running_->member_file : file).put_section(node::VoterState::kSection, text_of(state));
}

std::optional<DataPosition> HoldfastNode::position_on_disk() const {
  if (!disk_.aof || !saved_voter()) return std::nullopt;
  const int64_t offset = disk_.aof->on_disk().recorded;
  if (offset < saved_voter()->synced) world_.fail("{} claims to have synced more than its AOF has", name());
  const auto promise = saved_voter()->copy.at(offset);
  return promise ? std::optional(DataPosition{promise->marked, offset}) : std::nullopt;
}

void HoldfastNode::rewrite_config() {
  if (!saves_role) return;
  disk_.primary = role().is_replica() && !role().recovering() ? std::optional(role().primary()) : std::nullopt;
}

}  // namespace holdfast::simulation
