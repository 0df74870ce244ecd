#include "sentinel/cli/restore_plan.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/fs/spare_room.h"
#include "common/page/words.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

// The target runs a batch of this size in a millisecond or two, during which its other clients wait.
constexpr uint64_t kRestoreBatchBytes = uint64_t{256} * 1024;
constexpr size_t kPreviewedNames = 3, kLongestName = 80;
constexpr size_t kPayloadFooter = 10;  // the version and the checksum

struct FateWords {
  KeyFate fate;
  std::string_view planned, done;
};

constexpr FateWords kFateWords[] = {
    {KeyFate::create, "Create {}", "Created {}"},
    {KeyFate::replace, "Replace {}", "Replaced {}"},
    {KeyFate::put_beside, "Add {} with the suffix", "Added {} with the suffix"},
    {KeyFate::already_there, "Leave {} with the archived value", "Left {} with the archived value"},
    {KeyFate::keep, "Keep {} that the target has", "Kept {} that the target has"},
    {KeyFate::suffix_is_taken, "Skip {} whose name with the suffix is taken",
     "Skipped {} whose name with the suffix is taken"},
    {KeyFate::refused, "Skip {} that the target refuses", "Skipped {} that the target has refused"},
};

std::string counted(uint64_t count, std::string_view thing) {
  if (count != 1 && thing.ends_with("ry")) return fmt::format("{} {}ies", count, thing.substr(0, thing.size() - 1));
  return page::count_words(count, thing);
}

int64_t info_number(std::string_view info, std::string_view field) {
  return parse_int64(info_value(info, field)).value_or(0);
}

}  // namespace

KeyFate fate_of(OnConflict conflict, LiveValue live, LiveValue beside) {
  if (live == LiveValue::absent) return KeyFate::create;
  if (conflict == OnConflict::keep) return KeyFate::keep;
  if (conflict == OnConflict::replace) return KeyFate::replace;
  if (live == LiveValue::same || beside == LiveValue::same) return KeyFate::already_there;
  return beside == LiveValue::absent ? KeyFate::put_beside : KeyFate::suffix_is_taken;
}

bool is_written(KeyFate fate) {
  return fate == KeyFate::create || fate == KeyFate::replace || fate == KeyFate::put_beside;
}

void RestoreTally::add(KeyFate fate, int database, std::string_view key, std::string_view reason) {
  Row& row = rows_[static_cast<size_t>(fate)];
  if (++row.count > kMostNames) return;
  const std::string name = key.empty() ? "\"\"" : shortened(printable(key.substr(0, 8 * kLongestName)), kLongestName);
  row.names.push_back(database == 0 ? name : fmt::format("{} (database {})", name, database));
  if (!reason.empty()) row.names.back() += ": " + shortened(printable(reason), 3 * kLongestName);
}

uint64_t RestoreTally::total() const {
  uint64_t total = 0;
  for (const Row& row : rows_) total += row.count;
  return total;
}

std::string RestoreTally::preview_text(std::string_view thing) const {
  std::string text;
  for (const FateWords& words : kFateWords) {
    const Row& row = rows_[static_cast<size_t>(words.fate)];
    if (row.count == 0) continue;
    const auto shown = std::span(row.names).first(std::min(row.names.size(), kPreviewedNames));
    text += fmt::format("  {}: {}{}\n", fmt::format(fmt::runtime(words.planned), counted(row.count, thing)),
                        fmt::join(shown, ", "), shown.size() < row.count ? ", ..." : "");
  }
  return text;
}

std::string RestoreTally::result_text(std::string_view thing) const {
  std::string text;
  for (const FateWords& words : kFateWords) {
    const Row& row = rows_[static_cast<size_t>(words.fate)];
    if (row.count == 0) continue;
    text += fmt::format(fmt::runtime(words.done), counted(row.count, thing));
    if (is_written(words.fate) || words.fate == KeyFate::already_there) {
      text += ".\n";
      continue;
    }
    text += fmt::format(":\n  {}\n", fmt::join(row.names, "\n  "));
    if (row.count > row.names.size()) text += fmt::format("  and {} more\n", row.count - row.names.size());
  }
  return text;
}

size_t restore_batch_length(std::span<const uint64_t> sizes) {
  size_t length = 0;
  for (uint64_t bytes = 0; length < sizes.size(); ++length) {
    bytes += sizes[length];
    if (length > 0 && bytes > kRestoreBatchBytes) break;
  }
  return length;
}

bool is_same_payload(std::string_view one, std::string_view other) {
  return one.size() == other.size() && one.size() > kPayloadFooter &&
         other.starts_with(one.substr(0, one.size() - kPayloadFooter));
}

bool is_passing_refusal(std::string_view error) {
  constexpr std::string_view kCodes[] = {"READONLY", "LOADING",   "MASTERDOWN", "NOREPLICAS",
                                         "TRYAGAIN", "UNBLOCKED", "BUSY",       "CLUSTERDOWN"};
  return std::ranges::count(kCodes, error.substr(0, error.find(' '))) > 0;
}

bool is_refusal_of_value(std::string_view error) {
  constexpr std::string_view kCauses[] = {"payload version", "Bad data format", "invalid bulk length",
                                          "Restoring this value"};
  if (error.starts_with("OOM not enough memory for this command")) return true;  // Smaller values still fit.
  return error.starts_with("ERR") &&
         std::ranges::any_of(kCauses, [&](std::string_view cause) { return error.contains(cause); });
}

std::string_view remedy_for_refusal(std::string_view error) {
  if (error.starts_with("OOM")) return "Raise the target's maxmemory, or restore fewer keys with --keys.";
  if (error.starts_with("MOVED") || error.starts_with("ASK")) {
    return "Another shard of the cluster has this key. Run the command again, also with --into and that shard's primary.";
  }
  if (error.starts_with("NOAUTH") || error.starts_with("WRONGPASS")) {
    return "Give its password with --password-file or REDISCLI_AUTH.";
  }
  if (error.contains("DB index")) return "Raise the target's `databases`.";
  return "";
}

Result<> check_memory_room(std::string_view info, int64_t growth) {
  // The sizes are Holdfast's. Redis and Valkey need up to three quarters more for the same keys.
  if (info_value(info, "holdfast_version").empty()) growth *= 2;
  const int64_t limit = info_number(info, "maxmemory");
  const int64_t used = info_number(info, "used_memory") - info_number(info, "mem_not_counted_for_evict");
  if (limit <= 0 || growth <= 0 || growth <= limit - used) return {};
  const auto words = [](int64_t bytes) { return page::size_words(static_cast<uint64_t>(std::max<int64_t>(bytes, 0))); };
  return fail(
      "The keys need about {}, but the target has only {} left of its maxmemory of {}.\n"
      "Raise its maxmemory, or restore fewer keys with --keys.{}",
      words(growth), words(limit - used), words(limit),
      info_value(info, "maxmemory_policy") == "noeviction"
          ? ""
          : " To let it evict other keys instead, add --ignore-maxmemory.");
}

Result<> check_host_memory(uint64_t available, uint64_t total, int64_t member_growth) {
  const uint64_t spare = spare_bytes({available, total});
  if (spare > 0 && std::cmp_less_equal(member_growth, spare)) return {};
  if (member_growth <= 0) {
    return fail(
        "This host is running out of memory, because the temporary node needs room for the whole dataset.\n"
        "Run the command with the archive's location on a host that has more free memory.");
  }
  return fail(
      "This host's member would grow by about {}, but only {} of memory is left beside the temporary node.\n"
      "Run the command with the archive's location on another host. To replace all data instead, use --output and DATASET RESTORE.",
      page::size_words(static_cast<uint64_t>(member_growth)), page::size_words(spare));
}

uint64_t evictions_between(std::string_view earlier, std::string_view later) {
  if (info_value(earlier, "run_id") != info_value(later, "run_id")) return 0;
  return static_cast<uint64_t>(
      std::max<int64_t>(info_number(later, "evicted_keys") - info_number(earlier, "evicted_keys"), 0));
}

std::vector<int> databases_in(std::string_view info) {
  std::vector<int> databases;
  for (const std::string_view line : split(info, '\n')) {
    const auto number = line.starts_with("db") ? parse_int64(line.substr(2, line.find(':') - 2)) : std::nullopt;
    if (number) databases.push_back(static_cast<int>(*number));
  }
  return databases;
}

uint64_t keys_in(std::string_view info) {
  uint64_t keys = 0;
  for (const int database : databases_in(info)) {
    const std::string_view counts = info_value(info, fmt::format("db{}", database));  // "keys=7,expires=0,..."
    keys += parse_uint64(counts.substr(0, counts.find(',')).substr(counts.find('=') + 1)).value_or(0);
  }
  return keys;
}

bool is_selected(std::span<const std::string> patterns, std::string_view key) {
  const auto matches = [&](const std::string& pattern) { return pattern == "*" || glob_match(pattern, key); };
  return patterns.empty() || std::ranges::any_of(patterns, matches);
}

std::string_view scan_pattern(std::span<const std::string> patterns) {
  return patterns.size() == 1 ? std::string_view(patterns.front()) : "*";
}

}  // namespace holdfast::sentinel::cli
