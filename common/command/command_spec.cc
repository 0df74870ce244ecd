#include "common/command/command_spec.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/text.h"

namespace holdfast::command {

namespace {

using Name = std::pair<uint64_t, std::string_view>;

constexpr std::array kFlagNames = {
    Name{kWrite, "write"},
    Name{kReadonly, "readonly"},
    Name{kDenyOom, "denyoom"},
    Name{kModule, "module"},
    Name{kAdmin, "admin"},
    Name{kPubsub, "pubsub"},
    Name{kNoScript, "noscript"},
    Name{kBlocking, "blocking"},
    Name{kLoading, "loading"},
    Name{kStale, "stale"},
    Name{kSkipMonitor, "skip_monitor"},
    Name{kSkipSlowlog, "skip_slowlog"},
    Name{kAsking, "asking"},
    Name{kFast, "fast"},
    Name{kNoAuth, "no_auth"},
    Name{kNoMandatoryKeys, "no_mandatory_keys"},
    Name{kNoAsyncLoading, "no_async_loading"},
    Name{kNoMulti, "no_multi"},
    Name{kMovableKeys, "movablekeys"},
    Name{kAllowBusy, "allow_busy"},
};

constexpr std::array kKeyFlagNames = {
    Name{kKeyRO, "RO"},
    Name{kKeyRW, "RW"},
    Name{kKeyOW, "OW"},
    Name{kKeyRM, "RM"},
    Name{kKeyAccess, "access"},
    Name{kKeyUpdate, "update"},
    Name{kKeyInsert, "insert"},
    Name{kKeyDelete, "delete"},
    Name{kKeyNotKey, "not_key"},
    Name{kKeyVariableFlags, "variable_flags"},
    Name{kKeyIncomplete, "incomplete"},
};

}  // namespace

std::vector<std::string_view> flag_names(const CommandSpec& spec) {
  std::vector<std::string_view> names;
  for (const auto& [bit, name] : kFlagNames) {
    if (spec.flags & bit) names.push_back(name);
  }
  return names;
}

std::vector<std::string_view> key_flag_names(uint16_t flags) {
  std::vector<std::string_view> names;
  for (const auto& [bit, name] : kKeyFlagNames) {
    if (flags & bit) names.push_back(name);
  }
  return names;
}

// Redis derives some categories from the flags. The order is that of its category list.
std::vector<std::string_view> category_names(const CommandSpec& spec) {
  const uint32_t c = spec.categories;
  const bool scripting = c & kScripting;
  const std::array<std::pair<bool, std::string_view>, 23> all = {{
      {c & kKeyspace, "@keyspace"},
      {(spec.has(kReadonly) && !scripting) || (c & kReadCategory), "@read"},
      {(spec.has(kWrite) && !scripting) || (c & kWriteCategory), "@write"},
      {c & kSet, "@set"},
      {c & kSortedSet, "@sortedset"},
      {c & kList, "@list"},
      {c & kHash, "@hash"},
      {c & kString, "@string"},
      {c & kBitmap, "@bitmap"},
      {c & kHyperLogLog, "@hyperloglog"},
      {c & kGeo, "@geo"},
      {c & kStream, "@stream"},
      {spec.has(kPubsub), "@pubsub"},
      {spec.has(kAdmin) || (c & kAdminCategory), "@admin"},
      {spec.has(kFast), "@fast"},
      {!spec.has(kFast), "@slow"},
      {spec.has(kBlocking), "@blocking"},
      {spec.has(kAdmin) || (c & kDangerous), "@dangerous"},
      {c & kConnection, "@connection"},
      {c & kTransaction, "@transaction"},
      {scripting, "@scripting"},
      {c & kJson, "@json"},
      {c & kBloom, "@bloom"},
  }};
  std::vector<std::string_view> names;
  for (const auto& [present, name] : all) {
    if (present) names.push_back(name);
  }
  return names;
}

KeyPositions key_positions(const CommandSpec& spec, std::span<const std::string_view> args) {
  if (spec.find_keys != nullptr && spec.arity_fits(args.size())) return KeyPositions(spec.find_keys(args));
  const int count = static_cast<int>(args.size());
  KeyPositions found;
  std::vector<int> listed;  // of several ranges
  for (const KeyRange* range : {&spec.keys, &spec.keys2, &spec.keys3}) {
    if (range->first <= 0 || !range->keyword.empty() || range->find == KeyRange::Find::unknown) continue;
    int first = range->first, last = range->last < 0 ? count + range->last : std::min(range->last, count - 1);
    if (range->find == KeyRange::Find::counted) {
      if (range->first >= count) return {};
      const auto keys = parse_int64(args[static_cast<size_t>(range->first)]);
      if (!keys || *keys <= 0 || *keys >= count - range->first) return {};
      const int64_t end = range->first + 1 + (*keys - 1) * range->step;
      if (end >= count) return {};
      ++first, last = static_cast<int>(end);
    }
    if (range->step <= 0 || first > last) continue;
    const KeyPositions more(first, range->step, static_cast<size_t>((last - first) / range->step + 1));
    if (found.empty()) {
      found = more;
      continue;
    }
    if (listed.empty()) {
      for (const int at : found) listed.push_back(at);
    }
    for (const int at : more) listed.push_back(at);
  }
  return listed.empty() ? found : KeyPositions(std::move(listed));
}

uint16_t flags_of_key(const CommandSpec& spec, std::span<const std::string_view> request, int at, bool later) {
  // A later key that no range describes is the destination (SORT, GEORADIUS).
  if (later && spec.find_keys != nullptr && spec.keys3.flags != 0) return spec.keys3.flags;
  if (spec.keys2.first > 0 && at >= spec.keys2.first) return spec.keys2.flags;
  return spec.flags_of != nullptr ? spec.flags_of(request) : spec.keys.flags;
}

}  // namespace holdfast::command
