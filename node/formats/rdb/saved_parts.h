// What a snapshot stores besides its keys. Each member belongs to one DatasetPart (node/engine/dataset_parts.h).
#pragma once

#include <memory>
#include <string>
#include <vector>

namespace holdfast::node {

// The commands that describe unfinished slot migrations (node/cluster/slots/slot_records.h). They apply after the keys.
using SlotRecords = std::vector<std::vector<std::string>>;

struct SavedParts {
  std::vector<std::string> libraries{};              // the source code of function libraries
  SlotRecords slot_records{};                        // no argument may contain a comma
  std::shared_ptr<const std::string> link_record{};  // receipts (node/proxy/stream_record.h), or null
  std::string open_slots{};                          // see node/cluster/core/slot_states.h
  std::string site_state{};                          // see node/formats/sites/saved_site.h
  std::string settings{};                            // the table of node/settings/setting_table.h
};

}  // namespace holdfast::node
