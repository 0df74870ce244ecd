// The reply is an array of strings: the state, the replication ID, the former one, the offset, the zone, the tag of the
// node's cursors, and "caught_up", "behind" or "" for its site.
#include "common/link/node_status.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "common/base/text.h"
#include "common/resp/writer.h"

namespace holdfast::link {

namespace {

constexpr std::array<std::string_view, 6> kNodeStates = {"primary", "replica",     "detached",
                                                         "busy",    "unavailable", "unannounced"};
constexpr std::array<std::string_view, 3> kSiteStates = {"", "caught_up", "behind"};

}  // namespace

std::string text_of(const NodeStatus& status) {
  const std::string offset = std::to_string(status.offset), scan_tag = std::to_string(status.scan_tag);
  const std::string_view fields[] = {kNodeStates.at(static_cast<size_t>(status.state)),
                                     status.id.view(),
                                     status.former_id.view(),
                                     offset,
                                     status.zone,
                                     scan_tag,
                                     kSiteStates.at(static_cast<size_t>(status.site))};
  std::string text;
  resp::Writer(text).command(fields);
  return text;
}

// Later versions may add fields.
std::optional<NodeStatus> parse_node_status(const resp::Reply& reply) {
  if (reply.items.size() < 7) return std::nullopt;
  const auto state = std::ranges::find(kNodeStates, std::string_view(reply.items[0].text));
  const auto id = RunId::parse(reply.items[1].text), former_id = RunId::parse(reply.items[2].text);
  const auto offset = parse_int64(reply.items[3].text);
  if (state == kNodeStates.end() || !id || !former_id || !offset) return std::nullopt;
  const uint64_t scan_tag = parse_uint64(reply.items[5].text).value_or(0);
  const auto site = std::ranges::find(kSiteStates, std::string_view(reply.items[6].text));
  return NodeStatus{
      static_cast<NodeStatus::State>(state - kNodeStates.begin()),
      *id,
      *former_id,
      *offset,
      reply.items[4].text,
      scan_tag,
      site == kSiteStates.end() ? NodeStatus::Site::behind : static_cast<NodeStatus::Site>(site - kSiteStates.begin())};
}

}  // namespace holdfast::link
