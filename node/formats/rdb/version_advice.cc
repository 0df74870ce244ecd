#include "node/formats/rdb/version_advice.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/base/version.h"
#include "node/formats/primitives/rdb_format.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kReportedByValkey = "7.2.4";

std::string_view version_of_writer(const RdbLoad& loaded) {
  if (loaded.aux.contains("valkey-ver")) return kReportedByValkey;
  const auto field = loaded.aux.find(std::string(rdb::kAuxRedisVersion));
  return field == loaded.aux.end() ? std::string_view() : std::string_view(field->second);
}

}  // namespace

std::optional<std::string> version_advice(const RdbLoad& loaded, int answers_as) {
  const std::string_view writer = version_of_writer(loaded);
  const auto parts = split(writer, '.');
  const auto is_byte = [](std::string_view part) { return parse_uint64(part).value_or(UINT64_MAX) <= UINT8_MAX; };
  if (parts.size() != 3 || !std::ranges::all_of(parts, is_byte)) return std::nullopt;
  if (version_number(writer) >> 8 <= answers_as >> 8) return std::nullopt;
  // Holdfast writes this version by default, but uses Redis 7.4's file format only if hash fields expire.
  const bool may_be_ours = writer == kRedisVersion;
  if (may_be_ours && loaded.version != rdb::kFieldExpiryVersion) return std::nullopt;
  return fmt::format(
      "This data comes from a server that reports version {0}, but this node behaves like Redis {1}.{2}, so replies and "
      "the values that scripts store can differ. {3} 'redis-version {0}' on every node.",
      writer, answers_as >> 16, (answers_as >> 8) & UINT8_MAX,
      may_be_ours ? "Unless that server was Holdfast without redis-version, set"
                  : "To keep that server's behavior, set");
}

}  // namespace holdfast::node
