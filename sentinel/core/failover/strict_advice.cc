#include "sentinel/core/failover/strict_advice.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "sentinel/core/failover/failovers.h"
#include "sentinel/core/failover/founding.h"
#include "sentinel/core/failover/recovery.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_copies.h"

namespace holdfast::sentinel {

namespace {

// A node without an AOF loses its position in a crash, and offsets alone would favor a replaced primary with uncommitted
// writes.
bool is_as_new_as(const NodeInfo& own, const NodeInfo& other) {
  return has_writes_of(own, other) ||
         (!has_writes_of(other, own) && own.member->identity.epoch > other.member->identity.epoch);
}

bool is_serving_primary(const Node& node) { return can_be_fenced(node) && node.info.strict->serves(); }

// Returns the reachable member with the newest data, or null if the members cannot be compared yet.
const Node* newest_reachable_member(const MonitoredPrimary& p) {
  if (is_serving_primary(*p.node)) return p.node.get();
  std::vector<const Node*> members;
  bool comparable = true;
  for_each_member(p, [&](const Node& node) {
    if (!node.affiliation.may_be_member() || !node.command.up() || !node.responds()) return;
    comparable &= node.info_current && !node.info.loading && node.info.member;
    members.push_back(&node);
  });
  if (!comparable) return nullptr;
  const auto newest = std::ranges::find_if(members, [&](const Node* node) {
    return can_be_fenced(*node) && node->info.strict->votes && !is_twin(p, *node) &&
           std::ranges::all_of(members, [&](const Node* other) { return is_as_new_as(node->info, other->info); });
  });
  return newest == members.end() ? nullptr : *newest;
}

bool accepts_loss_for(const MonitoredPrimary& p, const Node& node) {
  return Failovers::check_strict_order(p, ElectionCause::accepted_loss, {.target = node.address, .accepts_loss = true})
      .has_value();
}

// Returns "" if the command would be refused. It names no node if the one with the newest data is unknown.
std::string accept_loss_command(const MonitoredPrimary& p) {
  const Node* newest = newest_reachable_member(p);
  bool is_possible = newest != nullptr && accepts_loss_for(p, *newest);
  if (newest == nullptr) for_each_member(p, [&](const Node& node) { is_possible |= accepts_loss_for(p, node); });
  if (!is_possible) return "";
  const std::string target =
      newest == nullptr ? "ip port" : fmt::format("{} {}", newest->address.host, newest->address.port);
  return fmt::format("SENTINEL FAILOVER {} TO {} ACCEPT-LOSS", p.name, target);
}

StrictOutlook outlook_of(const MonitoredPrimary& p, Instant now) {
  using enum Recovers;
  const GroupRecord* record = newest_known_record(p);
  const auto recovery = record != nullptr ? recovery_of(p, *record) : std::nullopt;
  if (recovery && recovery->time > now) {
    const auto seconds = std::chrono::ceil<Seconds>(*recovery->time - now).count();
    if (has_all_nodes(p)) {
      return {
          by_itself,
          fmt::format(
              "The group recovers by itself in {} s, without the data of a node whose files were changed or which cannot vote",
              seconds)};
    }
    return {
        by_itself,
        fmt::format("The group recovers by itself when the other voters are back, or in {} s without their last writes",
                    seconds)};
  }
  if (recovery && recovery->has_majority && !p.settings.auto_accept_loss) {
    return {
        needs_operator,
        "The group does not recover by itself from nodes that have lost their votes, because auto-accept-loss is off"};
  }
  if (recovery && !recovery->time && has_all_nodes(p)) {
    return {needs_operator,
            "The group does not recover by itself, because too few of its nodes have the data files of a voter"};
  }
  if (has_all_nodes(p) && p.usable_sentinels() == p.voters() && !missing_to_rebuild(p).empty() &&
      (record == nullptr || !Roster(p).may_save(*record))) {
    return {needs_operator,
            "The group does not recover by itself, because most of its sentinels have lost their files"};
  }
  return {when_members_return,
          "The group recovers by itself when the missing nodes and sentinels are back with their files"};
}

bool is_blocked_before_first_record(const MonitoredPrimary& p) {
  return begins_strict_mode(p) && p.node->info.obstructed && p.usable_sentinels() < p.voters();
}

constexpr std::string_view kWithoutStrictMode =
    "Start the missing sentinels, or serve without strict mode by running CONFIG SET strict-mode no on the primary";

}  // namespace

std::string strict_advice(const MonitoredPrimary& p, Instant now) {
  if (is_blocked_before_first_record(p)) return std::string(kWithoutStrictMode);
  if (!is_protected(p) || begins_strict_mode(p)) return "";
  const bool serves = is_serving_primary(*p.node);
  if (!serves && has_loading_member(p)) return "The sentinels are waiting for a node to load its data";
  const std::string command = accept_loss_command(p);
  if (serves) {
    if (command.empty()) return "";
    return "Start the missing members. If they are gone for good, confirm the primary, which loses no write: " +
           command;
  }
  if (command.empty()) return outlook_of(p, now).sentence;
  return fmt::format(
      "{}. To continue now, promote the reachable node with the newest data, which discards any writes that it is "
      "missing: {}",
      outlook_of(p, now).sentence, command);
}

StrictOutlook strict_outlook(const MonitoredPrimary& p, Instant now) {
  if (is_blocked_before_first_record(p)) {
    return {.recovers = Recovers::when_members_return,
            .sentence = "Strict mode starts by itself when all sentinels are up",
            .remedy = std::string(kWithoutStrictMode)};
  }
  if (!is_protected(p) || begins_strict_mode(p)) return {};
  const bool serves = is_serving_primary(*p.node);
  if (!serves && has_loading_member(p))
    return {Recovers::by_itself, "The group is waiting for a node to load its data, and then continues by itself"};
  StrictOutlook outlook = outlook_of(p, now);
  if (const Node* newest = newest_reachable_member(p); newest != nullptr && accepts_loss_for(p, *newest)) {
    outlook.successor = newest->address;
    outlook.successor_serves = serves;
  }
  return outlook;
}

std::string missing_with_advice(const MonitoredPrimary& p, Instant now) {
  const std::string& missing = p.strict->missing;
  const std::string advice = missing.empty() ? "" : strict_advice(p, now);
  return advice.empty() ? missing : missing + ". " + advice;
}

}  // namespace holdfast::sentinel
