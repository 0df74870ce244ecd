#include "node/replication/stream_content.h"

#include "common/base/text.h"
#include "node/proxy/stream_record.h"

namespace holdfast::node {

namespace {

bool changes_settings(std::span<const std::string_view> ping) {
  const auto record = ping.size() == 2 ? StreamRecord::parse(ping[1]) : std::nullopt;
  return record && record->kind == StreamRecord::Kind::setting_changes;
}

}  // namespace

bool is_module_write(std::span<const std::string_view> argv) {
  constexpr char kModulePayload = 7;  // the RDB type with which a DUMP payload begins
  const auto begins = [&](std::string_view prefix) { return iequals(argv[0].substr(0, prefix.size()), prefix); };
  if (argv.size() < 2) return false;
  return begins("json.") || begins("bf.") ||
         (argv.size() > 3 && argv[3].starts_with(kModulePayload) && begins("restore"));
}

StreamContent StreamClassifier::next(std::span<const std::string_view> argv) {
  if (argv.empty()) return StreamContent::nothing;
  const auto is = [name = argv[0]](std::string_view command) {
    return name.size() == command.size() && iequals(name, command);
  };
  if ((is("ping") && !changes_settings(argv)) || is("replconf")) return StreamContent::nothing;
  if (is("publish") || is("spublish") || is("select")) return StreamContent::message;
  if (!is("exec")) wrote_since_multi_ = !is("multi");
  return wrote_since_multi_ ? StreamContent::write : StreamContent::message;
}

}  // namespace holdfast::node
