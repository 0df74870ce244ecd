// Follows the atomic slot migrations of a Redis or Valkey primary through their records (slot_records.h).
//
// The unfinished imports, and the slots that are still being trimmed, are part of the dataset: snapshots store them as
// records, and a load replaces them. Only the primary that began an import can complete it, so a node that is a primary
// aborts every import that it finds. Outside cluster mode, only the deletions apply. Executor thread only.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/cluster/slots/slot_records.h"
#include "node/formats/rdb/saved_parts.h"

namespace holdfast::node {

class Node;

class ForeignMigrations {
 public:
  explicit ForeignMigrations(Node& node) : node_(node) {}

  enum class Deletion : uint8_t { in_slices, immediately };
  // Applies a record. Returns whether the AOF needs it.
  bool apply(const cluster::SlotRecord& record, Deletion deletion);

  // Returns what a snapshot must store. The records apply after its keys.
  SlotRecords records() const;
  // Call clear() before another dataset replaces this one, and load() once the keys of a snapshot are loaded.
  void clear();
  void load(const SlotRecords& records);

  bool importing() const { return !imports_.empty(); }
  // Returns whether an import fills this slot, which another shard still owns.
  bool hides(unsigned slot) const;

  // On a primary, hands the hidden slots to LostSlots, and propagates an import's final record once its keys are gone.
  // Call it after a change of role, and regularly from then on.
  void abort_imports();

 private:
  void begin(const cluster::SlotImport& job);
  bool end(std::string_view name);
  bool abort(const cluster::SlotImport& job);

  Node& node_;
  std::vector<cluster::SlotImport> imports_;  // no two share a slot
  cluster::SlotSet slots_;                    // of all of them
};

}  // namespace holdfast::node
