#include "common/quorum/group_record.h"

#include <algorithm>

#include "common/base/text.h"

namespace holdfast {

namespace {

std::string joined(const std::vector<RunId>& ids) {
  std::string text;
  for (const RunId& id : ids) {
    if (!text.empty()) text += ',';
    text += id.view();
  }
  return text;
}

std::optional<std::vector<RunId>> parse_ids(std::string_view text) {
  if (text.size() > GroupRecord::kMaxMembers * (RunId::kLength + 1)) return std::nullopt;
  std::vector<RunId> ids;
  for (const std::string_view word : split(text, ',')) {
    const auto id = RunId::parse(word);
    if (!id || id->view() != word || (!ids.empty() && *id <= ids.back())) return std::nullopt;
    ids.push_back(*id);
  }
  if (ids.empty() || ids.size() > GroupRecord::kMaxMembers) return std::nullopt;
  return ids;
}

}  // namespace

bool GroupRecord::has_voter(const RunId& id) const { return std::ranges::binary_search(voters, id); }
bool GroupRecord::has_keeper(const RunId& id) const { return std::ranges::binary_search(keepers, id); }

std::string text_of(const GroupRecord& record) {
  const std::string fields = std::to_string(record.epoch) + ':' + std::to_string(record.version) + ':' +
                             joined(record.voters) + ':' + joined(record.keepers);
  return record.generation == 0 ? "1:" + fields : "2:" + fields + ':' + std::to_string(record.generation);
}

std::optional<GroupRecord> parse_group_record(std::string_view text) {
  const auto words = split(text, ':');
  const bool has_generation = words.size() == 6 && words[0] == "2";
  if (!has_generation && (words.size() != 5 || words[0] != "1")) return std::nullopt;
  const auto epoch = parse_uint64(words[1]), version = parse_uint64(words[2]);
  auto voters = parse_ids(words[3]), keepers = parse_ids(words[4]);
  if (!epoch || !version || !voters || !keepers) return std::nullopt;
  const uint64_t generation = has_generation ? parse_uint64(words[5]).value_or(0) : 0;
  if (has_generation && (generation == 0 || generation > *epoch)) return std::nullopt;
  return GroupRecord{*epoch, *version, std::move(*voters), std::move(*keepers), generation};
}

std::string text_of(const LastRecords& records) {
  const std::string in_force = text_of(records.in_force);
  return records.published == records.in_force ? in_force : in_force + '/' + text_of(records.published);
}

std::optional<LastRecords> parse_last_records(std::string_view text) {
  const size_t slash = text.find('/');
  auto in_force = parse_group_record(text.substr(0, slash));
  auto published = slash == std::string_view::npos ? in_force : parse_group_record(text.substr(slash + 1));
  if (!in_force || !published) return std::nullopt;
  return LastRecords{std::move(*in_force), std::move(*published)};
}

std::string text_of(const DataPosition& position) {
  return std::to_string(position.epoch) + ':' + std::to_string(position.offset);
}

std::optional<DataPosition> parse_data_position(std::string_view text) {
  const auto words = split(text, ':');
  if (words.size() != 2) return std::nullopt;
  const auto epoch = parse_uint64(words[0]);
  const auto offset = parse_int64(words[1]);
  if (!epoch || !offset || *offset < 0) return std::nullopt;
  return DataPosition{*epoch, *offset};
}

}  // namespace holdfast
