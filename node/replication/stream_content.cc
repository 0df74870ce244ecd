#include "node/replication/stream_content.h"

#include "common/base/text.h"

namespace holdfast::node {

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
