// The keys that commands may list and count.
//
// A cluster member can store keys in slots that its shard does not own: those of an atomic import that has not completed
// (foreign_migrations.h), and those that are still being deleted (lost_slots.h). Their slots are hidden. Commands that
// name a key need no check, because they are redirected. Create one for each command. Executor thread only.
#pragma once

#include <cstddef>
#include <string_view>

#include "node/cluster/slots/slot_set.h"
#include "node/engine/foreign_migrations.h"
#include "node/engine/lost_slots.h"
#include "node/engine/node.h"

namespace holdfast::node {

class VisibleKeys {
 public:
  explicit VisibleKeys(Node& node)
      : node_(node), hides_any_(node.lost_slots().waiting() || node.foreign_migrations().importing()) {}

  bool hides(std::string_view key) const { return hides_any_ && hides_slot(cluster::slot_of(key)); }
  size_t key_count(int db) const { return node_.keys().key_count(db) - (hides_any_ ? hidden().keys : 0); }
  size_t expire_count(int db) const { return node_.keys().expire_count(db) - (hides_any_ ? hidden().expiring : 0); }
  const Entry* random_key(int db) const {
    return hides_any_ ? random_visible_key() : node_.keys().random_key(db, node_.random());
  }

  // Only for cluster mode.
  size_t keys_in_slot(unsigned slot) const { return hides_slot(slot) ? 0 : node_.keys().keys_in_slot(slot); }
  cluster::SlotSet slots_with_keys() const;

 private:
  struct Counts {
    size_t keys = 0, expiring = 0;
  };
  bool hides_slot(unsigned slot) const;
  Counts hidden() const;
  const Entry* random_visible_key() const;

  Node& node_;
  const bool hides_any_;
};

}  // namespace holdfast::node
