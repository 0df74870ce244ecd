#include "node/io/sites/outdated_keys.h"

#include <algorithm>
#include <string>
#include <vector>

#include "node/engine/evictor.h"
#include "node/engine/node.h"
#include "node/sites/site_machine.h"

namespace holdfast::node {

bool OutdatedKeys::purge_some(Node& node, sites::SiteMachine& machine) {
  constexpr size_t kKeys = 1024, kSteps = 4096;
  const sites::KeyFilter* filter = machine.keys_to_purge();
  if (filter == nullptr) return false;
  const int db = db_;
  std::vector<std::string> found;
  for (size_t step = 0; step < kSteps && found.size() < kKeys && db_ == db; ++step) {
    cursor_ = node.keys().scan(db, cursor_, [&](const Entry& entry) {
      if (filter->may_contain({db, entry.key()})) found.emplace_back(entry.key());
    });
    if (cursor_ == 0) ++db_;
  }
  // A scan can return a key twice.
  std::ranges::sort(found);
  found.erase(std::ranges::unique(found).begin(), found.end());
  node.evictor().discard(db, found);
  node.server().request_turn_end();
  if (db_ < node.keys().database_count()) return true;
  machine.purged();
  return false;
}

}  // namespace holdfast::node
