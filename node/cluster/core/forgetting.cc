#include "node/cluster/core/forgetting.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/cluster/core/members.h"

namespace holdfast::cluster {

namespace {

constexpr size_t kMaxForgotten = 1024;  // in one message, and of nodes that this one never knew
constexpr Seconds kLongestForgotten = std::chrono::days(365);
// The remaining time travels in whole seconds, so the same FORGET can seem to end this much later.
constexpr Seconds kForgetRounding{1};

}  // namespace

void forget(Step& step, const NodeId& id) {
  step.s.forgotten[id] = {.until = step.now + std::min(step.s.options.forgotten_for, kLongestForgotten)};
  remove_member(step, id);
  step.save_now();
  step.announce();
}

bool is_forgotten(const Step& step, const NodeId& id) {
  const auto entry = step.s.forgotten.find(id);
  return entry != step.s.forgotten.end() && !entry->second.met_again && entry->second.until > step.now;
}

void note_met_again(Step& step, const NodeId& id) {
  if (const auto entry = step.s.forgotten.find(id); entry != step.s.forgotten.end()) entry->second.met_again = true;
}

std::vector<ForgottenNode> forgotten_nodes(const Step& step) {
  std::vector<ForgottenNode> nodes;
  for (const auto& [id, entry] : step.s.forgotten) {
    const Seconds left = std::chrono::duration_cast<Seconds>(entry.until - step.now);
    if (entry.met_again || left <= Seconds(0) || nodes.size() == kMaxForgotten) continue;
    nodes.push_back({id, static_cast<uint64_t>(left.count())});
  }
  return nodes;
}

void hear_forgotten(Step& step, const std::vector<ForgottenNode>& nodes) {
  Shared& s = step.s;
  for (const auto& [id, seconds] : nodes) {
    if (id == s.myself().id || (!s.peers.contains(id) && s.forgotten.size() >= kMaxForgotten)) continue;
    const auto left = std::min(seconds, static_cast<uint64_t>(kLongestForgotten.count()));
    const Instant until = step.now + Seconds(static_cast<int64_t>(left));
    const auto known = s.forgotten.find(id);
    if (known == s.forgotten.end() || until > known->second.until + kForgetRounding) s.forgotten[id] = {.until = until};
  }
}

void watch_forgotten(Step& step) {
  Shared& s = step.s;
  // An entry outlasts its end, because other members' copies of it may end a little later.
  std::erase_if(s.forgotten, [&](const auto& entry) { return entry.second.until + kForgetRounding <= step.now; });
  for (const auto& [id, entry] : s.forgotten) {
    const Member* member = s.table.find(id);
    if (member == nullptr || !is_forgotten(step, id) || s.myself().primary == id) continue;
    step.notify(Notice::Level::notice,
                fmt::format("Removing {}, because CLUSTER FORGET was run on another node", shown(*member)));
    remove_member(step, id);
    step.save_soon();
  }
}

}  // namespace holdfast::cluster
