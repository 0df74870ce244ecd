#include "node/sites/site_store.h"

#include <algorithm>

namespace holdfast::node::sites {

std::vector<OwnedCell> KeyStore::cells_with_metadata() {
  std::vector<OwnedCell> found;
  if (!has_cell_metadata()) return found;
  uint64_t cursor = 0;
  do {
    cursor = scan_cell_metadata(cursor, [&](Cell cell, std::string_view) { found.emplace_back(cell); });
  } while (cursor != 0);
  std::sort(found.begin(), found.end());
  found.erase(std::unique(found.begin(), found.end()), found.end());
  return found;
}

}  // namespace holdfast::node::sites
