#include "node/sites/metadata_sweep.h"

#include <utility>

#include "node/sites/metadata.h"

namespace holdfast::node::sites {

bool MetadataSweep::step(SiteStore& store, Round horizon) {
  if (!candidates_.empty()) {
    sweep_last_candidate(store, horizon);
    return true;
  }
  if (key_cursor_ == 0 && std::exchange(swept_, horizon) == horizon) return false;
  key_cursor_ = store.scan_metadata(key_cursor_, [&](Key key, std::string_view header, bool has_cell_metadata) {
    if (has_cell_metadata) {
      candidates_.emplace_back(key);
    } else if (is_settled_header(header, horizon)) {
      settled_.emplace_back(key);
    }
  });
  for (const OwnedKey& key : settled_) store.open(key).set_header({});
  settled_.clear();
  return true;
}

void MetadataSweep::sweep_last_candidate(SiteStore& store, Round horizon) {
  KeyStore& key = store.open(candidates_.back());
  std::vector<OwnedCell> settled;
  cell_cursor_ = key.scan_cell_metadata(cell_cursor_, [&](Cell cell, std::string_view bytes) {
    if (load_metadata(bytes, cell.type, horizon).empty()) settled.emplace_back(cell);
  });
  for (const OwnedCell& cell : settled) key.set_cell_metadata(cell, {});
  if (cell_cursor_ != 0) return;
  if (!key.has_cell_metadata() && is_settled_header(key.header(), horizon)) key.set_header({});
  candidates_.pop_back();
}

}  // namespace holdfast::node::sites
