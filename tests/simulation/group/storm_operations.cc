// What operators and platforms do during and after a storm in a strict group. Each storm has one kind of operation.
#include <algorithm>
#include <utility>

#include "common/quorum/majority.h"
#include "sentinel/core/rules/keeper_id.h"
#include "tests/simulation/group/group_world.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation {

// --- Sentinels.

// One sentinel, a majority or all of them lose what they know.
void GroupWorld::disturb_sentinels() {
  const size_t counts[] = {1, majority_of(main_.sentinels.size()), main_.sentinels.size()};
  Hosts chosen = shuffled(main_.sentinels);
  chosen.resize(counts[random().below(std::size(counts))]);
  storm_.has_lost_keepers = true;
  switch (random().below(7)) {
    case 0:
      for (const size_t host : shape_.joined ? Hosts() : chosen) monitor_again(host, main_.nodes.front());
      return;
    case 1:
      for (const size_t host : chosen) {
        if (sentinel_at(host).is_running(now())) reset_sentinel(host);
      }
      return;
    case 2:
    case 3:
      for (const size_t host : chosen) return_sentinel_files(host);
      return;
    case 4:
      wipe_voter(chance(0.5) ? main_.nodes.front() : any_of(main_.nodes));  // The templates name the first node.
      for (const size_t host : chance(0.5) ? chosen : Hosts()) lose_sentinel_files(host);
      return;
    default:
      for (const size_t host : chosen) lose_sentinel_files(host);
      if (chance(0.5)) run_for(Seconds(6));  // time for a rebuild
  }
}

void GroupWorld::reset_sentinel(size_t host) {
  note("s{} is reset", host);
  sentinel_at(host).perform(sentinel_at(host).core().reset(main_.name, now()).actions);
}

void GroupWorld::lose_sentinel_files(size_t host) {
  SentinelProcess& process = sentinel_at(host);
  if (!process.up) return;
  process.crash();
  auto& files = storm_.lost_files[host] = {};
  for (const std::string& path : process.files().paths()) files[path] = process.files().content(path);
  hosts_[host].has_sentinel_config = false;
  start_sentinel(host, main_);
}

// The keeper that was lost returns with all its promises, and takes the place of its successor.
void GroupWorld::return_sentinel_files(size_t host) {
  const auto lost = storm_.lost_files.extract(host);
  if (!lost) return;
  note("s{} returns with its old files", host);
  SentinelProcess& process = sentinel_at(host);
  process.crash();
  for (const std::string& path : process.files().paths()) (void)process.files().remove(path);
  (void)process.files().sync_directory("etc");  // or the next crash would apply these removals to the old files
  for (const auto& [path, content] : lost.mapped()) process.files().put(path, content);
  forget_sentinel_state(host);
  process.start();
}

void GroupWorld::monitor_again(size_t host, size_t primary) {
  SentinelProcess& process = sentinel_at(host);
  if (!process.is_running(now())) return;
  note("s{} removes the group and monitors it again", host);
  // An operator would repeat a command that fails.
  const bool crashes_on_save = std::exchange(storm_.crashes_on_save, false);
  process.files().clear_failures();
  forget_sentinel_state(host);
  process.monitor_anew(main_.name, node(primary).address, static_cast<uint32_t>(majority_of(main_.sentinels.size())));
  const std::string settings[] = {"down-after-milliseconds", std::to_string(shape_.down_after.count()),
                                  "failover-timeout",        "15000",
                                  "newest-data-timeout",     std::to_string(shape_.newest_data_timeout.count())};
  process.perform(process.core().set(main_.name, settings, now()).actions);
  storm_.crashes_on_save = crashes_on_save;
}

// --- Nodes.

void GroupWorld::wipe_any_voter() { wipe_voter(any_of(main_.nodes)); }

void GroupWorld::wipe_voter(size_t host) {
  if (!node(host).up || (!can_spare(host) && excuse("needed_voter_keeps_its_volume"))) return;
  restart(host, Crash::killed, between(10, 3000));
  storm_.has_lost_voter = true;
  terms_.may_found_again |= !shape_.joined && terms_.operation == &GroupWorld::disturb_sentinels;
  node(host).wipe();
}

void GroupWorld::lend_any_address() { lend_address(any_of(main_.nodes)); }

// The primary of another group takes a node's address for a while. Only a joined group needs a name of its own.
void GroupWorld::lend_address(size_t host) {
  if (!node(host).up || hosts_.size() >= kMostHosts / 2) return;
  crash_voter(host, Crash::killed, Seconds(60));
  if (node(host).up) return;
  start_stranger(node(host).address.host, shape_.joined ? "other" : main_.name, {.strict = !shape_.joined});
  storm_.borrowers[host] = &groups_.back();
  events().after(between(500, 8000), [this, host] { return_address(host); });
}

void GroupWorld::return_address(size_t host) {
  const auto borrower = storm_.borrowers.extract(host);
  if (!borrower) return;
  note("n{} has its address back", host);
  retire(*borrower.mapped());
  add_server(node(host));
  if (!node(host).up) node(host).start();
}

// A node may also lose its address while its promotion is on the way.
void GroupWorld::sending(SentinelProcess& process, Server& server, const sentinel::Request& request) {
  NodeWorld::sending(process, server, request);
  const bool promotes = request.kind == sentinel::Request::Kind::change_role && request.target.host.empty();
  if (!promotes || terms_.operation != &GroupWorld::lend_any_address || !chance(0.3)) return;
  events().after(Nanos(0), [this, host = server.host] {
    if (storm_.is_raging && !node(host).is_stranger()) lend_address(host);
  });
}

// --- The mode.

// One sentinel may miss the pause, and one replica may be in its first sync when it ends.
void GroupWorld::switch_mode_after_storm() {
  run_strict_storm();
  if (failed()) return;
  terms_.switches_mode = terms_.clients_hurry = true;
  const Millis pause = chance(0.5) ? Millis(0) : between(0, 3000);
  if (chance(0.5)) sentinel_at(any_of(main_.sentinels)).stalled_until = now() + pause + between(0, 500);
  note("strict mode is switched off for {} ms", pause.count());
  node(primary_).set_strict(false);
  for (const size_t host : replicas()) node(host).set_strict(false);
  run_for(pause);
  for (const size_t host : replicas()) node(host).set_strict(true);
  if (const size_t late = any_of(replicas()); chance(0.5)) {
    kill(late);
    node(late).wipe();
    if (!sentinel_at(late).up) network().cut_both_ways(late, primary_);
    node(late).start();
    events().after(between(0, 4000), [this] { network().heal(); });
  }
  strict_.allow_founding();
  node(primary_).set_strict(true);
  if (!wait_for_write(Seconds(30))) fail("strict mode does not begin again");
  terms_.clients_hurry = false;
}

// --- What an operator has to do afterwards.

bool GroupWorld::knows_node(size_t sentinel, size_t host) const {
  const Endpoint& address = node(host).address;
  const auto has_address = [&](const sentinel::InstanceFields& fields) {
    return std::ranges::any_of(fields,
                               [&](const auto& field) { return field.first == "ip" && field.second == address.host; });
  };
  const SentinelProcess& process = sentinel_at(sentinel);
  return process.core().primary_address(main_.name) == address ||
         std::ranges::any_of(process.replicas(main_.name), has_address);
}

// After SENTINEL RESET or the loss of their files, classic sentinels may forget the nodes that are unreachable, as Redis's do.
bool GroupWorld::is_forgotten(size_t host) const {
  return !shape_.joined && std::ranges::none_of(main_.sentinels, [&](size_t each) { return knows_node(each, host); });
}

void GroupWorld::introduce_forgotten_nodes() {
  const HoldfastNode* primary = newest_primary();
  if (primary == nullptr || !storm_.has_lost_keepers) return;
  for (const size_t host : main_.nodes) {
    if (host == primary->host || !node(host).up || !is_forgotten(host)) continue;
    excuse("operator_introduces_a_forgotten_node");
    node(host).disk().primary = primary->address;
    const RunId& id = node(host).copy();
    const bool votes = primary->list()->record().has_voter(id) || primary->list()->published().has_voter(id);
    votes ? crash_voter(host, Crash::killed, Millis(10)) : restart(host, Crash::killed, Millis(10));
  }
}

// A node also gives up its voter ID without a crash, when it takes a full sync from a replica. And a voter that all
// sentinels have forgotten is lost to them.
bool GroupWorld::is_lost_voter(const RunId& id) const {
  return std::ranges::none_of(
      main_.nodes, [&](size_t host) { return !node(host).up || (node(host).copy() == id && !is_forgotten(host)); });
}

// Returns whether the storm has caused one of the two situations in which the manual prescribes ACCEPT-LOSS.
bool GroupWorld::needs_operator() {
  const auto is_lost = [this](const RunId& voter) { return is_lost_voter(voter); };
  // A sentinel also loses its keeper ID if it crashes before it has saved a record that names it.
  const auto is_unsaved = [this](const RunId& keeper) {
    return std::ranges::none_of(main_.sentinels, [&](size_t host) {
      const auto& record = hosts_[host].record;
      return record && record->has_keeper(keeper) &&
             sentinel::is_keeper_id_of(keeper, sentinel_at(host).core().run_id());
    });
  };
  const LastRecords* newest = nullptr;
  size_t comparable = 0;
  for (const size_t host : main_.nodes) {
    if (!node(host).up) continue;
    if (node(host).position().epoch > 0) ++comparable;
    const auto& last = node(host).role().strict().kept().records;
    if (last && (newest == nullptr || last->published.newer_than(newest->published))) newest = &*last;
  }
  if (newest != nullptr) {
    storm_.has_lost_voter |=
        std::ranges::any_of(newest->in_force.voters, is_lost) || std::ranges::any_of(newest->published.voters, is_lost);
    storm_.has_lost_keepers |= std::ranges::any_of(newest->published.keepers, is_unsaved);
  } else if (shape_.persistence == Persistence::aof) {
    // After a power failure under everysec, only the sentinels remember a record.
    storm_.has_lost_keepers |= std::ranges::any_of(main_.sentinels, [&](size_t host) {
      const auto& record = hosts_[host].record;
      if (!record) return false;
      const auto unsaved = static_cast<size_t>(std::ranges::count_if(record->keepers, is_unsaved));
      return record->keepers.size() - unsaved < majority_of(record->keepers.size());
    });
  }
  // No node stands in for a voter that was wiped, or that has crashed without appendfsync everysec.
  const auto is_destroyed = [&](const RunId& id) {
    const bool leaves_traces = shape_.persistence == Persistence::aof && !storm_.wiped_ids.contains(id);
    return is_lost(id) && storm_.crashed_ids.contains(id) && !leaves_traces;
  };
  // Neither does one for a voter that gave up its ID without a crash. The others then need a majority with comparable data,
  // which a power failure during their full syncs can take away.
  const auto has_no_stand_in = [&](const RunId& id) {
    return is_destroyed(id) || (is_lost(id) && !storm_.crashed_ids.contains(id));
  };
  const auto has_too_few_files = [&](size_t host) {
    const auto& record = hosts_[host].record;
    if (!record || storm_.crashed_ids.empty()) return false;
    const size_t needed = fences_needed(record->voters.size());
    const auto destroyed = static_cast<size_t>(std::ranges::count_if(record->voters, is_destroyed));
    return record->voters.size() - destroyed < needed ||
           (comparable < needed && std::ranges::any_of(record->voters, has_no_stand_in));
  };
  return (storm_.has_lost_keepers && storm_.has_lost_voter) || std::ranges::any_of(main_.sentinels, has_too_few_files);
}

// The operator asks the sentinels in turn, and names the node with the most promised writes, which are still checked.
void GroupWorld::accept_loss() {
  if (!std::ranges::all_of(main_.nodes, [this](size_t host) { return node(host).up; })) return;
  const size_t best = std::ranges::max(main_.nodes, {}, [this](size_t host) {
    const Writes kept = writes_at(host);
    const auto promised = std::ranges::count_if(main_.promised, [&](uint64_t write) { return kept.contains(write); });
    return std::tuple(promised, node(host).position().epoch, kept.size(), node(host).list() != nullptr);
  });
  // The command can only name a node that the sentinel knows.
  const auto knows_best = [&](size_t host) { return knows_node(host, best); };
  if (terms_.is_strict_storm && !shape_.joined && std::ranges::none_of(main_.sentinels, knows_best)) {
    excuse("operator_introduces_a_forgotten_node");
    for (const size_t host : main_.sentinels) monitor_again(host, best);
    return;
  }
  for (const size_t host : shuffled(main_.sentinels)) {
    SentinelProcess& process = sentinel_at(host);
    const auto verdict = process.core().check_quorum(main_.name);
    if (verdict && serving_node(main_)) continue;
    if (terms_.is_strict_storm && (verdict || !verdict.error().text.contains("ACCEPT-LOSS"))) continue;
    auto [actions, result] =
        process.core().failover(main_.name, {.target = node(best).address, .accepts_loss = true}, now());
    note("an operator has s{} accept a loss at n{}: {}", host, best, result ? "OK" : result.error().text);
    if (result) {
      excuse("operator_accepts_a_loss");
      strict_.accept_loss();
    }
    process.perform(std::move(actions));
    if (result) return;
  }
}

}  // namespace holdfast::simulation
