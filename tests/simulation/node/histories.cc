#include "tests/simulation/node/histories.h"

#include <algorithm>

#include "tests/simulation/node/node_world.h"

namespace holdfast::simulation {

void Histories::check(HoldfastNode& node) {
  const node::ReplicationLog& stream = node.stream();
  if (!stream.active()) return;
  if (!lines_.contains(stream.id())) begin_line(node);
  Line& line = lines_.at(stream.id());
  if (line.writer == std::pair(node.host, node.incarnation)) {
    line.end = std::max(line.end, stream.offset());
  } else if (!stream.is_replica()) {
    return node.world().fail("{} writes under the replication ID of another process", node.name());
  }
  const auto digest = digest_at(stream.id(), stream.offset());
  if (digest == digest_of(node.entries())) return;
  node.world().fail("{} is at {}:{}, where {}", node.name(), stream.id().view().substr(0, 6), stream.offset(),
                    digest ? "its history has other data" : "its history has no state");
}

// The writes of a primary without a stream leave no trace. If it becomes a replica, its data continues no history.
void Histories::begin_line(HoldfastNode& node) {
  const node::ReplicationLog& stream = node.stream();
  const HistoryPosition former = stream.former();
  const uint64_t digest = digest_of(node.entries());
  const bool continues = !former.id.is_zero() && digest_at(former.id, former.offset) == digest;
  if (!continues && lines_.contains(former.id) && !stream.is_replica()) {
    node.world().fail("{} continues a history that has other data", node.name());
  }
  lines_[stream.id()] = {.writer = {node.host, node.incarnation},
                         .parent = continues ? std::optional(former.id) : std::nullopt,
                         .from = continues ? former.offset : 0,
                         .digest = digest};
}

void Histories::wrote(HoldfastNode& node, int64_t open_from) {
  const Entry& write = node.entries().back();
  if (node.stream().listening()) lines_.at(node.stream().id()).writes.push_back({open_from, write.end, write.digest});
}

std::optional<uint64_t> Histories::digest_at(const RunId& id, int64_t offset) const {
  const auto found = lines_.find(id);
  if (found == lines_.end() || offset > found->second.end) return std::nullopt;
  const Line& line = found->second;
  if (offset < line.from) return line.parent ? digest_at(*line.parent, offset) : std::nullopt;
  const auto next = std::ranges::upper_bound(line.writes, offset, {}, &Write::end);
  if (next != line.writes.end() && offset >= next->open_from) return std::nullopt;
  return next == line.writes.begin() ? line.digest : std::prev(next)->digest;
}

bool Histories::is_prefix(const RunId& of, const RunId& id, int64_t offset) const {
  const Line& line = lines_.at(of);
  if (of == id) return offset <= line.end;
  return line.parent && offset <= line.from && is_prefix(*line.parent, id, offset);
}

}  // namespace holdfast::simulation
