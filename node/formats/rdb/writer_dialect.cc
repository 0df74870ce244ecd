#include "node/formats/rdb/writer_dialect.h"

#include "common/base/text.h"
#include "node/formats/primitives/rdb_format.h"

namespace holdfast::node {

CommandDialect dialect_of_redis(std::string_view version) {
  const uint64_t major = parse_uint64(version.substr(0, version.find('.'))).value_or(0);
  return major >= 8 ? CommandDialect::redis_8 : CommandDialect::common;
}

CommandDialect dialect_of_writer(const RdbLoad& loaded) {
  if (loaded.aux.contains(std::string(kAuxReplDialect))) return CommandDialect::common;
  if (loaded.aux.contains("valkey-ver")) return CommandDialect::valkey;
  const auto version = loaded.aux.find(std::string(rdb::kAuxRedisVersion));
  return version == loaded.aux.end() ? CommandDialect::common : dialect_of_redis(version->second);
}

CommandDialect dialect_of_stream(const RdbLoad& loaded) {
  const auto field = loaded.aux.find(std::string(kAuxReplDialect));
  if (field == loaded.aux.end()) return dialect_of_writer(loaded);
  return parse_dialect(field->second).value_or(CommandDialect::common);
}

}  // namespace holdfast::node
