#include "node/options/node_codecs.h"

#include <algorithm>
#include <utility>

#include "common/base/ip_address.h"
#include "common/base/text.h"
#include "common/command/built_in_modules.h"
#include "common/config/registry.h"
#include "common/config/values.h"

namespace holdfast::node {

using config::Codec;
using config::Option;
using config::Words;

namespace {

struct NotifyName {
  char name;
  uint32_t bits;
};
constexpr NotifyName kNotifyNames[] = {
    {'g', kNotifyGeneric}, {'$', kNotifyString},   {'l', kNotifyList},     {'s', kNotifySet},     {'h', kNotifyHash},
    {'z', kNotifyZset},    {'x', kNotifyExpired},  {'e', kNotifyEvicted},  {'t', kNotifyStream},  {'d', kNotifyModule},
    {'n', kNotifyNew},     {'K', kNotifyKeyspace}, {'E', kNotifyKeyevent}, {'m', kNotifyKeyMiss},
};

// Classes of later versions that are accepted and dropped, so that CONFIG GET shows only what is published. Holdfast has no
// arrays, roaring bitmaps or path hashes. The other classes are for overwritten keys, changed types and the fields of hashes.
constexpr std::string_view kEventsOfMissingTypes = "abp";
constexpr std::string_view kUnpublishedEvents = "ocSTIV";

std::string show_notify(const uint32_t& value) {
  const bool all = (value & kNotifyAll) == kNotifyAll;
  std::string out = all ? "A" : "";
  for (const auto& [name, bits] : kNotifyNames) {
    if (all && (bits & kNotifyAll) != 0) continue;
    if ((value & bits) != 0) out += name;
  }
  return out;
}

std::string show_save(const std::vector<SavePoint>& value) {
  std::string out;
  for (const SavePoint& point : value) {
    out += fmt::format("{}{} {}", out.empty() ? "" : " ", point.after.count(), point.changes);
  }
  return out;
}

Result<> parse_save(std::vector<SavePoint>& value, const Words& words, size_t occurrence) {
  std::vector<SavePoint> points;
  if (words.size() % 2 != 0) return fail("Invalid save parameters");
  for (size_t i = 0; i < words.size(); i += 2) {
    const auto seconds = parse_int64(words[i]);
    const auto changes = parse_int64(words[i + 1]);
    if (!seconds || *seconds < 1 || *seconds > INT32_MAX || !changes || *changes < 0 || *changes > INT32_MAX) {
      return fail("Invalid save parameters");
    }
    points.push_back({std::chrono::seconds(*seconds), *changes});
  }
  // The first line of a file takes the place of the default; `save ""` takes the place of all before it.
  if (occurrence == 0 || points.empty()) value.clear();
  value.insert(value.end(), points.begin(), points.end());
  return {};
}

}  // namespace

Codec<std::vector<SavePoint>> save_codec() {
  const auto lines_of = [](const std::vector<SavePoint>& value) {
    std::vector<Option::Line> lines;
    for (const SavePoint& point : value) {
      lines.push_back({{fmt::format("{}", point.after.count()), fmt::format("{}", point.changes)}});
    }
    if (lines.empty()) lines.push_back({{""}});
    return lines;
  };
  return {.parse = parse_save,
          .get = show_save,
          .lines = lines_of,
          .key = {},
          .overruling_lines = [lines_of](const std::vector<SavePoint>& value) {
            std::vector<Option::Line> lines = lines_of(value);
            if (!value.empty()) lines.insert(lines.begin(), Option::Line{{""}});
            return lines;
          }};
}

Codec<std::optional<Endpoint>> replicaof_codec() {
  return {.parse = [](std::optional<Endpoint>& value, const Words& given, size_t) -> Result<> {
            Words words = given;
            if (words.size() == 1) {
              const size_t colon = words[0].rfind(':');
              const std::string& text = given[0];
              if (colon == std::string::npos || colon == 0 || !parse_uint64(text.substr(colon + 1))) {
                return fail("wrong number of arguments");
              }
              std::string host = text.substr(0, colon);
              if (host.starts_with('[') && host.ends_with(']')) {
                host = host.substr(1, host.size() - 2);
              } else if (host.contains(':')) {
                return fail("wrong number of arguments");  // an IPv6 address without a port
              }
              words = {host, text.substr(colon + 1)};
            }
            if (words.size() != 2) return fail("wrong number of arguments");
            if (iequals(words[0], "no") && iequals(words[1], "one")) {
              value.reset();
              return {};
            }
            const auto port = parse_int64(words[1]);
            if (!port || *port < 0 || *port > 65535) return fail("Invalid master port");
            value = Endpoint{words[0], static_cast<uint16_t>(*port)};
            return {};
          },
          .get =
              [](const std::optional<Endpoint>& value) {
                return value ? fmt::format("{} {}", value->host, value->port) : std::string();
              },
          .lines =
              [](const std::optional<Endpoint>& value) {
                std::vector<Option::Line> lines;
                if (value) lines.push_back({{value->host, fmt::format("{}", value->port)}});
                return lines;
              },
          .key = {},
          .overruling_lines =
              [](const std::optional<Endpoint>& value) {
                if (!value) return std::vector<Option::Line>{{{"no", "one"}}};
                return std::vector<Option::Line>{{{value->host, fmt::format("{}", value->port)}}};
              }};
}

Codec<MaxMemory> maxmemory_codec(std::function<uint64_t()> memory_limit) {
  return {.parse = [limit = std::move(memory_limit)](MaxMemory& value, const Words& words, size_t) -> Result<> {
            const std::string_view text = words[0];
            if (text.ends_with('%')) {
              const uint64_t percent = parse_uint64(text.substr(0, text.size() - 1)).value_or(0);
              if (percent < 1 || percent > 100) return fail("a percentage must be a whole number from 1 to 100");
              value = {.bytes = limit() * percent / 100, .percent = percent};
              return {};
            }
            const auto bytes = config::parse_memory_in(text, 0, UINT64_MAX);
            if (!bytes) return std::unexpected(bytes.error());
            value = {.bytes = *bytes};
            return {};
          },
          .get = [](const MaxMemory& value) { return fmt::format("{}", value.bytes); },
          .lines =
              [](const MaxMemory& value) {
                const std::string text =
                    value.percent != 0 ? fmt::format("{}%", value.percent) : config::format_memory_unit(value.bytes);
                return std::vector<Option::Line>{{{text}}};
              }};
}

Codec<uint32_t> hidden_types_codec() {
  config::EnumNames<uint32_t> names;
  for (const command::BuiltInModule& one : command::kBuiltInModules) names.emplace_back(one.type, one.category);
  // The lines of a file add up, so that a line for one type never reveals the other. An empty value resets the list.
  const auto parse = [names](uint32_t& value, const Words& words, size_t occurrence) -> Result<> {
    uint32_t hidden = occurrence == 0 || words.empty() ? 0 : value;
    for (const std::string& word : words) {
      const auto category = config::Registry::find_name(names, word);
      if (!category) return config::Registry::unknown_name(names);
      hidden |= *category;
    }
    value = hidden;
    return {};
  };
  const auto get = [names](const uint32_t& value) {
    std::string text;
    for (const auto& [name, category] : names) {
      if ((value & category) != 0) text += fmt::format("{}{}", text.empty() ? "" : " ", name);
    }
    return text;
  };
  const auto overruling_lines = [get](const uint32_t& value) {
    std::vector<Option::Line> lines{Option::Line{{""}}};
    if (value != 0) lines.push_back({{get(value)}});
    return lines;
  };
  return {.parse = parse, .get = get, .overruling_lines = overruling_lines};
}

Codec<uint32_t> notify_codec() {
  return {.parse = [](uint32_t& value, const Words& words, size_t) -> Result<> {
            uint32_t bits = 0;
            for (const char c : words[0]) {
              const auto found = std::ranges::find(kNotifyNames, c, &NotifyName::name);
              if (c == 'A') {
                bits |= kNotifyAll;
              } else if (found != std::end(kNotifyNames)) {
                bits |= found->bits;
              } else if (!kEventsOfMissingTypes.contains(c) && !kUnpublishedEvents.contains(c)) {
                return fail("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
              }
            }
            value = bits;
            return {};
          },
          .get = show_notify};
}

std::string notify_caveat(const Words& words) {
  std::string missing;
  for (const char c : kUnpublishedEvents) {
    if (words[0].contains(c)) missing += c;
  }
  return missing.empty() ? "" : fmt::format("Holdfast does not publish the events selected by '{}'", missing);
}

Result<> check_hostname(const std::string& text) {
  constexpr size_t kMaxLength = 255;
  if (text.size() > kMaxLength) return fail("Hostnames must be less than {} characters", kMaxLength + 1);
  for (const char c : text) {
    if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.')) {
      return fail("Hostnames may only contain alphanumeric characters, hyphens or dots");
    }
  }
  return {};
}

Result<> check_announced_ip(const std::string& text) {
  constexpr size_t kMaxLength = 45;  // that fits into a message of the bus
  if (text.size() > kMaxLength) return fail("At most {} characters", kMaxLength);
  for (const char c : text) {
    if (c <= ' ' || c > '~' || c == ',' || c == '@') return fail("Not a valid IP address or host name");
  }
  return {};
}

Result<> check_client_ipv4(const std::string& text) {
  const auto ip = parse_ip(text);
  if (text.empty() || (ip && ip->text == text && !text.contains(':'))) return {};
  return fail("Invalid IPv4 address");
}

Result<> check_client_ipv6(const std::string& text) {
  const auto ip = parse_ip(text);
  if (text.empty() || (ip && ip->zone.empty() && text.contains(':'))) return {};
  return fail("Invalid IPv6 address");
}

}  // namespace holdfast::node
