#include "node/persistence/fingerprint.h"

#include <algorithm>
#include <array>

#include "common/base/text.h"
#include "node/formats/rdb/dump_head.h"

namespace holdfast::node {

std::string fingerprint_of(FileSystem& fs, const std::string& path, uint64_t limit) {
  const auto file = fs.open(path, FileSystem::Mode::read);
  if (!file) return {};
  const auto whole = (*file)->size();
  if (!whole) return {};
  std::array<char, 4096> buffer{};
  const uint64_t size = std::min(*whole, limit), count = std::min<uint64_t>(size, buffer.size());
  // An RDB file's own CRC would cancel out in a CRC that runs over it, so the bytes are hashed with FNV-1a.
  uint64_t hash = 0xcbf2'9ce4'8422'2325;
  for (const uint64_t offset : {uint64_t{0}, size - count}) {
    if ((*file)->read_at(offset, {buffer.data(), count}).value_or(0) != count) return {};
    for (const char byte : std::string_view(buffer.data(), count)) {
      hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100'0000'01b3;
    }
  }
  return fmt::format("{}:{:016x}", size, hash);
}

uint64_t size_in(std::string_view fingerprint) {
  return parse_uint64(fingerprint.substr(0, fingerprint.find(':'))).value_or(0);
}

std::string stamp_of(WallTime created, uint64_t used_memory) {
  return fmt::format("{}+{}", to_unix_ms(created) / 1000, used_memory);
}

std::string stamp_of(FileSystem& fs, const std::string& path) {
  const auto head = read_dump_head(fs, path);
  return head && head->created ? stamp_of(*head->created, head->used_memory) : std::string();
}

}  // namespace holdfast::node
