#include "node/engine/lost_slots.h"

#include <string>
#include <string_view>
#include <vector>

#include "node/engine/blocking.h"
#include "node/engine/node.h"
#include "node/options/notify_events.h"

namespace holdfast::node {

void LostSlots::add(const cluster::SlotSet& slots) {
  slots.for_each([&](unsigned slot) { left_.add(slot); });
}

void LostSlots::finish(const cluster::SlotSet& slots) {
  bool any = false;
  slots.for_each([&](unsigned slot) {
    if (!left_.has(slot)) return;
    left_.remove(slot);
    if (node_.is_replica()) return;
    while (delete_some(slot)) any = true;
  });
  if (any) node_.blocking().serve();
}

bool LostSlots::allowed() const {
  return !node_.loading() && node_.server().paused() == server::Server::Pause::none && !node_.in_transaction();
}

bool LostSlots::slice(Instant until) {
  if (node_.is_replica()) left_ = {};
  if (!waiting() || !allowed()) return false;
  do {
    const unsigned slot = left_.next(0);
    if (!delete_some(slot)) left_.remove(slot);
  } while (waiting() && node_.clock().now() < until);
  node_.blocking().serve();
  return waiting();
}

bool LostSlots::delete_some(unsigned slot) {
  constexpr size_t kAtOnce = 32;
  std::vector<std::string> keys;
  node_.keys().for_slot_while(slot, [&](const Entry& entry) {
    keys.emplace_back(entry.key());
    return keys.size() < kAtOnce;
  });
  if (keys.empty()) return false;
  std::vector<std::string_view> words{"UNLINK"};
  for (const std::string& key : keys) {
    node_.keys().erase(0, key, Keyspace::Free::lazily);
    node_.notify(kNotifyGeneric, "del", 0, key);
    words.push_back(key);
  }
  node_.effects().push_always({0, words});
  node_.pass_on_removals();
  return true;
}

}  // namespace holdfast::node
