#include "node/replication/stream_content.h"

#include "common/base/text.h"

namespace holdfast::node {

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
  if (is("ping") || is("replconf")) return StreamContent::nothing;
  if (is("publish") || is("spublish") || is("select")) return StreamContent::message;
  if (!is("exec")) wrote_since_multi_ = !is("multi");
  return wrote_since_multi_ ? StreamContent::write : StreamContent::message;
}

}  // namespace holdfast::node
