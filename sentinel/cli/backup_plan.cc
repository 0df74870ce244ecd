#include "sentinel/cli/backup_plan.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <vector>

#include "common/archive/file_names.h"
#include "common/base/text.h"
#include "sentinel/status/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

using archive::Second;

constexpr Second kLastSecondOfCalendar = 253'402'300'799;

ArchivePlace place_of_archiver(const Service& archiver) {
  const std::string to = archiver.config.value("archive-to");
  const bool is_remote = to.find(':') < to.find('/');
  return {.location = is_remote ? to : archiver.path_of("archive-to"),
          .rclone_config = archiver.path_of("archive-rclone-config"),
          .group = archiver.group()};
}

std::string group_names(const std::set<std::string>& groups) {
  return printable(fmt::format("{}", fmt::join(groups, ", ")));
}

// Consumes the text of a time from its beginning.
class TimeReader {
 public:
  explicit TimeReader(std::string_view text) : rest_(text) {}

  bool at_end() const { return rest_.empty(); }
  bool failed() const { return failed_; }

  bool skip(std::string_view word) {
    if (!iequals(rest_.substr(0, word.size()), word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  void expect(std::string_view word) { failed_ |= !skip(word); }
  void skip_all(std::string_view characters) {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(characters), rest_.size()));
  }
  // Reads at least `fewest` and at most `most` digits.
  int number(size_t fewest, size_t most, int limit) {
    int value = 0;
    size_t digits = 0;
    for (; digits < most && !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9'; ++digits) {
      value = value * 10 + (rest_[0] - '0');
      rest_.remove_prefix(1);
    }
    failed_ |= digits < fewest || value > limit;
    return value;
  }

 private:
  std::string_view rest_;
  bool failed_ = false;
};

// Returns the Unix time that the date and time would be in UTC.
std::optional<Second> read_date_and_time(TimeReader& in) {
  const std::chrono::year year(in.number(4, 4, 9999));
  in.expect("-");
  const std::chrono::month month(in.number(1, 2, 12));
  in.expect("-");
  const std::chrono::year_month_day date(year, month, std::chrono::day(in.number(1, 2, 31)));
  if (!in.skip("T")) in.expect(" ");
  in.skip_all(" ");
  Second seconds = Second{3600} * in.number(1, 2, 23);
  in.expect(":");
  seconds += Second{60} * in.number(2, 2, 59);
  if (in.skip(":")) {
    seconds += in.number(2, 2, 59);
    if (in.skip(".") || in.skip(",")) in.skip_all("0123456789");
  }
  if (in.failed() || !date.ok()) return std::nullopt;
  return std::chrono::sys_seconds(std::chrono::sys_days(date)).time_since_epoch().count() + seconds;
}

// Returns the seconds by which the zone is ahead of UTC.
std::optional<Second> read_zone(TimeReader& in) {
  in.skip_all(" ");
  const bool named = in.skip("UTC") || in.skip("GMT") || in.skip("Z");
  if (in.at_end()) return named ? std::optional<Second>(0) : std::nullopt;
  const bool behind = in.skip("-");
  if (!behind) in.expect("+");
  Second offset = Second{3600} * in.number(1, 2, 14);
  if (in.skip(":") || !in.at_end()) offset += Second{60} * in.number(2, 2, 59);
  if (in.failed() || !in.at_end()) return std::nullopt;
  return behind ? -offset : offset;
}

}  // namespace

void apply_archiver_variables(std::vector<Service>& services, std::span<const std::string_view> environment,
                              const std::string& directory) {
  constexpr std::string_view kPrefix = "HOLDFAST_";
  // A systemd unit does not get this process's variables.
  auto archiver =
      std::ranges::find_if(services, [](const Service& one) { return one.role == Role::archive && one.unit.empty(); });
  if (archiver == services.end()) {
    const auto names_location = [](std::string_view entry) { return entry.starts_with("HOLDFAST_ARCHIVE_TO="); };
    if (std::ranges::none_of(environment, names_location)) return;
    archiver = services.insert(services.end(), {.role = Role::archive, .directory = directory, .config = ConfigText()});
  }
  for (const std::string_view entry : environment) {
    const size_t equals = entry.find('=');
    if (!entry.starts_with(kPrefix) || equals == std::string_view::npos || equals + 1 == entry.size()) continue;
    std::string option = to_lower(entry.substr(kPrefix.size(), equals - kPrefix.size()));
    std::ranges::replace(option, '_', '-');
    const std::string_view value = entry.substr(equals + 1);
    if (option == "archive-sentinel" || option == "archive-node") {
      for (const std::string_view line : split(value, '\n'))
        archiver->config.append(fmt::format("{} {}\n", option, line));
    } else {
      archiver->config.set(option, {std::string(value == "\"\"" ? "" : value)});
    }
  }
}

Result<ArchivePlace> archive_place(std::span<const Service> services, const Request& request) {
  std::vector<ArchivePlace> places;
  for (const Service& service : services) {
    if (service.config.has("archive-to")) places.push_back(place_of_archiver(service));
  }
  // A remote of an archiver may also have other archives, which need the same credentials.
  ArchivePlace place{request.location, "", request.group};
  const auto remote_of = [](const std::string& location) { return location.substr(0, location.find(':')); };
  for (const ArchivePlace& known : places) {
    if (remote_of(known.location) == remote_of(place.location)) place.rclone_config = known.rclone_config;
  }
  if (!request.location.empty()) {
    std::erase_if(places, [&](const ArchivePlace& known) { return known.location != request.location; });
  }
  if (std::ranges::count(places, request.group, &ArchivePlace::group) > 0) {
    std::erase_if(places, [&](const ArchivePlace& known) { return known.group != request.group; });
  }
  if (places.size() > 1 && (request.group.empty() || request.location.empty())) {
    std::set<std::string> groups;
    for (const ArchivePlace& known : places) groups.insert(known.group);
    return fail("This host archives several groups. Choose one with --group: {}", group_names(groups));
  }
  if (!places.empty()) place = places.front();
  if (place.location.empty()) {
    return fail(
        "{} no archiver. Name the archive's directory or rclone remote, as in: holdfast backup list store:backups/shop",
        request.config.empty() ? "This host has" : printable(request.config) + " configures");
  }
  if (!request.group.empty()) place.group = request.group;
  if (!request.rclone_config.empty()) place.rclone_config = request.rclone_config;
  return place;
}

Result<std::string> archived_group(const archive::Catalog& catalog, const ArchivePlace& place) {
  std::set<std::string> groups;
  for (const archive::Period& period : catalog.periods()) groups.insert(period.name.group);
  if (groups.empty() || groups.contains(place.group)) return place.group;
  if (place.group.empty() && groups.size() == 1) return *groups.begin();
  return fail("{} has {}. Choose one of its groups with --group: {}", printable(place.location),
              place.group.empty() ? "several archives" : "no archive of " + printable(place.group),
              group_names(groups));
}

bool has_group(std::span<const Service> services, const std::string& group) {
  return std::ranges::any_of(services, [&](const Service& service) {
    return service.group() == group || !service.config.all({"sentinel", "monitor", group}).empty();
  });
}

Result<std::optional<Second>> parse_restore_time(std::string_view text) {
  text = trim(text);
  if (iequals(text, "latest")) return std::optional<Second>();
  if (text.starts_with('@')) {
    const auto seconds = parse_int64(text.substr(1));
    if (seconds && *seconds >= 0 && *seconds <= kLastSecondOfCalendar) return seconds;
    return fail("After '@', --at needs a Unix time in whole seconds, not '{}'.", printable(text.substr(1)));
  }
  if (parse_uint64(text)) return fail("If {0} is a Unix time, write: --at @{0}", text);
  TimeReader in(text);
  const auto local = read_date_and_time(in);
  if (!local) {
    return fail(
        "'{}' is not a time. --at takes '2027-01-03 09:41 +01:00', 2027-01-03T08:41:00Z, @1798965660 or latest.",
        printable(text));
  }
  if (in.at_end()) return fail("The time needs a zone, as in '{0} UTC' or '{0} +01:00'.", text);
  const auto zone = read_zone(in);
  if (!zone) return fail("The zone in '{}' must be UTC, or an offset such as +01:00.", printable(text));
  return std::optional<Second>(*local - *zone);
}

}  // namespace holdfast::sentinel::cli
