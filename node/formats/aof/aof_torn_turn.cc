#include "node/formats/aof/aof_torn_turn.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "node/formats/aof/aof_command_reader.h"
#include "node/formats/aof/aof_format.h"

namespace holdfast::node {

Result<uint64_t> TornTurnFinder::find_end() {
  constexpr uint64_t kBlock = 64 * 1024;
  auto end = file_.size();
  std::string block;
  while (end && *end > 0) {
    block.assign(std::min(*end, kBlock), '\0');
    *end -= block.size();
    if (const auto read = file_.read_at(*end, block); !read) return std::unexpected(read.error());
    if (const size_t last = block.find_last_not_of('\0'); last != std::string::npos) return *end + last + 1;
  }
  return end;
}

Result<bool> TornTurnFinder::is_torn(uint64_t begin, uint64_t bytes, int db) {
  constexpr uint64_t kLongestPlace = 64;
  if (end_ == 0) {
    const auto end = find_end();
    if (!end) return std::unexpected(end.error());
    end_ = *end;
  }
  if (end_ > begin + kLongestPlace && end_ - begin - kLongestPlace > bytes) return false;
  // Another process may have truncated the turn and appended to it. Holdfast would have begun with an `#AT:` line, and
  // Redis with a SELECT that changes nothing.
  AofCommandReader reader(file_, begin);
  int64_t selected = db;
  while (true) {
    const auto item = reader.next();
    if (!item) return std::unexpected(item.error());
    switch (*item) {
      case AofCommandReader::Item::end:
      case AofCommandReader::Item::torn:
        return true;
      case AofCommandReader::Item::corrupt:
        return false;
      case AofCommandReader::Item::annotation:
        if (reader.annotation().starts_with(aof::kOffset)) return false;
        break;
      case AofCommandReader::Item::command:
        if (const auto argv = reader.args(); argv.size() == 2 && iequals(argv[0], "SELECT")) {
          const int64_t next = parse_int64(argv[1]).value_or(0);
          if (std::exchange(selected, next) == next) return false;
        }
    }
  }
}

}  // namespace holdfast::node
