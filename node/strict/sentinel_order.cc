#include "node/strict/sentinel_order.h"

#include <string>

#include "common/base/text.h"

namespace holdfast::node {

namespace {

using Words = std::span<const std::string_view>;

std::optional<SentinelOrder> parse_fence(const Words& words) {
  const auto epoch = parse_uint64(words[2]);
  const auto leader = RunId::parse(words[3]);
  const bool drain = words.size() == 5 && iequals(words[4], "drain");
  const bool recovery = words.size() == 5 && iequals(words[4], "recovery");
  if (!epoch || !leader || (words.size() > 4 && !drain && !recovery)) return std::nullopt;
  return FenceOrder{*epoch, *leader, drain, recovery};
}

std::optional<SentinelOrder> parse_promote(const Words& words) {
  const auto epoch = parse_uint64(words[3]);
  const auto leader = RunId::parse(words[4]);
  const auto at = parse_data_position(words[5]);
  auto record = parse_group_record(words[6]);
  if (!epoch || !leader || !at || !record || record->epoch != *epoch) return std::nullopt;
  return PromoteOrder{*epoch, *leader, *at, std::move(*record)};
}

std::optional<SentinelOrder> parse_follow(const Words& words) {
  const auto port = parse_uint64(words[2]), epoch = parse_uint64(words[3]);
  if (!port || *port > UINT16_MAX || !epoch) return std::nullopt;
  return FollowOrder{{std::string(words[1]), static_cast<uint16_t>(*port)}, *epoch};
}

std::optional<SentinelOrder> parse_news(const Words& words) {
  const auto epoch = parse_uint64(words[2]), version = parse_uint64(words[3]);
  const auto sentinel = RunId::parse(words[4]);
  if (!epoch || !version || !sentinel) return std::nullopt;
  RecordNews news{.epoch = *epoch, .version = *version, .sentinel = *sentinel};
  if (words.size() == 6) {
    news.promised = parse_uint64(words[5]);
    if (!news.promised) return std::nullopt;
  } else if (words.size() == 7) {
    news.forgotten = iequals(words[5], "forget") ? RunId::parse(words[6]) : std::nullopt;
    if (!news.forgotten) return std::nullopt;
  }
  return news;
}

// A host may be called "fence": the leader's id cannot be taken for an epoch.
std::optional<SentinelOrder> parse_unscoped(const Words& words) {
  if (words.size() > 7) return std::nullopt;
  if (iequals(words[1], "fence") && words.size() <= 5 && RunId::parse(words[3])) return parse_fence(words);
  if (words.size() == 4) return parse_follow(words);
  if (iequals(words[1], "record")) return parse_news(words);
  if (iequals(words[1], "no") && iequals(words[2], "one") && words.size() == 7) return parse_promote(words);
  return std::nullopt;
}

}  // namespace

std::optional<SentinelOrder> parse_sentinel_order(Words words) {
  if (!may_be_sentinel_order(words.size())) return std::nullopt;
  const Words tail = words.last(3);
  if (words.size() < 7 || !iequals(tail[0], "in")) return parse_unscoped(words);
  const auto group = RunId::parse(tail[1]);
  const auto generation = parse_uint64(tail[2]);
  auto order = parse_unscoped(words.first(words.size() - 3));
  if (!order || (!group && tail[1] != "-") || !generation) return std::nullopt;
  const auto add_scope = [&](auto& each) {
    each.scope = {.group = group, .generation = *generation};
    return *generation <= each.epoch;
  };
  return std::visit(add_scope, *order) ? order : std::nullopt;
}

}  // namespace holdfast::node
