// Keeps the positions that name the elements of lists across sites, and merges other sites' changes into lists.
//
// A list's positions are an entry of positions_table(db), which is removed whenever the list goes. A list without an
// entry has founding positions. Replicas and the AOF get each change as a `list_positions` stream record
// (position_record.h). Expired lists are visible here. Executor thread only.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "node/engine/list_write.h"
#include "node/keyspace/observer.h"
#include "node/sites/cell.h"
#include "node/sites/lists/list_walk.h"

namespace holdfast::node {

class Node;
namespace sites {
class KeyEditor;
}

class ListPositions final : private KeyspaceObserver {
 public:
  explicit ListPositions(Node& node);

  // Must be on while the dataset has a site state, on replicas and during the replay of an AOF too.
  void set_active(bool active) { watch_keys(active); }
  // A flush is about to delete all keys of this database.
  void flush(int db);

  // --- Commands on a primary ---
  // Records a change that is about to be made. The key must be a list or missing; an expired one must be deleted first.
  void record(sites::KeyEditor& editor, sites::Key key, const ListWrite& write);
  // Records all elements of a list as new pushes. The command that wrote the list must already have pushed its effect.
  void record_whole(sites::KeyEditor& editor, sites::Key key);

  // --- Reading. A key that is not a list has no elements. ---
  // Reads in ascending order are quick if they share a bookmark. It serves one list, until that changes or moves.
  struct Bookmark {
    sites::ListWalk positions, values;
  };
  // The result is valid until the next call or change.
  std::optional<std::string_view> value(sites::Key key, std::string_view position, Bookmark& bookmark);
  std::vector<sites::OwnedCell> cells(sites::Key key) const;

  // --- Merging ---
  struct Change {
    std::string_view position;
    std::optional<std::string_view> value;  // nothing removes the element
  };
  // Applies changes in ascending order of their positions, and pushes their effects. That may create or delete the key,
  // but keeps its expiry. Returns the keyspace events of the list class, for the caller to publish.
  std::vector<std::string_view> merge(sites::Key key, std::span<const Change> changes);

  // --- Replicas and the AOF ---
  // Applies the body of a stream record, at its place among the commands of its transaction. Fails without changing
  // anything if it is malformed or does not match the list.
  Result<> apply(std::string_view body);

 private:
  void touched(int db, std::string_view key) override;
  size_t size(sites::Key key) const;

  Node& node_;
  std::string scratch_;
};

}  // namespace holdfast::node
