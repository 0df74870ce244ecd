// The operational events of StrictWorld. Each history has one kind of them, because some combinations defeat any protocol:
// if the sentinels and the node that their template names are wiped together, nothing shows that there ever was a group.
#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "common/quorum/majority.h"
#include "sentinel/core/rules/keeper_id.h"
#include "tests/simulation/strict/strict_world.h"

namespace holdfast::simulation {

namespace {

bool lists_replica(SentinelProcess& process, const HoldfastNode& node) {
  return std::ranges::any_of(process.replicas("g"), [&](const sentinel::InstanceFields& fields) {
    return std::ranges::any_of(
        fields, [&](const auto& field) { return field.first == "ip" && field.second == node.address.host; });
  });
}

}  // namespace

std::string StrictWorld::sentinel_template(size_t index) const {
  std::string text = fmt::format(
      "port 26379\nsentinel monitor g {} 6379 {}\nsentinel down-after-milliseconds g {}\n"
      "sentinel failover-timeout g 10000\n",
      nodes_[0]->address.host, shape_.sentinels / 2 + 1, shape_.down_after.count());
  if (mistake_ == Mistake::recovers_at_once) text += "sentinel newest-data-timeout g 0\n";
  return shape_.fixed_ids ? text + fmt::format("sentinel myid {:040}\n", index + 1) : text;
}

void StrictWorld::one_operation() {
  HoldfastNode& node = *nodes_[random().below(nodes_.size())];
  const auto with_sentinels = [this](const auto& action) {
    const size_t counts[] = {1, sentinels_.size() / 2 + 1, sentinels_.size()};
    const size_t first = random().below(sentinels_.size()), count = counts[random().below(std::size(counts))];
    for (size_t i = 0; i < count; ++i) action(*sentinels_[(first + i) % sentinels_.size()]);
  };
  const auto reset = [this](SentinelProcess& process) {
    if (!process.is_running(now())) return;
    note("s{} is reset", process.index());
    process.perform(process.core().reset("g", now()).actions);
  };
  if (shape_.operations == Operations::nodes) return wipe(node);
  if (shape_.operations == Operations::addresses) return reuse_address(node);
  if (shape_.operations != Operations::sentinels) return;
  has_lost_keepers_ = true;
  switch (random().below(7)) {
    case 0:
      return with_sentinels([this](SentinelProcess& process) { monitor_again(process, *nodes_[0]); });
    case 1:
      return with_sentinels(reset);
    case 2:
    case 3:
      return with_sentinels([this](SentinelProcess& process) { bring_back_files(process); });
    case 4:
      if (&node != nodes_[0].get()) wipe(node);
      return;
    default:
      with_sentinels([this](SentinelProcess& process) { lose_files(process); });
      if (chance(0.5)) run_for(Seconds(6));  // time for a rebuild
  }
}

// --- Sentinels.

void StrictWorld::lose_files(SentinelProcess& process) {
  if (!process.up) return;
  note("s{} is redeployed without its files", process.index());
  process.crash();
  auto& files = lost_files_[process.index()];
  files.clear();
  for (const std::string& path : process.files().paths()) files[path] = process.files().content(path);
  records_.erase(process.index());
  process.redeploy(sentinel_template(process.index()));
}

// The keeper that was lost returns with all its promises, and takes the place of its successor.
void StrictWorld::bring_back_files(SentinelProcess& process) {
  const auto lost = lost_files_.extract(process.index());
  if (!lost) return;
  note("s{} returns with its old files", process.index());
  process.crash();
  for (const std::string& path : process.files().paths()) (void)process.files().remove(path);
  (void)process.files().sync_directory("etc");  // or the next crash would apply these removals to the old files
  for (const auto& [path, content] : lost.mapped()) process.files().put(path, content);
  records_.erase(process.index());
  process.start();
}

void StrictWorld::monitor_again(SentinelProcess& process, const HoldfastNode& primary) {
  if (!process.is_running(now())) return;
  note("s{} removes the group and monitors it again", process.index());
  const double crash_on_save = std::exchange(crash_on_save_, 0);  // an operator would repeat the commands
  process.monitor_anew("g", primary.address, static_cast<uint32_t>(shape_.sentinels / 2 + 1));
  const std::string settings[] = {"down-after-milliseconds", std::to_string(shape_.down_after.count()),
                                  "failover-timeout", "10000"};
  process.perform(process.core().set("g", settings, now()).actions);
  crash_on_save_ = crash_on_save;
  records_.erase(process.index());
}

// --- Nodes.

void StrictWorld::wipe(HoldfastNode& node) {
  if (!node.is_strict_member() || !may_lose(node)) return;
  invariants_.wiped(node.copy());
  crash(node, HoldfastNode::Crash::killed, false, between(10, 3000));
  has_lost_voter_ = true;
  last_voter_ids_.erase(node.host);
  node.wipe();
}

void StrictWorld::reuse_address(HoldfastNode& node) {
  const auto knows_group = [](const auto& each) { return each->is_strict_member() && each->role().identity().group; };
  const auto has_group_id = [this](const auto& process) {
    if (!process->up) return false;
    const auto fields = process->core().primary_fields("g", now());
    return std::ranges::any_of(*fields,
                               [](const auto& field) { return field.first == "group-id" && !field.second.empty(); });
  };
  if (!std::ranges::all_of(nodes_, knows_group) || !std::ranges::all_of(sentinels_, has_group_id)) return;
  crash(node, HoldfastNode::Crash::killed, false, Seconds(60));
  if (node.up) return;
  note("another group's primary takes the address of {}", node.name());
  own_disks_[node.host] = node.disk();
  node.wipe();
  node.disk().primary.reset();
  node.group = 1;
  node.start();
  // The other group has the same name and has had more failovers.
  const RunId sentinel = RunId::random(random());
  const GroupRecord record{.epoch = 1000, .voters = {node.copy()}, .keepers = {sentinel}};
  for (const Words& words :
       {Words{"SLAVEOF", "FENCE", "1000", sentinel.str()},
        Words{"SLAVEOF", "NO", "ONE", "1000", sentinel.str(), text_of(node.position()), text_of(record)},
        Words{"SLAVEOF", "GROUP", "-", "1000", node.stream().id().str(), "g", "-"}}) {
    const node::ProtocolReply reply = node.obey(words);
    if (reply.kind == node::ProtocolReply::Kind::error) fail("the stranger cannot start: {}", reply.text);
  }
  node.after(events(), between(500, 8000), [this, &node] { end_reuse(node); });
}

// A node may also lose its address while its promotion is on the way.
void StrictWorld::sending(SentinelProcess& process, Server& server, const sentinel::Request& request) {
  NodeWorld::sending(process, server, request);
  const bool promotes = request.kind == sentinel::Request::Kind::change_role && request.target.host.empty();
  if (!promotes || !faulty_time_ || shape_.operations != Operations::addresses || !chance(0.3)) return;
  events().after(Nanos(0), [this, host = server.host] {
    if (faulty_time_) reuse_address(node(host));
  });
}

void StrictWorld::end_reuse(HoldfastNode& node) {
  if (!node.is_stranger()) return;
  note("{} has its address back", node.name());
  node.crash(HoldfastNode::Crash::killed, false);
  node.disk() = own_disks_[node.host];
  node.group = 0;
  start(node);
}

// --- The mode. One sentinel may miss the pause, and one replica may be in its first sync when it ends.

void StrictWorld::switch_off_and_on() {
  HoldfastNode& primary = *newest_primary();
  SentinelProcess& absent = *sentinels_[random().below(sentinels_.size())];
  const Nanos pause = chance(0.5) ? Nanos(0) : between(0, 3000);
  if (chance(0.5)) absent.stalled_until = now() + pause + between(0, 500);
  note("strict mode is switched off for {} ms", count_ms(pause));
  primary.set_strict(false);
  for (auto& node : nodes_) {
    if (node.get() != &primary) node->set_strict(false);
  }
  run_for(pause);
  for (auto& node : nodes_) {
    if (node.get() != &primary) node->set_strict(true);
  }
  if (HoldfastNode& late = *nodes_[(primary.host + 1) % nodes_.size()]; chance(0.5)) {
    note("{} is replaced, and cannot reach the primary for a while", late.name());
    late.crash(HoldfastNode::Crash::killed, false);
    late.wipe();
    if (!shape_.together) network().cut_both_ways(late.host, primary.host);
    late.start();
    events().after(between(0, 4000), [this] { network().heal(); });
  }
  invariants_.allow_founding();
  primary.set_strict(true);
  std::string why;
  if (!wait_for_write(Seconds(30))) fail("strict mode does not begin again");
  if (!wait_for_agreement(&why) && !failed()) fail("no agreement after strict mode has begun again: " + why);
}

// --- What an operator has to do afterwards.

// After SENTINEL RESET or the loss of their files, sentinels may forget the nodes that are unreachable, as Redis's do.
bool StrictWorld::is_forgotten(const HoldfastNode& node) const {
  return std::ranges::none_of(sentinels_, [&](const auto& process) { return lists_replica(*process, node); });
}

void StrictWorld::introduce_forgotten_nodes() {
  const HoldfastNode* primary = newest_primary();
  if (primary == nullptr || !has_lost_keepers_) return;
  for (auto& node : nodes_) {
    if (node.get() == primary || !is_forgotten(*node)) continue;
    node->disk().primary = primary->address;
    const node::VoterList& list = *primary->list();
    if (node->up && !list.record().has_voter(node->copy()) && !list.published().has_voter(node->copy())) {
      restart(*node, HoldfastNode::Crash::killed, false, Millis(10));
    } else {
      crash(*node, HoldfastNode::Crash::killed, false, Millis(10));
    }
  }
}

// This is allowed only if a voter and keepers were both lost, and if CKQUORUM asks for it. The operator names a node that has
// every acknowledged write, so the guarantee is still checked. If a primary still commits writes, that can only be the primary.
bool StrictWorld::accept_loss() {
  // A node also gives up its voter ID without a crash, when it takes a full sync from a replica. And a voter that all
  // sentinels have forgotten is lost to them.
  const auto is_replaced = [this](const RunId& voter) {
    return std::ranges::none_of(nodes_, [&](const auto& node) {
      if (!node->up) return true;
      const bool is_configured = sentinels_[0]->core().primary_address("g") == node->address;
      return node->copy() == voter && (is_configured || !is_forgotten(*node));
    });
  };
  // A sentinel also loses its keeper ID if it crashes before it has saved a record that names it.
  const auto is_unsaved = [this](const RunId& keeper) {
    return std::ranges::none_of(records_, [&](const auto& saved) {
      return saved.second.has_keeper(keeper) &&
             sentinel::is_keeper_id_of(keeper, sentinels_[saved.first]->core().run_id());
    });
  };
  const LastRecords* newest = nullptr;
  for (const auto& node : nodes_) {
    if (!node->up) continue;
    const auto& last = node->role().strict().kept().records;
    if (last && (newest == nullptr || last->published.newer_than(newest->published))) newest = &*last;
  }
  if (newest != nullptr) {
    has_lost_voter_ |= std::ranges::any_of(newest->in_force.voters, is_replaced) ||
                       std::ranges::any_of(newest->published.voters, is_replaced);
    has_lost_keepers_ |= std::ranges::any_of(newest->published.keepers, is_unsaved);
  }
  // No node stands in for a voter that gave up its ID without a crash. The others then need a majority with comparable data,
  // which a power failure during their full syncs can take away.
  const auto has_too_few_files = [&](const GroupRecord& record) {
    const auto gave_up = [&](const RunId& voter) { return is_replaced(voter) && !crashed_ids_.contains(voter); };
    const size_t comparable =
        std::ranges::count_if(nodes_, [](const auto& node) { return node->position().epoch > 0; });
    return !crashed_ids_.empty() && std::ranges::any_of(record.voters, gave_up) &&
           comparable < fences_needed(record.voters.size());
  };
  const bool needs_operator =
      (has_lost_keepers_ && has_lost_voter_) || std::ranges::any_of(records_ | std::views::values, has_too_few_files);
  if (failed() || !needs_operator || outcome_.accepted_losses > 0) return false;
  const auto rank = [](const HoldfastNode& node) { return std::pair(node.position(), node.list() != nullptr); };
  const HoldfastNode* best = nullptr;
  for (const auto& node : nodes_) {
    if (node->up && invariants_.has_all_committed(*node) && (best == nullptr || rank(*node) > rank(*best)))
      best = node.get();
  }
  const auto verdict = sentinels_[0]->core().check_quorum("g");
  if (best == nullptr || verdict || !verdict.error().text.contains("ACCEPT-LOSS")) return false;
  ++outcome_.accepted_losses;
  // The command can only name a node that the sentinel knows.
  if (!lists_replica(*sentinels_[0], *best) && sentinels_[0]->core().primary_address("g") != best->address) {
    for (const auto& process : sentinels_) monitor_again(*process, *best);
    if (wait_for_write(Seconds(30))) return true;
  }
  note("an operator accepts a loss at {}", best->name());
  invariants_.allow_founding();
  sentinels_[0]->failover("g", {.target = best->address, .accepts_loss = true});
  // Without an AOF, the new primary needs a replica before it can commit.
  if (!shape_.logs && !wait_for_write(Seconds(10))) introduce_forgotten_nodes();
  return true;
}

}  // namespace holdfast::simulation
