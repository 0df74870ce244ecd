// SORT and SORT_RO: sort the elements of a list, set or sorted set by themselves or by the values of other keys.
#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <memory_resource>

#include "common/base/text.h"
#include "common/handlers/permissions.h"
#include "node/cluster/slots/slot.h"
#include "node/collections/hash_object.h"
#include "node/collections/list_object.h"
#include "node/collections/opened.h"
#include "node/collections/set_object.h"
#include "node/collections/zset_object.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/objects.h"
#include "node/commands/support/working_memory.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

struct SortQuery {
  bool descending = false, alpha = false;
  bool unsorted = false;               // BY a constant: keeps the order of the value
  int64_t start = 0, count = -1;       // LIMIT
  std::optional<std::string_view> by;  // a pattern with a star
  std::vector<std::string_view> get;   // patterns
  std::optional<std::string_view> store;
  bool no_ties = false;  // compares elements of equal weight themselves
};

// Returns whether every key that a pattern can form is in the slot of `key`. That takes a hash tag before the star.
bool stays_in_slot(std::string_view pattern, std::string_view key) {
  if (pattern == "#") return true;
  const std::string_view fixed = pattern.substr(0, pattern.find('*'));
  const size_t open = fixed.find('{'), close = fixed.find('}', open);
  return close != std::string_view::npos && close > open + 1 && cluster::slot_of(fixed) == cluster::slot_of(key);
}

// Returns whether the client may read the keys that a pattern of BY or GET forms; otherwise replies an error.
bool may_look_elsewhere(Call& call, std::string_view option, std::string_view pattern) {
  if (call.node.cluster() != nullptr && call.origin == Origin::client && !stays_in_slot(pattern, call.args[1])) {
    constexpr int kExplainsPatterns = 0x070400;
    const bool explains = call.node.config().answers_as >= kExplainsPatterns;
    call.reply.error(fmt::format("ERR {} option of SORT denied in Cluster mode{}.", option,
                                 explains ? " when keys formed by the pattern may be in different slots" : ""));
    return false;
  }
  if (server::may_read_all_keys(call.server, call.session, call.command.id, call.args)) return true;
  call.reply.error(fmt::format("ERR {} option of SORT denied due to insufficient ACL permissions.", option));
  return false;
}

bool read_query(Call& call, bool read_only, SortQuery& query) {
  for (size_t i = 2; i < call.argc(); ++i) {
    const std::string_view word = call.args[i];
    const size_t left = call.argc() - i - 1;
    if (iequals(word, "ASC")) {
      query.descending = false;
    } else if (iequals(word, "DESC")) {
      query.descending = true;
    } else if (iequals(word, "ALPHA")) {
      query.alpha = true;
    } else if (iequals(word, "LIMIT") && left >= 2) {
      const auto start = read_integer(call, call.args[i + 1]);
      if (!start) return false;
      const auto count = read_integer(call, call.args[i + 2]);
      if (!count) return false;
      query.start = *start;
      query.count = *count;
      i += 2;
    } else if (iequals(word, "STORE") && !read_only && left >= 1) {
      query.store = call.args[++i];
    } else if (iequals(word, "BY") && left >= 1) {
      const std::string_view pattern = call.args[++i];
      query.unsorted |= pattern.find('*') == std::string_view::npos;
      if (pattern.find('*') != std::string_view::npos && !may_look_elsewhere(call, "BY", pattern)) return false;
      query.by = pattern;
    } else if (iequals(word, "GET") && left >= 1) {
      if (!may_look_elsewhere(call, "GET", call.args[i + 1])) return false;
      query.get.push_back(call.args[++i]);
    } else {
      return call.reply.error(kSyntaxError), false;
    }
  }
  return true;
}

// Resolves a pattern of BY or GET for an element. "#" is the element itself; otherwise the element replaces the star,
// and the result names a key, or with "->" a field, whose value is returned. `stored`: the result will be propagated.
std::optional<std::string> look_up(Call& call, std::string_view pattern, std::string_view element, bool stored) {
  if (pattern == "#") return std::string(element);
  const size_t star = pattern.find('*');
  if (star == std::string_view::npos) return std::nullopt;
  const size_t arrow = pattern.find("->", star + 1);
  std::string_view field, end = pattern.substr(star + 1);
  if (arrow != std::string_view::npos && arrow + 2 < pattern.size()) {
    field = pattern.substr(arrow + 2);
    end = pattern.substr(star + 1, arrow - star - 1);
  }
  std::string key(pattern.substr(0, star));
  key += element;
  key += end;
  const Entry* entry = call.keys.read(call.db(), key);
  if (entry == nullptr) return std::nullopt;
  if (field.empty()) {
    if (entry->type() != ValueType::string) return std::nullopt;
    Value::Scratch scratch;
    return std::string(entry->bytes(scratch));
  }
  if (entry->type() != ValueType::hash) return std::nullopt;
  HashObject::Scratch scratch;
  const int64_t before = call.keys.hidden_before_ms();
  const auto found = Opened<HashObject>(*entry)->find(field, scratch);
  if (!found) return std::nullopt;
  if (found->expires_ms == HashObject::kNoExpiry || found->expires_ms >= before) return std::string(found->value);
  // Deletes the expired field, so that replicas drop it before they get a result that was made without it.
  if (stored && call.keys.removes_expired()) {
    call.keys.expire_elements<HashObject>(call.db(), call.keys.find_place(call.db(), key), [&](HashObject& hash) {
      hash.erase(field);
      return std::vector<std::string>{std::string(field)};
    });
  }
  return std::nullopt;
}

// The elements to sort, in the order of the value at first. Each text is followed by a zero byte.
class Elements {
 public:
  explicit Elements(resp::Writer& reply) : reply_(&reply) {}
  void reserve(size_t count) { texts_.reserve(count); }
  void add(std::string_view text) { texts_.push_back(keep(text)); }
  // Copies a text to where it stays as long as this object. Returns an empty one once the reply has been refused.
  std::string_view keep(std::string_view text) {
    if (!reply_->claim(text.size() + sizeof(std::string))) return "";
    auto* const copy = static_cast<char*>(memory_->allocate(text.size() + 1, 1));
    *std::ranges::copy(text, copy).out = '\0';
    return {copy, text.size()};
  }
  size_t size() const { return texts_.size(); }
  std::string_view operator[](size_t index) const { return texts_[index]; }
  void replace(std::vector<std::string_view> texts) { texts_ = std::move(texts); }

 private:
  resp::Writer* reply_;
  std::unique_ptr<std::pmr::monotonic_buffer_resource> memory_ =
      std::make_unique<std::pmr::monotonic_buffer_resource>();
  std::vector<std::string_view> texts_;
};

// Appends `count` elements from `start` on, in their order; `backwards` counts from the end.
void load(const ListObject& list, size_t start, size_t count, bool backwards, Elements& elements) {
  if (count == 0) return;
  Listpack::Scratch scratch;
  auto cursor = list.at(backwards ? -1 - static_cast<int64_t>(start) : static_cast<int64_t>(start));
  for (; count > 0; --count) {
    elements.add((*cursor).view(scratch));
    backwards ? cursor.previous() : cursor.next();
  }
}
void load(const ZsetObject& zset, size_t start, size_t count, bool backwards, Elements& elements) {
  if (count == 0) return;
  auto cursor = zset.at(backwards ? zset.size() - 1 - start : start);
  for (; count > 0; --count) {
    elements.add(cursor.member());
    backwards ? cursor.previous() : cursor.next();
  }
}

// Elements `start` to `start + count - 1`.
struct SortedRange {
  size_t start = 0, count = 0;
};

// Clamps LIMIT to `length` elements.
SortedRange cut_limit(const SortQuery& query, size_t length) {
  const auto size = static_cast<int64_t>(length);
  const int64_t start = std::min(std::max<int64_t>(query.start, 0), size);
  const int64_t most = query.count < 0 ? size : std::min(query.count, size);
  return {static_cast<size_t>(start), static_cast<size_t>(std::min(most, size - start))};
}

// Reads a number as strtod does. `text` must be followed by a zero byte. Returns nothing for what is no number.
std::optional<double> read_score(std::string_view text) {
  double value = 0;
  const auto [last, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  const bool whole = error == std::errc() && last == text.data() + text.size();
  if (whole && (std::isnormal(value) || value == 0)) return value;
  char* end = nullptr;  // spaces in front, hexadecimal digits, infinity, and numbers out of range
  errno = 0;
  value = std::strtod(text.data(), &end);
  if (*end != '\0' || errno == ERANGE || std::isnan(value)) return std::nullopt;
  return value;
}

// What an element is compared by.
template <class Weight>
struct Weighed {
  Weight weight;
  size_t index;  // of the element
};

// Sorts no more than the elements of `shown`, and leaves only them. `compare` returns a negative number, 0 or a positive
// one for two weighed elements; equal ones keep their order.
template <class Weight, class Compare>
void arrange(std::vector<Weighed<Weight>>& weighed, bool descending, SortedRange shown, Elements& elements,
             const Compare& compare) {
  const auto before = [&](const Weighed<Weight>& a, const Weighed<Weight>& b) {
    const int order = compare(a, b);
    if (order == 0) return a.index < b.index;
    return descending ? order > 0 : order < 0;
  };
  const auto first = weighed.begin() + static_cast<ptrdiff_t>(shown.start);
  const auto last = first + static_cast<ptrdiff_t>(shown.count);
  if (last != weighed.end()) std::nth_element(weighed.begin(), last, weighed.end(), before);
  if (first != weighed.begin() && first != last) std::nth_element(weighed.begin(), first, last, before);
  std::sort(first, last, before);
  std::vector<std::string_view> texts;
  texts.reserve(shown.count);
  for (auto at = first; at != last; ++at) texts.push_back(elements[at->index]);
  elements.replace(std::move(texts));
}

// Returns false if an element or its weight is not a number.
bool sort_by_number(Call& call, const SortQuery& query, SortedRange shown, Elements& elements) {
  bool numbers = true;
  std::vector<Weighed<double>> weighed;
  weighed.reserve(elements.size());
  for (size_t i = 0; i < elements.size(); ++i) {
    std::optional<double> score = 0;
    if (!query.by) {
      score = read_score(elements[i]);
    } else if (const auto found = look_up(call, *query.by, elements[i], query.store.has_value())) {
      score = read_score(*found);
    }
    numbers &= score.has_value();
    weighed.push_back({score.value_or(0), i});
  }
  if (!numbers) return false;
  arrange(weighed, query.descending, shown, elements, [&](const auto& a, const auto& b) {
    if (a.weight != b.weight) return a.weight < b.weight ? -1 : 1;
    return elements[a.index].compare(elements[b.index]);
  });
  return true;
}

void sort_by_text(Call& call, const SortQuery& query, SortedRange shown, Elements& elements) {
  std::vector<Weighed<std::string_view>> weighed;
  weighed.reserve(elements.size());
  for (size_t i = 0; i < elements.size(); ++i) {
    std::string_view weight;  // without data: the other key has no value, which comes first
    if (!query.by) {
      weight = elements[i];
    } else if (const auto found = look_up(call, *query.by, elements[i], query.store.has_value())) {
      weight = elements.keep(*found);
    }
    weighed.push_back({weight, i});
  }
  // By the locale, or by bytes if the result is stored, so that it is the same on replicas.
  const auto compare_texts = [&](std::string_view a, std::string_view b) {
    return query.store ? a.compare(b) : std::strcoll(a.data(), b.data());
  };
  arrange(weighed, query.descending, shown, elements, [&](const auto& a, const auto& b) {
    const bool has_a = a.weight.data() != nullptr, has_b = b.weight.data() != nullptr;
    const int order = has_a && has_b ? compare_texts(a.weight, b.weight) : int{has_a} - int{has_b};
    return order == 0 && query.no_ties ? elements[a.index].compare(elements[b.index]) : order;
  });
}

struct Sorted {
  Elements elements;  // those that LIMIT selects
  bool not_numbers = false;
};

Sorted sort_elements(Call& call, const Object* object, SortQuery& query) {
  Sorted sorted{Elements(call.reply)};
  if (object == nullptr) return sorted;
  // Sets have no order, but a stored result must be the same on replicas, and a script does the same each time.
  const bool repeatable = query.store || call.node.running_script() != nullptr;
  query.no_ties = object->type() == ValueType::set && repeatable;
  if (query.unsorted && query.no_ties) {
    query.unsorted = false;
    query.alpha = true;
    query.by.reset();
  }
  const SortedRange shown = cut_limit(query, object->size());
  const SortedRange range = query.unsorted ? shown : SortedRange{0, object->size()};
  const bool backwards = query.unsorted && query.descending;
  if (!call.reply.claim(range.count * sizeof(std::string_view))) return sorted;
  sorted.elements.reserve(range.count);
  if (object->type() == ValueType::list) {
    load(static_cast<const ListObject&>(*object), range.start, range.count, backwards, sorted.elements);
  } else if (object->type() == ValueType::zset) {
    load(static_cast<const ZsetObject&>(*object), range.start, range.count, backwards, sorted.elements);
  } else {
    size_t at = 0;
    static_cast<const SetObject*>(object)->for_each_while([&](std::string_view member) {
      if (at >= range.start && at < range.start + range.count) sorted.elements.add(member);
      return ++at < range.start + range.count;
    });
  }
  // `object` is invalid from here on: looking up keys may remove expired ones.
  if (query.unsorted || call.reply.refused()) return sorted;
  if (!call.reply.claim(range.count * sizeof(Weighed<std::string_view>) + shown.count * sizeof(std::string_view)))
    return sorted;
  if (query.alpha) {
    sort_by_text(call, query, shown, sorted.elements);
  } else {
    sorted.not_numbers = !sort_by_number(call, query, shown, sorted.elements);
  }
  return sorted;
}

// Calls take(value) for each value of the result, with null if a pattern found nothing.
template <class Take>
void for_each_result(Call& call, const SortQuery& query, const Elements& elements, Take&& take) {
  for (size_t i = 0; i < elements.size() && !call.reply.refused(); ++i) {
    const std::string_view element = elements[i];
    if (query.get.empty()) {
      take(&element);
      continue;
    }
    for (const std::string_view pattern : query.get) {
      const auto value = look_up(call, pattern, element, query.store.has_value());
      const std::string_view text = value ? std::string_view(*value) : std::string_view();
      take(value ? &text : nullptr);
    }
  }
}

void store_result(Call& call, const SortQuery& query, const Elements& elements) {
  const std::string_view target = *query.store;
  auto list = std::make_unique<ListObject>();
  const ListObject::Limits limits = list_limits(call);
  for_each_result(call, query, elements, [&](const std::string_view* value) {
    const std::string_view text = value == nullptr ? std::string_view() : *value;
    if (claim_element(call, text)) list->push(ListObject::End::tail, text, limits);
  });
  if (call.reply.refused()) return;
  const size_t size = list->size();
  if (size > 0) {
    call.keys.set(call.db(), target, Value::object(std::move(list)));
    call.keys.add_dirty(static_cast<int64_t>(size) - 1);
    call.notify(kNotifyList, "sortstore", target);
  } else if (call.keys.peek(call.db(), target) != nullptr && call.keys.erase(call.db(), target)) {
    call.notify(kNotifyGeneric, "del", target);
  }
  record_stored(call, target);
  call.reply.integer(static_cast<int64_t>(size));
}

void sort_generic(Call& call, bool read_only) {
  SortQuery query;
  if (!read_query(call, read_only, query)) return;
  const Entry* entry = call.keys.read(call.db(), call.args[1]);
  Opened<ListObject> list;
  Opened<SetObject> set;
  Opened<ZsetObject> zset;
  const Object* object = nullptr;
  if (entry != nullptr && entry->type() == ValueType::list) object = list.open(*entry);
  if (entry != nullptr && entry->type() == ValueType::set) object = set.open(*entry);
  if (entry != nullptr && entry->type() == ValueType::zset) object = zset.open(*entry);
  if (entry != nullptr && object == nullptr) return call.reply.error(kWrongType);
  const Sorted sorted = sort_elements(call, object, query);
  if (sorted.not_numbers) return call.reply.error("ERR One or more scores can't be converted into double");
  if (query.store) return store_result(call, query, sorted.elements);
  call.reply.array(sorted.elements.size() * std::max<size_t>(query.get.size(), 1));
  for_each_result(call, query, sorted.elements, [&](const std::string_view* value) {
    value == nullptr ? call.reply.null() : call.reply.bulk(*value);
  });
}

void sort(Call& call) { sort_generic(call, false); }
void sort_ro(Call& call) { sort_generic(call, true); }

using namespace command;  // flags

// Returns the key to sort and the last one behind STORE. The keys of BY and GET depend on the elements.
std::vector<int> sort_keys(std::span<const std::string_view> args) {
  std::vector<int> found = {1};
  for (size_t i = 2; i < args.size(); ++i) {
    if (iequals(args[i], "LIMIT")) {
      i += 2;
    } else if (iequals(args[i], "GET") || iequals(args[i], "BY")) {
      ++i;
    } else if (iequals(args[i], "STORE") && i + 1 < args.size()) {
      found.resize(1);
      found.push_back(static_cast<int>(++i));
    }
  }
  return found;
}

std::vector<int> sort_ro_keys(std::span<const std::string_view>) { return {1}; }

constexpr std::string_view kPatternNotes =
    "BY and GET derive key names from the elements, so they are unknown before the command runs";
constexpr std::string_view kStoreNotes = "The key after STORE, which may appear anywhere among the options";

constexpr CommandRow kSortRows[] = {
    {{.name = "sort",
      .arity = -2,
      .flags = kWrite | kDenyOom | kMovableKeys,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kSet | kSortedSet | kList | kDangerous,
      .group = "generic",
      .since = "1.0.0",
      .find_keys = sort_keys,
      .keys2 = {.flags = kKeyRO | kKeyAccess, .find = KeyRange::Find::unknown, .notes = kPatternNotes},
      .keys3 = {.flags = kKeyOW | kKeyUpdate, .find = KeyRange::Find::unknown, .notes = kStoreNotes}},
     sort},
    {{.name = "sort_ro",
      .arity = -2,
      .flags = kReadonly | kMovableKeys,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kSet | kSortedSet | kList | kDangerous,
      .group = "generic",
      .since = "7.0.0",
      .find_keys = sort_ro_keys,
      .keys2 = {.flags = kKeyRO | kKeyAccess, .find = KeyRange::Find::unknown, .notes = kPatternNotes}},
     sort_ro},
};

constexpr std::string_view kSortReference = R"(
sort key [BY pattern#1] [LIMIT (offset count)] [GET pattern#1+...] [order=(ASC | DESC)] [sorting=ALPHA] [STORE destination#2]
  Sorts a list, set or sorted set, or what its elements point to
  O(N+M*log(M)), N the elements, M those returned
sort_ro key [BY pattern#1] [LIMIT (offset count)] [GET pattern#1+...] [order=(ASC | DESC)] [sorting=ALPHA]
  Sorts as SORT does, and cannot store the result
  O(N+M*log(M)), N the elements, M those returned
)";

}  // namespace

void add_sort_commands(CommandTable& table) { table.add(kSortRows, kSortReference); }

}  // namespace holdfast::node
