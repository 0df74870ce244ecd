// The values that a write changes.
//
// A write collects its targets, validates all of them, and only then edits the document, which cannot fail. It may
// therefore reply before it edits, while the old values are still there.
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstddef>
#include <memory>
#include <vector>

#include "node/commands/json/selection.h"
#include "node/json/json_object.h"

namespace holdfast::node::json_commands {

struct Target {
  json::OwnedLocation positions;
  View value;  // valid until the first edit

  json::Location location() const { return {positions.data(), positions.size()}; }
  bool contains(const Target& other) const;
};

// They are in the order of the document's text. A value that was selected several times occurs once.
using Targets = boost::container::small_vector<Target, 1>;

Targets targets_of(const Matches& matches, Accepts accepts = any_value);
// Removes the targets that lie inside others, for a write that replaces or deletes whole values.
void keep_outermost(Targets& targets);
// Returns the largest number of containers around a target.
size_t deepest_level(const Targets& targets);

// Calls `change(Document&)`, which returns its number of changes. If that is 0, the key does not count as modified.
template <class Change>
size_t edit_document(Call& call, const Dict::Place& place, Change&& change) {
  size_t changes = 0;
  call.keys.change_object<JsonObject>(call.db(), place, [&](JsonObject& object) {
    object.edit([&](Document& document) { changes = change(document); });
    return changes;
  });
  return changes;
}

// Calls `change`, which returns whether it changed anything, for each target, and for inner ones before those around them.
// Its document may be only a part of the key's. Returns the number of changed targets.
using TargetChange = std::function<bool(Document&, json::Location)>;
size_t edit_targets(Call& call, const Dict::Place& place, const Targets& targets, const TargetChange& change);
// The targets must neither be nested nor include the root.
void erase_targets(Call& call, const Dict::Place& place, const Targets& targets);

// Publishes the event that is named after the command.
inline void notify_write(Call& call, std::string_view key) { call.notify(kNotifyModule, call.command.spec->name, key); }

// Keeps the large values that a write removes, and has them freed in the background when it goes out of scope.
class RemovedValues {
 public:
  explicit RemovedValues(Call& call) : reclaimer_(call.keys.reclaimer()) {}
  RemovedValues(const RemovedValues&) = delete;
  RemovedValues& operator=(const RemovedValues&) = delete;
  ~RemovedValues();

  // To be called before the value at `location` is replaced or erased.
  void keep(const Document& document, json::Location location);

 private:
  Reclaimer* reclaimer_;
  std::vector<std::unique_ptr<Object>> values_;
};

}  // namespace holdfast::node::json_commands
