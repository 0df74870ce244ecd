#include "node/sites/site_store.h"

namespace holdfast::node::sites {

CellList KeyStore::cells_with_metadata() {
  CellList found;
  if (!has_cell_metadata()) return found;
  uint64_t cursor = 0;
  do {
    cursor = scan_cell_metadata(cursor, [&](Cell cell, std::string_view) { found.add(cell); });
  } while (cursor != 0);
  found.sort();
  return found;
}

}  // namespace holdfast::node::sites
