// Commands on single places, which are members of sorted sets: GEOADD, GEOPOS, GEODIST, GEOHASH.
#include "node/commands/sorted_sets/geo.h"

#include <fmt/format.h>

#include "node/collections/zset_object.h"
#include "node/commands/sorted_sets/zsets.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/objects.h"
#include "node/engine/node.h"

namespace holdfast::node {

std::optional<double> read_geo_number(Call& call, std::string_view text, std::string_view error) {
  const auto number = parse_double(text);
  if (!number) call.reply.error(error);
  return number;
}

std::optional<geo::Point> read_point(Call& call, std::string_view longitude, std::string_view latitude) {
  const auto x = read_geo_number(call, longitude, kNotFloat);
  if (!x) return std::nullopt;
  const auto y = read_geo_number(call, latitude, kNotFloat);
  if (!y) return std::nullopt;
  if (geo::is_valid({*x, *y})) return geo::Point{*x, *y};
  call.reply.error(fmt::format("ERR invalid longitude,latitude pair {:f},{:f}", *x, *y));
  return std::nullopt;
}

std::optional<double> read_unit(Call& call, std::string_view text) {
  if (iequals(text, "m")) return 1;
  if (iequals(text, "km")) return 1000;
  if (iequals(text, "ft")) return 0.3048;
  if (iequals(text, "mi")) return 1609.34;
  call.reply.error("ERR unsupported unit provided. please use M, KM, FT, MI");
  return std::nullopt;
}

void reply_distance(resp::Writer& reply, double distance) { reply.bulk(fmt::format("{:.4f}", distance)); }

void reply_point(Call& call, geo::Point point) {
  constexpr int kWritesCoordinatesLikeScores = 0x080000;
  resp::Writer& reply = call.reply;
  reply.array(2);
  for (const double degrees : {point.longitude, point.latitude}) {
    if (call.node.config().answers_as >= kWritesCoordinatesLikeScores) {
      reply.real(degrees);
      continue;
    }
    const std::string text = format_long_double(degrees);
    if (reply.protocol() != 3) {
      reply.bulk(text);
      continue;
    }
    reply.raw(",");
    reply.raw(text);
    reply.raw("\r\n");
  }
}

namespace {

// Runs as a ZADD, and is propagated as one.
void geoadd(Call& call) {
  size_t at = 2;
  bool only_new = false, only_known = false;
  for (; at < call.argc(); ++at) {
    const std::string_view word = call.args[at];
    if (iequals(word, "NX")) {
      only_new = true;
    } else if (iequals(word, "XX")) {
      only_known = true;
    } else if (!iequals(word, "CH")) {
      break;
    }
  }
  if ((call.argc() - at) % 3 != 0 || (only_new && only_known)) return call.reply.error(kSyntaxError);
  std::vector<std::string> words = {"zadd"};
  words.reserve(call.argc());
  for (const std::string_view word : call.args.subspan(1, at - 1)) words.emplace_back(word);
  for (; at < call.argc(); at += 3) {
    const auto point = read_point(call, call.args[at], call.args[at + 1]);
    if (!point) return;
    words.push_back(fmt::format_int(geo::encode(*point)).str());
    words.emplace_back(call.args[at + 2]);
  }
  const std::vector<std::string_view> views(words.begin(), words.end());
  const auto given = std::exchange(call.args, std::span(views));
  zadd(call);
  call.args = given;
  call.rewrite(std::move(words));
}

void geopos(Call& call) {
  const auto found = read_object<ZsetObject>(call, call.args[1]);
  if (found.wrong) return;
  call.reply.array(call.argc() - 2);
  ListpackSearch search(call.argc() - 2);
  for (const std::string_view member : call.args.subspan(2)) {
    const auto score = found.object == nullptr ? std::nullopt : found.object->score(member, &search);
    score ? reply_point(call, geo::decode(*score)) : call.reply.null_array();
  }
}

void geohash(Call& call) {
  const auto found = read_object<ZsetObject>(call, call.args[1]);
  if (found.wrong) return;
  call.reply.array(call.argc() - 2);
  ListpackSearch search(call.argc() - 2);
  for (const std::string_view member : call.args.subspan(2)) {
    const auto score = found.object == nullptr ? std::nullopt : found.object->score(member, &search);
    if (!score) {
      call.reply.null();
      continue;
    }
    const geo::Text text = geo::text_of(*score);
    call.reply.bulk({text.data(), text.size()});
  }
}

void geodist(Call& call) {
  double unit = 1;
  if (call.argc() > 5) return call.reply.error(kSyntaxError);
  if (call.argc() == 5) {
    const auto given = read_unit(call, call.args[4]);
    if (!given) return;
    unit = *given;
  }
  const auto found = read_object<ZsetObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return call.reply.null();
  const auto a = found.object->score(call.args[2]), b = found.object->score(call.args[3]);
  if (!a || !b) return call.reply.null();
  reply_distance(call.reply, geo::distance(geo::decode(*a), geo::decode(*b)) / unit);
}

using namespace command;  // flags

constexpr CommandRow kGeoRows[] = {
    {{.name = "geoadd",
      .arity = -5,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kGeo,
      .group = "geo",
      .since = "3.2.0"},
     geoadd},
    {{.name = "geodist",
      .arity = -4,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kGeo,
      .group = "geo",
      .since = "3.2.0"},
     geodist},
    {{.name = "geohash",
      .arity = -2,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kGeo,
      .group = "geo",
      .since = "3.2.0"},
     geohash},
    {{.name = "geopos",
      .arity = -2,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kGeo,
      .group = "geo",
      .since = "3.2.0"},
     geopos},
};

constexpr std::string_view kGeoReference = R"(
geoadd key [condition=(NX | XX)@6.2.0] [change=CH@6.2.0] (longitude latitude member)...
  Adds or moves places, each with longitude and latitude
  O(N*log(M)), N the places given, M those in the key
geodist key member1 member2 [unit=(M | KM | FT | MI)]
  Returns the distance between two places
geohash key member...
  Gives places as geohash strings
  O(N), N the places
geopos key member...
  Gives the longitude and latitude of places
  O(N), N the places
)";

}  // namespace

void add_geo_commands(CommandTable& table) { table.add(kGeoRows, kGeoReference); }

}  // namespace holdfast::node
