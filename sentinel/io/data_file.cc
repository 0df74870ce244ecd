#include "sentinel/io/data_file.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/log/log.h"
#include "sentinel/metrics/failover_json.h"

namespace holdfast::sentinel {

namespace {

constexpr size_t kMarksKept =
    8;  // the newest: how long a replica has been away need not be told exactly after a restart
constexpr size_t kSpareLines = 20;

// Converts between the core's times and Unix time.
class Calendar {
 public:
  explicit Calendar(const Clock& clock) : now_(clock.now()), unix_ms_(to_unix_ms(clock.wall_now())) {}
  int64_t unix_ms(Instant when) const { return unix_ms_ + count_ms(when - now_); }
  Instant instant(int64_t unix_ms) const { return now_ - Millis(std::clamp<int64_t>(unix_ms_ - unix_ms, 0, kLongest)); }

 private:
  static constexpr int64_t kLongest = int64_t{1} << 38;  // 8 years: a clock that was set wrong must not overflow
  Instant now_;
  int64_t unix_ms_;
};

Json json_of(const KnownData& group, const Calendar& calendar) {
  Json marks = Json::array(), in_step = Json::array();
  const size_t first = group.marks.size() - std::min(group.marks.size(), kMarksKept);
  for (size_t i = first; i < group.marks.size(); ++i) {
    const DataMark& mark = group.marks[i];
    marks.push_back({{"history", mark.history.str()},
                     {"offset", mark.offset},
                     {"keys", mark.keys},
                     {"unix_ms", calendar.unix_ms(mark.seen_at)},
                     {"same", mark.same_data && i > first}});
  }
  for (const KnownData::InStep& each : group.in_step) {
    in_step.push_back(
        {{"ip", each.replica.host}, {"port", each.replica.port}, {"unix_ms", calendar.unix_ms(each.until)}});
  }
  Json json{{"master", group.primary}, {"marks", std::move(marks)}, {"in_step", std::move(in_step)}};
  const WriteCounts& writes = group.writes;
  if (writes.process) json["process"] = writes.process->str();
  if (writes.changes) json["changes"] = *writes.changes;
  if (writes.last_save) json["last_save"] = *writes.last_save;
  if (group.group_id) {
    json["group"] = {
        {"id", group.group_id->str()}, {"ip", group.group_primary.host}, {"port", group.group_primary.port}};
  }
  if (group.is_cache) json["cache"] = true;
  return json;
}

KnownData read_group(const Json& json, const Calendar& calendar) {
  KnownData group{.primary = json.at("master").get<std::string>(), .marks = {}, .in_step = {}};
  for (const Json& mark : json.at("marks")) {
    const auto history = RunId::parse(mark.at("history").get<std::string>());
    if (!history) continue;
    group.marks.push_back({.history = *history,
                           .offset = mark.at("offset").get<uint64_t>(),
                           .keys = mark.at("keys").get<uint64_t>(),
                           .seen_at = calendar.instant(mark.at("unix_ms").get<int64_t>()),
                           .same_data = mark.at("same").get<bool>()});
  }
  for (const Json& each : json.at("in_step")) {
    group.in_step.push_back({{each.at("ip").get<std::string>(), each.at("port").get<uint16_t>()},
                             calendar.instant(each.at("unix_ms").get<int64_t>())});
  }
  if (json.contains("process")) group.writes.process = RunId::parse(json["process"].get<std::string>());
  if (json.contains("changes")) group.writes.changes = json["changes"].get<uint64_t>();
  if (json.contains("last_save")) group.writes.last_save = json["last_save"].get<uint64_t>();
  if (json.contains("group")) {
    const Json& saved = json["group"];
    group.group_id = RunId::parse(saved.at("id").get<std::string>());
    group.group_primary = {saved.at("ip").get<std::string>(), saved.at("port").get<uint16_t>()};
  }
  group.is_cache = json.contains("cache");
  return group;
}

}  // namespace

std::vector<KnownData> DataFile::load() {
  std::map<std::string, KnownData> groups;
  const auto text = read_whole_file(fs_, path_);
  if (!text) return {};
  const Calendar calendar(clock_);
  for (const std::string_view line : split(*text, '\n')) {
    if (line.empty()) continue;
    ++lines_in_file_;
    const Json json = Json::parse(line, nullptr, false);
    if (!json.is_object()) continue;
    try {
      KnownData group = read_group(json, calendar);
      lines_[group.primary] = std::string(line) + '\n';
      groups[group.primary] = std::move(group);
    } catch (const Json::exception&) {
      continue;
    }
  }
  std::vector<KnownData> known;
  for (auto& [name, group] : groups) known.push_back(std::move(group));
  return known;
}

void DataFile::keep(const std::vector<KnownData>& groups) {
  if (groups.empty()) return;
  const Calendar calendar(clock_);
  std::string lines;
  for (const KnownData& group : groups) {
    std::string line = json_text(json_of(group, calendar)) + '\n';
    lines += line;
    if (group.marks.empty() && !group.group_id) {
      lines_.erase(group.primary);
    } else {
      lines_[group.primary] = std::move(line);
    }
  }
  lines_in_file_ += groups.size();
  const Result<> done = lines_in_file_ > 4 * lines_.size() + kSpareLines ? rewrite() : append(lines);
  if (done || warned_) return;
  warned_ = true;
  log::warning("Could not save the groups' replication positions to {}: {}", path_, done.error().text);
}

Result<> DataFile::append(const std::string& lines) {
  auto file = fs_.open(path_, FileSystem::Mode::append);
  if (!file) return std::unexpected(file.error());
  return (*file)->append(lines);
}

Result<> DataFile::rewrite() {
  std::string all;
  for (const auto& [name, line] : lines_) all += line;
  lines_in_file_ = lines_.size();
  return atomic_replace(fs_, path_, all);
}

}  // namespace holdfast::sentinel
