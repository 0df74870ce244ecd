#include "node/formats/rdb/dump_head.h"

#include <array>

#include "common/base/text.h"
#include "node/formats/primitives/rdb_decoder.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/rdb/rdb_reader.h"
#include "node/formats/values/rdb_foreign.h"
#include "node/formats/values/rdb_hash_template.h"

namespace holdfast::node {

Result<DumpHead> read_dump_head(FileSystem& fs, const std::string& path) {
  const auto file = fs.open(path, FileSystem::Mode::read);
  if (!file) return std::unexpected(file.error());
  FileSource source(**file);
  RdbDecoder in(source, false);
  std::array<char, rdb::kHeaderBytes> magic;
  if (!in.read_bytes(magic.data(), magic.size())) return std::unexpected(in.error());
  if (!begins_as_rdb({magic.data(), magic.size()})) return fail("{} is not an RDB file", path);
  DumpHead head;
  std::string name, value;
  uint64_t number = 0;
  uint8_t opcode = 0;
  while (in.read_byte(opcode)) {
    switch (opcode) {
      case rdb::kAux:
        if (!in.read_string(name) || !in.read_string(value)) return std::unexpected(in.error());
        if (name == rdb::kAuxUsedMemory) head.used_memory = parse_uint64(value).value_or(0);
        if (name != rdb::kAuxCreationTime) break;
        if (const auto seconds = parse_int64(value)) head.created = from_unix_ms(*seconds * 1000);
        break;
      case rdb::kFunction2:
        if (!in.skip_string()) return std::unexpected(in.error());
        break;
      case rdb::kModuleAux:
        if (!skip_rdb_module_aux(in, name)) return std::unexpected(in.error());
        break;
      case rdb::kHashTemplate:
        if (!read_rdb_template(in)) return std::unexpected(in.error());
        break;
      case rdb::kSelectDb:
        if (!in.read_length(number)) return std::unexpected(in.error());
        head.db = static_cast<int>(number);
        break;
      case rdb::kResizeDb:
        if (!in.read_length(number)) return std::unexpected(in.error());
        head.keys = number;
        return head;
      case rdb::kEof:
        head.keys = 0;
        return head;
      default:
        return head;
    }
  }
  return std::unexpected(in.error());
}

}  // namespace holdfast::node
