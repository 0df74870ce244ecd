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

// Returns the IDs up to `end` that a rule removes, the oldest first, except those for which `stay` returns true.
//
// Redis propagates these trims as they were given, so a replica must choose the same entries: "~" matters only for its
// LIMIT. Before 8.12, Redis also stops after the first block that the rule could not remove as a whole, even if referenced
// entries leave the stream too long.
template <class Stay>
std::vector<StreamId> trimmed_ids(const Call& call, const StreamObject& stream, const StreamObject::Trim& rule,
                                  StreamId end, Stay&& stay) {
  constexpr int kTrimsPastReferences = 0x080c00;
  const bool stops_early = call.origin != Origin::client && call.node.config().answers_as < kTrimsPastReferences;
  std::vector<StreamId> ids;
  const uint64_t most = rule.keep ? stream.size() - std::min<uint64_t>(stream.size(), *rule.keep) : UINT64_MAX;
  for (auto at = stream.nodes().first(); at && ids.size() < most; at.next()) {
    const StreamNode& node = **at;
    const uint64_t with_block = ids.size() + node.live();
    if (rule.most != 0 && with_block > rule.most) break;
    for (auto entry = node.first(); entry && ids.size() < most; entry = node.after(entry)) {
      if (entry.deleted) continue;
      if (entry.id > end || (!rule.keep && entry.id >= rule.min_id)) return ids;
      if (!stay(entry.id)) ids.push_back(entry.id);
    }
    if (stops_early && with_block > most) break;
  }
  return ids;
}

// Removes the given entries, and propagates that in commands that do not depend on the groups.
void trim_and_propagate(Call& call, std::string_view key, StreamObject& stream, std::vector<StreamId> ids) {
  auto after_gap = ids.begin();
  StreamRange range(stream, kFirstStreamId, kLastStreamId);
  while (after_gap != ids.end() && range.next() && range.id() == *after_gap) ++after_gap;
  if (after_gap != ids.begin()) {
    stream.trim({.keep = stream.size() - static_cast<size_t>(after_gap - ids.begin())});
    call.node.effects().push(call.effect({"XTRIM", key, "MAXLEN", fmt::format_int(stream.size()).c_str()}));
    ids.erase(ids.begin(), after_gap);
  }
  for (const StreamId id : ids) stream.trim_entry(id);
  propagate_ids(call, {"XDEL", key, kTrimmedMark}, ids);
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

size_t remove_references(Call& call, std::string_view key, StreamObject& stream, StreamId id) {
  size_t count = 0;
  for (const auto& [name, group] : stream.groups()) {
    if (!group->pending().find(id)) continue;
    stream.edit_group(name)->acknowledge(id);
    propagate_ids(call, {"XACK", key, name}, {id});
    ++count;
  }
  return count;
}

size_t trim_with_references(Call& call, std::string_view key, StreamObject& stream, const StreamObject::Trim& rule,
                            References references) {
  if (references == References::keep) return stream.trim(rule);
  if (references == References::remove) {
    const std::vector<StreamId> ids = trimmed_ids(call, stream, rule, kLastStreamId, [](StreamId) { return false; });
    for (const StreamId id : ids) remove_references(call, key, stream, id);
    return stream.trim({.keep = stream.size() - ids.size()});
  }
  // Behind what all have read everything stays: without that end, each XADD would go through the whole stream.
  const std::vector<StreamId> ids =
      trimmed_ids(call, stream, rule, read_by_all(stream), [&](StreamId id) { return is_referenced(stream, id); });
  trim_and_propagate(call, key, stream, ids);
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
