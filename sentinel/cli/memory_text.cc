#include "sentinel/cli/memory_text.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/page/words.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr std::pair<std::string_view, std::string_view> kOverheadNames[] = {
    {"startup", "the empty node"},
    {"clients", "client buffers"},
    {"replication_backlog", "replication backlog"},
    {"replica_buffers", "replica buffers"},
    {"aof_buffer", "AOF buffer"},
    {"scripts", "scripts and functions"},
    {"proxy_receipts", "proxy receipts"},
    {"site_metadata", "site metadata"},
    {"cluster_links", "cluster links"},
    {"lazy_free", "deleted, not yet freed"},
    {"tables", "spare room in tables"},
};

std::string with_commas(uint64_t number) {
  std::string text = std::to_string(number);
  for (size_t end = text.size(); end > 3; end -= 3) text.insert(end - 3, ",");
  return text;
}

// Only nothing is 0%, and only everything is 100%.
std::string share_words(uint64_t part, uint64_t whole) {
  if (part == 0) return "0%";
  if (part >= whole) return "100%";
  const double percent = 100 * static_cast<double>(part) / static_cast<double>(whole);
  return percent < 1 ? "<1%" : percent > 99 ? ">99%" : fmt::format("{:.0f}%", percent);
}

class MemoryText {
 public:
  MemoryText(const Json& report, size_t rows, const StatusView& view) : report_(report), rows_(rows), view_(view) {
    const auto in_other_db = [](const Json& row) { return row.at("db") != 0; };
    shows_db_ = std::ranges::any_of(report.at("prefixes"), in_other_db) ||
                std::ranges::any_of(report.at("largest_keys"), in_other_db);
  }

  std::string text() const {
    std::string text = wrapped(headline(), 0, 0, view_.width);
    if (report_.at("keys") != 0) text += "\n" + prefixes() + "\n" + types() + "\n" + largest_keys();
    if (report_.contains("overhead")) text += "\n" + not_data();
    return text;
  }

 private:
  using Row = std::vector<Table::Cell>;

  static std::string size_in(const Json& object, const char* field) {
    return page::size_words(object.at(field).get<uint64_t>());
  }

  std::string headline() const {
    const uint64_t count = report_.at("keys");
    const std::string keys = with_commas(count) + (count == 1 ? " key" : " keys");
    if (report_.contains("file")) {
      const uint64_t skipped = report_.at("skipped_keys");
      return fmt::format("{} has {}, which would take {} in a node.{}", report_.value("file", ""), keys,
                         size_in(report_, "bytes"),
                         skipped == 0 ? ""
                                      : fmt::format(" This leaves out {} of types that Holdfast does not have.",
                                                    page::count_words(skipped, "key")));
    }
    return fmt::format(
        "{} ({}) uses {}{}, including {} for {}. Its resident memory is {}.{}", report_.value("member", ""),
        report_.value("role", ""), size_in(report_, "used_memory"),
        report_.at("maxmemory") == 0 ? "" : fmt::format(" of its maxmemory of {}", size_in(report_, "maxmemory")),
        size_in(report_, "bytes"), keys, size_in(report_, "resident_memory"),
        report_.at("disturbed") == true
            ? " Databases were repeatedly flushed or swapped during the analysis, so it mixes old and new data."
            : "");
  }

  static Row headings(const std::vector<std::string>& names) {
    Row row;
    for (const std::string& name : names) row.push_back({name, Tone::heading});
    return row;
  }

  // Begins a row with a name, which leaves room for the other columns.
  Row named(const Json& row, const char* field, bool truncated = false) const {
    constexpr size_t kOtherColumns = 50, kNarrowest = 30, kWidest = 120;
    const size_t room = view_.width == 0 ? kWidest : std::max(view_.width, kOtherColumns + kNarrowest) - kOtherColumns;
    const std::string name = row.at(field).get<std::string>() + (truncated ? "..." : "");
    return {{name.empty() ? "(empty name)" : shortened(name, std::min(room, kWidest))},
            {shows_db_ ? row.at("db").dump() : ""},
            {row.at("type").get<std::string>()}};
  }

  Row with_usage(Row row, const Json& usage) const {
    row.push_back({with_commas(usage.at("keys"))});
    row.push_back({size_in(usage, "bytes")});
    row.push_back({share_words(usage.at("bytes"), report_.at("bytes"))});
    row.push_back({share_words(usage.at("keys_without_ttl"), usage.at("keys"))});
    return row;
  }

  // The second column is that of the database.
  std::string table_of(std::vector<Row> rows) const {
    Table table;
    for (Row& row : rows) {
      if (!shows_db_) row.erase(row.begin() + 1);
      table.add(std::move(row));
    }
    return table.text(view_.colours);
  }

  std::string prefixes() const {
    std::vector<Row> rows = {headings({"PREFIX", "DB", "TYPE", "KEYS", "MEMORY", "SHARE", "NO TTL"})};
    Json others = report_.at("other_prefixes");
    for (const Json& prefix : report_.at("prefixes")) {
      if (rows.size() <= rows_) {
        rows.push_back(with_usage(named(prefix, "prefix"), prefix));
        continue;
      }
      for (const char* field : {"keys", "bytes", "keys_without_ttl"}) {
        others[field] = others.at(field).get<uint64_t>() + prefix.at(field).get<uint64_t>();
      }
    }
    if (others.at("keys") != 0) rows.push_back(with_usage({{"(other prefixes)"}, {""}, {""}}, others));
    return table_of(std::move(rows));
  }

  std::string types() const {
    std::vector<const Json*> types;
    for (const Json& type : report_.at("types")) types.push_back(&type);
    std::ranges::stable_sort(types, std::greater(), [](const Json* type) { return type->at("bytes").get<uint64_t>(); });
    Table table;
    table.add(headings({"TYPE", "KEYS", "MEMORY", "SHARE", "NO TTL"}));
    for (const Json* type : types) table.add(with_usage({{type->at("type").get<std::string>()}}, *type));
    return table.text(view_.colours);
  }

  std::string largest_keys() const {
    std::vector<Row> rows = {headings({"LARGEST KEYS", "DB", "TYPE", "MEMORY", "EXPIRES"})};
    for (const Json& key : report_.at("largest_keys")) {
      if (rows.size() > (rows_ + 1) / 2) break;
      const Json& expiry = key.at("expires_unix_ms");
      const size_t sent = key.contains("key_hex") ? key.value("key_hex", "").size() / 2 : key.value("key", "").size();
      Row& row = rows.emplace_back(named(key, "key", key.at("key_length") > sent));
      row.push_back({size_in(key, "bytes")});
      row.push_back({expiry.is_null() ? "never" : local_time_text(expiry)});
    }
    return table_of(std::move(rows));
  }

  std::string not_data() const {
    std::vector<std::pair<uint64_t, std::string>> parts;
    for (const auto& [name, bytes] : report_.at("overhead").items()) {
      const auto* known = std::ranges::find(kOverheadNames, name, [](const auto& pair) { return pair.first; });
      parts.emplace_back(bytes, known == std::end(kOverheadNames) ? name : std::string(known->second));
    }
    parts.emplace_back(report_.at("fragmentation"), "fragmentation (only resident)");
    parts.emplace_back(report_.at("unreleased"), "kept by the allocator (only resident)");
    std::ranges::stable_sort(parts, std::greater(), [](const auto& part) { return part.first; });
    Table table;
    table.add(headings({"NOT DATA", "MEMORY"}));
    for (const auto& [bytes, name] : parts) {
      if (bytes > 0) table.add({{name}, {page::size_words(bytes)}});
    }
    return table.text(view_.colours);
  }

  const Json& report_;
  const size_t rows_;
  const StatusView& view_;
  bool shows_db_ = false;
};

}  // namespace

std::string memory_text(const Json& report, size_t rows, const StatusView& view) {
  return MemoryText(report, rows, view).text();
}

}  // namespace holdfast::sentinel::cli
