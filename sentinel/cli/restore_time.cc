#include "sentinel/cli/restore_time.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <chrono>
#include <ctime>
#include <set>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

using archive::Second;

constexpr Second kLastSecondOfCalendar = 253'402'300'799;
constexpr std::string_view kDecimalDigits = "0123456789";

// Removes from `text` what strptime(3) reads of it. Nothing changes if the format does not match, or ends within a word.
bool take_fields(std::string& text, const std::string& format, tm& fields) {
  tm read = fields;
  const char* end = ::strptime(text.c_str(), format.c_str(), &read);
  if (end == nullptr || *end == ':' || kDecimalDigits.contains(*end)) return false;
  if (format.ends_with("%p") && std::isalpha(static_cast<unsigned char>(*end)) != 0) return false;
  text = std::string(trim(end));
  fields = read;
  return true;
}

// Reads a Unix time in seconds or milliseconds. Without '@', only its length distinguishes it from a date or a year.
std::optional<Second> read_unix_time(std::string_view text) {
  const bool marked = text.starts_with('@');
  text.remove_prefix(marked ? 1 : 0);
  const std::string_view whole = text.substr(0, text.find('.'));
  if (text.find_first_not_of(kDecimalDigits, whole.size() + 1) != std::string_view::npos) return std::nullopt;
  const Second number = parse_int64(whole).value_or(-1);
  if (number >= 0 && whole.size() == 13) return number / 1000;
  if (number < 0 || number > kLastSecondOfCalendar || !(marked || whole.size() == 10)) return std::nullopt;
  return number;
}

// Reads what comes before "ago", such as "10 MINUTES" or "2 H 5 MIN".
std::optional<Second> read_age(std::string_view text) {
  constexpr std::pair<std::string_view, double> kUnits[] = {{"SECONDS", 1},   {"SECS", 1},       {"MINUTES", 60},
                                                            {"MINS", 60},     {"MS", 0.001},     {"HOURS", 3600},
                                                            {"DAYS", 86'400}, {"WEEKS", 604'800}};
  double age = 0;
  do {
    double count = -1;
    const char* end = std::from_chars(text.begin(), text.end(), count, std::chars_format::fixed).ptr;
    text = trim({end, text.end()});
    const std::string_view word = text.substr(0, text.find_first_of(" 0123456789"));
    const auto* unit = std::ranges::find_if(kUnits, [&](const auto& one) { return one.first.starts_with(word); });
    if (count < 0 || word.empty() || unit == std::end(kUnits)) return std::nullopt;
    age += count * unit->second;
    text = trim(text.substr(word.size()));
  } while (!text.empty());
  return age <= kLastSecondOfCalendar ? std::optional(static_cast<Second>(age)) : std::nullopt;
}

// Returns the date and time as if they were in UTC. It leaves the zone in `text`.
std::optional<Second> read_date_and_time(std::string& text) {
  tm fields{};
  const auto take_any = [&](std::initializer_list<const char*> formats, const std::string& before = "") {
    return std::ranges::any_of(formats, [&](const char* format) { return take_fields(text, before + format, fields); });
  };
  // The files of the archive, of kept data and of holdfast-backup are named in UTC.
  if (take_any({"%Y%m%dT%H%M%S", "%Y%m%d-%H%M%S", "%Y-%m-%dT%H%M%S"})) {
    if (text.empty()) text = "UTC";
  } else {
    take_any({"%a,", "%a"});
    const auto take_with_time = [&](const char* date) {
      return take_any({"%I:%M:%S %p", "%I:%M %p", "%H:%M:%S", "%H:%M"}, date);
    };
    constexpr const char* kDates[] = {"%Y-%m-%dT", "%Y-%m-%d ", "%d %b ", "%b %d ", "%d %b %Y ", "%b %d %Y "};
    if (!std::ranges::any_of(kDates, take_with_time)) return std::nullopt;
    if (text.starts_with('.') || text.starts_with(',')) text.erase(0, text.find_first_not_of(kDecimalDigits, 1));
    // date(1) prints the year after the zone.
    if (const size_t blank = text.rfind(' '); fields.tm_year == 0 && blank != std::string::npos) {
      std::string year = text.substr(blank);
      if (take_fields(year, "%Y", fields) && year.empty()) text.resize(blank);
    }
  }
  const int day = fields.tm_mday, second = fields.tm_sec;
  const Second time = ::timegm(&fields);  // This turns February 30 into a day of March.
  return time >= 0 && fields.tm_mday == day && fields.tm_sec == second ? std::optional(time) : std::nullopt;
}

// Returns the seconds by which a zone such as "UTC", "+0100" or "UTC-3" is ahead of UTC.
std::optional<Second> read_offset(std::string zone) {
  if (zone == "UTC" || zone == "GMT" || zone == "Z") return 0;
  if (zone.starts_with("UTC") || zone.starts_with("GMT")) zone.erase(0, 3);
  const bool behind = zone.starts_with('-');
  if (!behind && !zone.starts_with('+')) return std::nullopt;
  zone.erase(0, 1);
  tm fields{};
  const char* format = zone.contains(':') ? "%H:%M" : zone.size() == 4 ? "%H%M" : "%H";
  if (!take_fields(zone, format, fields) || !zone.empty() || fields.tm_hour > 14) return std::nullopt;
  return (behind ? -60 : 60) * (Second{60} * fields.tm_hour + fields.tm_min);
}

// Returns the times at which this host's clock shows `shown`, with this abbreviation if one is given. There are two in the
// hour that repeats when daylight saving time ends. Unlike std::chrono::current_zone(), localtime(3) obeys TZ.
std::set<Second> times_on_this_host(Second shown, std::string_view abbreviation) {
  const auto local = [](time_t time) {
    tm fields{};
    ::localtime_r(&time, &fields);
    return fields;
  };
  std::set<Second> times;
  for (const Second nearby : {shown - 86'400, shown + 86'400}) {
    const Second time = shown - local(nearby).tm_gmtoff;
    const tm fields = local(time);
    if (time + fields.tm_gmtoff == shown && (abbreviation.empty() || iequals(abbreviation, fields.tm_zone))) {
      times.insert(time);
    }
  }
  return times;
}

// Returns the times at which the clocks show `shown` in the zones with this name, or with this abbreviation.
std::set<Second> times_in_zones(Second shown, std::string_view name) {
  namespace chrono = std::chrono;
  const chrono::tzdb& database = chrono::get_tzdb();
  // Old names such as CET also stand for a place with daylight saving time, but people mean the abbreviation.
  const bool is_place = name.contains('/');
  for (const chrono::time_zone_link& link : database.links) {
    if (is_place && iequals(link.name(), name)) name = link.target();
  }
  std::set<Second> times;
  for (const chrono::time_zone& zone : database.zones) {
    if (is_place && !iequals(zone.name(), name)) continue;
    const chrono::local_info info = zone.get_info(chrono::local_seconds(chrono::seconds(shown)));
    const auto add = [&](const chrono::sys_info& rule) {
      if (is_place || rule.abbrev == name) times.insert(shown - rule.offset.count());
    };
    if (info.result != chrono::local_info::nonexistent) add(info.first);
    if (info.result == chrono::local_info::ambiguous) add(info.second);
  }
  return times;
}

}  // namespace

Result<std::optional<Second>> parse_restore_time(std::string_view text, Second now) {
  text = trim(text);
  if (text.ends_with(')')) text = trim(text.substr(0, text.find('(')));  // `backup list` adds the age.
  std::string rest = to_upper(text);
  if (rest == "LATEST") return std::optional<Second>();
  if (const auto time = read_unix_time(text)) return time;
  if (rest.ends_with(" AGO")) {
    if (const auto age = read_age(std::string_view(rest).substr(0, rest.size() - 4))) return now - *age;
  }
  const auto shown = read_date_and_time(rest);
  if (!shown) {
    return fail(
        "'{}' is not a time. --at takes '2027-01-03 09:41 +01:00', the output of date, '10 minutes ago', @1798965660 or latest.",
        printable(text));
  }
  std::string zone(trim(rest));
  // Go prints the zone's abbreviation after its offset.
  if (glob_match("[+\\-][0-9][0-9][0-9][0-9] [A-Z]*", zone) && zone.rfind(' ') == 5) zone.resize(5);
  if (const auto offset = read_offset(zone)) return *shown - *offset;
  // The server log has Redis's format, which is in local time and has no zone.
  const bool is_logged = glob_match("?? ??? ???? ??:??:??*", text);
  if (zone.empty() && !is_logged)
    return fail("The time needs a zone, as in '{0} UTC' or '{0} +01:00'.", printable(text));
  std::set<Second> times = times_on_this_host(*shown, zone);
  if (times.empty()) times = times_in_zones(*shown, zone);
  if (times.size() == 1) return *times.begin();
  return fail("'{}' {}. Give its zone as an offset, such as +01:00.", printable(text),
              times.empty() ? "has an unknown zone, or does not occur in that zone" : "could mean several times");
}

}  // namespace holdfast::sentinel::cli
