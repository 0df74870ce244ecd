// Reports what the nodes and sentinels of a strict main group do to the invariants of strict/invariants.h.
#include <algorithm>
#include <utility>

#include "tests/simulation/group/group_world.h"

namespace holdfast::simulation {

// Twins share a voter ID. It belongs to the one that had it first, until that one ends or a primary accepts the other.
bool GroupWorld::owns_voter_id(const HoldfastNode& claimant) {
  size_t& owner = voter_owners_.try_emplace(claimant.copy(), claimant.host).first->second;
  if (!node(owner).is_strict_member() || node(owner).copy() != claimant.copy()) owner = claimant.host;
  return owner == claimant.host;
}

void GroupWorld::check_voter(HoldfastNode& node) {
  Host& host = hosts_[node.host];
  if (const auto before = std::exchange(host.last_voter_id, std::nullopt)) strict_.restarted(node, *before);
  if (owns_voter_id(node)) strict_.check_copy(node);
  const node::VoterList* voters = node.list();
  if (voters == nullptr) return;
  const auto [in_force, published] =
      std::exchange(host.versions, {voters->record().version, voters->published().version});
  if (in_force != voters->record().version) strict_.in_force(voters->record());
  strict_.commits(node, node.committed());
  if (published != voters->published().version) strict_.publishes(node);
}

// Returns whether this is the first record of members that have lost everything, where the event allows that.
bool GroupWorld::founds_again(const GroupRecord& record) const {
  const auto is_blank = [this](const RunId& voter) {
    return std::ranges::any_of(main_.nodes, [&](size_t host) {
      const HoldfastNode& each = node(host);
      return each.is_strict_member() && each.copy() == voter && each.entries().empty();
    });
  };
  return terms_.may_found_again && std::ranges::all_of(record.voters, is_blank);
}

void GroupWorld::check_positions() {
  if (is_founded_twice_) return;
  std::map<DataPosition, size_t> seen;
  for (const size_t host : main_.nodes) {
    if (!node(host).is_strict_member() || node(host).position().epoch == 0) continue;
    const size_t other = seen.try_emplace(node(host).position(), host).first->second;
    if (node(other).entries() != node(host).entries()) {
      fail("n{} and n{} are both at {}, with different data", host, other, text_of(node(host).position()));
    }
  }
}

void GroupWorld::voter_acknowledged(HoldfastNode& primary, HoldfastNode& voter, const RunId& id, int64_t offset) {
  if (primary.list() == nullptr || offset < primary.list()->marker_end()) return;
  voter_owners_[id] = voter.host;
  strict_.counts(id, primary, offset);
}

void GroupWorld::allows_reads(HoldfastNode& replica, int64_t offset) {
  if (replica.is_strict_member()) strict_.allows_reads(replica, offset);
}

// During a slow read, a voter also acknowledges the writes that it has only received.
void GroupWorld::crashing(HoldfastNode& node, bool had_durable_vote) {
  if (!node.is_strict_member()) return;
  hosts_[node.host].last_voter_id = node.copy();
  hosts_[node.host].voter_id_at_order.reset();
  storm_.crashed_ids.insert(node.copy());
  if (!had_durable_vote && node.disk().aof) strict_.forfeits(node.received_data(), node.disk().aof->entries());
}

void GroupWorld::wiped(HoldfastNode& node) {
  const auto id = std::exchange(hosts_[node.host].last_voter_id, std::nullopt);
  if (!id) return;
  strict_.wiped(*id);
  storm_.wiped_ids.insert(*id);
}

void GroupWorld::obeyed(HoldfastNode& node, const Words& command, const DataPosition& before) {
  const auto order = order_in(command);
  if (!order || node.is_stranger()) return;
  const auto* fence = std::get_if<node::FenceOrder>(&*order);
  const auto id_before = std::exchange(hosts_[node.host].voter_id_at_order, std::nullopt);
  if (fence != nullptr && id_before && id_before != node.copy()) fail("{} loses its vote in a fence", node.name());
  const node::StrictMachine& machine = node.role().strict();
  if (fence != nullptr && machine.fenced() && machine.promised() == fence->epoch && owns_voter_id(node)) {
    strict_.fenced(node.copy(), fence->epoch, node.position());
    strict_.reports(node);
    const auto& saved = node.saved_voter();
    if (saved && saved->copy.promise.copy == node.copy() && saved->copy.promise.promised < fence->epoch) {
      fail("{} forgets its promise of {} if it crashes now", node.name(), fence->epoch);
    }
  }
  if (const auto* promotion = std::get_if<node::PromoteOrder>(&*order)) begins_epoch(node, before, *promotion);
}

void GroupWorld::begins_epoch(HoldfastNode& primary, const DataPosition& position, const node::PromoteOrder& order) {
  note("{} begins epoch {} with {} entries", primary.name(), order.epoch, primary.entries().size());
  ++outcome_.epochs;
  if (order.record.generation == order.epoch) ++outcome_.generations;
  hosts_[primary.host].versions = {order.record.version, order.record.version};
  const bool is_newest_of_all = std::ranges::all_of(main_.nodes, [&](size_t host) {
    const HoldfastNode& other = node(host);
    return other.is_strict_member() && (begins_with(primary.entries(), other.entries()) ||
                                        (other.position().epoch > 0 && other.position() <= position));
  });
  strict_.begins(primary, position, order.record, order.at, is_newest_of_all);
  if (std::exchange(storm_.stalls_successor, false)) stall_successor(primary);
}

void GroupWorld::replying(Server& server, SentinelProcess&, const std::vector<sentinel::Reply>& replies) {
  const std::vector<sentinel::Reply>& vote = replies.front().elements;
  if (!server.is_sentinel || vote.size() != 5 || hosts_[server.host].sentinel_group != main_.index) return;
  if (const auto record = parse_group_record(vote[3].text)) strict_.tells(*RunId::parse(vote[4].text), *record);
}

}  // namespace holdfast::simulation
