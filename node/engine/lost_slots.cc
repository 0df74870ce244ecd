#include "node/engine/lost_slots.h"

#include <string>
#include <string_view>
#include <vector>

#include "node/engine/blocking.h"
#include "node/engine/node.h"
#include "node/options/notify_events.h"

namespace holdfast::node {

void LostSlots::add(const cluster::SlotSet& slots) {
  slots.for_each([&](unsigned slot) {
    left_.add(slot);
    waiting_ = true;
  });
}

void LostSlots::finish(const cluster::SlotSet& slots) {
  const cluster::SlotSet due = slots & left_;
  if (due.empty()) return;
  due.for_each([&](unsigned slot) { finish_slot(slot); });
  update_flags();
  node_.pass_on_removals();
  node_.blocking().serve();
}

void LostSlots::trim(const cluster::SlotSet& slots) {
  slots.for_each([&](unsigned slot) {
    if (node_.keys().keys_in_slot(slot) == 0) return;
    left_.add(slot);
    trimmed_.add(slot);
  });
  update_flags();
}

// The command was executed on an empty slot, and what it writes must outlast the trim.
void LostSlots::finish_trim_for(const Request& request) {
  for (const int at : request.key_positions()) {
    const unsigned slot = cluster::slot_of(request.args[static_cast<size_t>(at)]);
    if (!trimmed_.has(slot)) continue;
    finish_slot(slot);
    update_flags();
  }
}

void LostSlots::cancel_trim() {
  left_ = left_ - trimmed_;
  trimmed_ = {};
  update_flags();
}

void LostSlots::trim_now(const cluster::SlotSet& slots) {
  Keyspace& keys = node_.keys();
  if (keys.by_slot()) {
    slots.for_each([&](unsigned slot) {
      while (delete_some(slot, false)) {
      }
    });
    return;
  }
  for (int db = 0; db < keys.database_count(); ++db) {
    std::vector<std::string> found;
    keys.for_each_key(db, [&](const Entry& entry) {
      if (slots.has(cluster::slot_of(entry.key()))) found.emplace_back(entry.key());
    });
    for (const std::string& key : found) keys.erase(db, key, Keyspace::Free::lazily);
  }
}

bool LostSlots::allowed() const {
  return !node_.loading() && node_.server().paused() == server::Server::Pause::none && !node_.in_transaction();
}

bool LostSlots::slice(Instant until) {
  const bool replica = node_.is_replica();
  if (replica) {
    left_ = trimmed_;
    update_flags();
  }
  if (!waiting() || !allowed()) return false;
  do {
    const unsigned slot = left_.next(0);
    if (delete_some(slot, !replica)) continue;
    remove(slot);
    update_flags();
  } while (waiting() && node_.clock().now() < until);
  node_.pass_on_removals();
  node_.blocking().serve();
  return waiting();
}

void LostSlots::finish_slot(unsigned slot) {
  const bool replica = node_.is_replica();
  if (!replica || trimmed_.has(slot)) {
    while (delete_some(slot, !replica)) {
    }
  }
  remove(slot);
}

void LostSlots::remove(unsigned slot) {
  left_.remove(slot);
  trimmed_.remove(slot);
}

void LostSlots::update_flags() {
  waiting_ = !left_.empty();
  trimming_ = !trimmed_.empty();
}

bool LostSlots::delete_some(unsigned slot, bool propagate) {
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
    if (propagate && !trimmed_.has(slot)) node_.notify(kNotifyGeneric, "del", 0, key);
    words.push_back(key);
  }
  if (!propagate) return true;
  node_.effects().push_always({0, words});
  node_.pass_on_removals();
  return true;
}

}  // namespace holdfast::node
