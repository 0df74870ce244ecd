#include "node/commands/streams/stream_references.h"

#include <algorithm>

#include "common/base/text.h"
#include "node/engine/node.h"

namespace holdfast::node {

namespace {

// Returns the last ID that every group has read.
StreamId read_by_all(const StreamObject& stream) {
  StreamId last = kLastStreamId;
  for (const auto& [name, group] : stream.groups()) last = std::min(last, group->last_id);
  return last;
}

// Returns the IDs up to `end` that a rule removes, the oldest first, but for those that `stay` says.
template <class Stay>
std::vector<StreamId> trimmed_ids(const StreamObject& stream, const StreamObject::Trim& rule, StreamId end,
                                  Stay&& stay) {
  std::vector<StreamId> ids;
  const uint64_t most = rule.keep ? stream.size() - std::min<uint64_t>(stream.size(), *rule.keep) : UINT64_MAX;
  const auto take = [&](StreamId first, StreamId last) {
    for (StreamRange range(stream, first, last); ids.size() < most && range.next();) {
      if (!rule.keep && range.id() >= rule.min_id) return;
      if (!stay(range.id())) ids.push_back(range.id());
    }
  };
  if (!rule.whole_blocks) {
    take(kFirstStreamId, end);
    return ids;
  }
  uint64_t seen = 0;
  for (auto node = stream.nodes().first(); node && (*node)->first().id <= end; node.next()) {
    seen += (*node)->live();
    const bool whole = rule.keep ? seen <= most : (*node)->last().id < rule.min_id;
    if (!whole || (rule.most != 0 && seen > rule.most)) break;
    take((*node)->first().id, std::min(end, (*node)->last().id));
  }
  return ids;
}

}  // namespace

std::optional<References> references_named(std::string_view word) {
  if (iequals(word, "KEEPREF")) return References::keep;
  if (iequals(word, "DELREF")) return References::remove;
  if (iequals(word, "ACKED")) return References::acked;
  return std::nullopt;
}

bool is_referenced(const StreamObject& stream, StreamId id) {
  return std::ranges::any_of(stream.groups(), [&](const auto& group) {
    return group.second->last_id < id || group.second->pending().find(id);
  });
}

void remove_references(Call& call, std::string_view key, StreamObject& stream, StreamId id) {
  for (const auto& [name, group] : stream.groups()) {
    if (!group->pending().find(id)) continue;
    stream.edit_group(name)->acknowledge(id);
    propagate_ids(call, {"XACK", key, name}, {id});
  }
}

size_t trim_with_references(Call& call, std::string_view key, StreamObject& stream, const StreamObject::Trim& rule,
                            References references) {
  if (references == References::keep) return stream.trim(rule);
  if (references == References::remove) {
    const std::vector<StreamId> ids = trimmed_ids(stream, rule, kLastStreamId, [](StreamId) { return false; });
    for (const StreamId id : ids) remove_references(call, key, stream, id);
    return stream.trim(rule);
  }
  // Behind what all have read everything stays: without that end, each XADD would go through the whole stream.
  const std::vector<StreamId> ids =
      trimmed_ids(stream, rule, read_by_all(stream), [&](StreamId id) { return is_referenced(stream, id); });
  for (const StreamId id : ids) stream.erase(id);
  propagate_ids(call, {"XDEL", key}, ids);
  return ids.size();
}

void propagate_ids(Call& call, std::initializer_list<std::string_view> command, const std::vector<StreamId>& ids) {
  if (ids.empty() || !call.node.effects().wanted()) return;
  std::vector<std::string> texts;
  for (const StreamId id : ids) texts.emplace_back(std::string_view(id.text()));
  std::vector<std::string_view> words(command);
  words.insert(words.end(), texts.begin(), texts.end());
  call.node.effects().push(call.effect(words));
}

}  // namespace holdfast::node
