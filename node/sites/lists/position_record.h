// A change to the positions of one list, as the body of a `list_positions` stream record.
//
// The body has the key, a flag for a whole list, the list's size, and then the splices. Each has its index, the number of
// positions that it removes, and a string with those that it inserts.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "node/sites/cell.h"
#include "node/sites/lists/splices.h"

namespace holdfast::node::sites {

struct PositionRecord {
  Key key;
  // A whole list's stream record follows the command that wrote it, and has one splice that inserts all positions. Any
  // other precedes the commands that it describes.
  bool whole = false;
  size_t size = 0;  // of the list, when the stream record is applied
  Splices splices;
};

void put_position_record(std::string& to, const PositionRecord& record);
// Returns nothing if the body is malformed. The result points into it.
std::optional<PositionRecord> read_position_record(std::string_view body, int databases);

}  // namespace holdfast::node::sites
