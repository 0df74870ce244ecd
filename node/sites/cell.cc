#include "node/sites/cell.h"

#include <boost/endian/conversion.hpp>

namespace holdfast::node::sites {

namespace {

constexpr uint64_t kMiddleOfList = uint64_t{1} << 63;

std::string position_of(uint64_t high, uint64_t low) {
  unsigned char bytes[kPositionBytes];
  boost::endian::store_big_u64(bytes, high);
  boost::endian::store_big_u64(bytes + sizeof high, low);
  return {bytes, bytes + sizeof bytes};
}

}  // namespace

bool is_valid(Cell cell) {
  if (cell.type == CellType::string || cell.type == CellType::json) return cell.name.empty();
  return cell.type == CellType::list ? cell.name.size() == kPositionBytes : cell.type < CellType::list;
}

bool can_be_incremented(CellType type) {
  return type == CellType::string || type == CellType::hash || type == CellType::zset;
}

std::string pushed_position(ListEnd end, HybridTime time, WriterId writer) {
  return position_of(end == ListEnd::head ? kMiddleOfList - time : kMiddleOfList + time, writer);
}

std::string founding_position(uint64_t index) { return position_of(kMiddleOfList, index); }

}  // namespace holdfast::node::sites
