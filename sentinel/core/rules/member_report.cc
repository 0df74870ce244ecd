#include "sentinel/core/rules/member_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "common/base/ip_address.h"
#include "common/base/text.h"
#include "common/hello/sentinel_id.h"
#include "common/quorum/identity.h"
#include "sentinel/model/join_options.h"

namespace holdfast::sentinel {

namespace {

constexpr std::string_view kNoValue = "-";
constexpr size_t kReportFields = 9;
constexpr size_t kListingFields = 7;
constexpr size_t kMaxListed = 4 * JoinOptions::kMaxSize;

std::string format_place(const Endpoint& place) { return fmt::format("{}:{}", place.host, place.port); }

std::optional<Endpoint> parse_place(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  auto address = parse_ip(text.substr(0, colon));
  const auto port = parse_uint64(text.substr(colon + 1));
  if (!address || is_unspecified_ip(address->text) || !port || *port == 0 || *port > 65535) return std::nullopt;
  return Endpoint{std::move(address->text), static_cast<uint16_t>(*port)};
}

std::optional<KnownSentinel> parse_listed_sentinel(std::string_view text) {
  if (text.size() <= RunId::kLength || text[RunId::kLength] != '@') return std::nullopt;
  const auto id = parse_sentinel_id(text.substr(0, RunId::kLength));
  const auto place = parse_place(text.substr(RunId::kLength + 1));
  return id && place ? std::optional(KnownSentinel{*place, *id}) : std::nullopt;
}

template <class Item, class Format>
std::string format_list(const std::vector<Item>& items, const Format& format) {
  std::string text;
  for (size_t i = 0; i < std::min(items.size(), kMaxListed); ++i) text += (i == 0 ? "" : ",") + format(items[i]);
  return items.empty() ? std::string(kNoValue) : text;
}

template <class Item, class Parse>
bool parse_list(std::string_view text, std::vector<Item>& items, const Parse& parse) {
  if (text == kNoValue) return true;
  for (const std::string_view word : split(text, ',')) {
    auto item = parse(word);
    if (!item || items.size() == kMaxListed) return false;
    items.push_back(std::move(*item));
  }
  return true;
}

std::string format_listing(const Listing& listing) {
  return fmt::format(" {} {} {} {} {} {} {}", listing.process.view(), format_list(listing.names, escape_word),
                     format_list(listing.sentinels, format_place), format_list(listing.nodes, format_place),
                     format_list(listing.balancers, format_place), listing.seeks_vacancy ? 1 : 0,
                     format_list(listing.admitted, [](const RunId& id) { return id.str(); }));
}

std::optional<Listing> parse_listing(std::span<const std::string_view> words) {
  const auto process = RunId::parse(words[0]);
  if (!process) return std::nullopt;
  Listing listing{.process = *process, .seeks_vacancy = words[5] == "1"};
  const bool is_valid =
      parse_list(words[1], listing.names, unescape_word) && parse_list(words[2], listing.sentinels, parse_place) &&
      parse_list(words[3], listing.nodes, parse_place) && parse_list(words[4], listing.balancers, parse_place) &&
      parse_list(words[6], listing.admitted, RunId::parse);
  return is_valid ? std::optional(std::move(listing)) : std::nullopt;
}

}  // namespace

std::string format_member_report(const MemberReport& report) {
  const auto format_sentinel = [](const KnownSentinel& known) {
    return fmt::format("{}@{}", known.run_id.view(), format_place(known.address));
  };
  return fmt::format("{} {} {} {} {} {} {} {} {}{}", report.sentinel.view(), report.group_size,
                     report.group_id ? report.group_id->view() : kNoValue, report.current_epoch.value,
                     report.config_epoch.value, report.primary ? format_place(*report.primary) : std::string(kNoValue),
                     report.primary_answers ? 1 : 0, format_list(report.sentinels, format_sentinel),
                     format_list(report.nodes, format_place), report.listing ? format_listing(*report.listing) : "");
}

std::optional<MemberReport> parse_member_report(std::string_view text) {
  const auto words = split(text, ' ');
  if (words.size() < kReportFields) return std::nullopt;
  const auto id = parse_sentinel_id(words[0]);
  const auto size = parse_uint64(words[1]);
  const auto current_epoch = parse_uint64(words[3]);
  const auto config_epoch = parse_uint64(words[4]);
  if (!id || id->is_zero() || !size || *size == 0 || *size > JoinOptions::kMaxSize) return std::nullopt;
  if (!current_epoch || !config_epoch) return std::nullopt;
  MemberReport report{.sentinel = *id,
                      .group_size = *size,
                      .group_id = RunId::parse(words[2]),
                      .current_epoch = {*current_epoch},
                      .config_epoch = {*config_epoch},
                      .primary = parse_place(words[5]),
                      .primary_answers = words[6] == "1"};
  if ((!report.group_id && words[2] != kNoValue) || (!report.primary && words[5] != kNoValue)) return std::nullopt;
  if (!parse_list(words[7], report.sentinels, parse_listed_sentinel)) return std::nullopt;
  if (!parse_list(words[8], report.nodes, parse_place)) return std::nullopt;
  if (words.size() < kReportFields + kListingFields) return report;
  report.listing = parse_listing(std::span(words).subspan(kReportFields));
  if (!report.listing) return std::nullopt;
  return report;
}

}  // namespace holdfast::sentinel
