// Commands that find places: GEOSEARCH, GEOSEARCHSTORE, GEORADIUS, GEORADIUSBYMEMBER and their read-only forms.
#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "common/base/text.h"
#include "node/collections/zset_object.h"
#include "node/commands/sorted_sets/geo.h"
#include "node/commands/sorted_sets/zset_ranges.h"
#include "node/commands/sorted_sets/zsets.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/objects.h"
#include "node/commands/support/working_memory.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

enum class Sort : uint8_t { none, ascending, descending };

// What the commands differ in.
struct Form {
  enum class Kind : uint8_t { search, around_point, around_member } kind = Kind::search;
  bool may_store = false;  // GEORADIUS with STORE, GEOSEARCHSTORE
  size_t options = 2;      // the first argument that is one
  size_t source = 1;       // the argument that names the key
};

struct Search {
  geo::Shape shape;
  double unit = 1;  // metres
  bool with_distance = false, with_hash = false, with_point = false;
  Sort sort = Sort::none;
  uint64_t count = 0;  // 0: all
  bool any = false;
  std::optional<std::string_view> target;
  bool store_distances = false;
  bool has_centre = false, has_circle = false, has_box = false, has_polygon = false;
};

struct Hit {
  double distance;
  double score;
  geo::Point point;
  std::string member;
};

// --- Arguments: each reader returns false after replying an error ---

bool read_circle(Call& call, std::string_view radius, std::string_view unit, Search& search) {
  const auto length = read_geo_number(call, radius, "ERR need numeric radius");
  if (!length) return false;
  if (*length < 0) {
    call.reply.error("ERR radius cannot be negative");
    return false;
  }
  const auto metres = read_unit(call, unit);
  if (!metres) return false;
  search.unit = *metres;
  search.shape.kind = geo::Shape::Kind::circle;
  search.shape.radius = *length * *metres;
  search.has_circle = true;
  return true;
}

bool read_box(Call& call, std::span<const std::string_view> words, Search& search) {
  const auto width = read_geo_number(call, words[0], "ERR need numeric width");
  if (!width) return false;
  const auto height = read_geo_number(call, words[1], "ERR need numeric height");
  if (!height) return false;
  if (*width < 0 || *height < 0) {
    call.reply.error("ERR height or width cannot be negative");
    return false;
  }
  const auto metres = read_unit(call, words[2]);
  if (!metres) return false;
  search.unit = *metres;
  search.shape.kind = geo::Shape::Kind::box;
  search.shape.width = *width * *metres;
  search.shape.height = *height * *metres;
  search.has_box = true;
  return true;
}

// Reads the polygon whose number of vertices is args[at], and moves `at` to its last word. It has a centre of its own.
bool read_polygon(Call& call, size_t& at, Search& search) {
  const auto count = read_integer_in(call, call.args[at], INT32_MIN, INT32_MAX, "ERR invalid number of vertices");
  if (!count) return false;
  if (*count < 3 || static_cast<size_t>(*count) > (call.argc() - at - 1) / 2) {
    call.reply.error("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    return false;
  }
  search.shape.kind = geo::Shape::Kind::polygon;
  search.shape.vertices.clear();
  for (int64_t i = 0; i < *count; ++i, at += 2) {
    const auto vertex = read_point(call, call.args[at + 1], call.args[at + 2]);
    if (!vertex) return false;
    search.shape.vertices.push_back(*vertex);
  }
  search.shape.centre = geo::middle_of(search.shape.vertices);
  search.has_polygon = true;
  return true;
}

bool read_centre(Call& call, std::string_view longitude, std::string_view latitude, Search& search) {
  const auto point = read_point(call, longitude, latitude);
  if (point) search.shape.centre = *point;
  return point.has_value();
}

bool take_member(Call& call, const ZsetObject& set, std::string_view member, Search& search) {
  const auto score = set.score(member);
  if (!score) {
    call.reply.error("ERR could not decode requested zset member");
    return false;
  }
  search.shape.centre = geo::decode(*score);
  return true;
}

// Reads the shape that GEORADIUS and GEORADIUSBYMEMBER give by position. Without a key the latter skips it, as Redis
// does.
bool read_fixed_shape(Call& call, const Form& form, const ZsetObject* set, Search& search) {
  if (form.kind == Form::Kind::search) return true;
  if (form.kind == Form::Kind::around_point) {
    return read_centre(call, call.args[2], call.args[3], search) &&
           read_circle(call, call.args[4], call.args[5], search);
  }
  return set == nullptr ||
         (take_member(call, *set, call.args[2], search) && read_circle(call, call.args[3], call.args[4], search));
}

// Reads an option of GEOSEARCH that gives the centre or the shape, and moves `at` to its last word. Returns nothing if
// args[at] is another option.
std::optional<bool> read_where(Call& call, size_t& at, const ZsetObject* set, bool& by_member, Search& search) {
  const std::string_view word = call.args[at];
  const size_t left = call.argc() - at - 1;
  const auto words = call.args.subspan(at + 1);
  if (left >= 1 && iequals(word, "BYPOLYGON") && !search.has_centre && !search.has_circle && !search.has_box) {
    return read_polygon(call, ++at, search);
  }
  if (search.has_polygon) return std::nullopt;
  if (left >= 1 && iequals(word, "FROMMEMBER") && (!search.has_centre || by_member)) {
    by_member = search.has_centre = true;
    at += 1;
    return set == nullptr || take_member(call, *set, words[0], search);
  }
  if (left >= 2 && iequals(word, "FROMLONLAT") && !by_member) {
    search.has_centre = true;
    at += 2;
    return read_centre(call, words[0], words[1], search);
  }
  if (left >= 2 && iequals(word, "BYRADIUS") && !search.has_box) {
    at += 2;
    return read_circle(call, words[0], words[1], search);
  }
  if (left >= 3 && iequals(word, "BYBOX") && !search.has_circle) {
    at += 3;
    return read_box(call, words, search);
  }
  return std::nullopt;
}

bool read_count(Call& call, std::string_view text, Search& search) {
  const auto count = read_integer(call, text);
  if (!count) return false;
  if (*count <= 0) {
    call.reply.error("ERR COUNT must be > 0");
    return false;
  }
  search.count = static_cast<uint64_t>(*count);
  return true;
}

bool read_options(Call& call, const Form& form, const ZsetObject* set, Search& search) {
  const bool searches = form.kind == Form::Kind::search;
  bool by_member = false;
  for (size_t at = form.options; at < call.argc(); ++at) {
    const std::string_view word = call.args[at];
    const bool has_value = at + 1 < call.argc();
    if (iequals(word, "WITHDIST")) {
      search.with_distance = true;
    } else if (iequals(word, "WITHHASH")) {
      search.with_hash = true;
    } else if (iequals(word, "WITHCOORD")) {
      search.with_point = true;
    } else if (iequals(word, "ANY")) {
      search.any = true;
    } else if (iequals(word, "ASC")) {
      search.sort = Sort::ascending;
    } else if (iequals(word, "DESC")) {
      search.sort = Sort::descending;
    } else if (has_value && iequals(word, "COUNT")) {
      if (!read_count(call, call.args[++at], search)) return false;
    } else if (!searches && form.may_store && has_value && (iequals(word, "STORE") || iequals(word, "STOREDIST"))) {
      search.store_distances = iequals(word, "STOREDIST");
      search.target = call.args[++at];
    } else if (searches && form.may_store && iequals(word, "STOREDIST")) {
      search.store_distances = true;
    } else {
      const auto where = searches ? read_where(call, at, set, by_member, search) : std::nullopt;
      if (!where) call.reply.error(kSyntaxError);
      if (!where.value_or(false)) return false;
    }
  }
  return true;
}

// Returns the error in the combination of options, or an empty text.
std::string options_error(const Call& call, const Form& form, const Search& search) {
  const bool searches = form.kind == Form::Kind::search;
  if (search.target && (search.with_distance || search.with_hash || search.with_point)) {
    return fmt::format("ERR {} is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
                       searches ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS");
  }
  if (searches && !search.has_centre && !search.has_polygon) {
    return fmt::format("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {}", call.args[0]);
  }
  if (searches && !search.has_circle && !search.has_box && !search.has_polygon) {
    return fmt::format("ERR exactly one of BYRADIUS and BYBOX can be specified for {}", call.args[0]);
  }
  if (search.any && search.count == 0) return "ERR the ANY argument requires COUNT argument";
  return {};
}

// --- The search ---

std::vector<Hit> find_hits(Call& call, const ZsetObject& set, const Search& search) {
  std::vector<Hit> hits;
  const uint64_t enough = search.any ? search.count : UINT64_MAX;
  const geo::Cover cover = geo::cover(search.shape);
  for (unsigned i = 0; i < cover.count; ++i) {
    const auto [from, to] = cover.ranges[i];
    const auto end = static_cast<double>(to);
    for (auto cursor = set.at(set.rank_of_score(static_cast<double>(from), false)); cursor; cursor.next()) {
      const double score = cursor.score();
      if (score >= end) break;
      if (hits.size() >= enough) return hits;
      const geo::Point point = geo::decode(score);
      if (const auto distance = search.shape.distance_within(point)) {
        if (!claim_element(call, cursor.member(), hits)) return {};
        hits.push_back({*distance, score, point, std::string(cursor.member())});
      }
    }
  }
  return hits;
}

void reply_hits(Call& call, const Search& search, std::span<const Hit> hits) {
  const size_t extras = static_cast<size_t>(search.with_distance) + search.with_hash + search.with_point;
  call.reply.array(hits.size());
  for (const Hit& hit : hits) {
    if (extras > 0) call.reply.array(extras + 1);
    call.reply.bulk(hit.member);
    if (search.with_distance) reply_distance(call.reply, hit.distance / search.unit);
    if (search.with_hash) call.reply.integer(static_cast<int64_t>(hit.score));
    if (search.with_point) reply_point(call, hit.point);
  }
}

void store_hits(Call& call, const Form& form, const Search& search, std::span<const Hit> hits) {
  auto made = std::make_unique<ZsetObject>();
  const EncodingLimits& limits = call.node.config().encodings;
  size_t longest = 0;
  for (const Hit& hit : hits) longest = std::max(longest, hit.member.size());
  made->expect(hits.size(), longest, limits);
  for (const Hit& hit : hits) {
    const double score = search.store_distances ? hit.distance / search.unit : hit.score;
    if (!claim_element(call, hit.member)) return;
    made->set(hit.member, score, limits);
  }
  const bool searches = form.kind == Form::Kind::search;
  store_zset(call, *search.target, std::move(made), searches ? "geosearchstore" : "georadiusstore");
  if (search.has_polygon) propagate_stored(call, *search.target);
  if (!hits.empty()) call.keys.add_dirty(static_cast<int64_t>(hits.size()) - 1);
}

void run_search(Call& call, const Form& form) {
  const auto found = read_object<ZsetObject>(call, call.args[form.source]);
  if (found.wrong) return;
  Search search;
  if (form.kind == Form::Kind::search && form.may_store) search.target = call.args[1];
  if (!read_fixed_shape(call, form, found.object, search) || !read_options(call, form, found.object, search)) return;
  if (const std::string error = options_error(call, form, search); !error.empty()) return call.reply.error(error);
  std::vector<Hit> hits;
  if (found.object != nullptr) hits = find_hits(call, *found.object, search);
  if (call.reply.refused() || !call.reply.claim(hits.size() * sizeof(Hit) / 2)) return;  // for sorting
  if (search.sort == Sort::none && search.count > 0 && !search.any) search.sort = Sort::ascending;
  if (search.sort == Sort::ascending) std::ranges::stable_sort(hits, {}, &Hit::distance);
  if (search.sort == Sort::descending) std::ranges::stable_sort(hits, std::greater<>(), &Hit::distance);
  const size_t shown = search.count == 0 ? hits.size() : std::min<size_t>(hits.size(), search.count);
  const auto chosen = std::span<const Hit>(hits).first(shown);
  search.target ? store_hits(call, form, search, chosen) : reply_hits(call, search, chosen);
}

void geosearch(Call& call) { run_search(call, {}); }
void geosearchstore(Call& call) { run_search(call, {.may_store = true, .options = 3, .source = 2}); }
void georadius(Call& call) { run_search(call, {.kind = Form::Kind::around_point, .may_store = true, .options = 6}); }
void georadius_ro(Call& call) { run_search(call, {.kind = Form::Kind::around_point, .options = 6}); }
void georadiusbymember(Call& call) {
  run_search(call, {.kind = Form::Kind::around_member, .may_store = true, .options = 5});
}
void georadiusbymember_ro(Call& call) { run_search(call, {.kind = Form::Kind::around_member, .options = 5}); }

using namespace command;  // flags

// Returns the keys of GEORADIUS and GEORADIUSBYMEMBER: the source, and those behind STORE and STOREDIST.
std::vector<int> stored_keys(std::span<const std::string_view> args) {
  std::vector<int> keys = {1};
  for (size_t i = 5; i + 1 < args.size(); ++i) {
    if (!iequals(args[i], "STORE") && !iequals(args[i], "STOREDIST")) continue;
    keys.push_back(static_cast<int>(++i));
  }
  return keys;
}

constexpr CommandRow kGeoSearchRows[] = {
    {{.name = "georadius",
      .arity = -6,
      .flags = kWrite | kDenyOom | kMovableKeys,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kGeo,
      .group = "geo",
      .since = "3.2.0",
      .find_keys = stored_keys,
      .keys2 = {6, 0, 1, kKeyOW | kKeyUpdate, "STORE"},
      .keys3 = {6, 0, 1, kKeyOW | kKeyUpdate, "STOREDIST"}},
     georadius},
    {{.name = "georadius_ro",
      .arity = -6,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kGeo,
      .group = "geo",
      .since = "3.2.10"},
     georadius_ro},
    {{.name = "georadiusbymember",
      .arity = -5,
      .flags = kWrite | kDenyOom | kMovableKeys,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kGeo,
      .group = "geo",
      .since = "3.2.0",
      .find_keys = stored_keys,
      .keys2 = {5, 0, 1, kKeyOW | kKeyUpdate, "STORE"},
      .keys3 = {5, 0, 1, kKeyOW | kKeyUpdate, "STOREDIST"}},
     georadiusbymember},
    {{.name = "georadiusbymember_ro",
      .arity = -5,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kGeo,
      .group = "geo",
      .since = "3.2.10"},
     georadiusbymember_ro},
    {{.name = "geosearch",
      .arity = -7,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kGeo,
      .group = "geo",
      .since = "6.2.0"},
     geosearch},
    {{.name = "geosearchstore",
      .arity = -8,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyOW | kKeyUpdate},
      .categories = kGeo,
      .group = "geo",
      .since = "6.2.0",
      .keys2 = {2, 2, 1, kKeyRO | kKeyAccess}},
     geosearchstore},
};

constexpr std::string_view kGeoSearchReference = R"(
georadius key longitude latitude radius unit=(M | KM | FT | MI) [WITHCOORD] [WITHDIST] [WITHHASH] [count=(COUNT count [ANY@6.2.0])] [order=(ASC | DESC)] [STORE key] [STOREDIST key]
  Finds the places within a circle, and may store them
  O(N+log(M)), N the places near the circle, M those in the key
  since 6.2.0 rather GEOSEARCH or GEOSEARCHSTORE with BYRADIUS
georadius_ro key longitude latitude radius unit=(M | KM | FT | MI) [WITHCOORD] [WITHDIST] [WITHHASH] [count=(COUNT count [ANY@6.2.0])] [order=(ASC | DESC)]
  Finds the places within a circle
  O(N+log(M)), N the places near the circle, M those in the key
  since 6.2.0 rather GEOSEARCH with BYRADIUS
georadiusbymember key member radius unit=(M | KM | FT | MI) [WITHCOORD] [WITHDIST] [WITHHASH] [count=(COUNT count [ANY])] [order=(ASC | DESC)] [STORE key] [STOREDIST key]
  Finds the places around one of them, and may store them
  O(N+log(M)), N the places near the circle, M those in the key
  since 6.2.0 rather GEOSEARCH or GEOSEARCHSTORE with BYRADIUS and FROMMEMBER
georadiusbymember_ro key member radius unit=(M | KM | FT | MI) [WITHCOORD] [WITHDIST] [WITHHASH] [count=(COUNT count [ANY])] [order=(ASC | DESC)]
  Finds the places around one of them
  O(N+log(M)), N the places near the circle, M those in the key
  since 6.2.0 rather GEOSEARCH with BYRADIUS and FROMMEMBER
geosearch key [from=(FROMMEMBER member | FROMLONLAT (longitude latitude))] by=(circle=(BYRADIUS radius unit=(M | KM | FT | MI)) | box=(BYBOX width height unit=(M | KM | FT | MI)) | polygon=(BYPOLYGON num-vertices:integer vertices=(longitude latitude)...)@9.0.0) [order=(ASC | DESC)] [count=(COUNT count [ANY])] [WITHCOORD] [WITHDIST] [WITHHASH]
  Finds the places within a circle, a box or a polygon
  O(N+log(M)), N the places near the area, M those in the key
geosearchstore destination source [from=(FROMMEMBER member | FROMLONLAT (longitude latitude))] by=(circle=(BYRADIUS radius unit=(M | KM | FT | MI)) | box=(BYBOX width height unit=(M | KM | FT | MI)) | polygon=(BYPOLYGON num-vertices:integer vertices=(longitude latitude)...)@9.0.0) [order=(ASC | DESC)] [count=(COUNT count [ANY])] [STOREDIST]
  Stores the places that lie within a circle, a box or a polygon
  O(N*log(N)+log(M)), N the places near the area, M those in the key
)";

}  // namespace

void add_geo_search_commands(CommandTable& table) { table.add(kGeoSearchRows, kGeoSearchReference); }

}  // namespace holdfast::node
